package io.elanus.role.data.bulkimport;

import io.elanus.common.ingest.JsonHeapEstimator;
import java.io.BufferedReader;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import tools.jackson.core.exc.JacksonIOException;

/// Reserves the estimated parsed size of a text file's bytes before the parser receives them.
///
/// Not thread-safe.
final class ReservingInputStream extends FilterInputStream {
  private static final int BYTE_ORDER_MARK = 0xFEFF;

  private final BatchMemory memory;

  private ReservingInputStream(InputStream in, BatchMemory memory) {
    super(in);
    this.memory = memory;
  }

  /// Returns the characters after an optional byte order mark. The reader supports `mark`, and
  /// throws `CharacterCodingException` instead of replacing invalid UTF-8.
  static Reader reader(InputStream in, BatchMemory memory) {
    memory.workspace().reserveHeap(ObjectStoreImportFiles.BUFFER_BYTES);
    Reader reader =
        new BufferedReader(
            new InputStreamReader(
                new ReservingInputStream(in, memory), StandardCharsets.UTF_8.newDecoder()));
    try {
      reader.mark(1);
      if (reader.read() != BYTE_ORDER_MARK) {
        reader.reset();
      }
      return reader;
    } catch (IOException e) {
      throw JacksonIOException.construct(e);
    }
  }

  @Override
  public int read() throws IOException {
    byte[] single = new byte[1];
    return read(single, 0, 1) < 0 ? -1 : single[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    int count = in.read(target, offset, length);
    if (count > 0) {
      // Parsers buffer two bytes per character, including whitespace inside strings.
      memory.add(JsonHeapEstimator.estimateBytes(target, offset, count) + 2L * count);
    }
    return count;
  }
}
