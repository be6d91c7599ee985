package io.elanus.engine.segment.growing;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.TestColumns;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares the reads of a [GrowingSegment] that builds indexes on demand with scans of its rows.
///
/// Batch `i` has the timestamp `10 * (i + 1)`, and deletes follow it at one more. Each check runs
/// at the latest timestamp and at an earlier one, for which the indexes have too many rows.
class GrowingIndexesTest {
  private static final FieldId SPARSE = new FieldId(110);
  private static final FieldId SIGNATURE = new FieldId(111);
  private static final int[] BATCH_ROWS = {1100, 1, 70, 500, 377, 3, 300};
  private static final Map<String, String> BANDS =
      Map.of("mh_lsh_band", "2", "mh_element_bit_width", "8", "mh_search_with_jaccard", "true");
  private static final List<IndexDefinition> DEFINITIONS =
      List.of(
          new IndexDefinition(SegmentFixtures.NUMBER, Map.of("index_type", "INVERTED")),
          new IndexDefinition(
              SegmentFixtures.TEXT,
              Map.of("index_type", "NGRAM", "min_gram", "1", "max_gram", "2")),
          new IndexDefinition(SIGNATURE, BANDS));

  private final Rng rng = new Rng(7);
  private final MemoryBudget budget = MemoryBudget.unlimited();
  private final GrowingRowStore store = new GrowingRowStore(budget);

  private static CollectionSchema schema(boolean stringKeys) {
    CollectionSchema base = SegmentFixtures.schema(stringKeys);
    List<FieldSchema> fields = new ArrayList<>(base.fields());
    fields.add(FieldSchema.of(SPARSE.value(), "terms", DataType.SPARSE_FLOAT_VECTOR));
    fields.add(
        FieldSchema.of(SIGNATURE.value(), "signature", DataType.BINARY_VECTOR)
            .withTypeParams(Map.of("dim", "32"))
            .withFlags(FieldSchema.Flags.NULLABLE));
    return base.withFields(fields);
  }

  private Column sparse(int rows) {
    ColumnBuilder column = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, rows);
    for (int row = 0; row < rows; row++) {
      ByteBuffer entries = ByteBuffer.allocate(32).order(ByteOrder.LITTLE_ENDIAN);
      for (int i = 0; i < 4; i++) {
        entries.putInt(100 * i + rng.nextInt(1 << (2 * i))).putFloat(1 + rng.nextInt(2));
      }
      column.addBytes(entries.array());
    }
    return column.build();
  }

  private Column signatures(int rows) {
    ColumnBuilder column = new ColumnBuilder(DataType.BINARY_VECTOR, 32, rows);
    for (int row = 0; row < rows; row++) {
      if (row % 9 == 8) {
        column.addNull();
      } else {
        column.addBytes(ByteBuffer.allocate(4).putInt(rng.nextInt(1 << 30) & 0x07070707).array());
      }
    }
    return column.build();
  }

  private ColumnBatch batch(int rows, boolean stringKeys) {
    ColumnBatch scalars =
        SegmentFixtures.batch(
            IntStream.range(0, rows)
                .mapToObj(_ -> SegmentFixtures.row(rng, rng.nextInt(1500) - 500))
                .toList(),
            stringKeys);
    Map<FieldId, Column> columns = new TreeMap<>(scalars.columns());
    columns.put(SPARSE, sparse(rows));
    columns.put(SIGNATURE, signatures(rows));
    return new ColumnBatch(rows, columns);
  }

  private GrowingSegment newSegment(boolean stringKeys) {
    GrowingSegment segment =
        new GrowingSegment(store.open(new SegmentId(1), HybridTs.ZERO, schema(stringKeys)));
    segment.defineIndexes(DEFINITIONS);
    return segment;
  }

  private void checkWhileGrowing(boolean stringKeys, BiConsumer<GrowingSegment, HybridTs> check) {
    GrowingSegment segment = newSegment(stringKeys);
    for (int i = 0; i < BATCH_ROWS.length; i++) {
      long ts = 10L * (i + 1);
      segment.append(batch(BATCH_ROWS[i], stringKeys), new HybridTs(ts));
      int[] deleted =
          IntStream.range(0, i * i * 20).map(_ -> rng.nextInt(segment.rows())).toArray();
      long[] ticks = new long[deleted.length];
      Arrays.fill(ticks, ts + 1);
      segment.applyDeletes(segment.keysAt(deleted), ticks);
      try (var _ = store.pin()) {
        check.accept(segment, new HybridTs(ts + 1));
        check.accept(segment, new HybridTs(Math.max(10, ts - 20)));
      }
    }
    segment.retire();
    assertThat(budget.pool(MemoryUse.SEGMENTS).reservedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void listsTheNewestRowOfEachKeyInOrder(boolean stringKeys) {
    checkWhileGrowing(
        stringKeys,
        (segment, ts) -> {
          Selection selection = segment.select(ts, null);
          for (long limit : new long[] {1, 200, -1}) {
            assertThat(segment.firstByKey(selection, limit))
                .isEqualTo(PrimaryKeyRows.firstByKey(segment, selection.toRows(), limit));
          }
        });
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "num == 7",
        "not (num > 2)",
        "num == 7 and real < 5",
        "num == 3 or text like '%t4%'",
        "text_match(text, 't1') and num in [1, 2]"
      })
  void newAndRepeatedFiltersSelectTheRowsThatMatch(String text) {
    Supplier<SegmentFilter> compile =
        () -> Objects.requireNonNull(SegmentFilter.compile(text, schema(/* stringKeys= */ false)));
    SegmentFilter repeated = compile.get();
    checkWhileGrowing(
        /* stringKeys= */ false,
        (segment, ts) -> {
          buildScalarIndexes(segment, ts);
          int[] visible = segment.select(ts, null).toRows();
          int[] expected =
              BitSet.valueOf(repeated.test(segment, visible)).stream()
                  .map(i -> visible[i])
                  .toArray();
          assertThat(segment.select(ts, compile.get()).toRows()).isEqualTo(expected);
          assertThat(segment.select(ts, repeated).toRows()).isEqualTo(expected);
        });
  }

  /// Evaluates a filter that costs as much as building the indexes of its fields.
  private static void buildScalarIndexes(GrowingSegment segment, HybridTs ts) {
    String filter = "num == 1" + " and text_match(text, 't1')".repeat(13);
    segment.select(ts, SegmentFilter.compile(filter, schema(/* stringKeys= */ false)));
  }

  private static Column column(GrowingSegment segment, FieldId id, int rows) {
    FieldSchema field = Objects.requireNonNull(schema(/* stringKeys= */ false).field(id));
    return Objects.requireNonNull(
        segment.fetch(IntStream.range(0, rows).toArray(), List.of(field)).column(id));
  }

  private static List<String> hits(GrowingSegment segment, TopK found) {
    return IntStream.range(0, found.size())
        .mapToObj(i -> segment.keysAt(new int[] {found.rowAt(i)}).keyAt(0) + "=" + found.scoreAt(i))
        .toList();
  }

  private static void assertSameHits(
      GrowingSegment segment, Selection selection, SearchSpec spec, Column all, VectorIndex whole) {
    TopK expected = new TopK();
    whole.search(
        spec.queries(),
        0,
        spec.k(),
        spec.paramsFor(whole.type()),
        selection.asOrdinalsOf(all),
        expected);
    VectorOrdinals ordinals = all.ordinals();
    if (ordinals != null) {
      expected.renumber(ordinals::rowAt);
    }
    HitTieBreaker.breakTies(segment, HitIdMapping.ROWS, expected);
    TopK[] found = {new TopK()};
    segment.search(spec, selection, 0, 1, found);
    assertThat(expected.size()).isPositive();
    assertThat(hits(segment, found[0])).isEqualTo(hits(segment, expected));
  }

  @ParameterizedTest
  @ValueSource(strings = {"IP", "BM25"})
  void sparseSearchesAndTermStatisticsEqualThoseOfAScan(MetricType metric) {
    checkWhileGrowing(
        /* stringKeys= */ false,
        (segment, ts) -> {
          Selection selection = segment.select(ts, null);
          Column all = column(segment, SPARSE, selection.bound());
          SearchSpec spec = new SearchSpec(SPARSE, metric, sparse(1), 30, Map.of());
          assertSameHits(segment, selection, spec, all, VectorIndexBuilder.exact(all, metric));

          TermStatistics expected = new TermStatistics(new int[] {101, 203, 305, 999});
          TermStatistics found = new TermStatistics(new int[] {101, 203, 305, 999});
          expected.add(all, 0, selection.asSet());
          segment.collectTermStatistics(SPARSE, selection, found);
          assertThat(found).usingRecursiveComparison().isEqualTo(expected);
        });
  }

  @Test
  void minHashSearchesEqualThoseOfOneIndex() {
    checkWhileGrowing(
        /* stringKeys= */ false,
        (segment, ts) -> {
          Selection selection = segment.select(ts, null);
          Column all = column(segment, SIGNATURE, selection.bound());
          VectorIndex whole =
              VectorIndexBuilder.build(
                  IndexParams.parseBuild(IndexType.MINHASH_LSH, BANDS),
                  MetricType.MHJACCARD,
                  all.vectors(),
                  BuildContext.singleThreaded(0));
          SearchSpec spec =
              new SearchSpec(SIGNATURE, MetricType.MHJACCARD, signatures(1), 500, BANDS);
          assertSameHits(segment, selection, spec, all, whole);
        });
  }

  @Test
  void elementSearchesUseCodesUnlessTheIndexIsFlat() {
    FieldSchema key =
        FieldSchema.of(100, "pk", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema lists =
        new FieldSchema(
            new FieldId(101),
            "lists",
            "",
            DataType.ARRAY_OF_VECTOR,
            DataType.FLOAT_VECTOR,
            FieldSchema.Flags.NULLABLE,
            Map.of("dim", "32"),
            null);
    CollectionSchema schema = schema(/* stringKeys= */ false).withFields(List.of(key, lists));
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, 1100);
    ColumnBuilder values = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, 32, 1100);
    for (int row = 0; row < 1100; row++) {
      keys.addInteger(row);
      values.addBytes(
          TestColumns.floats(
              IntStream.range(0, 64).mapToObj(_ -> rng.nextInt(200) / 100f - 1).toList()));
    }
    Column stored = values.build();
    GrowingSegment segment = new GrowingSegment(schema, budget);
    segment.append(
        new ColumnBatch(1100, Map.of(key.id(), keys.build(), lists.id(), stored)), new HybridTs(1));
    SearchSpec spec =
        new SearchSpec(
            lists.id(),
            MetricType.COSINE,
            stored.elements(DataType.FLOAT_VECTOR, 700, 701),
            1,
            Map.of());
    long unindexed = segment.memoryBytes();

    for (String type : List.of("FLAT", "HNSW")) {
      segment.defineIndexes(List.of(new IndexDefinition(lists.id(), Map.of("index_type", type))));
      TopK[] found = {new TopK()};
      segment.search(spec, segment.select(new HybridTs(1), null), 0, 1, found);

      assertThat(segment.hitMapping(spec).rowOf(found[0].rowAt(0))).isEqualTo(700);
      assertThat(segment.memoryBytes() > unindexed).isEqualTo(type.equals("HNSW"));
    }
    segment.retire();
  }

  @Test
  void onlyReadsOfLargeSegmentsBuildIndexesAndDroppedOnesAreFreed() {
    GrowingSegment segment = newSegment(/* stringKeys= */ false);
    CollectionSchema schema = schema(/* stringKeys= */ false);
    MemoryPool pool = budget.pool(MemoryUse.SEGMENTS);
    segment.append(batch(1000, /* stringKeys= */ false), new HybridTs(1));
    long small = pool.reservedBytes();
    segment.firstByKey(
        segment.select(new HybridTs(1), SegmentFilter.compile("num > 0", schema)), 1);
    assertThat(pool.reservedBytes()).isEqualTo(small);

    segment.append(batch(24, /* stringKeys= */ false), new HybridTs(2));
    long unindexed = pool.reservedBytes();
    Runnable read =
        () -> segment.select(new HybridTs(2), SegmentFilter.compile("num == 1", schema));
    read.run();
    assertThat(pool.reservedBytes()).as("after one cheap scan").isEqualTo(unindexed);

    IntStream.range(0, 256).forEach(_ -> read.run());
    assertThat(pool.reservedBytes()).isGreaterThan(unindexed);
    assertThat(
            segment.describePlan(Objects.requireNonNull(SegmentFilter.compile("num == 1", schema))))
        .isEqualTo("indexes in memory");

    segment.defineIndexes(List.of());
    assertThat(pool.reservedBytes()).isEqualTo(unindexed);
    segment.retire();
  }

  @Test
  void anIndexThatIsRemovedDuringItsBuildIsFreed() {
    try (SegmentArena arena = new SegmentArena(budget)) {
      OnDemandIndexes indexes = new OnDemandIndexes(arena, new ReadEpochs(), Cancellation.NONE);
      OnDemandIndexes.Kind<Long> kind =
          (_, _, workspace) -> {
            indexes.remove(_ -> true);
            return workspace.allocate(1024).byteSize();
          };

      assertThat(indexes.read().get(kind, 0, signatures(10), /* isComplete= */ true)).isNull();
      assertThat(budget.pool(MemoryUse.SEGMENTS).reservedBytes()).isZero();
    }
  }

  @Test
  void aTrickleOfRowsRebuildsRarelyAndFailedBuildsAreRetried() {
    AtomicInteger builds = new AtomicInteger();
    OnDemandIndexes.Kind<String> kind =
        (_, _, _) -> {
          if (builds.incrementAndGet() == 1) {
            throw DbException.withMessageSuffix(ErrorCode.DISK_LIMIT_EXCEEDED, "no room");
          }
          return "index";
        };
    Column rows = signatures(3000);
    try (SegmentArena arena = new SegmentArena(budget)) {
      OnDemandIndexes indexes = new OnDemandIndexes(arena, new ReadEpochs(), Cancellation.NONE);
      IntUnaryOperator indexedRows =
          count -> {
            var prefix =
                indexes.read().get(kind, 0, Columns.slice(rows, 0, count), /* isComplete= */ false);
            return prefix == null ? 0 : prefix.rows();
          };
      assertThat(indexedRows.applyAsInt(2000)).isZero();

      assertThat(IntStream.rangeClosed(2001, 3000).map(indexedRows).max().orElseThrow())
          .isGreaterThan(2700);
      assertThat(builds).hasValueLessThan(10);
    }
  }
}
