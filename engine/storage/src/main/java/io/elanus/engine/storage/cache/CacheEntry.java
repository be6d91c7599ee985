package io.elanus.engine.storage.cache;

import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// The record of one file of a [BlockCache], whose lock guards the fields that are not thread-safe.
final class CacheEntry {
  final Path path;
  final CacheFile.Header header;

  /// Whether the file belongs to a background task, and therefore does not count toward the limit.
  final boolean isTemporary;

  final AtomicLong allocatedBytes = new AtomicLong();

  /// The value of [BlockCache#seconds] at the last use.
  volatile long usedSeconds;

  /// Null while the file is closed.
  @Nullable CachedObject open;

  /// Whether the file has been closed since eviction last passed it.
  boolean isRecent;

  /// Whether the file is deleted when it is closed.
  boolean isDiscarded;

  /// When to ask the store whether the object of a closed file still exists.
  long checkSeconds;

  CacheEntry(Path path, CacheFile.Header header, boolean isTemporary) {
    this.path = path;
    this.header = header;
    this.isTemporary = isTemporary;
  }

  /// Returns the key without its last part. The objects of a segment share it.
  String directory() {
    return header.key().substring(0, header.key().lastIndexOf('/') + 1);
  }
}
