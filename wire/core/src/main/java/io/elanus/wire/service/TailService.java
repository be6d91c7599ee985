package io.elanus.wire.service;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Serves the [WalTail] of a StreamingNode to *followers*, the delegators in other processes (rule
/// C-14). A follower holds back neither writes nor truncation.
///
/// All calls are idempotent, and fail with `CHANNEL_NOT_AVAILABLE` unless the node owns the
/// channel. Positions are valid across owners.
///
/// Thread-safe.
public interface TailService {
  /// The longest time for which [#fetch] waits for a message.
  Duration MAX_FETCH_WAIT = Duration.ofSeconds(5);

  /// Returns the next messages of a shard, or none after [#MAX_FETCH_WAIT]. Fails with
  /// `IO_KEY_NOT_FOUND` if they have been truncated.
  CompletableFuture<WalTail.TailBatch> fetch(CallContext context, FetchTail request);

  /// Returns a watermark that covers every write acknowledged before the call.
  CompletableFuture<Watermark> watermark(CallContext context, FindWatermark request);

  /// Like [#watermark] without a demand, for several shards of one PChannel.
  CompletableFuture<Watermarks> watermarks(CallContext context, FindWatermarks request);

  /// Reads `vchannel` from the inclusive position `from`. The owner keeps a cursor for each
  /// `follower`, which is any number that is unique within the shard.
  record FetchTail(VChannel vchannel, long follower, MessageId from) {}

  /// Demands the time tick `atLeast`, and waits briefly for it. The response may have a lower one.
  record FindWatermark(VChannel vchannel, HybridTs atLeast) {}

  /// Names shards of `pchannel`.
  record FindWatermarks(PChannel pchannel, List<VChannel> vchannels) {}

  /// The watermarks in the order of the request.
  record Watermarks(List<Watermark> watermarks) {}

  /// A reader that has passed the position `lastMessage` has all messages of its shard up to
  /// `tick`.
  record Watermark(HybridTs tick, MessageId lastMessage) {}
}
