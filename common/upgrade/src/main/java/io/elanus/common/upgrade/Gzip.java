package io.elanus.common.upgrade;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/// Compresses arrays with gzip, whose CRC-32 also protects them.
final class Gzip {
  private Gzip() {}

  static byte[] compress(byte[] content) {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(compressed)) {
      gzip.write(content);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return compressed.toByteArray();
  }

  /// Throws DATA_INTEGRITY if `compressed` is corrupt.
  static byte[] decompress(byte[] compressed) {
    try (GZIPInputStream gzip = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
      return gzip.readAllBytes();
    } catch (IOException e) {
      throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "corrupt gzip data: " + e)
          .causedBy(e);
    }
  }
}
