package io.elanus.engine.segment.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares batched key lookups with a linear search.
class SortedKeyIndexTest {
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3, 7, 8, 9, 256, 1000})
  void findsFirstOfRepeatedAndExtremeKeys(int size) {
    Random random = new Random(size);
    compare(size, random.longs(size), random);
    compare(size, random.longs(size, 0, size / 20 + 1), random);
    compare(size, random.longs(size).map(key -> key >> random.nextInt(64)), random);
  }

  private static void compare(int size, LongStream keys, Random random) {
    long[] probes =
        LongStream.concat(LongStream.of(Long.MIN_VALUE, 0, Long.MAX_VALUE), keys).toArray();
    long[] stored =
        random.ints(size, 0, probes.length).mapToLong(i -> probes[i]).sorted().toArray();
    List<Long> list = LongStream.of(stored).boxed().toList();

    assertThat(
            SortedKeyIndex.ofLongs(MemorySegment.ofArray(stored), MemorySegment.NULL, size)
                .positionsOf(PrimaryKeys.of(probes)))
        .containsExactly(LongStream.of(probes).mapToInt(list::indexOf).toArray());
  }
}
