package io.elanus.engine.segment;

import io.elanus.base.memory.SharedCache;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.memory.SegmentArena;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Caches the matching rows of a segment for its most recent filters, by the identity of the
/// filter. Results must ignore deletes and timestamps, so that they never become stale.
///
/// Thread-safe.
public final class FilterResults {
  private static final int CAPACITY = 16;

  /// An entry with its weak reference and its set, without the words.
  private static final int ENTRY_BYTES = 128;

  /// The list is immutable, and has the newest result first.
  private final SharedCache.Key<List<Entry>> key = new SharedCache.Key<>() {};

  private final SharedCache cache;

  /// The filter is only a key. It can be large, and must not outlive its request's reservation.
  private record Entry(WeakReference<SegmentFilter> filter, RowSet rows) {}

  public FilterResults(SegmentArena arena) {
    this.cache = arena.cacheFor(key);
  }

  private List<Entry> entries() {
    return Objects.requireNonNullElse(cache.get(key), List.of());
  }

  /// Returns the cached result, or null if there is none.
  public @Nullable RowSet get(SegmentFilter filter) {
    for (Entry entry : entries()) {
      if (entry.filter.refersTo(filter)) {
        filter.whole().report("cached", entry.rows.rows(), entry.rows.rows() / 8);
        return entry.rows;
      }
    }
    return null;
  }

  /// Discards all results.
  public synchronized void clear() {
    cache.remove(key);
  }

  /// Caches a result in place of the filter's previous one, or else of the oldest filter's.
  public synchronized void put(SegmentFilter filter, RowSet rows) {
    List<Entry> kept = new ArrayList<>(List.of(new Entry(new WeakReference<>(filter), rows)));
    entries().stream()
        .filter(entry -> !entry.filter.refersTo(filter) && !entry.filter.refersTo(null))
        .limit(CAPACITY - 1)
        .forEach(kept::add);
    cache.put(
        key, kept, kept.stream().mapToLong(each -> ENTRY_BYTES + each.rows.rows() / 8L).sum());
  }
}
