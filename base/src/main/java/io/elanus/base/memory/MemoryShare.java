package io.elanus.base.memory;

import org.jspecify.annotations.Nullable;

/// The memory reserved by one owner, such as a user or a client address, in a [MemoryPool].
///
/// Guarded by the pool's region.
final class MemoryShare {
  /// Null for the server's own reservations, which are limited only by the pool.
  final @Nullable Object owner;

  long bytes;

  /// The part of `bytes` that counts toward the limit for small requests.
  long smallBytes;

  /// The part of `bytes` that is in reservations that wait for more.
  long blockedBytes;

  int reservations;
  int waiters;

  MemoryShare(@Nullable Object owner) {
    this.owner = owner;
  }

  /// Returns the bytes that will be released without any further grant.
  long runningBytes() {
    return bytes - blockedBytes;
  }
}
