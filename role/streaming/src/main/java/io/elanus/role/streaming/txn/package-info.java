/// The representation of transactions in the log.
///
/// [TxnAssembler] groups records into [WalUnit]s, which become visible atomically.
///
/// Invariants: the records of a transaction are contiguous, because they are appended in one call,
/// and a transaction without a commit never forms a unit.
@NullMarked
package io.elanus.role.streaming.txn;

import org.jspecify.annotations.NullMarked;
