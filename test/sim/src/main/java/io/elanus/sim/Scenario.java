package io.elanus.sim;

import java.time.Duration;

/// The deployment, workload and faults of a run. The scripted scenarios produce on almost every
/// seed a situation that random faults produce rarely. They simulate a cluster unless noted.
enum Scenario {
  /// The seed selects a cluster or a standalone server, and the faults.
  RANDOM_FAULTS(15),
  /// Two replicas and no faults, so that flushes, handoffs and compactions follow each other fast.
  STEADY_LOAD(3),
  /// No faults, and the collection is flushed and closed whenever the clients pause.
  IDLE_CLOSING(3),
  /// Every other write succeeds, but its response is lost.
  LOST_RESPONSES(2),
  /// Like [#LOST_RESPONSES], with [RetriedWrites], which also run under [#RANDOM_FAULTS].
  RETRIED_WRITES(4),
  /// All processes are killed with appends in flight, and restart with their clocks set back.
  CLUSTER_CRASH(3),
  /// Like [#CLUSTER_CRASH], with the WAL in the object store.
  OBJECT_WAL_CRASH(3),
  /// A standalone server loses all unsynced data three times.
  POWER_FAILURE(3),
  /// The clients run only DDL, and the coordinators are killed.
  COORDINATOR_CRASH(8),
  /// The clients run only DDL, and one proxy loses its session.
  ISOLATED_PROXY(5),
  /// The appends of a StreamingNode arrive after it has lost its channels.
  DEPOSED_OWNER(15),
  /// Like [#DEPOSED_OWNER], with the delay and the following WAL replay at fixed times.
  LATE_APPEND(5),
  /// The metadata writes of a broadcast arrive after their coordinator has been deposed.
  DEPOSED_COORDINATOR(15),
  /// Like [#DEPOSED_COORDINATOR], with clients that run only DDL. Each delayed broadcast creates a
  /// collection, which would reappear after its drop if a later coordinator ran it again.
  DEPOSED_COORDINATOR_AMID_DDL(13),
  /// Every lease expires, and every process must rejoin.
  METADATA_OUTAGE(15),

  /// A [MetadataLossDrill] at a random moment, in half of the runs amid random faults.
  METADATA_LOSS(10),
  /// An [OutageSimulation] in which all lose the metadata store, and then the coordinators.
  CONTROL_PLANE_OUTAGE(0),
  /// An [OutageSimulation] in which a proxy and some other processes lose the metadata store.
  PARTITIONED_READERS(0),
  /// Each process is stopped gracefully in turn. No operation may fail or be held up for long.
  ROLLING_RESTART(90),
  /// Like [#ROLLING_RESTART], for only one StreamingNode.
  STREAMING_NODE_RESTART(90),
  /// No faults, and a collection is dropped and undropped repeatedly, as it is under
  /// [#RANDOM_FAULTS].
  UNDROP(1),
  /// A loaded segment is damaged, verified and repaired.
  QUARANTINE(1),
  /// Like [#LOST_RESPONSES], and the replacement of an index fails, is cancelled, and then
  /// succeeds.
  INDEX_REPLACEMENT(1),
  /// Like [#LOST_RESPONSES], and an embedding function is added, as it sometimes is under
  /// [#RANDOM_FAULTS].
  BACKFILL(1),
  /// The processes of a cluster are upgraded in turn, and each time an operator tries to raise its
  /// version.
  UPGRADE(3),
  /// One process has a lasting [GrayFailure]. Consecutive seeds go through all of them.
  GRAY_FAILURE(0),
  /// Like [#GRAY_FAILURE], with a fault that all processes of a role share.
  SHARED_FAILURE(0),
  /// Like [#GRAY_FAILURE], in a primary cluster or in its secondary.
  REPLICATED_GRAY_FAILURE(0),
  /// A [ReplicationSimulation], which has its own phases.
  REPLICATION(0),
  /// The first phase of [#REPLICATION], without faults.
  STEADY_REPLICATION(0);

  private final int seconds;

  Scenario(int seconds) {
    this.seconds = seconds;
  }

  /// Returns the virtual time for which the clients run, which is a limit for graceful restarts.
  Duration duration() {
    return Duration.ofSeconds(seconds);
  }

  boolean restartsGracefully() {
    return this == ROLLING_RESTART || this == STREAMING_NODE_RESTART;
  }

  /// A compaction could repair the damage of a crash before the final check sees it.
  boolean compacts() {
    return this != CLUSTER_CRASH && this != OBJECT_WAL_CRASH && this != QUARANTINE;
  }

  boolean runsOnlyDdl() {
    return this == COORDINATOR_CRASH
        || this == ISOLATED_PROXY
        || this == DEPOSED_COORDINATOR_AMID_DDL;
  }

  /// Returns whether store requests occasionally stall or fail. A stall would take up most of a
  /// short run.
  boolean hasStoreFaults() {
    return this == RANDOM_FAULTS
        || this == DEPOSED_OWNER
        || this == DEPOSED_COORDINATOR
        || this == METADATA_OUTAGE;
  }
}
