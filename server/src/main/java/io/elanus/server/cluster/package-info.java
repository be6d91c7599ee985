/// Cluster membership, leader election and request routing.
///
/// A process registers a [Session], which a [SessionKeeper] replaces when it is lost, and discovers
/// its peers through [Membership]. Coordinators compete in a [LeaderElection]. [LeaderRouter]
/// routes calls to the active coordinator, and [ChannelRouter] to the owner of a PChannel. The
/// [FailureDetector] withdraws a process that keeps its session but cannot do its work. While no
/// coordinator responds, a proxy's [CatalogMirror] and [ShardLocator] answer its lookups.
///
/// Invariants:
///
/// - All shared state is in the metadata store. The network is reached only through [Connector], so
///   this package runs unchanged in the simulator.
/// - A process considers its lease lost before the store expires it, and [SessionGuard] then
///   rejects calls. Only the [Failsafe] lets reads continue.
/// - Node ids are never reused, and none returns once a coordinator may have seen it leave.
@NullMarked
package io.elanus.server.cluster;

import org.jspecify.annotations.NullMarked;
