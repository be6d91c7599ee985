package io.elanus.engine.segment.format;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.TestColumns;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.util.List;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/// Tests that a corrupt block fails the reads that need it, and no others.
class CorruptBlockTest {
  private static final String COMPOUND = "segment/compound";
  private static final int ROWS = 3 * SegmentFormat.ZONE_ROWS;
  private static final int CORRUPT_ROW = 6000;
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);
  private static final HybridTs TS = new HybridTs(10);
  private static final ColumnBatch BATCH =
      SegmentFixtures.batch(
          IntStream.range(0, ROWS)
              .mapToObj(i ->
                  new SegmentFixtures.Row(
                      i, new float[] {i, 0, 0, 0}, (long) i, "text " + i, i, List.of("e" + i)))
              .toList(),
          /* stringKeys= */ false);

  /// Returns a segment with a flipped bit in the value of `field` in [#CORRUPT_ROW].
  private static SealedSegment corrupt(FieldId field) {
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segment", SCHEMA);
    writer.add(BATCH, TS);
    writer.finish();
    long fileOffset =
        SegmentManifest.read(store, "segment").files().stream()
            .takeWhile(file -> !file.field().equals(field))
            .mapToLong(SegmentManifest.FileEntry::sizeBytes)
            .sum();
    long valueOffset = requireNonNull(BATCH.column(field)).dataOffsetAt(CORRUPT_ROW);
    byte[] bytes = store.get(COMPOUND);
    bytes[(int) (fileOffset + SegmentFormat.HEADER_BYTES + valueOffset)] ^= 1;
    store.put(COMPOUND, bytes);
    return SealedSegment.open(store, "segment");
  }

  private static void assertCorrupt(ThrowingCallable read) {
    assertThatThrownBy(read)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
        .hasMessageContaining(COMPOUND);
  }

  @Test
  void failsOnlyTheFetchesOfItsRows() {
    for (FieldSchema field : SCHEMA.fields()) {
      SealedSegment segment = corrupt(field.id());

      ColumnBatch intact = segment.fetch(new int[] {0, ROWS - 1}, List.of(field));

      assertThat(TestColumns.valueAt(intact.column(field.id()), 1))
          .isEqualTo(TestColumns.valueAt(BATCH.column(field.id()), ROWS - 1));
      assertCorrupt(() -> segment.fetch(new int[] {0, CORRUPT_ROW}, List.of(field)));
      assertCorrupt(() -> TestColumns.valueAt(segment.column(field.id()), CORRUPT_ROW));
    }
  }

  @Test
  void failsOnlyTheFiltersThatScanIt() {
    SealedSegment numbers = corrupt(SegmentFixtures.NUMBER);
    SealedSegment texts = corrupt(SegmentFixtures.TEXT);

    assertThat(numbers.select(TS, SegmentFilter.compile("num < 3", SCHEMA)).toRows())
        .containsExactly(0, 1, 2);
    assertCorrupt(() -> numbers.select(TS, SegmentFilter.compile("num > 5000", SCHEMA)));
    for (String filter :
        List.of("text like '%00'", "text == 'text 6000'", "text_match(text, 'text')")) {
      assertCorrupt(() -> texts.select(TS, SegmentFilter.compile(filter, SCHEMA)));
    }
  }
}
