package io.elanus.base.memory;

import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/// The mapping of a remote object, whose pages are fetched on demand and may be evicted again. A
/// page that is not loaded reads as arbitrary bytes. Readers use [PagedMemory], which finds the
/// instance by the address of the memory that it wraps.
///
/// Positions are offsets in the object. An array of *ranges* has the start and the end of each
/// range.
///
/// Thread-safe.
public abstract class RemoteMemory {
  private static final ConcurrentNavigableMap<Long, RemoteMemory> MAPPED =
      new ConcurrentSkipListMap<>();

  private final MemorySegment bytes;

  /// How long a loaded range stays readable. The owner of the memory defines what a *read* is.
  public enum Use {
    /// Until [#evictions] changes.
    BORROW,
    /// Until the current read ends.
    READ,
    /// During this and all later reads. The range can be evicted between reads, and is then loaded
    /// again before the next one.
    RETAIN,
    /// Until the memory is unmapped.
    HOLD
  }

  protected RemoteMemory(MemorySegment bytes) {
    this.bytes = bytes;
  }

  /// Returns the instance that contains `part`, or null if it is local memory.
  static @Nullable RemoteMemory of(MemorySegment part) {
    if (!part.isMapped() || part.byteSize() == 0) {
      return null;
    }
    Map.Entry<Long, RemoteMemory> floor = MAPPED.floorEntry(part.address());
    return floor != null && part.address() - floor.getKey() < floor.getValue().bytes.byteSize()
        ? floor.getValue()
        : null;
  }

  /// Returns the whole object.
  public final MemorySegment bytes() {
    return bytes;
  }

  /// Makes [PagedMemory] aware of this instance. Must precede the first use of [#bytes].
  protected final void register() {
    MAPPED.put(bytes.address(), this);
  }

  /// Reverses [#register]. Must precede the unmapping.
  protected final void unregister() {
    MAPPED.remove(bytes.address(), this);
  }

  /// Returns whether a range is loaded for `use`. Lock-free.
  protected abstract boolean isLoaded(long from, long to, Use use);

  /// Returns whether all of a range is on the local disk or being fetched.
  protected abstract boolean isRequested(long from, long to);

  /// Waits until the ranges are readable, and returns the value of [#evictions] at that moment.
  ///
  /// @throws io.elanus.base.error.DbException a retriable `IO_FAILED` if the source does not
  ///   deliver them in time
  protected abstract long load(long[] ranges, Use use);

  /// Starts fetching the missing parts of the ranges.
  protected abstract void prefetch(long[] ranges);

  /// Makes the next load of a range fetch it again.
  protected abstract void invalidate(long from, long to);

  /// Returns a counter that is incremented before any page is evicted.
  protected abstract long evictions();

  /// Returns the most that a scan should fetch ahead of its position.
  protected abstract long maxReadAheadBytes();

  /// Returns whether a file of which one byte is needed will probably be read whole.
  protected abstract boolean isReadWhole();
}
