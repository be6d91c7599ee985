package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.role.streaming.timetick.TickDemand;
import io.elanus.role.streaming.timetick.TickWatermark;
import io.elanus.role.streaming.txn.WalUnit;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/// Publishes confirmed units and time ticks to the [ChannelTail], and decides when readers need a
/// tick that no write provides.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// The *synced* time tick is the highest one published, and the *allocated* one the highest
/// assigned (see [TickWatermark]).
///
/// Confined to the sequencer's event loop; [#demand] is thread-safe.
final class TickPublisher {
  private final ChannelTail tail;
  private final TickWatermark ticks;
  private final Clock clock;
  private final SequencerMetrics metrics;

  /// The highest tick demanded since the last [#collectDemands], as an unsigned value.
  private final AtomicLong demanded = new AtomicLong();

  private final TickDemand pending = new TickDemand();

  private boolean hadSubscribers;
  private long publishedAtNanos;

  TickPublisher(ChannelTail tail, TickWatermark ticks, Clock clock, SequencerMetrics metrics) {
    this.tail = tail;
    this.ticks = ticks;
    this.clock = clock;
    this.metrics = metrics;
  }

  /// Records that the readers of `vchannel` wait for `atLeast`, and returns whether that requires a
  /// new tick.
  boolean demand(VChannel vchannel, HybridTs atLeast) {
    if (tail.demand(vchannel, atLeast)) {
      return false;
    }
    demanded.accumulateAndGet(atLeast.value(), (a, b) -> Long.compareUnsigned(a, b) >= 0 ? a : b);
    return true;
  }

  /// Makes the demands of other threads visible to [#takeDemand].
  void collectDemands() {
    HybridTs atLeast = new HybridTs(demanded.getAndSet(0));
    if (atLeast.isAfter(ticks.synced())) {
      pending.demand(atLeast);
    }
  }

  /// Clears the pending demand and returns whether there was one. If so, the caller must request a
  /// tick.
  boolean takeDemand() {
    boolean wasPending = pending.isPending();
    pending.markRequested();
    return wasPending;
  }

  /// Keeps the synced tick recent and lagging readers moving. Returns true if that requires a new
  /// tick, because none was published within `interval`.
  boolean refreshReaders(Duration interval) {
    tail.wakeLagging();
    if (clock.nanoTime() - publishedAtNanos < interval.toNanos()) {
      return false;
    }
    pending.demand(ticks.allocated().plus(1));
    return true;
  }

  /// Publishes the units of a confirmed batch that ends at position `last`.
  void publish(List<WalUnit> units, MessageId last, HybridTs tick) {
    ticks.sync(tick);
    tail.publish(units, last, tick);
    onPublished(tick);
  }

  /// Publishes a confirmed tick without data.
  void publishTick(HybridTs tick) {
    ticks.sync(tick);
    tail.publishTick(tick);
    onPublished(tick);
  }

  private void onPublished(HybridTs tick) {
    long now = clock.nanoTime();
    boolean hasSubscribers = tail.hasSubscribers();
    if (hasSubscribers && hadSubscribers) {
      metrics.recordTickInterval(now - publishedAtNanos);
    }
    hadSubscribers = hasSubscribers;
    publishedAtNanos = now;
    pending.markPublished(tick);
  }
}
