package io.elanus.sim;

/// The properties that a simulation checks. Each violation is attributed to one of them.
enum Checker {
  /// Reads return the values that their consistency level allows; see [KeyHistory].
  KEY_HISTORY,
  /// Each shard shows a prefix of a client's writes.
  CONSISTENT_PREFIX,
  /// `count(*)` equals the number of live keys.
  ROW_COUNT,
  /// Concurrent partial updates are linearizable; see [ArrayHistory].
  ARRAY_HISTORY,
  /// DDL runs once and reaches every proxy, so no valid request is rejected; see [DdlHistory].
  DDL_HISTORY,
  /// See [BroadcastCompletion].
  BROADCAST_COMPLETION,
  /// See [ChannelOwnership].
  CHANNEL_OWNERSHIP,
  /// A graceful restart finishes, and neither fails nor delays an operation. A [GrayFailure] does
  /// so only for a limited time.
  AVAILABILITY,
  /// Only the process at fault withdraws from service, and only once; see [GrayFailureDrill].
  EVICTIONS,
  /// Requests succeed again once the faults have ended.
  LIVENESS,
  /// No role throws an unhandled exception or reports a fault, such as a violated invariant.
  COMPONENT_FAULT,
  /// The conditional and idempotent writes of [RetriedWrites] take effect exactly once.
  RETRIED_WRITES,
  /// The [RecoveryDrills] end as expected, and timestamps ignore a wrong clock.
  RECOVERY,
  /// The product's own verification finds no difference between a primary and its secondary.
  REPLICA_VERIFICATION,
  /// Every replicated cluster has the acknowledged writes and imports, and nothing else.
  REPLICATED_ROWS,
  /// On a secondary, DDL never overtakes earlier writes.
  REPLICATED_ORDER
}
