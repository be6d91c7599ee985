package io.elanus.wire.service;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The WAL of the PChannels that a StreamingNode owns. In front of several nodes stands a router
/// with the same interface. Thread-safe.
public interface StreamingService {
  /// Opens the WAL of a PChannel under `term`, recovering its state; answers when appends and reads
  /// are served. An older term is refused (error 503).
  CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request);

  CompletableFuture<Done> close(CallContext context, CloseChannel request);

  /// The channels that the node serves now, with the terms that it serves them under.
  CompletableFuture<OpenChannels> openChannels(CallContext context, FindOpenChannels request);

  /// Appends to one VChannel; answers when durable. Several messages are one transaction when
  /// `atomic`: all visible at the commit's tick, or none. A message with a broadcast header whose
  /// id was appended to this VChannel before is not appended again: the first position is answered
  /// (rule B-12); so is the first result of a client's write that has a name (rule W-12). Errors:
  /// 503 channel not owned here (retriable), 100 the collection is not (any more) on this channel,
  /// 109 the insert's schema version is not the channel's, 4 when the sequencer's queue is full,
  /// 1001 when the log can't be written, 10000 when the write was settled before it came, 2200 when
  /// its [Precondition] does not hold. Error 8 is backpressure; 3 means that the append exceeds the
  /// memory budget.
  CompletableFuture<AppendReply> append(CallContext context, AppendRequest request);

  /// Releases the keys that a failed [Precondition] locked for a write that will not be retried.
  /// Idempotent.
  CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request);

  /// The broadcast became a tombstone: its append positions may be forgotten.
  CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request);

  record OpenChannel(PChannel pchannel, long term) {}

  record ChannelOpened(PChannel pchannel, HybridTs lastTick) {}

  record FindOpenChannels() {}

  /// A channel with the term that it is served under, and the largest tick decided there.
  record ServedChannel(OpenChannel channel, HybridTs lastTick) {}

  record OpenChannels(List<ServedChannel> channels) {
    public OpenChannels {
      channels = List.copyOf(channels);
    }
  }

  record CloseChannel(PChannel pchannel, long term) {}

  /// Requires that no key of an append was written after `readTs` (rule W-13). Otherwise the append
  /// is rejected, and its keys are locked for up to `leaseMs` so that a retry under the same
  /// [io.elanus.wire.message.WriteHeader] succeeds.
  ///
  /// @param retry whether an earlier attempt was rejected, so that other appends may be waiting for
  ///   this one
  record Precondition(HybridTs readTs, long leaseMs, boolean retry) {}

  record UnlockKeys(VChannel vchannel, WriteHeader write) {}

  record AppendRequest(
      VChannel vchannel,
      List<WalMessage> messages,
      boolean atomic,
      @Nullable Precondition precondition) {
    /// Creates an unconditional append.
    public AppendRequest(VChannel vchannel, List<WalMessage> messages, boolean atomic) {
      this(vchannel, messages, atomic, null);
    }

    public AppendRequest {
      messages = List.copyOf(messages);
    }
  }

  /// One result a message, in order; in a transaction all carry the commit's tick.
  record AppendReply(List<AppendResult> results) {}

  /// `sealed` lists the segments that a ManualFlush sealed.
  record AppendResult(VChannel vchannel, MessageId id, HybridTs timeTick, List<SegmentId> sealed) {}

  record ForgetBroadcast(BroadcastId broadcastId, List<VChannel> vchannels) {}
}
