package io.elanus.role.coord.resourcegroup;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.load.ReplicaNodes;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.ServiceRegistry;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/// Tracks which live QueryNodes belong to which resource group. Membership is persisted because
/// recomputing it after a failover could give a different result and move segments needlessly.
///
/// Thread-safe: the membership is replaced atomically.
public final class ResourceGroupManager implements ReplicaNodes {
  static final String NODES_KEY = "coord/group-nodes";

  /// A sanity limit above any realistic node count.
  private static final int MAX_REPLICAS = 1024;

  private final Catalog catalog;
  private final ServiceRegistry<?> queryNodes;
  private final FencedStore store;
  private final AtomicReference<Membership> membership =
      new AtomicReference<>(Membership.restored(Map.of()));
  private final AtomicBoolean persisting = new AtomicBoolean();
  private volatile Map<String, List<NodeId>> persisted = Map.of();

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
              persisted = WireJson.read(entry.value(), GroupNodes.class).nodes();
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
        membership.updateAndGet(
            before -> before.next(catalog.resourceGroups(), queryNodes.nodes()));
    persist();
    return current;
  }

  /// Keeps at most one write in flight so that writes cannot be reordered. The next call retries a
  /// failed write.
  private void persist() {
    if (membership.get().nodes().equals(persisted) || !persisting.compareAndSet(false, true)) {
      return;
    }
    Map<String, List<NodeId>> current = membership.get().nodes();
    store
        .put(NODES_KEY, WireJson.write(new GroupNodes(current)))
        .whenComplete((_, failure) -> {
          if (failure == null) {
            persisted = current;
          }
          persisting.set(false);
          if (failure == null) {
            persist(); // The membership may have changed during the write.
          }
        });
  }

  /// The stored form: nodes by group name.
  record GroupNodes(Map<String, List<NodeId>> nodes) {}

  /// Nodes by group name, and the inputs from which they were computed.
  record Membership(
      List<ResourceGroupMeta> groups, List<NodeId> liveNodes, Map<String, List<NodeId>> nodes) {
    private static Membership restored(Map<String, List<NodeId>> nodes) {
      return new Membership(List.of(), List.of(), nodes);
    }

    private Membership next(List<ResourceGroupMeta> currentGroups, List<NodeId> currentNodes) {
      return currentGroups.equals(groups) && currentNodes.equals(liveNodes)
          ? this
          : new Membership(
              currentGroups,
              currentNodes,
              NodeAssignment.rebalance(currentGroups, currentNodes, nodes));
    }
  }

  /// Returns the resource group of each replica, sorted by name.
  ///
  /// @param groupNames empty for the default group, one group for all replicas, or one per replica
  /// @param checkCapacity whether to reject more replicas than a group has nodes. Skipped while no
  ///   QueryNode is alive, so that a load can wait for the first one.
  /// @throws DbException PARAMETER_INVALID for too many replicas or a wrong number of groups,
  ///   RESOURCE_GROUP_NOT_FOUND for an unknown group, or RESOURCE_GROUP_NODE_NOT_ENOUGH if the
  ///   capacity check fails
  public List<String> placeReplicas(int replicas, List<String> groupNames, boolean checkCapacity) {
    if (replicas > MAX_REPLICAS) {
      throw DbException.invalid("replica number", "at most " + MAX_REPLICAS, replicas);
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
    boolean anyNodeAlive = nodes.values().stream().anyMatch(members -> !members.isEmpty());
    for (String group : new TreeSet<>(placed)) {
      require(group);
      int available = nodes.getOrDefault(group, List.of()).size();
      int required = Collections.frequency(placed, group);
      if (checkCapacity && anyNodeAlive && required > available) {
        throw CatalogErrors.notEnoughNodes(group, available, required);
      }
    }
    return placed;
  }

  @Override
  public List<GroupAssignment> of(LoadMeta load) {
    Map<String, List<NodeId>> nodes = nodes();
    List<String> placed = load.replicaGroups();
    return new TreeSet<>(placed)
        .stream()
            .map(group -> assignmentOf(group, placed, nodes.getOrDefault(group, List.of())))
            .toList();
  }

  private static GroupAssignment assignmentOf(
      String group, List<String> placed, List<NodeId> nodes) {
    return new GroupAssignment(group, Collections.frequency(placed, group), nodes);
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
