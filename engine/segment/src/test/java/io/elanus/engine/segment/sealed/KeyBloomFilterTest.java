package io.elanus.engine.segment.sealed;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.format.StoredObject;
import io.elanus.engine.segment.memory.SegmentArena;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests when the filter is built, what it passes, and that lookups and deletes stay exact.
class KeyBloomFilterTest {
  private static final int ROWS = 10_000;

  /// Has the even keys below `2 * ROWS`.
  private final SortedKeyIndex index =
      SortedKeyIndex.ofLongs(MemorySegment.ofArray(every(2, 0)), MemorySegment.NULL, ROWS);

  private final Memory memory = new Memory();
  private final HashedKeys absent = new HashedKeys(PrimaryKeys.of(every(2, 1)));
  private final HashedKeys oneAbsent = new HashedKeys(PrimaryKeys.of(1));

  private static final class Memory implements SegmentMemory {
    MemoryBudget budget = MemoryBudget.unlimited();
    long faults;

    @Override
    public MemorySegment open(StoredObject object) {
      throw new AssertionError("not expected");
    }

    @Override
    public long faults() {
      return faults;
    }

    @Override
    public MemoryBudget budget() {
      return budget;
    }

    @Override
    public void close() {}
  }

  private static long[] every(int step, int first) {
    return LongStream.range(0, ROWS).map(i -> first + step * i).toArray();
  }

  @Test
  void isBuiltOnlyAfterManySearchesAndFreedWithTheSegment() {
    SegmentArena arena = new SegmentArena(memory.budget);
    KeyBloomFilter filter = new KeyBloomFilter(arena, memory);
    assertThat(filter.candidates(index, new HashedKeys(PrimaryKeys.of(every(1, 2 * ROWS)))))
        .isEmpty();
    for (int i = 0; i < ROWS / 20; i++) {
      assertThat(filter.candidates(index, oneAbsent)).containsExactly(0);
    }
    assertThat(memory.budget.segmentCache().sizeBytes()).isZero();

    assertThat(filter.candidates(index, absent)).hasSizeLessThan(ROWS / 100);
    assertThat(filter.candidates(index, new HashedKeys(PrimaryKeys.of(every(2, 0))))).hasSize(ROWS);
    assertThat(memory.budget.segmentCache().sizeBytes()).isBetween(2L * ROWS, 3L * ROWS);
    arena.close();
    assertThat(memory.budget.segmentCache().sizeBytes()).isZero();
    assertThat(memory.budget.reservedBytes()).isZero();
  }

  @Test
  void isNotTrustedAfterAFault() {
    KeyBloomFilter filter = new KeyBloomFilter(new SegmentArena(memory.budget), memory);
    filter.candidates(index, absent);
    assertThat(filter.excludesAll(oneAbsent)).isTrue();
    memory.faults++;
    assertThat(filter.excludesAll(oneAbsent)).isFalse();
    assertThat(filter.candidates(index, oneAbsent)).containsExactly(0);
  }

  @Test
  void passesAllKeysWithoutMemory() {
    memory.budget = new MemoryBudget(/* heapBytes= */ 100_000, /* offHeapBytes= */ 100_000);
    KeyBloomFilter filter = new KeyBloomFilter(new SegmentArena(memory.budget), memory);
    assertThat(filter.candidates(index, absent)).hasSize(ROWS - 1); // The last is out of range.
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lookupsAndDeletesAgreeWithASet(boolean stringKeys) {
    Rng rng = new Rng(1);
    CollectionSchema schema = SegmentFixtures.schema(stringKeys);
    List<SegmentFixtures.Row> rows =
        IntStream.range(0, 2000)
            .mapToObj(_ -> SegmentFixtures.row(rng, rng.nextInt(6000)))
            .toList();
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "s", schema);
    writer.add(SegmentFixtures.batch(rows, stringKeys), new HybridTs(5));
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "s");
    Set<Long> deleted = new HashSet<>();
    int skipped = 0;
    for (int round = 0; round < 400; round++) {
      List<Long> keys = Stream.generate(() -> rng.nextInt(6200) - 100L).limit(3).toList();
      List<String> names = keys.stream().map(SegmentFixtures::stringKey).toList();
      String list = stringKeys ? "['" + String.join("','", names) + "']" : keys.toString();
      SegmentFilter filter = SegmentFilter.compile("pk in " + list, schema);
      int[] expected =
          IntStream.range(0, rows.size())
              .filter(row -> keys.contains(rows.get(row).key()))
              .filter(row -> !deleted.contains(rows.get(row).key()))
              .toArray();
      assertThat(segment.select(HybridTs.MAX, filter).toRows()).isEqualTo(expected);
      if (!segment.mayMatch(filter)) {
        assertThat(expected).isEmpty();
        skipped++;
      }
      // Only the last delete is newer than the rows.
      segment.applyDeletes(
          stringKeys
              ? PrimaryKeys.of(names.toArray(String[]::new))
              : PrimaryKeys.of(keys.stream().mapToLong(Long::longValue).toArray()),
          new long[] {4, 5, 6});
      deleted.add(keys.getLast());
    }
    assertThat(skipped).isGreaterThan(100);
    assertThat((long) segment.deletedRows())
        .isEqualTo(rows.stream().filter(row -> deleted.contains(row.key())).count());
    segment.release();
  }

  @Test
  void storedAndRequestedStringsHashAlike() {
    String[] keys = {"", "\0", "é", "语😀", "x".repeat(1000)};
    ColumnBuilder column = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, keys.length);
    Arrays.stream(keys).forEach(column::addString);
    SortedKeyIndex strings = SortedKeyIndex.ofStrings(column.build(), MemorySegment.NULL);
    assertThat(IntStream.range(0, keys.length).mapToLong(strings::hashAt).toArray())
        .isEqualTo(new HashedKeys(PrimaryKeys.of(keys)).hashes());
  }
}
