package io.elanus.common.ingest.parquet;

/// A file is corrupt or uses a feature that the reader does not support.
public final class ParquetException extends RuntimeException {
  private static final long serialVersionUID = 1;

  ParquetException(String message) {
    super(message);
  }

  ParquetException(String message, Throwable cause) {
    super(message, cause);
  }

  static void check(boolean condition, String message) {
    if (!condition) {
      throw new ParquetException(message);
    }
  }
}
