package io.elanus.role.query.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.rabitq.ScanIndex;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.segment.search.GroupSearch;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.query.reduce.MergedHits;
import io.elanus.wire.service.OutputLimit;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares joint searches of several segments with exhaustive ones. There are so few rows that
/// AUTOINDEX is exact.
class SegmentSearchTest {
  private static final int DIM = 32;
  private static final int ROWS = 400;
  private static final int QUERIES = 20;
  private static final FieldId KEY = new FieldId(100);
  private static final FieldId VECTOR = new FieldId(101);
  private static final FieldSchema GROUP = FieldSchema.of(102, "g", DataType.INT64);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          1,
          List.of(
              FieldSchema.of(KEY.value(), "pk", DataType.INT64)
                  .withFlags(FieldSchema.Flags.PRIMARY_KEY),
              GROUP,
              FieldSchema.of(VECTOR.value(), "v", DataType.FLOAT_VECTOR)
                  .withFlags(FieldSchema.Flags.NONE.nullable(true))
                  .withTypeParams(Map.of("dim", Integer.toString(DIM)))));

  private final List<SegmentTarget> targets = new ArrayList<>();

  private @Nullable GroupSearch groups;

  /// The number of leading segments that have scan codes instead of clustered ones.
  private int scannedSegments;

  private boolean runsUnitsInOrder;

  @AfterEach
  void release() {
    targets.forEach(target -> target.segment().release());
  }

  private static float[] vector(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    float[] vector = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      // Small integers, so that scores do not depend on the order of summation.
      vector[i] = random.nextInt(100);
    }
    return vector;
  }

  /// Adds four segments, of which the last has no index. Some vectors are null or deleted.
  ///
  /// @param keyOf the primary key of the row with a given number
  /// @param seedOf the seed of that row's vector
  private void addSegments(LongUnaryOperator keyOf, LongUnaryOperator seedOf) {
    for (int id = 0; id < 4; id++) {
      ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, ROWS);
      ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, ROWS);
      ColumnBuilder values = new ColumnBuilder(DataType.INT64, 0, ROWS);
      for (long row = (long) id * ROWS; row < (id + 1L) * ROWS; row++) {
        keys.addInteger(keyOf.applyAsLong(row));
        // One group has half of the rows.
        values.addInteger(row % 2 == 0 ? 0 : row % 101);
        if (row % 7 == 0 && scannedSegments == 0) {
          vectors.addNull();
        } else {
          vectors.addFloatVector(vector(seedOf.applyAsLong(row)), 0);
        }
      }
      MemoryObjectStore store = new MemoryObjectStore();
      SegmentWriter writer = new SegmentWriter(store, "segment", SCHEMA);
      writer.add(
          new ColumnBatch(
              ROWS, Map.of(KEY, keys.build(), VECTOR, vectors.build(), GROUP.id(), values.build())),
          LongStream.generate(() -> 1).limit(ROWS).toArray());
      writer.finish();
      SealedSegment segment = SealedSegment.open(store, "segment");
      segment.applyDeletes(PrimaryKeys.of(new long[] {3, 500, 901}), new long[] {2, 2, 2});
      if (id < 3) {
        boolean hasScanCodes = id < scannedSegments;
        BuildContext context = BuildContext.singleThreaded(/* seed= */ 1);
        segment.attachIndex(
            VECTOR,
            LazyIndex.of(
                segment.openIndex(
                    VECTOR,
                    column ->
                        hasScanCodes
                            ? ScanIndex.encode(
                                VectorRows.of(column.vectors(), MetricType.L2, null),
                                Arena.ofAuto())
                            : VectorIndexBuilder.build(
                                BuildParams.auto(), MetricType.L2, column, context)),
                _ -> {}));
      }
      targets.add(new SegmentTarget(new SegmentId(id + 1), segment, ReadPoint.at(new HybridTs(3))));
    }
  }

  private void assertMatchesExhaustive(int k, String filter, Map<String, String> params) {
    ColumnBuilder queries = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, QUERIES);
    LongStream.range(0, QUERIES).forEach(q -> queries.addFloatVector(vector(q), 0));
    SearchSpec spec = new SearchSpec(VECTOR, MetricType.L2, queries.build(), k, params);
    SegmentSearch joint = run(spec, filter);
    SegmentSearch exhaustive = run(spec.exhaustive(), filter);
    MergedHits expected =
        exhaustive.merge(exhaustive.hits(), RowPartitions.NONE, /* stringKeys= */ false);
    MergedHits actual = joint.merge(joint.hits(), RowPartitions.NONE, /* stringKeys= */ false);

    assertThat(joint.unitCount() < exhaustive.unitCount()).isEqualTo(scannedSegments < 3);
    assertThat(joint.searchedRows()).isEqualTo(exhaustive.searchedRows());
    assertThat(actual).usingRecursiveComparison().isEqualTo(expected);
  }

  private SegmentSearch run(SearchSpec spec, String filter) {
    SegmentSearch search =
        new SegmentSearch(
            spec,
            SCHEMA,
            new SearchStrategy(
                groups, /* boosting= */ null, OutputLimit.LARGEST, HitWindowCache.NONE),
            filter.isEmpty() ? null : SegmentFilter.compile(filter, SCHEMA),
            targets,
            /* threads= */ 2,
            Span.NONE);
    // Units may run in any order.
    for (int i = 0; i < search.unitCount(); i++) {
      search.runUnit(runsUnitsInOrder ? i : search.unitCount() - 1 - i);
    }
    return search;
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "pk % 2 == 0", "pk % 50 == 1", "pk in [1, 3, 7, 402]", "pk < 0"})
  void appliesFiltersDeletesAndNulls(String filter) {
    addSegments(row -> row, row -> row);

    assertMatchesExhaustive(1, filter, Map.of());
    assertMatchesExhaustive(10, filter, Map.of());
    assertMatchesExhaustive(2000, filter, Map.of());
    assertMatchesExhaustive(50, filter, Map.of("radius", "35000", "range_filter", "25000"));
  }

  @ParameterizedTest
  @ValueSource(ints = {4 * ROWS, 150, 7})
  void scansSkipOnlyRowsThatEarlierSegmentsHaveBeaten(int distinctKeys) {
    scannedSegments = 3;
    addSegments(row -> row % distinctKeys, row -> row % 900);

    assertMatchesExhaustive(1, "", Map.of());
    assertMatchesExhaustive(10, "", Map.of());
    assertMatchesExhaustive(10, "pk % 2 == 0", Map.of("radius", "45000", "range_filter", "25000"));
  }

  @ParameterizedTest
  @ValueSource(ints = {4 * ROWS, 150, 7})
  void scansSkipOnlyRowsThatTheJointSearchHasBeaten(int distinctKeys) {
    scannedSegments = 1;
    runsUnitsInOrder = true;
    addSegments(row -> row % distinctKeys, row -> row % 900);

    assertMatchesExhaustive(1, "", Map.of());
    assertMatchesExhaustive(10, "", Map.of());
    assertMatchesExhaustive(10, "pk % 2 == 0", Map.of("radius", "45000", "range_filter", "25000"));
  }

  /// The last filter leaves so many rows in one group that the nearest ones lack other groups.
  @ParameterizedTest
  @ValueSource(strings = {"", "pk in [1, 3, 7, 402]", "pk < 0", "g == 0 or pk % 50 == 1"})
  void findsTheBestGroups(String filter) {
    addSegments(row -> row, row -> row);
    groups =
        GroupSearch.topGroups(
            new GroupKey(GROUP, List.of(), /* jsonType= */ null, /* strict= */ false));

    for (int k : new int[] {1, 10, 200}) {
      assertMatchesExhaustive(k, filter, Map.of());
    }
  }

  @Test
  void copiesOfAKeyDoNotShortenTheResult() {
    addSegments(row -> row % 100, row -> row % 100);

    assertMatchesExhaustive(10, "", Map.of());
    assertMatchesExhaustive(200, "", Map.of());
  }

  @Test
  void smallestKeysWinTies() {
    addSegments(row -> row * 37 % (4 * ROWS), row -> row % 11);

    assertMatchesExhaustive(1, "", Map.of());
    assertMatchesExhaustive(10, "", Map.of());
  }
}
