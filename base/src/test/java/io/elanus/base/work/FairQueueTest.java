package io.elanus.base.work;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// An item's first character is its tenant, and its second one is its lane.
class FairQueueTest {
  private final FairQueue<String> queue = new FairQueue<>(String::length);

  private static FairKey keyOf(String item) {
    return new FairKey(item.charAt(0), item.charAt(1));
  }

  private void add(String... items) {
    Stream.of(items).forEach(item -> queue.add(keyOf(item), item));
  }

  @Test
  void servesTenantsInTurnAndThenTheirLanes() {
    add("ax1", "ax2", "ay1", "az1", "bx1", "bx2", "bx2");

    assertThat(Stream.generate(queue::poll).limit(7))
        .containsExactly("ax1", "bx1", "ay1", "bx2", "az1", "ax2", null);
    assertThat(queue.weight()).isZero();
  }

  @Test
  void principalsDivideTheTurnsOfTheirUser() {
    Stream.of("an1", "an2", "an3", "aq1", "bn1", "bn2")
        .forEach(item -> queue.add(new FairKey(item.charAt(0), "c", item.substring(1, 2)), item));

    assertThat(Stream.generate(queue::poll).limit(6))
        .containsExactly("an1", "bn1", "aq1", "bn2", "an2", "an3");
  }

  @Test
  void principalsShareOneBoundWithAReserve() {
    FairQueue<Integer> tasks = new FairQueue<>();
    FairKey noisy = FairKey.of("app", "c", "noisy");
    int added = 0;
    while (tasks.hasRoom(noisy, 64)) {
      tasks.add(noisy, added++);
    }
    assertThat(added).isEqualTo(64);

    while (added < 1000 && tasks.hasRoom(FairKey.of("app", "c", "invented" + added), 64)) {
      tasks.add(FairKey.of("app", "c", "invented" + added), added++);
    }

    assertThat(added).isEqualTo(72);
    assertThat(tasks.hasRoom(FairKey.of("other", "c", "noisy"), 64)).isTrue();
  }

  @Test
  void skippedTenantKeepsItsTurn() {
    add("ax1", "bx1", "by1", "cx1");

    assertThat(queue.poll(tenant -> !tenant.equals('a'), key -> key.lane().equals('y')))
        .isEqualTo("by1");
    assertThat(queue.peek()).isEqualTo("ax1");
    assertThat(queue.remove(keyOf("ax1"), "ax1")).isTrue();
    assertThat(queue.remove(keyOf("ax1"), "ax1")).isFalse();
    assertThat(queue.poll()).isEqualTo("cx1");
  }

  @Test
  void evictsFromTheLargestLaneOfTheLargestTenant() {
    add("bx-large", "ax1", "ay1", "ay2", "az1");

    assertThat(Stream.generate(queue::pollLargest).limit(5))
        .containsExactly("ay1", "ax1", "bx-large", "ay2", "az1");
  }
}
