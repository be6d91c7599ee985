package io.elanus.server.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LoopSchedulerTest {
  private final EmbeddedChannel loop = new EmbeddedChannel();
  private final LoopScheduler scheduler = new LoopScheduler(loop.eventLoop());
  private final List<String> executed = new ArrayList<>();

  @BeforeEach
  void freezeTime() {
    loop.freezeTime();
  }

  /// Submits a task that takes a whole slice, on a new connection.
  private LoopScheduler.Lane submit(String address, String user) {
    LoopScheduler.Lane lane = scheduler.open(address);
    if (!user.isEmpty()) {
      lane.assignTo(user);
    }
    lane.run(() -> {
      executed.add(user.isEmpty() ? address : user);
      loop.advanceTimeBy(LoopScheduler.SLICE_NANOS, TimeUnit.NANOSECONDS);
    });
    return lane;
  }

  private void runSlices(int count) {
    for (int i = 0; i < count; i++) {
      loop.runScheduledPendingTasks();
    }
  }

  @Test
  void userWithManyConnectionsDoesNotDelayAnother() {
    for (int i = 0; i < 100; i++) {
      submit("10.0.0." + i, "ann");
    }
    assertThat(executed).hasSize(1);
    runSlices(10);
    assertThat(executed).hasSize(11);

    submit("10.0.0.1", "bob");
    runSlices(2);
    assertThat(executed).contains("bob");

    runSlices(100);
    assertThat(executed).hasSize(101);
    submit("10.0.0.1", "ann");
    assertThat(executed).hasSize(102);
  }

  @Test
  void anonymousAddressesTogetherGetAsMuchAsTheUsers() {
    for (int i = 0; i < 100; i++) {
      submit("10.0.0." + i, "");
    }
    for (int i = 0; i < 100; i++) {
      submit("10.0.1.1", "ann");
    }

    runSlices(1);
    assertThat(executed).endsWith("ann");
    runSlices(99);
    assertThat(executed).filteredOn("ann"::equals).hasSize(50);
  }

  @Test
  void closedConnectionLeavesTheQueue() {
    submit("10.0.0.1", "ann");
    LoopScheduler.Lane queued = submit("10.0.0.1", "bob");

    queued.close();
    assertThat(executed).containsExactly("ann", "bob");
    runSlices(2);
    assertThat(executed).hasSize(2);
  }
}
