package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.growing.GrowingRows;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SourceTimeTest {
  private static final long START_MS = 1_750_000_000_000L;
  private static final long LAG_MS = 3_600_000;
  private static final int ROWS = 1000;
  private static final FieldSchema KEY =
      new FieldSchema(
          new FieldId(100),
          "id",
          "",
          DataType.INT64,
          null,
          FieldSchema.Flags.PRIMARY_KEY,
          Map.of(),
          null);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema("notes", "", false, 0, List.of(KEY), List.of(), List.of());
  private static final HybridTs NOW = HybridTs.of(START_MS + 2 * LAG_MS, 0);

  private final ObjectStore store = new MemoryObjectStore();
  private final GrowingRows rows =
      new GrowingRowStore(MemoryBudget.unlimited()).open(new SegmentId(1), HybridTs.ZERO, SCHEMA);
  private final GrowingSegment growing = new GrowingSegment(rows);

  /// Row `i` is first written at `START_MS + i`: locally up to a switchover, and then on the new
  /// primary.
  @BeforeEach
  void write() {
    for (int i = 0; i < ROWS; i++) {
      ColumnBatch row =
          new ColumnBatch(
              1,
              Map.of(
                  KEY.id(),
                  Column.fixed(DataType.INT64, 0, 1, MemorySegment.ofArray(new long[] {i}), null)));
      if (i < 300) {
        growing.append(row, HybridTs.of(START_MS + i, 0));
      } else {
        growing.append(row, HybridTs.of(START_MS + LAG_MS, i), START_MS + i);
      }
    }
    SegmentWriter writer = new SegmentWriter(store, "segment", SCHEMA);
    rows.forEachChunk(writer::add);
    writer.finish();
  }

  @AfterEach
  void release() {
    growing.release();
  }

  private static ReadPoint expiringUpTo(long ms) {
    return ReadPoint.of(NOW, 2 * LAG_MS - ms);
  }

  @Test
  void expiresReplicatedRowsAtTheMillisecondOfThePrimary() {
    SealedSegment sealed = SealedSegment.open(store, "segment");
    for (Segment segment : List.of(growing, sealed)) {
      for (int ms = -1; ms < ROWS; ms++) {
        assertThat(segment.select(expiringUpTo(ms), null).toRows())
            .isEqualTo(IntStream.range(ms + 1, ROWS).toArray());
      }
      ReadPoint truncated = expiringUpTo(-1).hidingRowsUpTo(HybridTs.of(START_MS + LAG_MS, 499));
      assertThat(segment.select(truncated, null).cardinality())
          .as("a truncation goes by local ticks")
          .isEqualTo(500);
    }
    sealed.release();
  }

  @Test
  void expiresRowsOfEveryEraByTheirOwnTime() {
    HybridTs era = HybridTs.ZERO.nextEra();
    GrowingRows mixed =
        new GrowingRowStore(MemoryBudget.unlimited()).open(new SegmentId(2), HybridTs.ZERO, SCHEMA);
    GrowingSegment unflushed = new GrowingSegment(mixed);
    for (int i = 0; i < 4; i++) {
      Column key = Column.fixed(DataType.INT64, 0, 1, MemorySegment.ofArray(new long[] {i}), null);
      unflushed.append(
          new ColumnBatch(1, Map.of(KEY.id(), key)),
          (i < 2 ? HybridTs.ZERO : era).atMs(START_MS + i));
    }
    SegmentWriter writer = new SegmentWriter(store, "mixed", SCHEMA);
    mixed.forEachChunk(writer::add);
    writer.finish();
    SealedSegment sealed = SealedSegment.open(store, "mixed");

    for (Segment segment : List.of(unflushed, sealed)) {
      for (int ms = -1; ms < 4; ms++) {
        ReadPoint point = ReadPoint.of(era.atMs(NOW.physicalMs()), 2 * LAG_MS - ms);
        assertThat(segment.select(point, null).toRows())
            .isEqualTo(IntStream.range(ms + 1, 4).toArray());
      }
    }
    sealed.release();
    unflushed.release();
  }

  @Test
  void expiresAReplicatedImportByTheCommitOfThePrimary() {
    SegmentWriter.rewriteTimestamps(store, "segment", NOW, START_MS + 5);
    SealedSegment sealed = SealedSegment.open(store, "segment");
    assertThat(sealed.select(expiringUpTo(4), null).cardinality()).isEqualTo(ROWS);
    assertThat(sealed.select(expiringUpTo(5), null).cardinality()).isZero();
    sealed.release();
  }
}
