package io.elanus.base.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.elanus.base.time.Clock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class StoreHealthTest {
  private long seconds;

  private final StoreHealth health =
      new StoreHealth(
          "the WAL",
          new Clock() {
            @Override
            public long wallMs() {
              return 0;
            }

            @Override
            public long nanoTime() {
              return seconds * 1_000_000_000;
            }
          });

  /// The problem after each second that has passed, or `OK`.
  private final List<String> states = new ArrayList<>();

  private void pass(int duration) {
    for (int i = 0; i < duration; i++) {
      seconds++;
      states.add(health.problem().orElse("OK"));
    }
  }

  private void probe(int times, int duration) {
    for (int i = 0; i < times; i++) {
      health.observe(() -> pass(duration));
      pass(2);
    }
  }

  private void failOnce() {
    assertThatIOException()
        .isThrownBy(() ->
            health.observe(() -> {
              throw new IOException("Read-only file system");
            }));
  }

  @Test
  void slowOperationsAreHealthy() {
    probe(/* times= */ 10, /* duration= */ 5);

    assertThat(states).containsOnly("OK");
  }

  @Test
  void reportsStallWhileItLastsAndRecovers() {
    health.observe(() -> {
      health.observe(() -> {}); // Other operations may still succeed.
      pass(6);
    });
    assertThat(states.getLast()).isEqualTo("the WAL is stalled: I/O has not completed for 6 s");

    probe(/* times= */ 3, /* duration= */ 0);

    assertThat(states.getLast()).isEqualTo("OK");
  }

  @Test
  void doesNotFlapAroundTheThreshold() {
    health.observe(() -> pass(6));
    states.clear();

    for (int duration : new int[] {5, 7, 3, 6, 4}) {
      probe(/* times= */ 1, duration);
    }

    assertThat(states).doesNotContain("OK");
  }

  @Test
  void isolatedFailuresAreHealthy() {
    for (int i = 0; i < 3; i++) {
      failOnce();
      pass(6);
    }

    assertThat(states).containsOnly("OK");
  }

  @Test
  void reportsRepeatedFailuresDespiteSuccessesAndRecovers() {
    failOnce();
    for (int i = 0; i < 5; i++) {
      failOnce();
      probe(/* times= */ 1, /* duration= */ 0);
    }
    assertThat(states).containsOnly("the WAL fails: java.io.IOException: Read-only file system");

    pass(4);

    assertThat(states.getLast()).isEqualTo("OK");
  }

  @Test
  void neverRecoversFromPermanentFailure() {
    health.failPermanently(new IllegalStateException("corrupt"));

    probe(/* times= */ 10, /* duration= */ 0);

    assertThat(states).containsOnly("the WAL has failed: corrupt");
  }
}
