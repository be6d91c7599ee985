package io.elanus.engine.segment.format;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests term files, which are written after their segment.
class TermFileTest {
  private static final int ROWS = 5000;
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);
  private static final HybridTs TS = new HybridTs(10);

  private final MemoryObjectStore store = new MemoryObjectStore();

  /// Returns rows of which only `row` has the word "rare".
  private static ColumnBatch rareAt(int row) {
    return SegmentFixtures.batch(
        IntStream.range(0, ROWS)
            .mapToObj(i ->
                new SegmentFixtures.Row(
                    i,
                    new float[SegmentFixtures.DIM],
                    null,
                    i == row ? "a rare word" : "common",
                    0,
                    null))
            .toList(),
        /* stringKeys= */ false);
  }

  private MemorySegment termsOf(ColumnBatch rows) {
    Column texts = requireNonNull(rows.column(SegmentFixtures.TEXT));
    TermFile.write(
        store,
        "terms",
        requireNonNull(SCHEMA.field(SegmentFixtures.TEXT)),
        texts,
        Workspace.UNTRACKED);
    return store.map("terms", Arena.ofAuto());
  }

  private static int[] matches(SealedSegment segment) {
    return segment.select(TS, SegmentFilter.compile("text_match(text, 'rare')", SCHEMA)).toRows();
  }

  @Test
  void matchesAnalyzeTheColumnUntilTermFileIsAttached() {
    SegmentWriter writer = new SegmentWriter(store, "segment", SCHEMA);
    writer.add(rareAt(7), TS);
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "segment");
    assertThat(matches(segment)).containsExactly(7);

    // The terms of other rows show which source a match reads.
    segment.attachTerms(TermFile.open("terms", termsOf(rareAt(4500)), ROWS));

    assertThat(matches(segment)).containsExactly(4500);
    segment.release();
  }

  @Test
  void rejectsCorruptPostingsOnFirstUse() {
    SegmentWriter writer = new SegmentWriter(store, "segment", SCHEMA);
    writer.add(rareAt(7), TS);
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "segment");
    byte[] object = termsOf(rareAt(7)).toArray(ValueLayout.JAVA_BYTE);
    object[SegmentFormat.BLOCK_BYTES] ^= 1; // Within the 8 KB of the first block's "common".
    segment.attachTerms(TermFile.open("terms", MemorySegment.ofArray(object), ROWS));

    assertThatThrownBy(
            () -> segment.select(TS, SegmentFilter.compile("text_match(text, 'common')", SCHEMA)))
        .hasMessageContainingAll("object terms", "block 1");
  }

  @Test
  void detectsEveryCorruptByteAndTruncation() {
    byte[] intact = termsOf(rareAt(7)).toArray(ValueLayout.JAVA_BYTE);
    for (int i = 0; i < intact.length; i += i < intact.length - 100 ? 97 : 1) {
      byte[] flipped = intact.clone();
      flipped[i] ^= 1;
      assertCorrupt(flipped);
      assertCorrupt(Arrays.copyOf(intact, i));
    }
  }

  private static void assertCorrupt(byte[] object) {
    assertThatThrownBy(() -> TermFile.open("terms", MemorySegment.ofArray(object), ROWS).verify())
        .isInstanceOf(DbException.class)
        .hasMessageContaining("object terms");
  }
}
