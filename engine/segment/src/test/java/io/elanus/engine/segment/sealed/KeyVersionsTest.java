package io.elanus.engine.segment.sealed;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.memory.DeletedRows;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Tests deletes and key lookups of sealed segments against a model, and counts their work.
class KeyVersionsTest {
  private static final int KEYS = 5;
  private static final int ROWS = 120;
  private static final int VERSIONS = 4096;

  /// The steps that one operation may take: a small multiple of `log2(VERSIONS)`.
  private static final int STEPS_PER_OPERATION = 8 * 12;

  private long steps;

  /// One key whose version `i` has the timestamp `i + 1`. Each read of a timestamp is a step.
  private final KeyVersions hot =
      new KeyVersions(
          SortedKeyIndex.ofLongs(
              MemorySegment.ofArray(new long[VERSIONS]),
              MemorySegment.ofArray(IntStream.range(0, VERSIONS).toArray()),
              VERSIONS),
          row -> {
            steps++;
            return row + 1L;
          },
          new DeletedRows(Arena.ofAuto()));

  @Test
  void upsertsAndLookupsOfOneKeyTakeLogarithmicWork() {
    for (int pass = 0; pass < 2; pass++) { // The second pass is a replay.
      for (int ts = 1; ts <= VERSIONS; ts++) {
        hot.delete(PrimaryKeys.of(0), new long[] {ts}, () -> {});
        List<Integer> visible = new ArrayList<>();
        hot.forEachVisible(PrimaryKeys.of(0), 0, ReadPoint.at(new HybridTs(ts)), visible::add);
        assertThat(visible).containsExactly(ts - 1);
      }
    }
    assertThat(steps).isLessThan(2L * VERSIONS * STEPS_PER_OPERATION);
  }

  /// Marking a row again with an earlier tick would add an entry, and thus memory.
  @Test
  void batchInDescendingOrderMarksEachVersionOnce() {
    long[] ticks = LongStream.range(0, VERSIONS).map(i -> VERSIONS - i).toArray();

    hot.delete(PrimaryKeys.of(new long[VERSIONS]), ticks, () -> {});

    assertThat(hot.deletes().count()).isEqualTo(VERSIONS - 1);
    assertThat(hot.deletes().sizeBytes()).isLessThan(64L * VERSIONS);
  }

  @Test
  void matchesModelForRowsAndDeletesInAnyOrder() {
    for (int seed = 0; seed < 20; seed++) {
      checkAgainstModel(new Rng(seed), /* stringKeys= */ seed % 2 == 0);
    }
  }

  private static void checkAgainstModel(Rng rng, boolean stringKeys) {
    CollectionSchema schema = SegmentFixtures.schema(stringKeys);
    List<SegmentFixtures.Row> rows =
        IntStream.range(0, ROWS)
            .mapToObj(_ -> SegmentFixtures.row(rng, rng.nextInt(KEYS)))
            .toList();
    long[] rowTs = LongStream.range(0, ROWS).map(_ -> 1 + rng.nextInt(60)).toArray();
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "s", schema);
    writer.add(SegmentFixtures.batch(rows, stringKeys), rowTs);
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "s");
    long[] deletedAt = new long[ROWS];

    for (int round = 0; round < 10; round++) {
      long[] keys = LongStream.range(0, 3).map(_ -> rng.nextInt(KEYS + 1)).toArray();
      long[] ticks = LongStream.range(0, 3).map(_ -> 1 + rng.nextInt(70)).toArray();
      String[] names =
          Arrays.stream(keys).mapToObj(SegmentFixtures::stringKey).toArray(String[]::new);
      segment.applyDeletes(stringKeys ? PrimaryKeys.of(names) : PrimaryKeys.of(keys), ticks);
      for (int row = 0; row < ROWS; row++) {
        for (int i = 0; i < keys.length; i++) {
          if (rows.get(row).key() == keys[i] && rowTs[row] < ticks[i]) {
            deletedAt[row] = deletedAt[row] == 0 ? ticks[i] : Math.min(deletedAt[row], ticks[i]);
          }
        }
        assertThat(segment.deleteTickAt(row)).isEqualTo(deletedAt[row]);
      }
      int readTs = 1 + rng.nextInt(70);
      ReadPoint point =
          ReadPoint.at(new HybridTs(readTs)).hidingRowsUpTo(new HybridTs(rng.nextInt(readTs)));
      String filter = "pk == " + (stringKeys ? '"' + names[0] + '"' : Long.toString(keys[0]));
      assertThat(segment.select(point, SegmentFilter.compile(filter, schema)).toRows())
          .isEqualTo(
              IntStream.range(0, ROWS)
                  .filter(row -> rows.get(row).key() == keys[0] && point.covers(rowTs[row]))
                  .filter(row -> deletedAt[row] == 0 || deletedAt[row] > readTs)
                  .toArray());
    }
    segment.release();
  }
}
