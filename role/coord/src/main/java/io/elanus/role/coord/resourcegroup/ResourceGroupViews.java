package io.elanus.role.coord.resourcegroup;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.CatalogService.ResourceGroupList;
import io.elanus.wire.service.CatalogService.ResourceGroupView;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Describes resource groups: their nodes, their replicas, and the nodes that still serve replicas
/// of another group.
///
/// Thread-safe.
public record ResourceGroupViews(
    Catalog catalog, ResourceGroupManager manager, QueryCoord queryCoord) {
  /// Describes the named group, or all groups if `name` is empty. Fails with
  /// RESOURCE_GROUP_NOT_FOUND if the named group does not exist.
  public CompletableFuture<ResourceGroupList> find(String name) {
    return queryCoord
        .servingNodes()
        .thenApply(servingNodes -> {
          ResourceGroupManager.Membership membership = manager.refresh();
          List<ResourceGroupMeta> selected =
              membership.groups().stream()
                  .filter(group -> name.isEmpty() || group.name().equals(name))
                  .toList();
          if (selected.isEmpty()) {
            throw CatalogErrors.resourceGroupNotFound(name);
          }
          Map<String, List<NodeId>> nodes = membership.nodes();
          Map<String, Map<String, Integer>> replicas = manager.replicaCounts();
          Map<LoadMeta, TreeSet<NodeId>> misplacedNodes = misplacedNodes(servingNodes, nodes);
          return new ResourceGroupList(
              selected.stream()
                  .map(group ->
                      new ResourceGroupView(
                          group,
                          nodes.getOrDefault(group.name(), List.of()),
                          replicas.getOrDefault(group.name(), Map.of()),
                          outgoing(group, misplacedNodes),
                          incoming(nodes.getOrDefault(group.name(), List.of()), misplacedNodes)))
                  .toList());
        });
  }

  /// Returns, for each load, the nodes that serve it but belong to none of its groups.
  private Map<LoadMeta, TreeSet<NodeId>> misplacedNodes(
      Map<CollectionId, SortedSet<NodeId>> servingNodes, Map<String, List<NodeId>> nodes) {
    Map<LoadMeta, TreeSet<NodeId>> misplacedNodes =
        new TreeMap<>(Comparator.comparing(LoadMeta::collectionId));
    for (LoadMeta load : catalog.loads()) {
      TreeSet<NodeId> outside =
          new TreeSet<>(servingNodes.getOrDefault(load.collectionId(), new TreeSet<>()));
      load.replicaGroups()
          .forEach(group -> nodes.getOrDefault(group, List.of()).forEach(outside::remove));
      misplacedNodes.put(load, outside);
    }
    return misplacedNodes;
  }

  /// Counts, by collection, the nodes outside the group that still serve its replicas.
  private Map<String, Integer> outgoing(
      ResourceGroupMeta group, Map<LoadMeta, TreeSet<NodeId>> misplacedNodes) {
    Map<String, Integer> outgoing = new TreeMap<>();
    misplacedNodes.forEach((load, nodes) -> {
      if (load.replicaGroups().contains(group.name())) {
        count(outgoing, load, nodes.size());
      }
    });
    return outgoing;
  }

  /// Counts, by collection, the nodes of the group that still serve other groups' replicas.
  private Map<String, Integer> incoming(
      List<NodeId> groupNodes, Map<LoadMeta, TreeSet<NodeId>> misplacedNodes) {
    Map<String, Integer> incoming = new TreeMap<>();
    misplacedNodes.forEach((load, nodes) ->
        count(incoming, load, (int) groupNodes.stream().filter(nodes::contains).count()));
    return incoming;
  }

  private void count(Map<String, Integer> counts, LoadMeta load, int nodes) {
    CollectionMeta collection = catalog.collection(load.collectionId());
    if (collection != null && nodes > 0) {
      counts.put(collection.name(), nodes);
    }
  }
}
