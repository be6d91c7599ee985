package io.elanus.role.streaming.pchannel;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.PChannel;
import io.elanus.role.streaming.ControllableTso;
import io.elanus.testkit.ManualClock;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService.ChannelTerm;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the life cycle of a grant and the fencing of time ticks.
final class TimestampGrantsTest {
  private static final PChannel PCHANNEL = PChannel.of("p", 0);

  private final ControllableTso tso = new ControllableTso(new ManualClock());
  private final List<Boolean> fencedResponses = new ArrayList<>();
  private final TimestampGrants grants =
      new TimestampGrants(
          tso,
          new ChannelTerm(PCHANNEL, 1),
          CallContext::background,
          Runnable::run,
          (_, fenced) -> fencedResponses.add(fenced));

  @Test
  void holdsGrantUntilTakenAndReservesItsTick() {
    tso.hold();
    grants.requestTimestamps(5, /* appends= */ true, /* tick= */ true);
    assertThat(grants.isWaiting()).isTrue();
    assertThat(grants.take()).isNull();

    tso.release();

    assertThat(grants.isWaiting()).isFalse();
    assertThat(Objects.requireNonNull(grants.take()).messageRange().count()).isEqualTo(4);
    assertThat(grants.take()).isNull();
  }

  @Test
  void laterTermFencesOnlyTickRequests() {
    tso.raiseTerm(PCHANNEL, 2);

    grants.requestTimestamps(1, /* appends= */ true, /* tick= */ false);
    assertThat(grants.take()).isNotNull();
    grants.requestTimestamps(1, /* appends= */ false, /* tick= */ true);

    assertThat(grants.take()).isNull();
    assertThat(fencedResponses).containsExactly(false, true);
  }
}
