package io.elanus.role.coord.schema;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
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

/// Describes resource groups: their nodes, the replicas in them, and which nodes replicas are on
/// their way from.
///
/// Thread-safe.
record GroupViews(Catalog catalog, ResourceGroups groups, QueryCoord loads) {
  /// One by name, or all when it is empty.
  CompletableFuture<ResourceGroupList> find(String name) {
    return loads
        .places()
        .thenApply(places -> {
          ResourceGroups.Assigned now = groups.now();
          List<ResourceGroupMeta> asked =
              now.groups().stream()
                  .filter(group -> name.isEmpty() || group.name().equals(name))
                  .toList();
          if (asked.isEmpty()) {
            throw CatalogErrors.resourceGroupNotFound(name);
          }
          Map<String, List<NodeId>> nodes = now.nodes();
          Map<String, Map<String, Integer>> replicas = groups.replicas();
          Map<LoadMeta, TreeSet<NodeId>> strays = strays(places, nodes);
          return new ResourceGroupList(
              asked.stream()
                  .map(group ->
                      new ResourceGroupView(
                          group,
                          nodes.getOrDefault(group.name(), List.of()),
                          replicas.getOrDefault(group.name(), Map.of()),
                          outgoing(group, strays),
                          incoming(nodes.getOrDefault(group.name(), List.of()), strays)))
                  .toList());
        });
  }

  /// By load, the nodes that serve it and are in none of its groups.
  private Map<LoadMeta, TreeSet<NodeId>> strays(
      Map<CollectionId, SortedSet<NodeId>> places, Map<String, List<NodeId>> nodes) {
    Map<LoadMeta, TreeSet<NodeId>> strays =
        new TreeMap<>(Comparator.comparing(LoadMeta::collectionId));
    for (LoadMeta load : catalog.loads()) {
      TreeSet<NodeId> rest =
          new TreeSet<>(places.getOrDefault(load.collectionId(), new TreeSet<>()));
      load.groupsOfReplicas()
          .forEach(group -> nodes.getOrDefault(group, List.of()).forEach(rest::remove));
      strays.put(load, rest);
    }
    return strays;
  }

  private Map<String, Integer> outgoing(
      ResourceGroupMeta group, Map<LoadMeta, TreeSet<NodeId>> strays) {
    Map<String, Integer> outgoing = new TreeMap<>();
    strays.forEach((load, nodes) -> {
      if (load.groupsOfReplicas().contains(group.name())) {
        count(outgoing, load, nodes.size());
      }
    });
    return outgoing;
  }

  private Map<String, Integer> incoming(List<NodeId> own, Map<LoadMeta, TreeSet<NodeId>> strays) {
    Map<String, Integer> incoming = new TreeMap<>();
    strays.forEach(
        (load, nodes) -> count(incoming, load, (int) own.stream().filter(nodes::contains).count()));
    return incoming;
  }

  private void count(Map<String, Integer> counts, LoadMeta load, int nodes) {
    CollectionMeta collection = catalog.collection(load.collectionId());
    if (collection != null && nodes > 0) {
      counts.put(collection.name(), nodes);
    }
  }
}
