package io.elanus.engine.segment.search;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Spares search iterators a scan for every page. A page that has to scan a segment collects the
/// hits of many pages in a [HitWindow], from which the following pages are served (decision 0014).
/// Results are the same with and without the cache, unless a bound of the codes fails.
///
/// Thread-safe.
public final class HitWindowCache {
  /// Caches nothing.
  public static final HitWindowCache NONE = new HitWindowCache(new SharedCache(0), 0);

  /// The number of pages in an iterator's first window, and the growth of each later one.
  private static final int FIRST_PAGES = 32;

  private static final int GROWTH_FACTOR = 4;

  /// In a selection of [#LARGE_ROWS] or more, a window of this depth adds little to the cost of its
  /// scan. Even the first page, which often is the only one, then collects it.
  private static final int LARGE_DEPTH = 4096;

  private static final int LARGE_ROWS = 16 * LARGE_DEPTH;

  /// The depth of the first window of a large selection if codes can rule out most of its rows.
  /// Only this window and the next one use codes, which rule out few rows for deeper ones. It holds
  /// a page of 100 hits and some ties.
  private static final int PRUNED_DEPTH = 112;

  /// From this many selected rows, a first page without a window uses codes too.
  private static final int MIN_PRUNED_ROWS = 4096;

  /// Bounds the memory that a page needs while it collects a window.
  private static final int MAX_DEPTH = 1 << 17;

  /// The number of the largest windows that fit, so that an iterator over many segments does not
  /// evict its own.
  private static final int MIN_WINDOWS = 32;

  /// Iterators can share a query vector and differ in their filters or positions.
  private static final int MAX_WINDOWS_PER_QUERY = 8;

  /// A window is used if it has scored all but one in this many of the selected rows.
  private static final int UNSCANNED_RATIO = 16;

  /// Segments whose identity hashes collide share a key; their windows tell them apart.
  private record Key(
      int segmentHash, FieldId field, MetricType metric, DataType type, ByteBuffer query)
      implements SharedCache.Key<List<HitWindow>> {
    static Key of(Segment segment, SearchSpec spec) {
      Column query = spec.queries();
      long bytes = query.type().widthBytes(query.dim());
      return new Key(
          System.identityHashCode(segment),
          spec.field(),
          spec.metric(),
          query.type(),
          ByteBuffer.wrap(query.data().asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE)));
    }
  }

  private final int maxDepth;

  /// The lists are immutable, and have the newest window first.
  private final SharedCache windows;

  /// Creates a cache in which the windows of an iterator are meant to take `iteratorBytes`.
  HitWindowCache(SharedCache windows, long iteratorBytes) {
    this.windows = windows;
    this.maxDepth = (int) Math.min(MAX_DEPTH, iteratorBytes / MIN_WINDOWS / Long.BYTES);
  }

  /// Creates a cache in the segment cache of `budget`.
  public static HitWindowCache of(MemoryBudget budget) {
    return new HitWindowCache(budget.segmentCache(), budget.segmentCache().capacityBytes() / 4);
  }

  /// Returns the same hits as [Segment#search].
  void search(
      Segment segment, SearchSpec spec, Selection selection, int from, int to, TopK[] outs) {
    if (!isCacheable(segment, spec, selection)) {
      boolean usesCodes =
          maxDepth > 0
              && spec.isExhaustive()
              && spec.nq() == 1
              && selection.cardinality() >= MIN_PRUNED_ROWS;
      SearchSpec page = usesCodes ? spec.withKBetween(spec.k(), spec.k()) : spec;
      segment.search(page, selection, from, to, outs);
      return;
    }
    SearchParams range = spec.paramsFor(IndexType.FLAT);
    Key key = Key.of(segment, spec);
    TopK out = outs[0];
    HitWindow exhausted = null;
    for (HitWindow window : get(key)) {
      if (!window.containsStartOf(segment, range)) {
        continue;
      }
      // These are rows that were inserted since, or that the filter of an earlier page excluded.
      Selection unscanned = selection.without(window.scanned());
      if (unscanned.cardinality() > selection.cardinality() / UNSCANNED_RATIO) {
        continue;
      }
      out.reset(spec.k(), spec.metric());
      if (window.offerTo(out, range, selection)) {
        finish(
            segment, spec, unscanned.isEmpty() ? TopK.NONE : scan(segment, spec, unscanned), out);
        return;
      }
      exhausted = window;
    }
    boolean isLarge = selection.cardinality() >= LARGE_ROWS;
    long grown = exhausted == null ? PRUNED_DEPTH : (long) GROWTH_FACTOR * exhausted.depth();
    long wanted = Math.max(exhausted == null ? 0 : grown, isLarge ? LARGE_DEPTH : 0);
    int depth = (int) Math.min(maxDepth, Math.max(wanted, (long) FIRST_PAGES * spec.k()));
    if (depth / 2 < spec.k()) {
      segment.search(spec, selection, from, to, outs);
      return;
    }
    boolean mayPrune = isLarge && grown <= GROWTH_FACTOR * PRUNED_DEPTH;
    int minDepth = mayPrune ? Math.clamp(grown, spec.k(), depth) : 0;
    SearchSpec unbounded = range.isRange() ? spec.withoutRadius() : spec;
    TopK hits = scan(segment, unbounded.withKBetween(minDepth, depth), selection);
    WorkScope.reserve(TopK.sizeBytes(hits.size()));
    put(key, new HitWindow(segment, spec, selection, range.rangeFilter(), hits), exhausted);
    out.reset(spec.k(), spec.metric());
    finish(segment, spec, hits, out);
  }

  /// Sparse vectors are left out, because their indexes do not scan.
  private static boolean isCacheable(Segment segment, SearchSpec spec, Selection selection) {
    return spec.isExhaustive()
        && spec.nq() == 1
        && !spec.queries().type().isVariableWidth()
        && selection.cardinality() > spec.k()
        && (selection.cardinality() >= LARGE_ROWS || spec.paramsFor(IndexType.FLAT).isRange())
        && !segment.hitMapping(spec).areElements();
  }

  private static TopK scan(Segment segment, SearchSpec spec, Selection selection) {
    TopK[] hits = {new TopK()};
    segment.search(spec, selection, 0, 1, hits);
    return hits[0];
  }

  /// Adds the first `k` hits of a scan that are within the range, and finishes `out`.
  private static void finish(Segment segment, SearchSpec spec, TopK scanned, TopK out) {
    SearchParams range = spec.paramsFor(IndexType.FLAT);
    for (int i = 0; i < Math.min(spec.k(), scanned.size()); i++) {
      if (range.inRange(scanned.scoreAt(i), spec.metric())) {
        out.offer(scanned.rowAt(i), scanned.scoreAt(i));
      }
    }
    out.finish();
    HitTieBreaker.breakTies(segment, HitIdMapping.ROWS, out);
  }

  private List<HitWindow> get(Key key) {
    return Objects.requireNonNullElse(windows.get(key), List.of());
  }

  private synchronized void put(Key key, HitWindow added, @Nullable HitWindow replaced) {
    List<HitWindow> kept = new ArrayList<>(List.of(added));
    get(key).stream()
        .filter(window -> !window.equals(replaced))
        .limit(MAX_WINDOWS_PER_QUERY - 1)
        .forEach(kept::add);
    long bytes = kept.stream().mapToLong(HitWindow::sizeBytes).sum();
    windows.put(key, kept, bytes + key.query.capacity());
  }
}
