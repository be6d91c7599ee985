package io.elanus.engine.segment.format;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.MemorySegment;

/// Reads objects of a segment, with errors that name the object.
///
/// Thread-safe: stateless.
public final class SegmentObjects {
  private SegmentObjects() {}

  public static byte[] getOrFail(ObjectStore store, String key) {
    try {
      return store.get(key);
    } catch (DbException e) {
      throw loadFailure(key, e);
    }
  }

  static MemorySegment openOrFail(SegmentMemory memory, StoredFile file) {
    try {
      return memory.open(file);
    } catch (DbException e) {
      throw loadFailure(file.key(), e);
    }
  }

  private static DbException loadFailure(String key, DbException cause) {
    if (cause.code() == ErrorCode.MEMORY_LIMIT_EXCEEDED) {
      return cause; // Nothing is wrong with the object.
    }
    String detail = cause.code() == ErrorCode.IO_KEY_NOT_FOUND ? "is missing" : cause.getMessage();
    return DbException.described(ErrorCode.SEGMENT_LOAD_FAILED, "object " + key + " " + detail)
        .causedBy(cause);
  }
}
