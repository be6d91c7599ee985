package io.elanus.role.coord.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests the dispatching of queued tasks to DataNodes.
class DataNodeSlotsTest {
  /// The queued files of a failed import job release their slots synchronously.
  @Test
  void synchronousTasksDoNotOverflowStack() {
    DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
    DataNodeSlots slots = new DataNodeSlots(fixture.dataCoord.loop(), fixture.dataNodes);
    slots.submit(_ -> {}); // Occupies the only node.
    AtomicInteger ended = new AtomicInteger();
    for (int i = 0; i < 100_000; i++) {
      slots.submit(node -> {
        ended.incrementAndGet();
        slots.release(node);
      });
    }
    NodeId node = fixture.dataNodes.nodes().getFirst();

    slots.release(node);

    assertThat(ended).hasValue(100_000);
  }

  @Test
  void usesNewNodeWhileTaskOnLostNodeHangs() {
    DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
    DataNodeSlots slots = new DataNodeSlots(fixture.dataCoord.loop(), fixture.dataNodes);
    List<NodeId> used = new ArrayList<>();
    slots.submit(used::add);
    slots.submit(used::add);
    fixture.dataNodes.remove(used.getFirst());
    slots.submit(used::add);
    assertThat(used).hasSize(1);

    NodeId next = new NodeId(9);
    fixture.dataNodes.add(next, fixture.dataNode);
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(used).last().isEqualTo(next);
  }
}
