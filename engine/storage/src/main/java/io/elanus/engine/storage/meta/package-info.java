/// The service provider interface of the metadata store: an ordered key-value map with conditional
/// transactions, watches and leases.
///
/// Start with [MetaStore] and [Txn]. The data model is etcd's, so the etcd adapter maps it
/// directly. In-process implementations are in the subpackage `embedded`.
///
/// Invariants:
///
/// - Reads are linearizable, and the store revision never decreases.
/// - In a persistent store, a mutation is acknowledged only after it is durable.
/// - A watch delivers every change in revision order or reports that it was lost.
@NullMarked
package io.elanus.engine.storage.meta;

import org.jspecify.annotations.NullMarked;
