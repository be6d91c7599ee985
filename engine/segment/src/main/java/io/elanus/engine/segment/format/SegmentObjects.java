package io.elanus.engine.segment.format;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectReader;

/// Reads a segment's objects and converts storage failures to SEGMENT_LOAD_FAILED errors that name
/// the object.
public final class SegmentObjects {
  private SegmentObjects() {}

  /// Reads a whole object. Blocks on the object store.
  public static byte[] getOrFail(ObjectReader store, String key) {
    try {
      return store.get(key);
    } catch (DbException e) {
      throw loadFailure(key, e);
    }
  }

  /// Returns the error for an object that could not be read.
  static DbException loadFailure(String key, DbException cause) {
    if (cause.code() == ErrorCode.MEMORY_LIMIT_EXCEEDED
        || (cause.code() == ErrorCode.IO_FAILED && cause.isRetriable())) {
      return cause; // The object itself is intact.
    }
    String detail = cause.code() == ErrorCode.IO_KEY_NOT_FOUND ? "is missing" : cause.getMessage();
    return DbException.withMessageSuffix(
            ErrorCode.SEGMENT_LOAD_FAILED, "object " + key + " " + detail)
        .withObjectKey(key)
        .causedBy(cause);
  }
}
