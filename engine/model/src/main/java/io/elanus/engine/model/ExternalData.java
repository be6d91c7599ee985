package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;

/// Finds the files in which an ONNX graph keeps its weights. It searches for their protobuf
/// encoding, because the server does not parse a graph, which is untrusted and can have gigabytes.
final class ExternalData {
  /// The start of a `StringStringEntryProto` with the key `location`, up to the length of its
  /// value.
  private static final String ENTRY = "\n\blocation" + (char) 0x12;

  private static final int CHUNK_BYTES = 128 << 10;

  /// Exceeds the length of an entry with the longest path.
  private static final int OVERLAP_BYTES = 8 << 10;

  private ExternalData() {}

  /// Passes each relative path to `action`, possibly more than once.
  static void forEachLocation(Path onnx, Consumer<String> action) {
    try (InputStream in = Files.newInputStream(onnx)) {
      byte[] chunk = new byte[CHUNK_BYTES];
      int size = in.readNBytes(chunk, 0, CHUNK_BYTES);
      search(chunk, size, action);
      while (size == CHUNK_BYTES) {
        System.arraycopy(chunk, CHUNK_BYTES - OVERLAP_BYTES, chunk, 0, OVERLAP_BYTES);
        size = OVERLAP_BYTES + in.readNBytes(chunk, OVERLAP_BYTES, CHUNK_BYTES - OVERLAP_BYTES);
        search(chunk, size, action);
      }
    } catch (IOException e) {
      throw DbException.invalid("model file " + onnx.getFileName() + " can't be read").causedBy(e);
    }
  }

  private static void search(byte[] chunk, int size, Consumer<String> action) {
    String bytes = new String(chunk, 0, size, StandardCharsets.ISO_8859_1);
    for (int at = bytes.indexOf(ENTRY); at >= 0; at = bytes.indexOf(ENTRY, at + 1)) {
      int start = at + ENTRY.length();
      if (start + 2 <= size) {
        // A varint of one or two bytes.
        int length = bytes.charAt(start++);
        if (length >= 0x80) {
          length = (length & 0x7F) | (bytes.charAt(start++) << 7);
        }
        if (start + length <= size) {
          action.accept(new String(chunk, start, length, StandardCharsets.UTF_8));
        }
      }
    }
  }
}
