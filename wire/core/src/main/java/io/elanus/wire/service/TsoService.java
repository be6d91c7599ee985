package io.elanus.wire.service;

import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The timestamp oracle and the id allocator of the active coordinator (rules T-02, T-03).
///
/// Thread-safe.
public interface TsoService {
  /// Allocates consecutive timestamps that are greater than all earlier ones, even across
  /// coordinator failovers.
  ///
  /// @return the allocated range. Fails with `CHANNEL_NOT_AVAILABLE` if `tickFor` is set and a
  ///   higher term of that PChannel has been persisted (rule W-04).
  CompletableFuture<TimestampRange> allocTimestamp(CallContext context, AllocTimestamp request);

  /// Allocates consecutive ids that are unique for the lifetime of the cluster.
  CompletableFuture<IdRange> allocId(CallContext context, AllocId request);

  /// Returns one timestamp that follows all that were allocated until the end of a millisecond, and
  /// precedes all later ones (rule T-07). Fails with `PARAMETER_INVALID` if it is unknown.
  CompletableFuture<TimestampRange> timestampAt(CallContext context, TimeOfDay request);

  /// The time `epochMs` by the coordinator's clock.
  record TimeOfDay(long epochMs) {}

  /// Requests timestamps.
  ///
  /// @param count from 1 to 2^18
  /// @param tickFor the channel ownership to verify, or null for no fencing
  record AllocTimestamp(int count, @Nullable ChannelTerm tickFor) {}

  /// A node's claim to own `pchannel` under `term`.
  record ChannelTerm(PChannel pchannel, long term) {}

  /// The timestamps `[first, first + count)`.
  record TimestampRange(HybridTs first, int count) {
    public HybridTs last() {
      return first.plus(count - 1L);
    }
  }

  /// Requests `count` ids, at least one.
  record AllocId(int count) {}

  /// The ids `[first, first + count)`, which are all positive.
  record IdRange(long first, int count) {}
}
