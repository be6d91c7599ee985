package io.elanus.role.coord.resourcegroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.ResourceGroupMeta.Config;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Tests the assignment of QueryNodes to resource groups.
class NodeAssignmentTest {
  private static final String DEFAULT = ResourceGroupMeta.DEFAULT.name();

  private final Map<String, ResourceGroupMeta> groups =
      new TreeMap<>(Map.of(DEFAULT, ResourceGroupMeta.DEFAULT));
  private Map<String, List<NodeId>> assignment = Map.of();

  private static List<NodeId> nodes(long... ids) {
    return LongStream.of(ids).mapToObj(NodeId::new).toList();
  }

  /// Creates or updates a group with at least `requests` and at most `limits` nodes, and the lists
  /// `transfer_from` and `transfer_to`.
  private void group(String name, int requests, int limits, List<String> from, List<String> to) {
    ResourceGroupMeta before = groups.get(name);
    HybridTs created = before == null ? new HybridTs(groups.size()) : before.createdTs();
    Config config = new Config(requests, limits, from, to, Map.of());
    groups.put(name, new ResourceGroupMeta(name, config, created));
  }

  private void group(String name, int requests, int limits) {
    group(name, requests, limits, List.of(), List.of());
  }

  /// Updates `assignment` for the live nodes `ids`.
  private void rebalance(long... ids) {
    assignment = NodeAssignment.rebalance(List.copyOf(groups.values()), nodes(ids), assignment);
  }

  @Test
  void fillsRequestsFromDefaultGroup() {
    rebalance(1, 2, 3, 4);
    assertThat(assignment).isEqualTo(Map.of(DEFAULT, nodes(1, 2, 3, 4)));

    group("a", /* requests= */ 2, /* limits= */ 3);
    rebalance(1, 2, 3, 4);

    assertThat(assignment).isEqualTo(Map.of(DEFAULT, nodes(3, 4), "a", nodes(1, 2)));
  }

  @Test
  void keepsAssignmentsStableWhenNodesChange() {
    group("a", /* requests= */ 1, /* limits= */ 1);
    group("b", /* requests= */ 1, /* limits= */ 1);
    rebalance(5, 6, 7);
    assertThat(assignment).isEqualTo(Map.of("a", nodes(5), "b", nodes(6), DEFAULT, nodes(7)));

    rebalance(1, 6, 7); // Node 5 left and node 1 joined.

    assertThat(assignment).isEqualTo(Map.of("a", nodes(1), "b", nodes(6), DEFAULT, nodes(7)));
    rebalance(6, 7);
    assertThat(assignment).isEqualTo(Map.of("a", nodes(7), "b", nodes(6), DEFAULT, nodes()));
    rebalance(6);
    assertThat(assignment).isEqualTo(Map.of("a", nodes(), "b", nodes(6), DEFAULT, nodes()));
  }

  @Test
  void prefersTransferFromGroups() {
    group("a", /* requests= */ 0, /* limits= */ 9);
    group("b", /* requests= */ 0, /* limits= */ 9);
    assignment = Map.of("a", nodes(1, 2, 3), "b", nodes(4), DEFAULT, nodes());
    group("c", /* requests= */ 1, /* limits= */ 1, List.of("b"), List.of());

    rebalance(1, 2, 3, 4);

    assertThat(assignment.get("c")).isEqualTo(nodes(4));
  }

  @Test
  void prefersTransferToGroups() {
    group("a", /* requests= */ 0, /* limits= */ 3);
    group("b", /* requests= */ 0, /* limits= */ 9);
    group("c", /* requests= */ 0, /* limits= */ 2);
    assignment = Map.of("a", nodes(1, 2, 3));
    group("a", /* requests= */ 0, /* limits= */ 2, List.of(), List.of("c"));

    rebalance(1, 2, 3);

    assertThat(assignment.get("c")).isEqualTo(nodes(1));
  }

  @Test
  void defaultGroupTakesOverflow() {
    group(DEFAULT, /* requests= */ 0, /* limits= */ 0);
    group("a", /* requests= */ 1, /* limits= */ 3);

    rebalance(1, 2, 3, 4);

    assertThat(assignment).isEqualTo(Map.of("a", nodes(1, 2, 3), DEFAULT, nodes(4)));
    groups.remove("a");
    rebalance(1, 2, 3, 4);
    assertThat(assignment).isEqualTo(Map.of(DEFAULT, nodes(1, 2, 3, 4)));
  }

  @Test
  void groupsWithNodeLabelsGetNoNodes() {
    groups.put(
        "a",
        new ResourceGroupMeta(
            "a",
            new Config(
                /* requests= */ 2, /* limits= */ 2, List.of(), List.of(), Map.of("disk", "fast")),
            HybridTs.ZERO));

    rebalance(1, 2);

    assertThat(assignment).isEqualTo(Map.of("a", nodes(), DEFAULT, nodes(1, 2)));
  }
}
