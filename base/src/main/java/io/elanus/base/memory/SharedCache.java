package io.elanus.base.memory;

import java.lang.ref.SoftReference;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Holds what requests leave behind for later ones, within one limit for all collections, segments
/// and users of a process.
///
/// A new entry is on probation: unless it is read again, it can only displace others until such
/// entries take half of the cache. The rest are evicted oldest first, with a second chance if they
/// were read since their last turn. Values are held by soft references, so that a weight that is
/// too low cannot exhaust the heap.
///
/// Thread-safe. Lookups take no lock.
public final class SharedCache {
  /// An entry with its soft reference, its nodes in both tables, and a small key.
  private static final int ENTRY_BYTES = 256;

  private final long capacityBytes;
  private final Map<Key<?>, Entry> entries = new ConcurrentHashMap<>();

  // The rest is guarded by `this`. The queues are in the order of eviction.
  private final SequencedSet<Entry> probation = new LinkedHashSet<>();
  private final SequencedSet<Entry> proven = new LinkedHashSet<>();
  private long probationBytes;
  private long sizeBytes;

  /// Identifies a value of type `V` by `equals`. It is held strongly until the value is evicted.
  @SuppressWarnings("UnusedTypeParameter")
  public interface Key<V> {
    /// Frees what the value holds outside the heap after the cache has evicted or rejected it. Runs
    /// on any thread, without the lock of the cache.
    default void onEvicted() {}
  }

  /// The memory that the calling request has reserved.
  public interface Meter {
    long reservedBytes();

    /// Reserves `bytes` more.
    ///
    /// @throws io.elanus.base.error.DbException if the memory is not free
    void reserve(long bytes);
  }

  private static final class Entry extends SoftReference<Object> {
    final Key<?> key;
    final long bytes;

    /// The part of `bytes` that a request has to reserve while it uses the value.
    final long reservedBytes;

    volatile boolean wasRead;

    Entry(Key<?> key, Object value, long bytes, long reservedBytes) {
      super(value);
      this.key = key;
      this.bytes = ENTRY_BYTES + bytes + reservedBytes;
      this.reservedBytes = reservedBytes;
    }
  }

  public SharedCache(long capacityBytes) {
    this.capacityBytes = capacityBytes;
  }

  public long capacityBytes() {
    return capacityBytes;
  }

  /// Returns the weight of the entries, and the bytes that are [charged][#charge].
  public synchronized long sizeBytes() {
    return sizeBytes;
  }

  /// Returns the value of `key`, or null if there is none.
  public <V> @Nullable V get(Key<V> key) {
    return read(entries.get(key));
  }

  @SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // Its key determines the type.
  private static <V> @Nullable V read(@Nullable Entry entry) {
    if (entry == null) {
      return null;
    }
    if (!entry.wasRead) {
      entry.wasRead = true;
    }
    return (V) entry.get();
  }

  /// Returns the value of `key`, and builds it if there is none. The entry weighs what `build` has
  /// reserved in `meter`. Later requests reserve the same, because it can be evicted while they use
  /// it.
  ///
  /// @param otherBytes returns what the key and the value hold beyond the reservation
  public <V> V get(Key<V> key, Meter meter, Supplier<V> build, ToLongFunction<V> otherBytes) {
    Entry entry = entries.get(key);
    V value = read(entry);
    if (entry != null && value != null) {
      meter.reserve(entry.reservedBytes);
    } else {
      long before = meter.reservedBytes();
      value = build.get();
      long reservedBytes = meter.reservedBytes() - before;
      add(new Entry(key, value, otherBytes.applyAsLong(value), reservedBytes), capacityBytes / 4);
    }
    return value;
  }

  /// Replaces the value of `key`, or removes it if the new one would take over half of the cache. A
  /// value that has grown must be stored again.
  ///
  /// @param bytes what the key and the value hold
  public <V> void put(Key<V> key, V value, long bytes) {
    add(new Entry(key, value, bytes, /* reservedBytes= */ 0), capacityBytes / 2);
  }

  private void add(Entry entry, long maxBytes) {
    List<Key<?>> evicted;
    synchronized (this) {
      entry.wasRead = remove(entry.key);
      if (entry.bytes <= maxBytes) {
        probationBytes += entry.bytes;
        evicted = makeRoom(entry.bytes);
        entries.put(entry.key, entry);
        probation.add(entry);
      } else {
        evicted = List.of(entry.key);
      }
    }
    evicted.forEach(Key::onEvicted);
  }

  /// Returns whether there was an entry.
  public synchronized boolean remove(Key<?> key) {
    Entry entry = entries.remove(key);
    if (entry != null) {
      dequeue(entry);
      sizeBytes -= entry.bytes;
    }
    return entry != null;
  }

  private void dequeue(Entry entry) {
    probationBytes -= probation.remove(entry) ? entry.bytes : 0;
    proven.remove(entry);
  }

  /// Makes room for `bytes` that are held elsewhere, or releases them if they are negative. Such
  /// charges must total at most half of the capacity.
  public void charge(long bytes) {
    makeRoom(bytes).forEach(Key::onEvicted);
  }

  /// Adds `bytes` to the size, and returns the keys that it has evicted.
  private synchronized List<Key<?>> makeRoom(long bytes) {
    List<Key<?>> evicted = new ArrayList<>();
    sizeBytes += bytes;
    // Bounded, because readers can mark the entries again at any time.
    for (int chances = entries.size(); sizeBytes > capacityBytes && !entries.isEmpty(); chances--) {
      boolean isCrowded = probationBytes > capacityBytes / 2 && !probation.isEmpty();
      Entry oldest = (isCrowded || proven.isEmpty() ? probation : proven).getFirst();
      if (oldest.wasRead && chances > 0) {
        oldest.wasRead = false;
        dequeue(oldest);
        proven.add(oldest);
      } else {
        remove(oldest.key);
        evicted.add(oldest.key);
      }
    }
    return evicted;
  }
}
