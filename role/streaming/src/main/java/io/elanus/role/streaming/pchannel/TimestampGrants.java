package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.ChannelTerm;
import io.elanus.wire.service.TsoService.TimestampRange;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Obtains a sequencer's timestamps and segment ids from the timestamp oracle (TSO).
///
/// At most one request is outstanding, and a grant is held until the sequencer takes it. Grants are
/// therefore used in timestamp order, even if the oracle responds synchronously while a batch is
/// being formed.
///
/// Confined to the sequencer's event loop.
final class TimestampGrants {
  /// A range of timestamps.
  ///
  /// @param appends whether the range was requested to stamp messages
  /// @param tick whether its last timestamp is reserved for publication as a time tick
  record Grant(TimestampRange range, boolean appends, boolean tick) {
    /// Returns the timestamps that are available for messages.
    TimestampRange messageRange() {
      return new TimestampRange(range.first(), range.count() - (tick ? 1 : 0));
    }
  }

  /// Receives the outcome of each request on the sequencer's loop.
  interface Listener {
    /// Handles a response.
    ///
    /// @param error null on success
    /// @param fenced whether the oracle denied a time tick because a later term owns the channel
    void onResponse(@Nullable DbException error, boolean fenced);
  }

  private final TsoService tso;
  private final ChannelTerm owner;
  private final Function<String, CallContext> contexts;
  private final Executor loop;
  private final Listener listener;
  private final SegmentIdPool segmentIds;
  private boolean waiting;
  private @Nullable Grant grant;

  /// Creates an idle instance; `contexts` creates the context of a call from its purpose.
  TimestampGrants(
      TsoService tso,
      ChannelTerm owner,
      Function<String, CallContext> contexts,
      Executor loop,
      Listener listener) {
    this.tso = tso;
    this.owner = owner;
    this.contexts = contexts;
    this.loop = loop;
    this.listener = listener;
    this.segmentIds = new SegmentIdPool(tso);
  }

  /// Returns whether a request is outstanding, in which case no other may be made.
  boolean isWaiting() {
    return waiting;
  }

  SegmentIdPool segmentIds() {
    return segmentIds;
  }

  /// Removes and returns the unused grant, or returns null if there is none.
  @Nullable Grant take() {
    Grant taken = grant;
    grant = null;
    return taken;
  }

  /// Requests `count` timestamps. A time tick is never written to the log, so the log cannot fence
  /// it; such a request carries the term for the oracle to check instead.
  void requestTimestamps(int count, boolean appends, boolean tick) {
    waiting = true;
    Futures.onComplete(
        tso.allocTimestamp(contexts.apply("tick"), new AllocTimestamp(count, tick ? owner : null)),
        (range, failure) ->
            loop.execute(() -> {
              if (failure == null) {
                grant = new Grant(range, appends, tick);
              }
              finish(failure, tick);
            }));
  }

  /// Adds at least `count` ids to [#segmentIds()] asynchronously.
  void requestSegmentIds(int count) {
    waiting = true;
    Futures.onComplete(
        segmentIds.fetch(contexts.apply("segment-ids"), count),
        (range, failure) ->
            loop.execute(() -> {
              if (failure == null) {
                segmentIds.add(range);
              }
              finish(failure, /* tick= */ false);
            }));
  }

  private void finish(@Nullable Throwable failure, boolean tick) {
    waiting = false;
    if (failure == null) {
      listener.onResponse(/* error= */ null, /* fenced= */ false);
      return;
    }
    Throwable cause = Futures.unwrap(failure);
    DbException error =
        cause instanceof DbException e
            ? e
            : DbException.withMessageSuffix(
                    ErrorCode.SERVICE_UNAVAILABLE, "timestamp allocation failed: " + cause)
                .causedBy(cause);
    listener.onResponse(error, tick && error.code() == ErrorCode.CHANNEL_NOT_AVAILABLE);
  }
}
