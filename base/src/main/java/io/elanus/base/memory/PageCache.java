package io.elanus.base.memory;

/// The cache behind mapped memory. Addresses and lengths are multiples of [#pageBytes].
///
/// Thread-safe.
interface PageCache {
  /// Returns the size of a page, a power of two.
  int pageBytes();

  /// Returns whether all pages of the range can be read without waiting.
  boolean contains(long address, long bytes);

  /// Starts reading the missing pages of the range, and no others.
  void request(long address, long bytes);

  /// Like [#request] for many ranges, given as pairs of an address and a length.
  default void requestAll(long[] ranges) {
    for (int i = 0; i < ranges.length; i += 2) {
      request(ranges[i], ranges[i + 1]);
    }
  }

  /// Waits for the requested pages of the range.
  void await(long address, long bytes);

  /// Like [#await] for the ranges of [#requestAll].
  default void awaitAll(long[] ranges) {
    for (int i = 0; i < ranges.length; i += 2) {
      await(ranges[i], ranges[i + 1]);
    }
  }
}
