package io.elanus.role.coord.catalog;

import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.ResourceGroupMeta;
import java.util.AbstractList;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/// Tests what readers of the catalog observe during an update.
class CatalogTest {
  private static ResourceGroupMeta.Config nodes(int requests, int limits) {
    return ResourceGroupMeta.Config.EMPTY.withNodes(requests, limits);
  }

  /// Moves one requested node from group `a` to `b`; the total must always be 1. The list reads the
  /// catalog on every element access, like a concurrent reader.
  @Test
  void updatesResourceGroupsAtomically() {
    Catalog catalog = new Catalog();
    catalog.putResourceGroups(
        List.of(
            new ResourceGroupMeta("a", nodes(/* requests= */ 1, /* limits= */ 1), HybridTs.ZERO),
            new ResourceGroupMeta("b", nodes(/* requests= */ 0, /* limits= */ 0), HybridTs.ZERO)));
    TreeSet<Integer> observedTotals = new TreeSet<>();
    List<ResourceGroupMeta> transfer =
        new AbstractList<>() {
          @Override
          public ResourceGroupMeta get(int index) {
            observedTotals.add(totalRequestedNodes(catalog));
            return new ResourceGroupMeta(
                index == 0 ? "a" : "b", nodes(index, index), HybridTs.ZERO);
          }

          @Override
          public int size() {
            return 2;
          }
        };

    catalog.putResourceGroups(transfer);

    observedTotals.add(totalRequestedNodes(catalog));
    assertThat(observedTotals).containsExactly(1);
    assertThat(catalog.resourceGroup("b"))
        .extracting("config")
        .isEqualTo(nodes(/* requests= */ 1, /* limits= */ 1));
  }

  private static int totalRequestedNodes(Catalog catalog) {
    return catalog.resourceGroups().stream().mapToInt(group -> group.config().requests()).sum();
  }
}
