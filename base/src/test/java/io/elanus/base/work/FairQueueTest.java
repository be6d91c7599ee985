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
