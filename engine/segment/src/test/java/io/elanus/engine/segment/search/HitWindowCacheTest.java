package io.elanus.engine.segment.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.memory.SharedCache;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Compares every page with that of a plain scan, and counts the rows that the cache scans.
class HitWindowCacheTest {
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);
  private static final int ROWS = 3000;
  private static final float[] QUERY = {0.5f, -1, 0.25f, 2};

  private final List<SealedSegment> opened = new ArrayList<>();
  private final Rng rng = new Rng(5);
  private SharedCache windows = new SharedCache(1 << 20);
  private HitWindowCache cache = new HitWindowCache(windows, 1 << 20);
  private long scannedRows;
  private long scoredRows;

  /// A segment, and a view of it that counts the rows searched.
  private record Counted(Segment plain, Segment counting) {}

  /// Keys descend, so that ties by key differ from ties by row. Fewer `levels` per coordinate give
  /// more ties.
  private Counted segment(int levels) {
    return segment(levels, ROWS);
  }

  private Counted segment(int levels, int count) {
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      float[] vector = new float[SegmentFixtures.DIM];
      for (int d = 0; d < vector.length; d++) {
        vector[d] = 2f * rng.nextInt(levels) / levels - 1;
      }
      rows.add(new SegmentFixtures.Row(count - i, vector, 0L, "", 0, null));
    }
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segment", SCHEMA);
    writer.add(SegmentFixtures.batch(rows, /* stringKeys= */ false), new HybridTs(7));
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "segment");
    opened.add(segment);
    Object counting =
        Proxy.newProxyInstance(
            Segment.class.getClassLoader(),
            new Class<?>[] {Segment.class},
            (_, method, args) -> {
              if (method.getName().equals("search")) {
                scannedRows += ((Selection) args[1]).cardinality();
              }
              return method.invoke(segment, args);
            });
    return new Counted(segment, (Segment) counting);
  }

  @AfterEach
  void release() {
    opened.forEach(SealedSegment::release);
  }

  private static Selection select(int bound, IntPredicate accepts) {
    long[] words = new long[(bound + 63) >> 6];
    IntStream.range(0, bound).filter(accepts).forEach(row -> words[row >> 6] |= 1L << row);
    return Selection.of(RowSet.of(words, bound));
  }

  /// Searches from the score `best` to `radius`, and checks the hits against those of a scan.
  private TopK page(
      Counted segment, MetricType metric, Selection selection, int k, float best, float radius) {
    Map<String, String> params = new HashMap<>();
    if (!Float.isNaN(radius)) {
      params.put("radius", Float.toString(radius));
    }
    if (!Float.isNaN(best)) {
      params.put("range_filter", Float.toString(best));
    }
    SearchSpec spec =
        new SearchSpec(SegmentFixtures.VECTOR, metric, SegmentFixtures.queries(QUERY), k, params)
            .exhaustive();
    TopK[] expected = {new TopK()};
    TopK[] actual = {new TopK()};
    segment.plain.search(spec, selection, 0, 1, expected);
    try (var _ = WorkScope.detached()) {
      cache.search(segment.counting, spec, selection, 0, 1, actual);
      scoredRows += WorkScope.counts().rescoredRows();
    }
    assertThat(describe(actual[0])).as("%s", params).isEqualTo(describe(expected[0]));
    return actual[0];
  }

  private static List<String> describe(TopK hits) {
    return IntStream.range(0, hits.size())
        .mapToObj(i -> hits.rowAt(i) + "=" + hits.scoreAt(i))
        .toList();
  }

  /// Reads a hundred pages of each selection in turn.
  private void iterate(Counted segment, List<IntFunction<Selection>> selections) {
    float[] next = new float[selections.size()];
    for (int page = 0; page < 100; page++) {
      for (int i = 0; i < next.length; i++) {
        Selection selection = selections.get(i).apply(page);
        TopK hits = page(segment, MetricType.L2, selection, 10, next[i], Float.POSITIVE_INFINITY);
        next[i] = Math.nextUp(hits.scoreAt(9));
      }
    }
  }

  @Test
  void aHundredPagesTakeTwoScans() {
    iterate(segment(1000), List.of(_ -> Selection.all(ROWS)));

    assertThat(scannedRows).isEqualTo(2L * ROWS);
  }

  /// pymilvus probes the server with a page of one hit before it requests the first page.
  @Test
  void firstPageOfALargeSegmentScansForAllOthers() {
    Selection all = Selection.all(1 << 16);
    Counted segment = segment(30, all.cardinality());

    page(segment, MetricType.L2, all, 1, Float.NaN, Float.NaN);
    TopK first = page(segment, MetricType.L2, all, 100, Float.NaN, Float.NaN);
    page(segment, MetricType.L2, all, 100, first.scoreAt(99), Float.POSITIVE_INFINITY);

    assertThat(scannedRows).isEqualTo(all.cardinality());
  }

  private Counted segmentWithCodes(int count) {
    Counted segment = segment(1000, count);
    SealedSegment sealed = opened.getLast();
    BuildParams params = IndexParams.parseBuild(IndexType.IVF_RABITQ, Map.of("nlist", "64"));
    VectorIndex index =
        sealed.openIndex(
            SegmentFixtures.VECTOR,
            vectors ->
                VectorIndexBuilder.build(
                    params, MetricType.L2, vectors, BuildContext.singleThreaded(/* seed= */ 1)));
    sealed.attachIndex(SegmentFixtures.VECTOR, LazyIndex.of(index, _ -> {}));
    return segment;
  }

  @Test
  void firstPageWithoutAWindowUsesCodes() {
    Selection all = Selection.all(1 << 13);

    page(segmentWithCodes(all.cardinality()), MetricType.L2, all, 10, Float.NaN, Float.NaN);

    assertThat(scoredRows).isLessThan(all.cardinality() / 2);
  }

  @Test
  @Tag("full")
  void firstPagesOfAnIndexWithCodesScoreFewRows() {
    Selection all = Selection.all(1 << 16);
    Counted segment = segmentWithCodes(all.cardinality());

    page(segment, MetricType.L2, all, 1, Float.NaN, Float.NaN);
    float last = page(segment, MetricType.L2, all, 100, Float.NaN, Float.NaN).scoreAt(99);
    assertThat(scannedRows).isEqualTo(all.cardinality());
    assertThat(scoredRows).isLessThan(all.cardinality() / 10);

    for (int i = 1; i < 30; i++) {
      last =
          page(segment, MetricType.L2, all, 100, Math.nextUp(last), Float.POSITIVE_INFINITY)
              .scoreAt(99);
    }
    assertThat(scoredRows).isLessThan(all.cardinality() * 5L / 4);
  }

  @Test
  void iteratorsWithOneQueryAndDifferentFiltersKeepTheirWindows() {
    Selection even = select(ROWS, row -> row % 2 == 0);
    Selection odd = select(ROWS, row -> row % 2 == 1);

    iterate(segment(1000), List.of(_ -> even, _ -> odd));

    assertThat(scannedRows).isEqualTo(2L * ROWS);
  }

  /// A v1 iterator excludes the keys at the end of the previous page with a filter.
  @Test
  void scansOnlyTheRowsThatAChangedFilterAdds() {
    iterate(segment(1000), List.of(page -> select(ROWS, row -> row % 1000 != page)));

    assertThat(scannedRows).isLessThan(3L * ROWS);
  }

  @ParameterizedTest
  @CsvSource({
    "L2, 1000, 1000000",
    "IP, 4, 1000000",
    "COSINE, 8, 30000",
    "L2, 2, 30000",
    "IP, 1, 1000000",
    "L2, 8, 0"
  })
  void anySequenceOfPagesMatchesAScan(MetricType metric, int levels, long capacityBytes) {
    windows = new SharedCache(capacityBytes);
    cache = new HitWindowCache(windows, capacityBytes);
    List<Counted> segments = List.of(segment(levels), segment(levels));
    List<Selection> selections =
        List.of(
            Selection.all(ROWS),
            select(ROWS, row -> row % 40 != 0),
            select(ROWS, row -> row % 40 != 1),
            select(ROWS, row -> row % 7 == 0),
            Selection.ofList(ROWS, IntStream.range(100, 200).toArray()));
    float worse = metric.isLargerBetter() ? -1 : 1;
    float best = Float.NaN;
    for (int i = 0; i < 300; i++) {
      boolean isNarrow = !Float.isNaN(best) && rng.nextInt(4) == 0;
      float radius =
          isNarrow ? best + worse * (1 + rng.nextInt(50)) / 100 : worse * Float.POSITIVE_INFINITY;
      TopK hits =
          page(
              segments.get(rng.nextInt(2)),
              metric,
              selections.get(rng.nextInt(selections.size())),
              1 + rng.nextInt(40),
              best,
              radius);
      if (hits.size() == 0 || rng.nextInt(60) == 0) {
        best = Float.NaN;
      } else if (rng.nextInt(5) > 0) { // Otherwise the page is retried.
        float last = hits.scoreAt(hits.size() - 1);
        best = rng.nextInt(3) == 0 ? last : Math.nextAfter(last, worse * Float.MAX_VALUE);
      }
      assertThat(windows.sizeBytes()).isBetween(0L, capacityBytes);
    }
  }
}
