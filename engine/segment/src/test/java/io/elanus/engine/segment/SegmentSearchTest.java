package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Reservation;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.RegexPattern;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.segment.search.DistinctSearch;
import io.elanus.engine.segment.search.GroupSearch;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.TestThreads;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the completeness and cancellation of segment reads with several index types.
///
/// Rows come from [SegmentFixtures]: `pk`, the 4-dimensional `vec`, and the scalars `num`, `text`,
/// `real` and `arr` (field ids 100 to 105). The string form of key 1 is `k1`.
class SegmentSearchTest {
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);
  private static final HybridTs TS = new HybridTs(7);
  private static final int ROWS = 5000;
  private final DbException reason = DbException.of(ErrorCode.CANCELED);

  private final SealedSegment segment = segment();
  private final Selection all = segment.select(TS, null);
  private final TopK[] outs = {new TopK()};

  /// Rows `2i` and `2i + 1` share the key and the string.
  private static SealedSegment segment() {
    Rng rng = new Rng(3);
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < ROWS; i++) {
      rows.add(
          new SegmentFixtures.Row(
              i / 2, SegmentFixtures.row(rng, i).vector(), 0L, "t" + i / 2, 0, null));
    }
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", SCHEMA);
    writer.add(SegmentFixtures.batch(rows, /* stringKeys= */ false), TS);
    writer.finish();
    return SealedSegment.open(store, "segments/1");
  }

  @AfterEach
  void release() {
    segment.release();
  }

  private void attachIndex(String type) {
    // Deliberately poor parameters, so that approximate search misses rows.
    BuildParams params =
        IndexParams.parseBuild(
            IndexType.valueOf(type), Map.of("M", "2", "efConstruction", "8", "nlist", "32"));
    segment.attachIndex(
        SegmentFixtures.VECTOR,
        LazyIndex.of(
            segment.openIndex(
                SegmentFixtures.VECTOR,
                vectors ->
                    VectorIndexBuilder.build(
                        params,
                        MetricType.L2,
                        vectors,
                        BuildContext.singleThreaded(/* seed= */ 1))),
            _ -> {}));
  }

  private static SearchSpec spec(int k) {
    return new SearchSpec(
        SegmentFixtures.VECTOR,
        MetricType.L2,
        SegmentFixtures.queries(new float[SegmentFixtures.DIM]),
        k,
        Map.of("nprobe", "1"));
  }

  private int[] hits() {
    return IntStream.range(0, outs[0].size()).map(outs[0]::rowAt).toArray();
  }

  private void assertCancelled(Runnable work) {
    Cancellation cancellation = new Cancellation();
    cancellation.cancel(reason);
    FairPool pool = new FairPool(new TestThreads(), "pool", /* size= */ 1, /* queueBound= */ 1);
    try (var _ =
        new Execution(pool, FairKey.of("c"), cancellation, Reservation.UNTRACKED).enter()) {
      assertThatThrownBy(work::run).isSameAs(reason);
    }
  }

  private static GroupKey groupKey(FieldId field) {
    return new GroupKey(
        Objects.requireNonNull(SCHEMA.field(field)),
        List.of(),
        /* jsonType= */ null,
        /* strict= */ false);
  }

  @Test
  void effortFactorCorrectsOnlyASearchWithARecallTarget() {
    SearchSpec literal = spec(10);
    Map<String, String> target = Map.of("elanus.search.recall", "0.97");
    SearchSpec aimed =
        new SearchSpec(literal.field(), MetricType.L2, literal.queries(), 10, target);

    assertThat(effortOf(literal.withEffortFactor(64))).isZero();
    assertThat(effortOf(aimed.withEffortFactor(64))).isInfinite();
    assertThat(effortOf(aimed.withEffortFactor(4).withK(20))).isEqualTo(4 * effortOf(aimed));
  }

  private static float effortOf(SearchSpec spec) {
    return spec.paramsFor(IndexType.AUTOINDEX).effort();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HNSW", "HNSW_SQ", "IVF_FLAT", "IVF_SQ8"})
  void exhaustiveSearchMatchesScan(String type) {
    segment.search(spec(100), all, 0, 1, outs);
    int[] exact = hits();
    attachIndex(type);
    segment.search(spec(100), all, 0, 1, outs);
    assertThat(hits()).as("the index misses rows").isNotEqualTo(exact);

    segment.search(spec(100).exhaustive(), all, 0, 1, outs);

    assertThat(hits()).isEqualTo(exact);
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLAT", "HNSW", "IVF_SQ8"})
  void searchReturnsDistinctKeysAndCanBeCancelled(String type) {
    attachIndex(type);

    DistinctSearch.search(segment, spec(700), all, 0, 1, outs, HitWindowCache.NONE);

    assertThat(((PrimaryKeys.Longs) segment.keysAt(hits())).values())
        .hasSize(700)
        .doesNotHaveDuplicates();
    assertCancelled(() -> segment.search(spec(1), all, 0, 1, outs));
  }

  @Test
  void groupIsFilledWithDistinctKeys() {
    GroupSearch.topHitsPerGroup(groupKey(SegmentFixtures.NUMBER), 700, List.of(Set.of(0L)))
        .search(segment, spec(1), all, 0, 1, outs);

    assertThat(((PrimaryKeys.Longs) segment.keysAt(hits())).values())
        .hasSize(700)
        .doesNotHaveDuplicates();
  }

  @Test
  void resolvesHashCollisionsOfOverflowGroups() {
    // The bounded dictionary has room for "t1", but stores only hashes for "t2300" and "t2400".
    GroupOrdinals groups = segment.groupOrdinals(groupKey(SegmentFixtures.TEXT));
    String collision = "t23/O";
    assertThat(collision).hasSameHashCodeAs("t2300");
    Set<Object> values = Set.of("t1", "t2400", collision);

    assertThat(groups.narrow(all, values, /* exclude= */ false).toRows())
        .containsExactly(2, 3, 4800, 4801);
    assertThat(groups.narrow(all, values, /* exclude= */ true).toRows())
        .hasSize(ROWS - 4)
        .doesNotContain(2, 3, 4800, 4801);
  }

  @Test
  void cancelledFilterLeavesNoPartialResultCached() {
    SegmentFilter filter = SegmentFilter.compile("text like '%999'", SCHEMA);

    assertCancelled(() -> segment.select(TS, filter));

    // "t999" and "t1999", with two rows each.
    assertThat(segment.select(TS, filter).cardinality()).isEqualTo(4);
  }

  @Test
  void matchOfOneLongValueCanBeCancelled() {
    byte[] value = "a".repeat(2000).getBytes(StandardCharsets.UTF_8);
    RegexPattern regex = RegexPattern.of("a*b");
    LikePattern like = LikePattern.of("%" + "a".repeat(500) + "b%");

    assertCancelled(() -> regex.matches(value, 0, value.length));
    assertCancelled(() -> like.matches(value, 0, value.length));
  }
}
