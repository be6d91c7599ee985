package io.elanus.role.query.delegator;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.WalTail;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;

/// An in-memory WAL of one VChannel with one position per batch. A requested time tick is published
/// immediately unless the test withholds ticks.
///
/// Thread-safe.
final class ScriptedTail implements WalTail {
  private final VChannel vchannel;
  private final List<TailBatch> log = new ArrayList<>();
  private final List<Reader> readers = new ArrayList<>();
  private final List<HybridTs> demanded = new ArrayList<>();
  private HybridTs lastTick;
  private HybridTs idleTick = HybridTs.ZERO;
  private boolean holdsTicks;

  private final class Reader implements Subscription {
    final Loop loop;
    final Listener listener;
    volatile boolean cancelled;

    // Confined to the loop.
    final Queue<TailBatch> undelivered = new ArrayDeque<>();
    boolean paused;

    Reader(Loop loop, Listener listener) {
      this.loop = loop;
      this.listener = listener;
    }

    @Override
    public HybridTs idleUntil(HybridTs applied) {
      return HybridTs.max(applied, idleTickAfter(applied));
    }

    @Override
    public void cancel() {
      cancelled = true;
    }

    @Override
    public void pause() {
      paused = true;
    }

    @Override
    public void resume() {
      paused = false;
      loop.execute(this::drain);
    }

    void drain() {
      while (!cancelled && !paused && !undelivered.isEmpty()) {
        listener.onBatch(undelivered.remove());
      }
    }
  }

  ScriptedTail(VChannel vchannel, HybridTs firstTick) {
    this.vchannel = vchannel;
    this.lastTick = firstTick;
  }

  @Override
  public synchronized Subscription subscribe(
      VChannel channel, MessageId from, Loop loop, Listener listener) {
    Reader reader = new Reader(loop, listener);
    for (int i = (int) Math.max(0, from.value()); i < log.size(); i++) {
      deliver(reader, log.get(i));
    }
    deliver(reader, new TailBatch(List.of(), lastTick, new MessageId(log.size())));
    readers.add(reader);
    return reader;
  }

  private synchronized HybridTs idleTickAfter(HybridTs applied) {
    return log.isEmpty() || applied.isAtLeast(log.getLast().tick()) ? idleTick : applied;
  }

  /// Advances time without delivering a batch, as a periodic tick does, and returns the new tick.
  synchronized HybridTs passIdleTime() {
    lastTick = nextTick();
    idleTick = lastTick;
    return idleTick;
  }

  private void deliver(Reader reader, TailBatch batch) {
    try {
      reader.loop.execute(() -> {
        reader.undelivered.add(batch);
        reader.drain();
      });
    } catch (RejectedExecutionException e) {
      reader.cancelled = true; // The shard was stopped.
    }
  }

  @Override
  public synchronized void demandTick(VChannel channel, HybridTs atLeast) {
    demanded.add(atLeast);
    if (!holdsTicks && atLeast.isAfter(lastTick)) {
      lastTick = atLeast;
      publish(new TailBatch(List.of(), lastTick, new MessageId(log.size())));
    }
  }

  private void publish(TailBatch batch) {
    for (Reader reader : readers) {
      deliver(reader, batch);
    }
  }

  /// Returns the time tick of the next append.
  synchronized HybridTs nextTick() {
    return lastTick.plus(1);
  }

  /// Appends messages as one transaction and returns its time tick.
  synchronized HybridTs append(Message... bodies) {
    HybridTs tick = nextTick();
    lastTick = tick;
    List<WalMessage> messages = new ArrayList<>();
    for (Message body : bodies) {
      messages.add(new WalMessage(MessageHeader.of(vchannel).stamped(tick, MessageId.NONE), body));
    }
    TailBatch batch = new TailBatch(messages, tick, new MessageId(log.size() + 1));
    log.add(batch);
    publish(batch);
    return tick;
  }

  /// Returns the position of the next append.
  synchronized MessageId end() {
    return new MessageId(log.size());
  }

  @Override
  public HybridTs lastTick(VChannel channel) {
    return lastTick();
  }

  synchronized HybridTs lastTick() {
    return lastTick;
  }

  /// While set, [#demandTick] only records requests, so reads wait until an append advances time.
  synchronized void holdTicks(boolean hold) {
    holdsTicks = hold;
  }

  synchronized List<HybridTs> demanded() {
    return new ArrayList<>(demanded);
  }

  synchronized void fail(Throwable reason) {
    for (Reader reader : readers) {
      reader.loop.execute(() -> reader.listener.onClosed(reason));
    }
  }
}
