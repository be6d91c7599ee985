package io.elanus.wire.service;

import io.elanus.base.id.MessageId;
import io.elanus.wire.message.WalMessage;
import java.util.concurrent.CompletableFuture;

/// The Broadcaster's endpoint for acknowledgements from channel consumers (rule B-13).
///
/// The Broadcaster is the part of the coordinator that appends one *copy* of a DDL message to each
/// affected channel.
///
/// Thread-safe.
public interface BroadcastService {
  /// Acknowledges a copy that requires a consumer's ack. The consumer must have processed the copy
  /// and must not need it again, even after a restart. It retries until this call succeeds and only
  /// then acknowledges the next copy. Late and duplicate calls have no effect.
  ///
  /// @return completes once the acknowledgement is durable
  CompletableFuture<Done> ack(CallContext context, AckCopy request);

  /// The acknowledgement of one copy of a broadcast.
  ///
  /// @param copy the message as read from the WAL
  /// @param position its position in the PChannel's log
  record AckCopy(WalMessage copy, MessageId position) {}
}
