package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.task.Coalescer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.NodePenalties;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The dependencies, node state and view version counter that all shards share.
///
/// Confined to the coordinator's data loop.
final class LoadContext {
  private static final Logger log = LoggerFactory.getLogger(LoadContext.class);

  /// The delays between the retries of a failed call to a QueryNode or a delegator.
  static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(100), Duration.ofSeconds(10));

  /// The number of concurrent segment loads on one QueryNode.
  private static final int LOADS_PER_NODE = 8;

  /// The number of concurrent warm-up calls to one QueryNode, which orders their pages by heat.
  static final int WARMUPS_PER_NODE = 32;

  final DataLoop loop;
  final CatalogView catalog;
  final DataCoord dataCoord;
  final ServiceRegistry<DelegatorService> delegators;
  final ServiceRegistry<QueryNodeService> queryNodes;
  final ChannelOwners owners;
  final ReplicaNodes replicaNodes;

  /// Tests whether a collection has a broadcast that the catalog does not reflect yet.
  final Predicate<CollectionId> isBeingAltered;

  final LoadConfig config;
  final LoadSlots slots;
  final LoadSlots followerSlots;
  final LoadSlots warmupSlots;
  final Coalescer<ShardLoad> steps;
  final NodeTopology topology;
  final SegmentInventory inventory;
  final NodeWeights weights = new NodeWeights();
  final NodePenalties penalties;
  final IdleCloser idle;

  /// The loads that have taken a step since a node check last found them settled.
  final TreeSet<CollectionId> unsettled = new TreeSet<>();

  /// Exceeds the epoch of every previous coordinator, whose late releases QueryNodes then reject.
  long epoch;

  /// The QueryNodes that may have followers of which this coordinator does not know yet.
  final Set<NodeId> unsurveyed = new TreeSet<>();

  private long lastVersion;

  LoadContext(
      CatalogView catalog,
      DataCoord dataCoord,
      CoordinatorDeps deps,
      ChannelOwners owners,
      ReplicaNodes replicaNodes,
      Predicate<CollectionId> isBeingAltered,
      LoadConfig config) {
    this.loop = dataCoord.loop();
    this.catalog = catalog;
    this.dataCoord = dataCoord;
    this.delegators = deps.nodes().delegators();
    this.queryNodes = deps.nodes().queryNodes();
    this.owners = owners;
    this.replicaNodes = replicaNodes;
    this.isBeingAltered = isBeingAltered;
    this.config = config;
    this.penalties = new NodePenalties(loop::nanoTime);
    this.slots = new LoadSlots(LOADS_PER_NODE, ShardLoad::onSlotReleased);
    this.followerSlots = new LoadSlots(FollowerStart.PER_NODE, ShardLoad::stepNow);
    this.warmupSlots = new LoadSlots(WARMUPS_PER_NODE, ShardLoad::onSlotReleased);
    this.steps = new Coalescer<>(loop, ShardLoad::segmentCount, ShardLoad::stepNow);
    this.topology = new NodeTopology(this);
    this.inventory = new SegmentInventory(this);
    this.idle = new IdleCloser(this, deps.runtime().metrics());
  }

  /// Makes all later versions larger than `version`. A new TSO timestamp exceeds every version of a
  /// previous coordinator, because timestamps advance faster than views are created.
  void advanceVersionTo(long version) {
    lastVersion = Math.max(lastVersion, version);
  }

  /// Discards an unreadable index file and schedules a rebuild.
  void reportCorruptIndex(CollectionId collection, SegmentId segment, String path, String reason) {
    log.atWarn()
        .addKeyValue("segment", segment)
        .addKeyValue("path", path)
        .addKeyValue("reason", reason)
        .log("index file is unreadable; rebuilding it");
    dataCoord.onIndexCorrupt(collection, segment, path);
  }

  /// Returns whether QueryNodes can run delegators.
  boolean supportsFollowers() {
    return delegators.isRemote();
  }

  /// Returns whether QueryNodes read segments through a cache, which a move has to warm.
  boolean hasBlockCaches() {
    return queryNodes.isRemote();
  }

  long nextVersion() {
    // Delegators take a lower version than the predecessor's for a delayed call, and ignore it.
    loop.invariants().check(lastVersion > 0, "a view version precedes the coordinator's timestamp");
    return ++lastVersion;
  }
}
