/// The coordinator role: the cluster's metadata, timestamps and scheduling. [Coordinator] is the
/// entry point and wires the subpackages.
///
/// | package | responsibility |
/// | --- | --- |
/// | `context` | dependencies, settings and the fenced metadata store |
/// | `tso` | timestamp and id allocation |
/// | `balance` | assignment of PChannels to StreamingNodes |
/// | `broadcast` | atomic append of DDL to all its VChannels |
/// | `catalog` | the in-memory catalog and its ack callbacks |
/// | `ddl` | RootCoord: locking and validation of DDL |
/// | `rbac` | validation of user, role and privilege changes |
/// | `resourcegroup` | assignment of QueryNodes to resource groups |
/// | `datacoord`, `segment` | DataCoord and its segment metadata |
/// | `index`, `compaction`, `gc`, `task` | DataCoord's background work |
/// | `load` | QueryCoord: segment placement and query views |
/// | `runner` | slots, attempts and cancellation of all tasks on DataNodes |
/// | `imports` | bulk import and snapshot restore jobs |
///
/// At most one coordinator is active. Every metadata write is fenced by its term (rule R-20). The
/// rows of clients' writes and reads never pass through it, but those of replication, backups,
/// snapshot exports and the scrub do (rule R-01).
///
/// State changes are checked with [io.elanus.role.coord.context.Invariants], whose violation stops
/// the coordinator.
///
/// Each PChannel has a term of its own, which fences its StreamingNodes and is unrelated to the
/// coordinator's. In this module, *transaction* means an atomic write to the metadata store, not a
/// WAL transaction.
@NullMarked
package io.elanus.role.coord;

import org.jspecify.annotations.NullMarked;
