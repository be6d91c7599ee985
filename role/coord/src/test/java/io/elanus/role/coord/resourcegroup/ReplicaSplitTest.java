package io.elanus.role.coord.resourcegroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.FakeServiceRegistry;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.LoadMeta;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReplicaSplitTest {
  private static List<NodeId> nodes(long... ids) {
    return Arrays.stream(ids).mapToObj(NodeId::new).toList();
  }

  @Test
  void nodesStayInTheirReplicaUnlessSizesDifferByTwo() {
    ReplicaSplit split = ReplicaSplit.of("g", /* replicas= */ 2, nodes(1, 2, 3, 4));
    assertThat(split.replicas()).containsExactly(nodes(1, 3), nodes(2, 4));

    split = split.withNodes(nodes(2, 3, 4));
    assertThat(split.replicas()).containsExactly(nodes(3), nodes(2, 4));
    assertThat(split.withNodes(nodes(2, 3, 4, 5)).replicas())
        .containsExactly(nodes(3, 5), nodes(2, 4));
    assertThat(split.withNodes(nodes(2, 4)).replicas()).containsExactly(nodes(4), nodes(2));
    assertThat(split.withNodes(nodes(2)).replicas()).containsExactly(nodes(), nodes(2));
  }

  @Test
  void nextCoordinatorKeepsTheSplitWithoutStoppingNodes() {
    Catalog catalog = (Catalog) new CoordinatorFixture().start().coordinator.catalogView();
    TestThreads threads = new TestThreads();
    FencedStore store = new FencedStore(new MemoryMetaStore(threads.clock(), threads.timers()));
    store.acquireTerm().join();
    FakeServiceRegistry<String> registry = new FakeServiceRegistry<>();
    nodes(1, 2).forEach(node -> registry.add(node, ""));
    LoadMeta load = load(2);
    ResourceGroupManager first = new ResourceGroupManager(catalog, registry, store);
    assertThat(first.of(load)).extracting(set -> set.nodes()).containsExactly(nodes(1), nodes(2));
    registry.stop(new NodeId(1));
    registry.add(new NodeId(3), "");

    ResourceGroupManager next = new ResourceGroupManager(catalog, registry, store);
    next.load().join();

    assertThat(next.of(load)).extracting(set -> set.nodes()).containsExactly(nodes(3), nodes(2));
  }

  @Test
  void pollingForReleasedLoadsWritesNothing() {
    Catalog catalog = (Catalog) new CoordinatorFixture().start().coordinator.catalogView();
    TestThreads threads = new TestThreads();
    FencedStore store = new FencedStore(new MemoryMetaStore(threads.clock(), threads.timers()));
    store.acquireTerm().join();
    FakeServiceRegistry<String> registry = new FakeServiceRegistry<>();
    nodes(1, 2, 3).forEach(node -> registry.add(node, ""));
    ResourceGroupManager groups = new ResourceGroupManager(catalog, registry, store);
    List<LoadMeta> released = List.of(load(2), load(3));
    released.forEach(groups::of);
    long revision = store.get(ResourceGroupManager.NODES_KEY).join().orElseThrow().modRevision();

    released.forEach(groups::of);

    assertThat(store.get(ResourceGroupManager.NODES_KEY).join().orElseThrow().modRevision())
        .isEqualTo(revision);
  }

  private static LoadMeta load(int replicas) {
    return new LoadMeta(
        new CollectionId(1),
        /* wholeCollection= */ true,
        List.of(),
        List.of(),
        replicas,
        HybridTs.ZERO);
  }
}
