package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Compares searches on every vector type in growing and sealed segments with float64 reference
/// scores.
class VectorTypesTest {
  private static final int DIM = 24;
  private static final int ROWS = 3000;
  private static final int BATCH = 700;
  private static final int K = 12;
  private static final FieldId VECTOR = new FieldId(101);
  private static final HybridTs NOW = new HybridTs(ROWS + 100);

  private static CollectionSchema schema(DataType type, boolean nullable) {
    Map<String, String> params =
        type == DataType.SPARSE_FLOAT_VECTOR ? Map.of() : Map.of("dim", "" + DIM);
    return new CollectionSchema(
        "c",
        "",
        /* dynamicFieldEnabled= */ false,
        1,
        List.of(
            FieldSchema.of(100, "pk", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(VECTOR.value(), "v", type)
                .withFlags(FieldSchema.Flags.NONE.nullable(nullable))
                .withTypeParams(params)));
  }

  private static Column vectors(
      DataType type, SplittableRandom random, int rows, boolean nullable) {
    ColumnBuilder out = new ColumnBuilder(type, type.isVariableWidth() ? 0 : DIM, rows);
    for (int row = 0; row < rows; row++) {
      if (nullable && random.nextInt(5) < 2) {
        out.addNull();
        continue;
      }
      switch (type) {
        case INT8_VECTOR, BINARY_VECTOR -> {
          byte[] bytes = new byte[type.widthBytes(DIM)];
          random.nextBytes(bytes);
          out.addBytes(bytes);
        }
        case SPARSE_FLOAT_VECTOR -> {
          Map<Integer, Float> entries = new TreeMap<>();
          for (int i = random.nextInt(9); i > 0; i--) {
            entries.put(random.nextInt(40) * 1000, random.nextFloat());
          }
          ByteBuffer bytes = ByteBuffer.allocate(8 * entries.size()).order(ByteOrder.LITTLE_ENDIAN);
          entries.forEach((index, value) -> bytes.putInt(index).putFloat(value));
          out.addBytes(bytes.array());
        }
        default -> {
          float[] numbers = new float[DIM];
          for (int i = 0; i < DIM; i++) {
            // One value in eight is subnormal in float16.
            float scale = random.nextInt(8) == 0 ? 0x1p-16f : 1;
            numbers[i] = scale * (float) random.nextGaussian();
          }
          out.addFloatVector(numbers, 0);
        }
      }
    }
    return out.build();
  }

  private static double score(MetricType metric, Column a, int row, Column b, int other) {
    if (a.type() == DataType.SPARSE_FLOAT_VECTOR) {
      Map<Integer, Float> terms = entries(a, row);
      double sum = 0;
      for (Map.Entry<Integer, Float> entry : entries(b, other).entrySet()) {
        sum += (double) entry.getValue() * terms.getOrDefault(entry.getKey(), 0f);
      }
      return sum;
    }
    if (a.type() == DataType.BINARY_VECTOR) {
      double differ = 0;
      for (int i = 0; i < DIM / 8; i++) {
        int x = a.sliceAt(row).toArray(ValueLayout.JAVA_BYTE)[i];
        int y = b.sliceAt(other).toArray(ValueLayout.JAVA_BYTE)[i];
        differ += Integer.bitCount((x ^ y) & 0xFF);
      }
      return differ;
    }
    float[] x = a.floatVectorAt(row);
    float[] y = b.floatVectorAt(other);
    double dot = IntStream.range(0, DIM).mapToDouble(i -> (double) x[i] * y[i]).sum();
    double xx = IntStream.range(0, DIM).mapToDouble(i -> (double) x[i] * x[i]).sum();
    double yy = IntStream.range(0, DIM).mapToDouble(i -> (double) y[i] * y[i]).sum();
    return switch (metric) {
      case L2 -> xx + yy - 2 * dot;
      case IP -> dot;
      default -> dot / Math.sqrt(xx * yy);
    };
  }

  private static Map<Integer, Float> entries(Column column, int row) {
    ByteBuffer bytes = ByteBuffer.wrap(column.bytesAt(row)).order(ByteOrder.LITTLE_ENDIAN);
    Map<Integer, Float> entries = new TreeMap<>();
    while (bytes.hasRemaining()) {
      entries.put(bytes.getInt(), bytes.getFloat());
    }
    return entries;
  }

  private static List<MetricType> metrics(DataType type) {
    return switch (type) {
      case BINARY_VECTOR -> List.of(MetricType.HAMMING);
      case SPARSE_FLOAT_VECTOR -> List.of(MetricType.IP);
      default -> List.of(MetricType.L2, MetricType.IP, MetricType.COSINE);
    };
  }

  private static void assertBest(Segment segment, MetricType metric, Column rows, Column queries) {
    SearchSpec spec = new SearchSpec(VECTOR, metric, queries, K, Map.of());
    // Every third key is deleted.
    Selection selection = segment.select(NOW, null);
    assertThat(selection.cardinality()).isEqualTo(ROWS - ROWS / 3);
    TopK[] outs = new TopK[queries.rows()];
    Arrays.setAll(outs, i -> new TopK());
    segment.search(spec, selection, 0, outs.length, outs);
    double sign = metric.isLargerBetter() ? -1 : 1;
    for (int q = 0; q < outs.length; q++) {
      int query = q;
      // `sign` makes the best score sort first. Sparse rows without a common term are not hits.
      double[] best =
          IntStream.range(0, ROWS)
              .filter(row -> row % 3 != 0 && !rows.isNull(row))
              .mapToDouble(row -> sign * score(metric, queries, query, rows, row))
              .filter(score -> rows.type() != DataType.SPARSE_FLOAT_VECTOR || score < 0)
              .sorted()
              .limit(K)
              .toArray();
      assertThat(outs[q].size()).as("%s %s", rows.type(), metric).isEqualTo(best.length);
      for (int i = 0; i < best.length; i++) {
        double tolerance =
            1e-5 * Math.abs(best[i]) + (rows.type() == DataType.INT8_VECTOR ? 0.5 : 1e-5);
        assertThat(outs[q].rowAt(i) % 3).isNotZero();
        assertThat((double) outs[q].scoreAt(i))
            .as("%s %s", rows.type(), metric)
            .isCloseTo(sign * best[i], within(tolerance));
      }
    }
  }

  private static void assertReadsBack(Segment segment, CollectionSchema schema, Column rows) {
    int[] subset = IntStream.range(0, ROWS / 7).map(i -> ROWS - 1 - 7 * i).toArray();
    Column read =
        Objects.requireNonNull(segment.fetch(subset, schema.vectorFields()).column(VECTOR));
    ColumnBuilder expected = new ColumnBuilder(rows.type(), rows.dim(), subset.length);
    for (int row : subset) {
      expected.addFrom(rows, row);
    }
    for (int i = 0; i < subset.length; i++) {
      assertThat(read.isNull(i)).isEqualTo(rows.isNull(subset[i]));
    }
    assertThat(read.data().mismatch(expected.build().data())).isEqualTo(-1);
  }

  @Test
  void growingAndSealedSegmentsAgreeWithFloat64ForEveryType() {
    compareAll(/* nullable= */ false);
  }

  @Test
  void nullVectorsAreSkippedAndReadAsNull() {
    compareAll(/* nullable= */ true);
  }

  /// Writes the same rows to a growing and a sealed segment, deletes every third key, and checks
  /// fetches and searches.
  private static void compareAll(boolean nullable) {
    for (DataType type :
        List.of(
            DataType.FLOAT_VECTOR,
            DataType.FLOAT16_VECTOR,
            DataType.BFLOAT16_VECTOR,
            DataType.INT8_VECTOR,
            DataType.BINARY_VECTOR,
            DataType.SPARSE_FLOAT_VECTOR)) {
      SplittableRandom random = new SplittableRandom(type.number());
      CollectionSchema schema = schema(type, nullable);
      GrowingSegment growing = new GrowingSegment(schema);
      MemoryObjectStore store = new MemoryObjectStore();
      SegmentWriter writer = new SegmentWriter(store, "segments/1", schema);
      ColumnBuilder all = new ColumnBuilder(type, type.isVariableWidth() ? 0 : DIM, ROWS);
      for (int from = 0; from < ROWS; from += BATCH) {
        int count = Math.min(BATCH, ROWS - from);
        ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, count);
        Column vectors = vectors(type, random, count, nullable);
        for (int i = 0; i < count; i++) {
          keys.addInteger(from + i);
          all.addFrom(vectors, i);
        }
        ColumnBatch batch =
            new ColumnBatch(count, Map.of(new FieldId(100), keys.build(), VECTOR, vectors));
        growing.append(batch, new HybridTs(from + 1L));
        long[] ticks = new long[count];
        Arrays.fill(ticks, from + 1L);
        writer.add(batch, ticks);
      }
      writer.finish();
      SealedSegment sealed = SealedSegment.open(store, "segments/1");
      long[] deleted = IntStream.range(0, ROWS / 3).mapToLong(i -> 3L * i).toArray();
      long[] ticks = new long[deleted.length];
      Arrays.fill(ticks, NOW.value() - 1);
      growing.applyDeletes(PrimaryKeys.of(deleted), ticks);
      sealed.applyDeletes(PrimaryKeys.of(deleted), ticks);

      Column rows = all.build();
      Column queries = vectors(type, random, 5, /* nullable= */ false);
      assertReadsBack(growing, schema, rows);
      assertReadsBack(sealed, schema, rows);
      for (MetricType metric : metrics(type)) {
        assertBest(growing, metric, rows, queries);
        assertBest(sealed, metric, rows, queries);
      }
      boolean isSparse = type == DataType.SPARSE_FLOAT_VECTOR;
      if (isSparse || (nullable && type == DataType.FLOAT_VECTOR)) {
        BuildParams params =
            isSparse
                ? BuildParams.sparse()
                : BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 20);
        sealed.attachIndex(
            VECTOR,
            LazyIndex.of(
                sealed.openIndex(
                    VECTOR,
                    vectors ->
                        VectorIndexBuilder.build(
                            params,
                            MetricType.IP,
                            vectors,
                            BuildContext.singleThreaded(/* seed= */ 1))),
                _ -> {}));
        assertBest(sealed, MetricType.IP, rows, queries);
      }
      growing.release();
      sealed.release();
    }
  }
}
