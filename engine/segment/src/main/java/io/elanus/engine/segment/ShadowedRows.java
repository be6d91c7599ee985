package io.elanus.engine.segment;

import io.elanus.base.memory.SharedCache;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.BitSet;
import java.util.Map;
import java.util.WeakHashMap;

/// Marks the rows of a segment whose primary key has been found in a row that is at least as new,
/// and records which segments have been searched for such rows. Neither depends on deletes, filters
/// or read timestamps, so it never becomes stale.
///
/// Thread-safe.
public final class ShadowedRows {
  private static final int ENTRY_BYTES = 56;

  private final Cache cache;
  private final BitSet marked = new BitSet(0);

  /// The number of this segment's rows that have been compared with each segment. A segment whose
  /// marks were discarded has a new instance, and is thus compared again.
  private final Map<ShadowedRows, Integer> compared = new WeakHashMap<>();

  private ShadowedRows(Cache cache) {
    this.cache = cache;
  }

  public synchronized void mark(int row) {
    marked.set(row);
  }

  /// Returns a copy of the marks.
  public synchronized BitSet marks() {
    return marked.get(0, marked.length());
  }

  /// Returns how many leading rows have been compared with the segment of `other`.
  public synchronized int comparedRows(ShadowedRows other) {
    return compared.getOrDefault(other, 0);
  }

  /// Records that both sides are marked for the first `rows` rows.
  public void setCompared(ShadowedRows other, int rows) {
    synchronized (this) {
      compared.merge(other, rows, Math::max);
    }
    cache.reweigh(this);
    other.cache.reweigh(other);
  }

  private synchronized long sizeBytes() {
    return marked.size() / Byte.SIZE + (long) ENTRY_BYTES * compared.size();
  }

  /// Keeps the instance of one segment in the shared cache.
  ///
  /// Thread-safe.
  public static final class Cache {
    private final SharedCache.Key<ShadowedRows> key = new SharedCache.Key<>() {};
    private final SharedCache shared;

    public Cache(SegmentArena arena) {
      this.shared = arena.cacheFor(key);
    }

    /// Returns the cached instance, or a new one.
    public synchronized ShadowedRows get() {
      ShadowedRows rows = shared.get(key);
      if (rows == null) {
        rows = new ShadowedRows(this);
        shared.put(key, rows, rows.sizeBytes());
      }
      return rows;
    }

    private synchronized void reweigh(ShadowedRows rows) {
      if (rows.equals(shared.get(key))) {
        shared.put(key, rows, rows.sizeBytes());
      }
    }

    /// Discards the instance.
    public synchronized void clear() {
      shared.remove(key);
    }
  }
}
