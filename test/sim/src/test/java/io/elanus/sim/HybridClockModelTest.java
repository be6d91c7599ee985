package io.elanus.sim;

import static io.elanus.sim.HybridClockModel.MAX_APPEND_MS;
import static io.elanus.sim.HybridClockModel.UNCERTAINTY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.sim.HybridClockModel.Outcome;
import io.elanus.sim.HybridClockModel.Safeguard;
import io.elanus.sim.HybridClockModel.Violation;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class HybridClockModelTest {
  private static final Set<Safeguard> ALL = Set.of(Safeguard.values());

  private static List<Outcome> run(int skewMs, Set<Safeguard> safeguards) {
    return LongStream.range(0, 20)
        .mapToObj(seed -> HybridClockModel.run(seed, skewMs, safeguards))
        .toList();
  }

  private static List<Violation> violations(int skewMs, Set<Safeguard> safeguards) {
    return run(skewMs, safeguards).stream()
        .flatMap(outcome -> outcome.violations().stream())
        .distinct()
        .toList();
  }

  private static Set<Safeguard> without(Safeguard omitted) {
    return EnumSet.complementOf(EnumSet.of(omitted));
  }

  @Test
  void keepsAllGuaranteesWhileSkewIsWithinTheBound() {
    assertThat(run(UNCERTAINTY_MS, ALL))
        .allSatisfy(outcome -> {
          assertThat(outcome.violations()).isEmpty();
          assertThat(outcome.writes()).isGreaterThan(500);
          assertThat(outcome.reads()).isGreaterThan(1_000);
        });
  }

  @Test
  void strongReadsWaitUpToTwiceTheBound() {
    long longestMs =
        run(UNCERTAINTY_MS, ALL).stream().mapToLong(Outcome::maxWaitMs).max().orElseThrow();

    assertThat(longestMs).isBetween(2L * UNCERTAINTY_MS, 2L * UNCERTAINTY_MS + MAX_APPEND_MS + 1);
  }

  @Test
  void skewBeyondTheBoundMakesStrongReadsStaleButKeepsTickOrder() {
    assertThat(violations(UNCERTAINTY_MS + 1, ALL)).containsExactly(Violation.STALE_READ);
    assertThat(violations(20 * UNCERTAINTY_MS, ALL)).containsExactly(Violation.STALE_READ);
  }

  @Test
  void everySafeguardIsNecessary() {
    assertThat(violations(UNCERTAINTY_MS, without(Safeguard.CEILING)))
        .contains(Violation.WATERMARK);
    assertThat(violations(UNCERTAINTY_MS, without(Safeguard.TAKEOVER_WAIT)))
        .containsExactly(Violation.STALE_READ);
    assertThat(violations(UNCERTAINTY_MS, without(Safeguard.READ_WAIT)))
        .containsExactly(Violation.STALE_READ);
  }
}
