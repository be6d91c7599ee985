package io.elanus.cli.source;

import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PushbackReader;
import java.io.Reader;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.charset.Charset;
import java.nio.charset.CodingErrorAction;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// A file's decompressed content. It counts the bytes that are read, and fails if too many of them
/// belong to one row.
///
/// Not thread-safe.
final class CountingInput extends FilterInputStream {
  /// Stands for bytes that are invalid in the file's encoding, so that they are reported with their
  /// row.
  static final char MALFORMED = '\uFFFE';

  private static final char BYTE_ORDER_MARK = '\uFEFF';

  private final @Nullable SeekableByteChannel channel;
  private final long sizeBytes;
  private long rowBytes;

  CountingInput(Path file) throws IOException {
    super(null);
    sizeBytes = Files.size(file);
    channel = Files.newByteChannel(file);
    try {
      in = Format.decompress(file, new BufferedInputStream(Channels.newInputStream(channel)));
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  CountingInput(byte[] content) {
    super(new ByteArrayInputStream(content));
    sizeBytes = content.length;
    channel = null;
  }

  /// Returns the text without a byte order mark.
  Reader reader(Charset encoding) throws IOException {
    PushbackReader reader =
        new PushbackReader(
            new InputStreamReader(
                this,
                encoding
                    .newDecoder()
                    .onMalformedInput(CodingErrorAction.REPLACE)
                    .onUnmappableCharacter(CodingErrorAction.REPLACE)
                    .replaceWith(String.valueOf(MALFORMED))));
    int first = reader.read();
    if (first >= 0 && first != BYTE_ORDER_MARK) {
      reader.unread(first);
    }
    return reader;
  }

  /// Marks the beginning of a row.
  void beginRow() {
    rowBytes = 0;
  }

  double fraction() {
    try {
      return channel == null ? 0 : (double) channel.position() / Math.max(1, sizeBytes);
    } catch (IOException e) {
      return 1; // A parser closes its input at the end.
    }
  }

  @Override
  public int read() throws IOException {
    byte[] single = new byte[1];
    return read(single, 0, 1) < 0 ? -1 : single[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    if (rowBytes > FileReader.MAX_ROW_BYTES) {
      throw new IOException("the row is longer than " + (FileReader.MAX_ROW_BYTES >> 20) + " MB");
    }
    int count = in.read(target, offset, length);
    rowBytes += Math.max(0, count);
    return count;
  }
}
