package io.elanus.wire.service;

import io.elanus.base.id.VChannel;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.StreamingService.AppendResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Transactions that span several appends to one VChannel, served by the owner of its PChannel
/// (rule W-07). Messages are buffered in memory until the commit and then become visible together
/// at the commit's time tick.
///
/// A transaction is aborted when its keepalive expires, when a DDL locks the VChannel exclusively,
/// or when the channel moves or its node stops. Later appends and commits then fail with
/// `CANCELED`, and the caller must start a new transaction.
///
/// Thread-safe.
public interface TxnService {
  /// Starts a transaction. Fails with `CHANNEL_NOT_AVAILABLE` if this node does not own the
  /// channel, or with `PARAMETER_INVALID` if the keepalive exceeds the limit.
  CompletableFuture<TxnBegun> beginTxn(CallContext context, BeginTxn request);

  /// Buffers inserts and deletes in call order and renews the keepalive. Fails with `CANCELED` if
  /// the transaction is not open, with `PARAMETER_INVALID` or `PARAMETER_TOO_LARGE` for invalid
  /// messages, or with `TOO_MANY_REQUESTS` if open transactions hold too much memory.
  CompletableFuture<Done> appendToTxn(CallContext context, TxnMessages request);

  /// Appends the buffered messages atomically. The transaction ends whether or not this succeeds.
  ///
  /// @return one result per message, once they are durable. Fails like [StreamingService#append],
  ///   or with `CANCELED` if the transaction is not open.
  CompletableFuture<AppendResponse> commitTxn(CallContext context, EndTxn request);

  /// Discards a transaction. Succeeds even if it is not open.
  CompletableFuture<Done> rollbackTxn(CallContext context, EndTxn request);

  /// Requests a new transaction.
  ///
  /// @param vchannel the only channel that it can write to
  /// @param keepalive the idle time after which it is aborted; zero for the default
  record BeginTxn(VChannel vchannel, Duration keepalive) {}

  /// The new transaction `txnId` on `vchannel`, with its effective `keepalive`.
  record TxnBegun(VChannel vchannel, long txnId, Duration keepalive) {}

  /// The `messages` to add to the transaction `txnId` on `vchannel`.
  record TxnMessages(VChannel vchannel, long txnId, List<WalMessage> messages) {
    public TxnMessages {
      messages = List.copyOf(messages);
    }
  }

  /// Selects the transaction `txnId` on `vchannel` for commit or rollback.
  record EndTxn(VChannel vchannel, long txnId) {}
}
