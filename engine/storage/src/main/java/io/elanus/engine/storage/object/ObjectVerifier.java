package io.elanus.engine.storage.object;

import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Verifies stored data against its own checksums, for components that do not know its formats.
///
/// Thread-safe.
@FunctionalInterface
public interface ObjectVerifier {
  /// Accepts everything without reading it.
  ObjectVerifier NONE = (_, _, _, _) -> {};

  /// The formats of stored data.
  enum Format {
    /// A directory of objects.
    SEGMENT,
    DELTA_LOG,
    /// A vector, scalar or term index.
    INDEX,
    FILE_RESOURCE;

    /// Lists the objects of `store` that make up the data at `path`; empty if it is missing.
    /// Blocks.
    public List<ObjectStat> list(ObjectStore store, String path) {
      return this == SEGMENT
          ? store.list(path + "/")
          : store.size(path).stream().mapToObj(size -> new ObjectStat(path, size)).toList();
    }
  }

  /// Reads all data at `path`, a few megabytes at a time. Blocks.
  ///
  /// @param expected what the metadata says of a segment or delta log; null to accept any
  /// @param onRead receives the number of bytes before each read, and may throw to cancel
  /// @throws DbException an error that names the object: [damage][#isDamage], OPERATION_UNSUPPORTED
  ///   if a newer version wrote it, or IO_FAILED if the store fails
  void verify(Format format, String path, @Nullable ContentSummary expected, LongConsumer onRead);

  /// Verifies without reporting progress.
  default void verify(Format format, String path, @Nullable ContentSummary expected) {
    verify(format, path, expected, _ -> {});
  }

  /// Like [#verify], but returns false if the data is corrupt or missing.
  default boolean isIntact(Format format, String path, @Nullable ContentSummary expected) {
    try {
      verify(format, path, expected);
      return true;
    } catch (DbException e) {
      if (isDamage(e)) {
        return false;
      }
      throw e;
    }
  }

  /// Returns whether `error` means that an object is corrupt or missing. Other errors say nothing
  /// about the object.
  static boolean isDamage(DbException error) {
    return error.code() == ErrorCode.DATA_INTEGRITY || error.code() == ErrorCode.IO_KEY_NOT_FOUND;
  }
}
