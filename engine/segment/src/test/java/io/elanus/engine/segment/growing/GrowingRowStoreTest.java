package io.elanus.engine.segment.growing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.testkit.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that consumers share rows, and that memory follows the number of rows.
///
/// A row's content and timestamp are determined by its key. It has a vector and a text, which are
/// null for some keys from 700 on.
class GrowingRowStoreTest {
  private static final SegmentId SEGMENT = new SegmentId(1);
  private static final HybridTs FIRST = new HybridTs(1);
  private static final FieldId KEY = new FieldId(100);
  private static final FieldId VECTOR = new FieldId(101);
  private static final FieldId TEXT = new FieldId(102);
  private static final int DIM = 256;
  private static final FieldSchema KEY_FIELD =
      FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final CollectionSchema SCHEMA =
      schemaOf(
          List.of(
              KEY_FIELD,
              FieldSchema.of(101, "v", DataType.FLOAT_VECTOR)
                  .withTypeParams(Map.of("dim", "" + DIM)),
              FieldSchema.of(102, "text", DataType.VARCHAR)));

  private final MemoryBudget budget = MemoryBudget.unlimited();
  private final GrowingRowStore store = new GrowingRowStore(budget);

  private static CollectionSchema schemaOf(List<FieldSchema> fields) {
    return new CollectionSchema("c", "", false, 1, fields);
  }

  private static boolean isNull(long key) {
    return key >= 700 && key % 7 == 0;
  }

  private static String text(long key) {
    return "t".repeat((int) (key * key % 97));
  }

  private static ColumnBatch batch(int firstKey, int count) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, count);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, count);
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, count);
    for (int key = firstKey; key < firstKey + count; key++) {
      keys.addInteger(key);
      if (isNull(key)) {
        vectors.addNull();
        texts.addNull();
      } else {
        float[] vector = new float[DIM];
        Arrays.fill(vector, key);
        vectors.addFloatVector(vector, 0);
        texts.addString(text(key));
      }
    }
    return new ColumnBatch(
        count, Map.of(KEY, keys.build(), VECTOR, vectors.build(), TEXT, texts.build()));
  }

  /// Checks the content of all rows and returns their keys.
  private static List<Long> verify(GrowingRows rows) {
    List<Long> keys = new ArrayList<>();
    rows.forEachChunk((batch, _) -> {
      Column vectors = Objects.requireNonNull(batch.column(VECTOR));
      Column texts = Objects.requireNonNull(batch.column(TEXT));
      for (int i = 0; i < batch.rows(); i++) {
        long key = Objects.requireNonNull(batch.column(KEY)).longAt(i);
        keys.add(key);
        assertThat(List.of(vectors.isNull(i), texts.isNull(i))).containsOnly(isNull(key));
        if (!isNull(key)) {
          assertThat(vectors.floatVectorAt(i)[DIM - 1]).isEqualTo((float) key);
          assertThat(texts.stringAt(i)).isEqualTo(text(key));
        }
      }
    });
    return keys;
  }

  private static List<Long> keysUpTo(int count) {
    List<Long> keys = new ArrayList<>();
    for (long key = 0; key < count; key++) {
      keys.add(key);
    }
    return keys;
  }

  private long offHeapBytes() {
    return budget.pool(MemoryUse.SEGMENTS).reservedBytes();
  }

  @Test
  void secondConsumerTakesNoMemoryAndKeepsTheRows() {
    GrowingRows flusher = store.open(SEGMENT, FIRST, SCHEMA);
    GrowingRows delegator = store.open(SEGMENT, FIRST, SCHEMA);
    flusher.append(batch(0, 1000), FIRST, 0);
    long oneCopy = offHeapBytes();

    delegator.append(batch(0, 1000), FIRST, 0);
    assertThat(offHeapBytes()).isEqualTo(oneCopy);

    flusher.close();
    flusher.close();
    assertThat(verify(delegator)).isEqualTo(keysUpTo(1000));
    delegator.close();
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void segmentSeesOnlyTheRowsThatItHasAppended() {
    GrowingRows flusher = store.open(SEGMENT, FIRST, SCHEMA);
    flusher.append(batch(0, 10), FIRST, 0);
    flusher.append(batch(10, 500), FIRST.plus(1), 0);
    GrowingSegment segment = new GrowingSegment(store.open(SEGMENT, FIRST, SCHEMA));

    segment.append(batch(0, 10), FIRST, 0);

    assertThat(segment.rows()).isEqualTo(10);
    assertThat(segment.select(HybridTs.MAX, null).toRows()).hasSize(10);
  }

  @Test
  void consumerThatStartsInTheMiddleHasItsOwnRows() {
    GrowingRows whole = store.open(SEGMENT, FIRST, SCHEMA);
    whole.append(batch(0, 2), FIRST, 0);
    whole.append(batch(2, 1), FIRST.plus(1), 0);

    GrowingRows partial = store.open(SEGMENT, FIRST.plus(1), SCHEMA);
    partial.append(batch(2, 1), FIRST.plus(1), 0);

    assertThat(verify(partial)).containsExactly(2L);
    assertThat(verify(whole)).containsExactly(0L, 1L, 2L);
  }

  @Test
  void consumersMayOvertakeEachOtherAndRestart() {
    Seeds.forEach("shared rows", 10, this::runConsumers);
  }

  private void runConsumers(Rng rng) {
    List<ColumnBatch> inserts = new ArrayList<>();
    for (int key = 0; key < 2000; key += inserts.getLast().rows()) {
      inserts.add(batch(key, 1 + rng.nextInt(rng.nextInt(4) == 0 ? 400 : 5)));
    }
    GrowingRows[] consumers = {
      store.open(SEGMENT, FIRST, SCHEMA), store.open(SEGMENT, FIRST, SCHEMA)
    };
    int[] next = new int[2];
    for (int step = 0; step < 4 * inserts.size(); step++) {
      int i = rng.nextInt(2);
      if (rng.nextInt(2 * inserts.size()) == 0) {
        assertThat(verify(consumers[i])).isEqualTo(keysUpTo(consumers[i].rows()));
        consumers[i].close();
        consumers[i] = store.open(SEGMENT, FIRST, SCHEMA);
        next[i] = 0;
      } else if (next[i] < inserts.size()) {
        consumers[i].append(inserts.get(next[i]), FIRST.plus(next[i]), 0);
        next[i]++;
      }
    }
    for (GrowingRows consumer : consumers) {
      assertThat(verify(consumer)).isEqualTo(keysUpTo(consumer.rows()));
      consumer.close();
    }
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void outgrownBlockIsFreedWhenItsReadersAreDone() {
    GrowingRows rows = store.open(SEGMENT, FIRST, SCHEMA);
    rows.append(batch(0, 20), FIRST, 0);
    ReadEpochs.Pin early = store.pin();
    List<Column> seen = new ArrayList<>();
    rows.forEachChunk((batch, _) -> seen.add(Objects.requireNonNull(batch.column(KEY))));

    rows.append(batch(20, 20), FIRST, 0);
    try (var _ = store.pin()) {
      assertThat(seen.getFirst().longAt(19)).isEqualTo(19);
      early.close();
      assertThat(seen.getFirst().data().scope().isAlive()).isFalse();
    }
  }

  @Test
  void memoryStaysCloseToTheSizeOfTheRows() {
    GrowingRows rows = store.open(SEGMENT, FIRST, SCHEMA);
    long raw = 0;
    for (int key = 0; key < 30_000; key += 3) {
      ColumnBatch batch = batch(key, 3);
      rows.append(batch, FIRST, 0);
      raw += batch.sizeBytes();
      long spare = Math.min(raw * 3 / 4, raw / 12 + (5 << 20));
      assertThat(offHeapBytes()).isLessThan(raw + spare + (16 << 10));
    }
    rows.close();
  }

  @Test
  void manySegmentsOfFewRowsAndManyFieldsAreCheap() {
    List<FieldSchema> fields = new ArrayList<>(List.of(KEY_FIELD));
    Column values = Objects.requireNonNull(batch(0, 3).column(KEY));
    Map<FieldId, Column> columns = new TreeMap<>(Map.of(KEY, values));
    for (int id = 101; id < 123; id++) {
      fields.add(FieldSchema.of(id, "f" + id, DataType.INT64));
      columns.put(new FieldId(id), values);
    }
    List<GrowingSegment> segments = new ArrayList<>();
    for (int id = 0; id < 1024; id++) {
      segments.add(new GrowingSegment(store.open(new SegmentId(id), FIRST, schemaOf(fields))));
      segments.getLast().append(new ColumnBatch(3, columns), FIRST, 0);
    }

    assertThat(offHeapBytes()).isLessThan(2 * 1024 * 3 * 23 * Long.BYTES);
    segments.forEach(GrowingSegment::release);
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void appendThatRanOutOfMemoryAndDiskCanBeRepeated(@TempDir Path directory) throws IOException {
    MemoryBudget small = new MemoryBudget(/* heapBytes= */ 1 << 20, /* offHeapBytes= */ 8 << 20);
    small.spillTo(Files.createFile(directory.resolve("not a directory")));
    Reservation others = small.pool(MemoryUse.SEGMENTS).open("others");
    // Leaves room for the first chunk of the batch only.
    others.force(small.pool(MemoryUse.SEGMENTS).limitBytes() / 3 * 2 - (400 << 10));
    try (GrowingRows rows = new GrowingRowStore(small).open(SEGMENT, FIRST, SCHEMA)) {
      assertThatThrownBy(() -> rows.append(batch(0, 1000), FIRST, 0))
          .isInstanceOf(DbException.class);
      assertThat(rows.rows()).isZero();

      others.close();
      rows.append(batch(0, 1000), FIRST, 0);

      assertThat(verify(rows)).isEqualTo(keysUpTo(1000));
    }
  }
}
