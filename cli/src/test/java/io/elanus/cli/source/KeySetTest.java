package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class KeySetTest {
  @Test
  void remembersTheKeysBeyondThoseThatFitTheHeap() {
    KeySet keys = new KeySet();
    long count = 6_400_000;

    assertThat(LongStream.range(0, count).allMatch(keys::add)).isTrue();
    assertThat(LongStream.iterate(0, key -> key < count, key -> key + 997).anyMatch(keys::add))
        .isFalse();
  }
}
