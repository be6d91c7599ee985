package io.elanus.role.coord.catalog;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.ResourceGroupMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Applies cluster-wide broadcasts to the catalog: resource groups, file resources and the
/// replication topology. FlushAll takes effect in the WAL only.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class ClusterCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;
  private final String clusterId;

  ClusterCallbacks(Catalog catalog, CatalogNotifier notifier, String clusterId) {
    this.notifier = notifier;
    this.clusterId = clusterId;
    this.catalog = catalog;
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.AlterReplicateConfig.class, this::alterReplication)
        .on(Message.AlterResourceGroups.class, this::alterResourceGroups)
        .on(Message.DropResourceGroup.class, (m, _) -> dropResourceGroup(m.name()))
        .on(Message.AddFileResource.class, (m, _) -> addFileResource(m.resource()))
        .on(Message.RemoveFileResource.class, (m, _) -> removeFileResource(m.name()))
        .on(Message.FlushAll.class, (_, _) -> Effect.none());
  }

  private Effect alterResourceGroups(Message.AlterResourceGroups message, AckedBroadcast acked) {
    List<ResourceGroupMeta> groups = new ArrayList<>(message.groups().size());
    Txn.Builder txn = Txn.builder();
    for (ResourceGroupMeta draft : message.groups()) {
      ResourceGroupMeta group =
          draft.isDefault() ? draft : draft.withCreatedTs(acked.orControlTick(draft.createdTs()));
      groups.add(group);
      txn.put(CatalogKeys.resourceGroup(group.name()), WireJson.write(group));
    }
    // Passed as a bulk change, because the groups may not fit in one transaction.
    return Effect.of(txn, Txn.builder(), () -> catalog.putResourceGroups(groups));
  }

  private Effect dropResourceGroup(String name) {
    return Effect.of(
        Txn.builder().delete(CatalogKeys.resourceGroup(name)),
        () -> catalog.removeResourceGroup(name));
  }

  private Effect addFileResource(FileResourceMeta resource) {
    return Effect.of(
        Txn.builder().put(CatalogKeys.fileResource(resource.name()), WireJson.write(resource)),
        () -> catalog.putFileResource(resource));
  }

  /// Leaves the resource's stored copy to the garbage collector.
  private Effect removeFileResource(String name) {
    return Effect.of(
        Txn.builder().delete(CatalogKeys.fileResource(name)),
        () -> catalog.removeFileResource(name));
  }

  private Effect alterReplication(Message.AlterReplicateConfig message, AckedBroadcast acked) {
    Map<PChannel, MessageId> next = new TreeMap<>();
    acked.copies().forEach(copy -> next.put(copy.vchannel().pchannel(), copy.position().next()));
    Cluster local = message.after().cluster(clusterId);
    ReplicationState after =
        catalog
            .replicationState()
            .after(
                clusterId,
                message.after(),
                new ReplicationState.Change(
                    message.forcePromote(), message.epoch(), message.copyId(), message.restore()),
                local == null
                    ? List.of()
                    : local.pchannels().stream()
                        .map(pchannel -> next.getOrDefault(pchannel, MessageId.NONE))
                        .toList());
    return Effect.of(
        Txn.builder().put(CatalogKeys.REPLICATION_STATE, WireJson.write(after)),
        () -> {
          catalog.putReplication(after);
          notifier.notifyListeners(CatalogListener::replicationChanged);
        });
  }
}
