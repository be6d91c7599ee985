package io.elanus.role.coord.resourcegroup;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.load.ReplicaNodes;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.ServiceRegistry;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/// Tracks which live QueryNodes belong to which resource group, and to which replica within it.
/// Stopping nodes belong to none. Membership is persisted because recomputing it after a failover
/// could give a different result and move segments needlessly.
///
/// Thread-safe: the membership is replaced atomically.
public final class ResourceGroupManager implements ReplicaNodes {
  static final String NODES_KEY = "coord/group-nodes";

  private final Catalog catalog;
  private final ServiceRegistry<?> queryNodes;
  private final FencedStore store;
  private final AtomicReference<Membership> membership =
      new AtomicReference<>(Membership.restored(GroupNodes.NONE));
  private final AtomicBoolean persisting = new AtomicBoolean();
  private volatile GroupNodes persisted = GroupNodes.NONE;

  public ResourceGroupManager(Catalog catalog, ServiceRegistry<?> queryNodes, FencedStore store) {
    this.catalog = catalog;
    this.queryNodes = queryNodes;
    this.store = store;
  }

  /// Loads the membership that the previous coordinator persisted.
  public CompletableFuture<Void> load() {
    return store
        .get(NODES_KEY)
        .thenAccept(found ->
            found.ifPresent(entry -> {
              persisted = WireJson.read(entry.value(), GroupNodes.class);
              membership.set(Membership.restored(persisted));
            }));
  }

  /// Returns the group, or throws RESOURCE_GROUP_NOT_FOUND.
  public ResourceGroupMeta require(String name) {
    ResourceGroupMeta group = catalog.resourceGroup(name);
    if (group == null) {
      throw CatalogErrors.resourceGroupNotFound(name);
    }
    return group;
  }

  /// Returns the current nodes by group name, with an entry for every group.
  public Map<String, List<NodeId>> nodes() {
    return refresh().nodes();
  }

  /// Returns the membership, recomputing it if the groups or the live nodes have changed.
  Membership refresh() {
    // Read the inputs inside the update, so that a stale read cannot undo a newer assignment.
    Membership current =
        membership.updateAndGet(before -> before.next(catalog.resourceGroups(), usableNodes()));
    persist();
    return current;
  }

  private List<NodeId> usableNodes() {
    return queryNodes.nodes().stream().filter(node -> !queryNodes.isStopping(node)).toList();
  }

  /// Keeps at most one write in flight so that writes cannot be reordered. The next call retries a
  /// failed write.
  private void persist() {
    if (membership.get().stored().equals(persisted) || !persisting.compareAndSet(false, true)) {
      return;
    }
    GroupNodes current = membership.get().stored();
    Futures.onComplete(
        store.put(NODES_KEY, WireJson.write(current)),
        (_, failure) -> {
          if (failure == null) {
            persisted = current;
          }
          persisting.set(false);
          if (failure == null) {
            persist(); // The membership may have changed during the write.
          }
        });
  }

  /// The stored form: nodes by group name, and their splits among replicas.
  record GroupNodes(Map<String, List<NodeId>> nodes, List<ReplicaSplit> splits) {
    static final GroupNodes NONE = new GroupNodes(Map.of(), List.of());
  }

  /// Nodes by group name, their splits, and the inputs from which they were computed.
  record Membership(
      List<ResourceGroupMeta> groups,
      List<NodeId> liveNodes,
      Map<String, List<NodeId>> nodes,
      List<ReplicaSplit> splits) {
    private static Membership restored(GroupNodes stored) {
      return new Membership(List.of(), List.of(), stored.nodes, stored.splits);
    }

    private GroupNodes stored() {
      return new GroupNodes(nodes, splits);
    }

    private Membership next(List<ResourceGroupMeta> currentGroups, List<NodeId> currentNodes) {
      if (currentGroups.equals(groups) && currentNodes.equals(liveNodes)) {
        return this;
      }
      Map<String, List<NodeId>> next = NodeAssignment.rebalance(currentGroups, currentNodes, nodes);
      return new Membership(
          currentGroups,
          currentNodes,
          next,
          splits.stream()
              .map(split -> split.withNodes(next.getOrDefault(split.group(), List.of())))
              .toList());
    }

    /// Returns the stored split, or the one to store.
    private ReplicaSplit split(String group, int replicas) {
      return splits.stream()
          .filter(split -> split.isFor(group, replicas))
          .findFirst()
          .orElseGet(() -> ReplicaSplit.of(group, replicas, nodes.getOrDefault(group, List.of())));
    }

    /// Returns a copy with the given split, and with those of the others that `isUsed` matches.
    private Membership withSplit(String group, int replicas, Predicate<ReplicaSplit> isUsed) {
      List<ReplicaSplit> kept = new ArrayList<>(splits);
      kept.removeIf(split -> split.isFor(group, replicas) || !isUsed.test(split));
      kept.add(split(group, replicas));
      return new Membership(groups, liveNodes, nodes, List.copyOf(kept));
    }
  }

  /// Returns the resource group of each replica, sorted by name.
  ///
  /// @param groupNames empty for the default group, one group for all replicas, or one per replica
  /// @param current the groups of the replicas that are loaded already. A group needs a node for
  ///   each replica only if it gains some, and not while no QueryNode is alive, so that a load can
  ///   wait for the first one.
  /// @throws DbException PARAMETER_INVALID for too many replicas or a wrong number of groups,
  ///   RESOURCE_INSUFFICIENT for more replicas than the cluster has nodes, RESOURCE_GROUP_NOT_FOUND
  ///   for an unknown group, or RESOURCE_GROUP_NODE_NOT_ENOUGH for more than a group has
  public List<String> placeReplicas(int replicas, List<String> groupNames, List<String> current) {
    if (replicas > LoadMeta.MAX_REPLICAS) {
      throw DbException.invalid("replica number", "at most " + LoadMeta.MAX_REPLICAS, replicas);
    }
    if (groupNames.size() > 1 && groupNames.size() != replicas) {
      throw DbException.invalid(
          "replica=[%d] resource group=[%s], resource group num can only be 0, 1 or same as replica number"
              .formatted(replicas, String.join(",", groupNames)));
    }
    List<String> placed =
        switch (groupNames.size()) {
          case 0 -> Collections.nCopies(replicas, ResourceGroupMeta.DEFAULT.name());
          case 1 -> Collections.nCopies(replicas, groupNames.getFirst());
          default -> groupNames.stream().sorted().toList();
        };
    Map<String, List<NodeId>> nodes = nodes();
    int total = nodes.values().stream().mapToInt(List::size).sum();
    if (total > 0 && replicas > Math.max(total, current.size())) {
      throw DbException.withFields(
              ErrorCode.RESOURCE_INSUFFICIENT,
              "currentQueryNode",
              total,
              "expectedQueryNode",
              replicas)
          .inContext("when load " + replicas + " replica count");
    }
    for (String group : new TreeSet<>(placed)) {
      require(group);
      int available = nodes.getOrDefault(group, List.of()).size();
      int required = Collections.frequency(placed, group);
      if (total > 0 && required > Math.max(available, Collections.frequency(current, group))) {
        throw CatalogErrors.notEnoughNodes(group, available, required);
      }
    }
    return placed;
  }

  @Override
  public List<NodeSet> of(LoadMeta load) {
    refresh();
    List<String> placed = load.replicaGroups();
    List<NodeSet> sets = new ArrayList<>();
    // The groups are sorted, so the replicas of each are adjacent.
    for (String group : new LinkedHashSet<>(placed)) {
      split(group, Collections.frequency(placed, group))
          .replicas()
          .forEach(nodes -> sets.add(new NodeSet(group, nodes)));
    }
    return sets;
  }

  /// Returns the group's split among `replicas`. A new one is stored, in place of unused ones.
  private ReplicaSplit split(String group, int replicas) {
    Membership current = membership.get();
    if (replicas > 1 && current.splits.stream().noneMatch(split -> split.isFor(group, replicas))) {
      // Callers also poll for released loads, whose splits must not evict each other forever.
      boolean evicts = isUsed(current.split(group, replicas));
      current =
          membership.updateAndGet(
              before -> before.withSplit(group, replicas, split -> !evicts || isUsed(split)));
      persist();
    }
    return current.split(group, replicas);
  }

  private boolean isUsed(ReplicaSplit split) {
    return catalog.loads().stream()
        .anyMatch(load ->
            Collections.frequency(load.replicaGroups(), split.group()) == split.replicas().size());
  }

  /// Returns the number of replicas by group name and collection name.
  public Map<String, Map<String, Integer>> replicaCounts() {
    Map<String, Map<String, Integer>> replicas = new TreeMap<>();
    for (LoadMeta load : catalog.loads()) {
      CollectionMeta collection = catalog.collection(load.collectionId());
      if (collection != null) {
        for (String group : load.replicaGroups()) {
          replicas
              .computeIfAbsent(group, _ -> new TreeMap<>())
              .merge(collection.name(), 1, Integer::sum);
        }
      }
    }
    return replicas;
  }
}
