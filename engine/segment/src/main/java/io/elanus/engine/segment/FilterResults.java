package io.elanus.engine.segment;

import io.elanus.engine.index.vector.RowSet;
import java.lang.ref.WeakReference;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/// Caches the matching rows of a segment for its most recent filters, by the identity of the
/// filter. Results must ignore deletes and timestamps, so that they never become stale.
///
/// Thread-safe.
public final class FilterResults {
  private static final int CAPACITY = 16;

  private final AtomicReferenceArray<@Nullable Entry> entries =
      new AtomicReferenceArray<>(CAPACITY);
  private final AtomicInteger nextSlot = new AtomicInteger();

  /// The filter is only a key. It can be large, and must not outlive its request's reservation.
  private record Entry(WeakReference<SegmentFilter> filter, RowSet rows) {}

  /// Returns the cached result, or null if there is none.
  public @Nullable RowSet get(SegmentFilter filter) {
    for (int i = 0; i < CAPACITY; i++) {
      Entry entry = entries.get(i);
      if (entry != null && entry.filter.refersTo(filter)) {
        return entry.rows;
      }
    }
    return null;
  }

  /// Caches a result in place of the filter's previous one, or else of the oldest filter's.
  public void put(SegmentFilter filter, RowSet rows) {
    for (int i = 0; i < CAPACITY; i++) {
      Entry entry = entries.get(i);
      if (entry != null && entry.filter.refersTo(filter)) {
        entries.set(i, new Entry(entry.filter, rows));
        return;
      }
    }
    entries.set(
        Math.floorMod(nextSlot.getAndIncrement(), CAPACITY),
        new Entry(new WeakReference<>(filter), rows));
  }
}
