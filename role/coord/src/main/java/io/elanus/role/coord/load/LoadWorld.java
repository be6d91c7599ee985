package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.segments.DataCoord;
import io.elanus.role.coord.segments.LoopWork;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.NodeLinks;
import io.elanus.wire.service.QueryNodeService;
import java.util.function.Predicate;

/// What the shards of all loads share.
///
/// Owned by: the coordinator's data loop.
final class LoadWorld {
  final LoopWork work;
  final CatalogView catalog;
  final DataCoord segments;
  final NodeLinks<DelegatorService> delegators;
  final NodeLinks<QueryNodeService> queryNodes;
  final ChannelOwners owners;
  final ReplicaNodes replicaNodes;

  /// Whether a change of the collection is broadcast and not in the catalog yet.
  final Predicate<CollectionId> altered;

  final LoadConfig config;
  final ExponentialBackoff backoff;
  final LoadSlots slots;
  private long lastVersion;

  LoadWorld(
      CatalogView catalog,
      DataCoord segments,
      CoordinatorDeps.Nodes nodes,
      ChannelOwners owners,
      ReplicaNodes replicaNodes,
      Predicate<CollectionId> altered,
      LoadConfig config) {
    this.work = segments.work();
    this.catalog = catalog;
    this.segments = segments;
    this.delegators = nodes.delegators();
    this.queryNodes = nodes.queryNodes();
    this.owners = owners;
    this.replicaNodes = replicaNodes;
    this.altered = altered;
    this.config = config;
    this.backoff = new ExponentialBackoff(config.retryPause(), config.maxRetryPause());
    this.slots = new LoadSlots(config.loadsPerNode());
  }

  /// Later versions are larger than `version`. A timestamp of the TSO is larger than every version
  /// given before the coordinator restarted, because each view takes longer than one of its ticks.
  void versionsAbove(long version) {
    lastVersion = Math.max(lastVersion, version);
  }

  long nextVersion() {
    return ++lastVersion;
  }
}
