package io.elanus.role.coord.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests the dispatching of queued tasks to DataNodes.
class DataNodeSlotsTest {
  private static final CollectionId FIRST = new CollectionId(1);
  private static final CollectionId SECOND = new CollectionId(2);

  /// The queued files of a failed import job release their slots synchronously.
  @Test
  void synchronousTasksDoNotOverflowStack() {
    DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
    DataNodeSlots slots = new DataNodeSlots(fixture.dataCoord.loop(), fixture.dataNodes);
    slots.submit(FIRST, _ -> {}); // Occupies the only node.
    AtomicInteger ended = new AtomicInteger();
    for (int i = 0; i < 100_000; i++) {
      slots.submit(
          FIRST,
          node -> {
            ended.incrementAndGet();
            slots.release(FIRST, node);
          });
    }
    NodeId node = fixture.dataNodes.nodes().getFirst();

    slots.release(FIRST, node);

    assertThat(ended).hasValue(100_000);
  }

  @Test
  void usesNewNodeWhileTaskOnLostNodeHangs() {
    DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
    DataNodeSlots slots = new DataNodeSlots(fixture.dataCoord.loop(), fixture.dataNodes);
    List<NodeId> used = new ArrayList<>();
    slots.submit(FIRST, used::add);
    slots.submit(FIRST, used::add);
    fixture.dataNodes.remove(used.getFirst());
    slots.submit(FIRST, used::add);
    assertThat(used).hasSize(1);

    NodeId next = new NodeId(9);
    fixture.dataNodes.add(next, fixture.dataNode);
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(used).last().isEqualTo(next);
  }

  @Test
  void servesCollectionsRoundRobin() {
    DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
    DataNodeSlots slots = new DataNodeSlots(fixture.dataCoord.loop(), fixture.dataNodes);
    NodeId node = fixture.dataNodes.nodes().getFirst();
    List<CollectionId> started = new ArrayList<>();
    for (CollectionId id : List.of(FIRST, FIRST, FIRST, FIRST, SECOND)) {
      slots.submit(id, _ -> started.add(id));
    }

    for (int i = 0; i < 4; i++) {
      slots.release(started.getLast(), node);
    }

    assertThat(started).containsExactly(FIRST, FIRST, SECOND, FIRST, FIRST);
  }

  @Test
  void longTaskBlocksOnlyItsOwnCollection() {
    DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
    DataNodeSlots slots = new DataNodeSlots(fixture.dataCoord.loop(), fixture.dataNodes);
    List<CollectionId> started = new ArrayList<>();
    for (CollectionId id : List.of(FIRST, FIRST, SECOND)) {
      slots.submit(id, _ -> started.add(id));
    }
    assertThat(started).containsExactly(FIRST);

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(started).containsExactly(FIRST, SECOND);
  }
}
