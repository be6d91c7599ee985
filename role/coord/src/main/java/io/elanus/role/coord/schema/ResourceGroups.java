package io.elanus.role.coord.schema;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.load.ReplicaNodes;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.NodeLinks;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/// Resource groups as they are now, with the nodes that are up. Which node is in which group is
/// stored whenever it changes, and a coordinator starts from that: made anew it could be another
/// assignment, and segments would move for nothing.
///
/// Thread-safe: reads concurrent maps; the assignment of nodes is replaced as a whole.
final class ResourceGroups implements ReplicaNodes {
  static final String NODES_KEY = "coord/group-nodes";

  /// More than there are nodes in any cluster.
  private static final int MAX_REPLICAS = 1024;

  private final Catalog catalog;
  private final NodeLinks<?> queryNodes;
  private final FencedStore store;
  private final AtomicReference<Assigned> assigned = new AtomicReference<>(Assigned.by(Map.of()));
  private final AtomicBoolean storing = new AtomicBoolean();
  private volatile Map<String, List<NodeId>> stored = Map.of();

  ResourceGroups(Catalog catalog, NodeLinks<?> queryNodes, FencedStore store) {
    this.catalog = catalog;
    this.queryNodes = queryNodes;
    this.store = store;
  }

  /// Takes over which nodes the groups had under the last coordinator.
  CompletableFuture<Void> load() {
    return store
        .get(NODES_KEY)
        .thenAccept(found ->
            found.ifPresent(entry -> {
              stored = WireJson.read(entry.value(), GroupNodes.class).nodes();
              assigned.set(Assigned.by(stored));
            }));
  }

  ResourceGroupMeta require(String name) {
    ResourceGroupMeta group = catalog.resourceGroup(name);
    if (group == null) {
      throw CatalogErrors.resourceGroupNotFound(name);
    }
    return group;
  }

  /// Nodes by the name of their group; every group is in it.
  Map<String, List<NodeId>> nodes() {
    return now().nodes();
  }

  /// The groups with the nodes that they have.
  Assigned now() {
    // Read within the update: who read earlier must not undo what was decided since.
    Assigned now =
        assigned.updateAndGet(before -> before.next(catalog.resourceGroups(), queryNodes.nodes()));
    store();
    return now;
  }

  /// One write at a time, so that an older one can't come last. After a failed one, the next call
  /// tries again.
  private void store() {
    if (assigned.get().nodes().equals(stored) || !storing.compareAndSet(false, true)) {
      return;
    }
    Map<String, List<NodeId>> now = assigned.get().nodes();
    store
        .put(NODES_KEY, WireJson.write(new GroupNodes(now)))
        .whenComplete((_, failure) -> {
          if (failure == null) {
            stored = now;
          }
          storing.set(false);
          if (failure == null) {
            store(); // What was decided meanwhile.
          }
        });
  }

  /// The stored form: nodes by the name of their group.
  record GroupNodes(Map<String, List<NodeId>> nodes) {}

  /// Which nodes the groups have, by name, and what that was decided from.
  record Assigned(
      List<ResourceGroupMeta> groups, List<NodeId> up, Map<String, List<NodeId>> nodes) {
    private static Assigned by(Map<String, List<NodeId>> nodes) {
      return new Assigned(List.of(), List.of(), nodes);
    }

    private Assigned next(List<ResourceGroupMeta> groupsNow, List<NodeId> upNow) {
      return groupsNow.equals(groups) && upNow.equals(up)
          ? this
          : new Assigned(groupsNow, upNow, NodeAssignment.next(groupsNow, upNow, nodes));
    }
  }

  /// The resource group of each of `replicas` replicas, ordered, when all go to the groups `named`:
  /// none for the default one, one for all, or one for each. `checked` refuses more replicas than
  /// the group has nodes; while no node is up yet, a load waits for the first.
  List<String> place(int replicas, List<String> named, boolean checked) {
    if (replicas > MAX_REPLICAS) {
      throw DbException.invalid("replica number", "at most " + MAX_REPLICAS, replicas);
    }
    if (named.size() > 1 && named.size() != replicas) {
      throw DbException.invalid(
          "replica=[%d] resource group=[%s], resource group num can only be 0, 1 or same as replica number"
              .formatted(replicas, String.join(",", named)));
    }
    List<String> placed =
        switch (named.size()) {
          case 0 -> Collections.nCopies(replicas, ResourceGroupMeta.DEFAULT.name());
          case 1 -> Collections.nCopies(replicas, named.getFirst());
          default -> named.stream().sorted().toList();
        };
    Map<String, List<NodeId>> nodes = nodes();
    boolean any = nodes.values().stream().anyMatch(own -> !own.isEmpty());
    for (String group : new TreeSet<>(placed)) {
      require(group);
      int there = nodes.getOrDefault(group, List.of()).size();
      int wanted = Collections.frequency(placed, group);
      if (checked && any && wanted > there) {
        throw CatalogErrors.notEnoughNodes(group, there, wanted);
      }
    }
    return placed;
  }

  @Override
  public List<Share> of(LoadMeta load) {
    Map<String, List<NodeId>> nodes = nodes();
    List<String> placed = load.groupsOfReplicas();
    return new TreeSet<>(placed)
        .stream().map(group -> share(group, placed, nodes.getOrDefault(group, List.of()))).toList();
  }

  private static Share share(String group, List<String> placed, List<NodeId> nodes) {
    return new Share(group, Collections.frequency(placed, group), nodes);
  }

  /// Loaded replicas by resource group and collection.
  Map<String, Map<String, Integer>> replicas() {
    Map<String, Map<String, Integer>> replicas = new TreeMap<>();
    for (LoadMeta load : catalog.loads()) {
      CollectionMeta collection = catalog.collection(load.collectionId());
      if (collection != null) {
        for (String group : load.groupsOfReplicas()) {
          replicas
              .computeIfAbsent(group, _ -> new TreeMap<>())
              .merge(collection.name(), 1, Integer::sum);
        }
      }
    }
    return replicas;
  }
}
