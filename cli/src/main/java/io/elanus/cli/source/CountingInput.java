package io.elanus.cli.source;

import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/// A file's content without a byte order mark. It counts the bytes that are read, and fails if too
/// many of them belong to one row.
///
/// Not thread-safe.
final class CountingInput extends FilterInputStream {
  /// Stands for bytes that are not UTF-8, so that they are reported with their row.
  static final String MALFORMED = "\uFFFE";

  private static final byte[] BYTE_ORDER_MARK = {(byte) 0xEF, (byte) 0xBB, (byte) 0xBF};

  private final long sizeBytes;
  private long readBytes;
  private long rowStart;

  CountingInput(Path file) throws IOException {
    super(new BufferedInputStream(Files.newInputStream(file)));
    sizeBytes = Files.size(file);
    in.mark(BYTE_ORDER_MARK.length);
    if (!Arrays.equals(in.readNBytes(BYTE_ORDER_MARK.length), BYTE_ORDER_MARK)) {
      in.reset();
    }
  }

  Reader reader() {
    return new InputStreamReader(
        this,
        StandardCharsets.UTF_8
            .newDecoder()
            .onMalformedInput(CodingErrorAction.REPLACE)
            .replaceWith(MALFORMED));
  }

  /// Marks the beginning of a row.
  void beginRow() {
    rowStart = readBytes;
  }

  double fraction() {
    return (double) readBytes / Math.max(1, sizeBytes);
  }

  @Override
  public int read() throws IOException {
    byte[] single = new byte[1];
    return read(single, 0, 1) < 0 ? -1 : single[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    if (readBytes - rowStart > FileReader.MAX_ROW_BYTES) {
      throw new IOException("the row is longer than " + (FileReader.MAX_ROW_BYTES >> 20) + " MB");
    }
    int count = in.read(target, offset, length);
    readBytes += Math.max(0, count);
    return count;
  }
}
