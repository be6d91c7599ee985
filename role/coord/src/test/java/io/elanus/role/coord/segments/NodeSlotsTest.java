package io.elanus.role.coord.segments;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class NodeSlotsTest {
  /// As those of jobs that failed with all their files still waiting.
  @Test
  void anyNumberOfTasksMayEndAtOnce() {
    DataCoordFixture world = new DataCoordFixture(1);
    NodeSlots slots = new NodeSlots(world.segments.work(), world.dataNodes);
    slots.submit(_ -> {}); // Keeps the only node.
    AtomicInteger ended = new AtomicInteger();
    for (int i = 0; i < 100_000; i++) {
      slots.submit(node -> {
        ended.incrementAndGet();
        slots.free(node);
      });
    }
    NodeId node = world.dataNodes.nodes().getFirst();

    slots.free(node);

    assertThat(ended).hasValue(100_000);
  }

  @Test
  void aNodeThatComesWhileTheTaskOfALostOneHangsIsUsed() {
    DataCoordFixture world = new DataCoordFixture(1);
    NodeSlots slots = new NodeSlots(world.segments.work(), world.dataNodes);
    List<NodeId> used = new ArrayList<>();
    slots.submit(used::add);
    slots.submit(used::add);
    world.dataNodes.down(used.getFirst());
    slots.submit(used::add);
    assertThat(used).hasSize(1);

    NodeId next = new NodeId(9);
    world.dataNodes.up(next, world.dataNode);
    world.threads.advance(Duration.ofSeconds(1));

    assertThat(used).last().isEqualTo(next);
  }
}
