package io.elanus.wire.service;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import java.util.concurrent.CompletableFuture;

/// Tells StreamingNodes how much of a log the replication links still need.
///
/// Thread-safe.
@FunctionalInterface
public interface WalRetention {
  /// Retains nothing, as in a cluster without secondaries.
  WalRetention NONE = (_, _) -> CompletableFuture.completedFuture(Retained.NOTHING);

  /// Returns the first position that must stay readable. The caller must determine its own
  /// truncation point first: a link that starts later may need any record that is not yet written
  /// or not yet acknowledged by the flusher.
  CompletableFuture<Retained> retained(CallContext context, FindRetained request);

  /// Selects the log of `pchannel`.
  record FindRetained(PChannel pchannel) {}

  /// The records at and after the position `from`.
  record Retained(MessageId from) {
    public static final Retained NOTHING = new Retained(new MessageId(Long.MAX_VALUE));
    public static final Retained EVERYTHING = new Retained(MessageId.NONE);
  }
}
