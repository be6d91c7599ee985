package io.elanus.engine.segment.search;

import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import java.lang.ref.WeakReference;

/// Every hit of one query among some rows of a segment whose score lies in an interval, best first.
/// Rows and their exact scores never change, so a window never becomes stale.
///
/// Scores are compared as *costs*: smaller is better under every metric.
///
/// Immutable.
final class HitWindow {
  /// The window, its arrays and the objects that refer to it.
  private static final int OVERHEAD_BYTES = 256;

  /// Weak, so that a cached window does not keep a released segment on the heap.
  private final WeakReference<Segment> segment;

  private final Selection scanned;
  private final int depth;
  private final float sign;
  private final int[] rows;
  private final float[] scores;

  /// The first cost of the interval.
  private final float start;

  /// The first cost after the interval, or infinity if no hit is worse than the window's.
  private final float end;

  /// Keeps the result of an exact search of `scanned` that had no radius.
  ///
  /// @param rangeFilter the best score that the search accepted, or NaN for any
  HitWindow(Segment segment, SearchSpec spec, Selection scanned, float rangeFilter, TopK hits) {
    this.segment = new WeakReference<>(segment);
    this.scanned = scanned;
    this.depth = hits.k();
    this.sign = spec.metric().isLargerBetter() ? -1 : 1;
    this.start = startOf(rangeFilter);
    int size = hits.size();
    this.end = hits.isFull() ? sign * hits.scoreAt(size - 1) : Float.POSITIVE_INFINITY;
    // More rows may tie with the last hit of a full result.
    while (size > 0 && sign * hits.scoreAt(size - 1) >= end) {
      size--;
    }
    this.rows = new int[size];
    this.scores = new float[size];
    for (int i = 0; i < size; i++) {
      rows[i] = hits.rowAt(i);
      scores[i] = hits.scoreAt(i);
    }
  }

  private float startOf(float rangeFilter) {
    return Float.isNaN(rangeFilter) ? Float.NEGATIVE_INFINITY : sign * rangeFilter;
  }

  /// Returns the rows that were scored for this window.
  Selection scanned() {
    return scanned;
  }

  /// Returns the number of hits that the window's search asked for.
  int depth() {
    return depth;
  }

  long sizeBytes() {
    return OVERHEAD_BYTES + 8L * rows.length + scanned.sizeBytes();
  }

  /// Returns whether this is a window of `searched` whose interval contains the start of `range`.
  boolean containsStartOf(Segment searched, SearchParams range) {
    float from = startOf(range.rangeFilter());
    return segment.refersTo(searched) && start <= from && from <= end;
  }

  /// Offers the selected hits within `range`, whose start the window must contain.
  ///
  /// @return false if rows after the window may belong among the best hits
  boolean offerTo(TopK out, SearchParams range, Selection selection) {
    float radius = sign * range.radius();
    for (int i = firstAtOrAfter(startOf(range.rangeFilter())); i < rows.length; i++) {
      float cost = sign * scores[i];
      if (cost >= radius || (out.isFull() && cost > sign * out.worstScore())) {
        return true;
      }
      if (selection.contains(rows[i])) {
        out.offer(rows[i], scores[i]);
      }
    }
    return out.isFull() || end >= radius;
  }

  private int firstAtOrAfter(float cost) {
    int low = 0;
    int high = rows.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (sign * scores[middle] < cost) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
