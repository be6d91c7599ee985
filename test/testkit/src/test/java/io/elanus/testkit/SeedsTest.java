package io.elanus.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.random.Rng;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests that randomized tests are reproducible.
class SeedsTest {

  @Test
  void reportsFailingSeed() {
    List<Long> drawn = new ArrayList<>();

    assertThatThrownBy(() ->
            Seeds.forEach(
                "sample",
                24,
                rng -> {
                  drawn.add(rng.nextLong());
                  if (drawn.size() == 2) {
                    throw new AssertionError("broken");
                  }
                }))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("-Delanus.seed=")
        .hasMessageContaining("broken");
    assertThat(drawn).hasSize(2).doesNotHaveDuplicates();
  }

  @Test
  void seedsAreTheSameInEveryRun() {
    List<Long> first = new ArrayList<>();
    List<Long> second = new ArrayList<>();

    Seeds.forEach("sample", 24, rng -> first.add(rng.nextLong()));
    Seeds.forEach("sample", 24, rng -> second.add(rng.nextLong()));

    assertThat(first).isEqualTo(second);
    assertThat(Seeds.bytes(new Rng(1), 13)).hasSize(13).isEqualTo(Seeds.bytes(new Rng(1), 13));
  }
}
