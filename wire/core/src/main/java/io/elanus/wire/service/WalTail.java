package io.elanus.wire.service;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.WalMessage;
import java.util.List;

/// The read side of the WAL, through which delegators follow their shards. Other processes than the
/// StreamingNode's reach it through [TailService].
///
/// A shard's *ServiceTime* (Milvus's tSafe) is the time tick up to which its delegator has applied
/// the WAL.
///
/// Thread-safe.
public interface WalTail {
  /// Subscribes to the messages of `vchannel` in time tick order, first from the log and then from
  /// the in-memory tail. A transaction is delivered whole, with the commit's time tick on every
  /// message.
  ///
  /// @param from the first log position to read, inclusive
  /// @param loop the event loop on which `listener` is called
  /// @throws io.elanus.base.error.DbException `CHANNEL_NOT_AVAILABLE` if the PChannel is not open
  ///   here
  Subscription subscribe(VChannel vchannel, MessageId from, Loop loop, Listener listener);

  /// Returns a time tick that is at least that of every write acknowledged so far. That holds
  /// across owners only while this node's session is valid.
  ///
  /// @throws io.elanus.base.error.DbException `CHANNEL_NOT_AVAILABLE` if the PChannel is not open
  ///   here
  HybridTs lastTick(VChannel vchannel);

  /// Requests a time tick of at least `atLeast` on the channel's PChannel. It is published as soon
  /// as all earlier messages are durable, without waiting for the periodic tick (rule W-05).
  void demandTick(VChannel vchannel, HybridTs atLeast);

  /// The callbacks of a subscription, which run one at a time on its event loop.
  interface Listener {
    /// Receives the next batch, which may contain only a time tick.
    void onBatch(TailBatch batch);

    /// Reports that the channel was closed or its log is unreadable. No further calls follow.
    void onClosed(Throwable reason);
  }

  /// Consecutive messages of a channel.
  ///
  /// @param messages excludes time ticks and transaction markers
  /// @param tick the watermark to which ServiceTime can advance once the messages are applied
  /// @param position the log position that follows the messages
  record TailBatch(List<WalMessage> messages, HybridTs tick, MessageId position) {}

  /// A handle to an active subscription.
  interface Subscription {
    /// Returns the latest published time tick if the channel has no message after `applied`, and
    /// otherwise `applied`. Time ticks without messages are delivered only on
    /// [demand][WalTail#demandTick], so this is how an idle reader learns that time has advanced.
    /// Thread-safe.
    ///
    /// @param applied zero, the tick of a batch, or an earlier result
    HybridTs idleUntil(HybridTs applied);

    /// Ends the subscription. If called on its event loop, no batch arrives afterwards. Idempotent.
    void cancel();

    /// Holds back further batches until [#resume]. Must be called from [Listener#onBatch], or while
    /// the subscription is paused already.
    void pause();

    /// Continues the delivery of batches. Must be called on the subscription's event loop.
    void resume();
  }
}
