package io.elanus.engine.storage.meta;

/// The outcome of a [Txn].
///
/// @param succeeded whether all conditions held
/// @param revision the store revision after the transaction, which is the revision of its changes
///   if it made any
public record TxnResult(boolean succeeded, long revision) {}
