package io.elanus.engine.segment.sealed;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class InterimIndexesTest {
  private static final int DIM = 40;
  private static final int ROWS = 6000;
  private static final FieldId KEY = new FieldId(100);
  private static final FieldId VECTOR = new FieldId(101);

  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Runnable> tasks = new ArrayList<>();

  private Column vectors(DataType type, int rows, boolean hasNulls) {
    ColumnBuilder builder = new ColumnBuilder(type, DIM, rows);
    float[] vector = new float[DIM];
    for (int row = 0; row < rows; row++) {
      for (int i = 0; i < DIM; i++) {
        vector[i] = (float) random.nextGaussian();
      }
      if (hasNulls && row % 7 == 0) {
        builder.addNull();
      } else {
        builder.addFloatVector(vector, 0);
      }
    }
    return builder.build();
  }

  private VectorIndex exact(int rows) {
    Column vectors = vectors(DataType.FLOAT_VECTOR, rows, /* hasNulls= */ false);
    return VectorIndexBuilder.exact(vectors, MetricType.L2);
  }

  @Test
  void firstSearchStartsOneEncoding() {
    InterimIndexes interim = new InterimIndexes(Set.of(), Arena.ofAuto(), tasks::add);
    VectorIndex exact = exact(ROWS);

    assertThat(interim.replace(VECTOR, exact)).isSameAs(exact);
    assertThat(interim.replace(VECTOR, exact)).isSameAs(exact);
    assertThat(tasks).hasSize(1);
    tasks.getFirst().run();

    assertThat(interim.replace(VECTOR, exact)).isNotSameAs(exact);
    VectorIndex otherMetric = VectorIndexBuilder.exact(exact.vectors(), MetricType.IP);
    assertThat(interim.replace(VECTOR, otherMetric)).isSameAs(otherMetric);
  }

  @Test
  void smallSegmentsAndFieldsWithAFlatIndexStayExact() {
    new InterimIndexes(Set.of(), Arena.ofAuto(), tasks::add).replace(VECTOR, exact(1000));
    new InterimIndexes(Set.of(VECTOR), Arena.ofAuto(), tasks::add).replace(VECTOR, exact(ROWS));

    assertThat(tasks).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"FLOAT_VECTOR", "FLOAT16_VECTOR"})
  void findsTheSameRowsAmongNullsAndDeletes(DataType type) {
    SealedSegment segment =
        write(vectors(type, ROWS, /* hasNulls= */ true), Map.of("dim", Integer.toString(DIM)));
    long[] deleted = LongStream.range(0, ROWS / 3).map(i -> 3 * i).toArray();
    segment.applyDeletes(PrimaryKeys.of(deleted), ticks(deleted.length, 2));
    segment.enableInterimIndexes(Set.of(), tasks::add);
    Column queries = vectors(type, 10, /* hasNulls= */ false);
    SearchSpec spec = new SearchSpec(VECTOR, MetricType.COSINE, queries, 10, Map.of());

    List<Integer> expected = search(segment, spec);
    tasks.getFirst().run();

    assertThat(search(segment, spec)).hasSize(100).isEqualTo(expected);
    segment.release();
  }

  @Test
  void postingsInMemoryAreFreedOnceTheIndexIsAttached() {
    ByteBuffer entries = ByteBuffer.allocate(64).order(ByteOrder.LITTLE_ENDIAN);
    IntStream.range(0, 8).forEach(term -> entries.putInt(term).putFloat(1));
    ColumnBuilder builder = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, ROWS);
    IntStream.range(0, ROWS).forEach(_ -> builder.addBytes(entries.array()));
    Column rows = builder.build();
    SealedSegment segment = write(rows, Map.of());
    SearchSpec spec = new SearchSpec(VECTOR, MetricType.IP, Columns.slice(rows, 0, 1), 3, Map.of());
    List<Integer> expected = search(segment, spec);
    long withPostings = segment.memoryBytes();

    segment.attachIndex(
        VECTOR,
        LazyIndex.of(
            segment.openIndex(VECTOR, vectors -> VectorIndexBuilder.exact(vectors, MetricType.IP)),
            _ -> {}));

    assertThat(search(segment, spec)).isEqualTo(expected);
    assertThat(segment.memoryBytes()).isLessThan(withPostings);
    segment.release();
  }

  private static long[] ticks(int count, long tick) {
    return LongStream.generate(() -> tick).limit(count).toArray();
  }

  private SealedSegment write(Column vectors, Map<String, String> typeParams) {
    List<FieldSchema> fields =
        List.of(
            FieldSchema.of(KEY.value(), "pk", DataType.INT64)
                .withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(VECTOR.value(), "v", vectors.type())
                .withFlags(FieldSchema.Flags.NONE.nullable(true))
                .withTypeParams(typeParams));
    var schema = new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 1, fields);
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, ROWS);
    LongStream.range(0, ROWS).forEach(keys::addInteger);
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", schema);
    writer.add(new ColumnBatch(ROWS, Map.of(KEY, keys.build(), VECTOR, vectors)), ticks(ROWS, 1));
    writer.finish();
    return SealedSegment.open(store, "segments/1");
  }

  private static List<Integer> search(SealedSegment segment, SearchSpec spec) {
    TopK[] outs = new TopK[spec.nq()];
    Arrays.setAll(outs, _ -> new TopK());
    segment.search(spec, segment.select(new HybridTs(3), null), 0, outs.length, outs);
    return Arrays.stream(outs)
        .flatMap(out -> IntStream.range(0, out.size()).mapToObj(out::rowAt))
        .toList();
  }
}
