package io.elanus.engine.segment.growing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.Selection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests write ordering, concurrent reads, quantized vectors and memory release in
/// [GrowingSegment].
///
/// Rows come from [SegmentFixtures]: `pk`, the 4-dimensional `vec`, and the scalars `num`, `text`,
/// `real` and `arr` (field ids 100 to 105). The string form of key 1 is `k1`.
class GrowingSegmentTest {
  private static final int WIDE_BATCH_ROWS = 350;

  private final CollectionSchema schema = SegmentFixtures.schema(/* stringKeys= */ true);
  private final Rng rng = new Rng(3);

  private static HybridTs ts(long value) {
    return new HybridTs(value);
  }

  @Test
  void rejectsRowsOlderThanLastDelete() {
    GrowingSegment segment = new GrowingSegment(schema);
    segment.applyDeletes(PrimaryKeys.of("k1"), new long[] {10});

    assertThatThrownBy(() ->
            segment.append(
                SegmentFixtures.batch(List.of(SegmentFixtures.row(rng, 1)), /* stringKeys= */ true),
                ts(9)))
        .isInstanceOf(InvariantViolation.class);
  }

  @Test
  void upsertDoesNotDeleteItsOwnRow() {
    GrowingSegment segment = new GrowingSegment(schema);
    segment.append(
        SegmentFixtures.batch(List.of(SegmentFixtures.row(rng, 1)), /* stringKeys= */ true), ts(5));

    segment.applyDeletes(PrimaryKeys.of("k1"), new long[] {9});
    segment.append(
        SegmentFixtures.batch(List.of(SegmentFixtures.row(rng, 1)), /* stringKeys= */ true), ts(9));

    assertThat(segment.select(ts(8), null).toRows()).containsExactly(0);
    assertThat(segment.select(ts(9), null).toRows()).containsExactly(1);
  }

  @Test
  void randomSampleSpansAllChunks() {
    GrowingSegment segment = new GrowingSegment(schema);
    int count = 3_999;
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      rows.add(SegmentFixtures.row(rng, i));
    }
    segment.append(SegmentFixtures.batch(rows, /* stringKeys= */ true), ts(10));

    for (double factor : new double[] {0.0001, 0.01, 0.3, 0.75}) {
      SegmentFilter filter = SegmentFilter.compile("random_sample(" + factor + ")", schema);
      assertThat(segment.select(ts(20), filter).toRows())
          .hasSize(Math.max(1, (int) (count * factor)));
    }
  }

  @Test
  void searchOnLaterAddedFieldReturnsNoHits() {
    GrowingSegment segment = new GrowingSegment(schema);
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      rows.add(SegmentFixtures.row(rng, i));
    }
    segment.append(SegmentFixtures.batch(rows, /* stringKeys= */ true), ts(10));
    FieldId added = schema.nextFieldId();
    SearchSpec spec =
        new SearchSpec(
            added,
            MetricType.L2,
            SegmentFixtures.queries(new float[] {1, 2, 3, 4}),
            /* k= */ 5,
            Map.of());

    assertThat(hits(segment, spec, segment.select(ts(20), null))).isEmpty();
    segment.encode(Map.of(added, MetricType.L2));
    assertThat(segment.indexedRows(added)).isZero();
  }

  @Test
  void releasedSegmentCannotBeRetained() {
    GrowingSegment segment = new GrowingSegment(schema);

    assertThat(segment.retain()).isTrue();
    segment.release();
    segment.release();

    assertThat(segment.retain()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"L2, false", "COSINE, false", "IP, true"})
  void encodedVectorsGiveTheHitsOfAnExactScan(MetricType metric, boolean hasNulls) {
    FieldId vector = SegmentFixtures.VECTOR;
    GrowingSegment segment = new GrowingSegment(wideSchema(/* dim= */ 40, hasNulls));
    SplittableRandom random = new SplittableRandom(1);
    // The last batches stay without codes, and no batch ends with a group or a chunk.
    for (int first = 0; first < 7000; first += WIDE_BATCH_ROWS) {
      segment.append(wideBatch(random, first, hasNulls), ts(10 + first));
      assertThat(segment.claimEncoding()).isEqualTo(first >= 700 && first <= 6300);
      if (first >= 700 && first < 6300) {
        segment.encode(Map.of(vector, metric));
      }
    }
    segment.applyDeletes(
        PrimaryKeys.of(LongStream.range(0, 2000).map(i -> 3 * i).toArray()),
        LongStream.range(0, 2000).map(_ -> 8000).toArray());

    assertThat(segment.indexedRows(vector)).isBetween(hasNulls ? 4500 : 6200, 6300);
    for (long readTs : new long[] {1500, 7500, 9000}) {
      Selection selection = segment.select(ts(readTs), null);
      for (int k : new int[] {1, 10, 100}) {
        SearchSpec spec =
            new SearchSpec(vector, metric, randomVectors(random, 1, false), k, Map.of());
        assertThat(hits(segment, spec, selection))
            .containsExactlyInAnyOrderElementsOf(hits(segment, spec.exhaustive(), selection));
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"40, 1024", "1024, 256", "4096, 64"})
  void wideVectorsAreEncodedSooner(int dim, int expectedRows) {
    GrowingSegment segment = new GrowingSegment(wideSchema(dim, /* hasNulls= */ false));
    while (!segment.claimEncoding()) {
      ColumnBuilder key = new ColumnBuilder(DataType.INT64, 0, 1);
      key.addInteger(segment.rows());
      ColumnBuilder vector = new ColumnBuilder(DataType.FLOAT_VECTOR, dim, 1);
      vector.addFloatVector(new float[dim], 0);
      segment.append(
          new ColumnBatch(
              1, Map.of(SegmentFixtures.KEY, key.build(), SegmentFixtures.VECTOR, vector.build())),
          ts(10 + segment.rows()));
    }

    assertThat(segment.rows()).isEqualTo(expectedRows);
  }

  /// Returns a schema with an INT64 key and vectors that are wide enough for codes.
  private CollectionSchema wideSchema(int dim, boolean hasNulls) {
    FieldSchema key =
        FieldSchema.of(SegmentFixtures.KEY.value(), "pk", DataType.INT64)
            .withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema vector =
        FieldSchema.of(SegmentFixtures.VECTOR.value(), "vec", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", Integer.toString(dim)));
    return schema.withFields(
        List.of(key, hasNulls ? vector.withFlags(FieldSchema.Flags.NULLABLE) : vector));
  }

  private static ColumnBatch wideBatch(SplittableRandom random, int firstKey, boolean hasNulls) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, WIDE_BATCH_ROWS);
    IntStream.range(firstKey, firstKey + WIDE_BATCH_ROWS).forEach(keys::addInteger);
    Column vectors = randomVectors(random, WIDE_BATCH_ROWS, hasNulls);
    return new ColumnBatch(
        WIDE_BATCH_ROWS,
        Map.of(SegmentFixtures.KEY, keys.build(), SegmentFixtures.VECTOR, vectors));
  }

  private static Column randomVectors(SplittableRandom random, int rows, boolean hasNulls) {
    ColumnBuilder builder = new ColumnBuilder(DataType.FLOAT_VECTOR, 40, rows);
    float[] values = new float[40];
    for (int row = 0; row < rows; row++) {
      for (int i = 0; i < values.length; i++) {
        values[i] = (float) random.nextGaussian();
      }
      if (hasNulls && row % 5 == 0) {
        builder.addNull();
      } else {
        builder.addFloatVector(values, 0);
      }
    }
    return builder.build();
  }

  private static List<Integer> hits(GrowingSegment segment, SearchSpec spec, Selection selection) {
    TopK[] outs = {new TopK()};
    segment.search(spec, selection, 0, 1, outs);
    List<Integer> rows = new ArrayList<>();
    for (int i = 0; i < outs[0].size(); i++) {
      rows.add(outs[0].rowAt(i));
    }
    return rows;
  }

  @Test
  void concurrentReadersSeeConsistentPrefix() throws InterruptedException {
    GrowingSegment segment = new GrowingSegment(schema);
    AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    List<Thread> readers = new ArrayList<>();
    int batches = 300;
    int perBatch = 64;
    for (int r = 0; r < 3; r++) {
      long seed = r;
      Thread reader =
          new Thread(() -> {
            try {
              read(segment, new Rng(seed), batches * perBatch);
            } catch (Throwable e) {
              failure.compareAndSet(null, e);
            }
          });
      readers.add(reader);
      reader.start();
    }
    for (int b = 0; b < batches; b++) {
      List<SegmentFixtures.Row> rows = new ArrayList<>();
      for (int i = 0; i < perBatch; i++) {
        rows.add(SegmentFixtures.row(rng, (long) b * perBatch + i));
      }
      segment.append(SegmentFixtures.batch(rows, /* stringKeys= */ true), ts(10 + 2L * b));
      segment.applyDeletes(
          PrimaryKeys.of(SegmentFixtures.stringKey((long) b * perBatch)), new long[] {11 + 2L * b});
    }
    for (Thread reader : readers) {
      reader.join();
    }
    assertThat(failure.get()).isNull();
  }

  /// Checks snapshots until `total` rows are published. The writer appends batches of 64 and
  /// deletes each batch's first row one time tick later, so at the last batch's timestamp every
  /// earlier batch lacks one row.
  private void read(GrowingSegment segment, Rng random, int total) {
    int seen = 0;
    while (seen < total) {
      seen = segment.rows();
      if (seen == 0) {
        continue;
      }
      assertThat(seen % 64).isZero();
      long tick = segment.rowTsAt(seen - 1);
      Selection selection = segment.select(ts(tick), null);
      assertThat(selection.bound()).isEqualTo(seen);
      assertThat(selection.cardinality()).isEqualTo(seen - (seen / 64 - 1));
      int row = random.nextInt(seen);
      PrimaryKeys key = segment.keysAt(new int[] {row});
      assertThat(key.keyAt(0)).isEqualTo(SegmentFixtures.stringKey(row));
      SegmentFilter filter = SegmentFilter.compile("pk == \"" + key.keyAt(0) + "\"", schema);
      int expected = row % 64 == 0 && row < seen - 64 ? 0 : 1;
      assertThat(segment.select(ts(tick), filter).cardinality()).isEqualTo(expected);
      TopK[] outs = {new TopK()};
      float[] query = {0, 0, 0, 1};
      segment.search(
          new SearchSpec(
              SegmentFixtures.VECTOR,
              MetricType.COSINE,
              SegmentFixtures.queries(query),
              /* k= */ 5,
              Map.of()),
          selection,
          0,
          1,
          outs);
      assertThat(outs[0].size()).isEqualTo(5);
      assertThat(outs[0].rowAt(0)).isLessThan(seen);
    }
  }

  @Test
  void spillsBeyondBudgetAndFreesMemoryOnRelease() {
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 1 << 20, /* offHeapBytes= */ 64 << 10);
    MemoryPool pool = budget.pool(MemoryUse.SEGMENTS);
    GrowingSegment segment = new GrowingSegment(schema, budget);
    for (int i = 0; i < 3000; i++) {
      segment.append(
          SegmentFixtures.batch(List.of(SegmentFixtures.row(rng, i)), /* stringKeys= */ true),
          ts(5));
    }
    segment.applyDeletes(segment.keysAt(new int[] {1, 2999}), new long[] {9, 9});

    assertThat(segment.memoryBytes()).isGreaterThan(2 * pool.limitBytes());
    assertThat(pool.reservedBytes()).isBetween(1L, pool.limitBytes());
    assertThat(segment.select(ts(9), null).toRows()).hasSize(2998).doesNotContain(1, 2999);

    segment.release();
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void retireCancelsEncodingAndLastReleaseFreesTheCodes() {
    MemoryBudget budget = MemoryBudget.unlimited();
    GrowingSegment segment =
        new GrowingSegment(wideSchema(/* dim= */ 40, /* hasNulls= */ false), budget);
    SplittableRandom random = new SplittableRandom(1);
    Map<FieldId, MetricType> metrics = Map.of(SegmentFixtures.VECTOR, MetricType.L2);
    segment.append(wideBatch(random, /* firstKey= */ 0, /* hasNulls= */ false), ts(1));
    segment.encode(metrics);
    segment.append(wideBatch(random, WIDE_BATCH_ROWS, /* hasNulls= */ false), ts(2));
    segment.retain();

    segment.retire();
    assertThatThrownBy(() -> segment.encode(metrics)).hasMessageContaining("was released");
    assertThat(segment.indexedRows(SegmentFixtures.VECTOR)).isEqualTo(320);

    segment.release();
    assertThat(budget.reservedBytes()).isZero();
  }
}
