package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.NodeLinks;
import io.elanus.wire.service.QueryNodeService;
import java.util.function.Predicate;

/// What the shards of all loads share.
///
/// Owned by: the coordinator's data loop.
final class LoadContext {
  final DataLoop loop;
  final CatalogView catalog;
  final DataCoord dataCoord;
  final NodeLinks<DelegatorService> delegators;
  final NodeLinks<QueryNodeService> queryNodes;
  final ChannelOwners owners;
  final ReplicaNodes replicaNodes;

  /// Whether a change of the collection is broadcast and not in the catalog yet.
  final Predicate<CollectionId> isBeingAltered;

  final LoadConfig config;
  final ExponentialBackoff backoff;
  final LoadSlots slots;
  private long lastVersion;

  LoadContext(
      CatalogView catalog,
      DataCoord dataCoord,
      CoordinatorDeps.Nodes nodes,
      ChannelOwners owners,
      ReplicaNodes replicaNodes,
      Predicate<CollectionId> isBeingAltered,
      LoadConfig config) {
    this.loop = dataCoord.loop();
    this.catalog = catalog;
    this.dataCoord = dataCoord;
    this.delegators = nodes.delegators();
    this.queryNodes = nodes.queryNodes();
    this.owners = owners;
    this.replicaNodes = replicaNodes;
    this.isBeingAltered = isBeingAltered;
    this.config = config;
    this.backoff = config.backoff();
    this.slots = new LoadSlots(config.loadsPerNode());
  }

  /// Later versions are larger than `version`. A timestamp of the TSO is larger than every version
  /// given before the coordinator restarted, because each view takes longer than one of its ticks.
  void advanceVersionTo(long version) {
    lastVersion = Math.max(lastVersion, version);
  }

  long nextVersion() {
    return ++lastVersion;
  }
}
