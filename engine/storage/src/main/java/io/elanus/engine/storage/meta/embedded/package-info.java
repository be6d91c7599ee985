/// The in-process metadata stores: the persistent [RocksMetaStore] and [MemoryMetaStore].
///
/// Both evaluate transactions with a [TxnCommitter], each over its own [EntryStore].
///
/// Invariants: every transaction that changes something increments the revision by one, watch
/// events are published only after the write, and leases end with the process.
@NullMarked
package io.elanus.engine.storage.meta.embedded;

import org.jspecify.annotations.NullMarked;
