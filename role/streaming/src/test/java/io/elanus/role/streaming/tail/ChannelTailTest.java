package io.elanus.role.streaming.tail;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.FaultyWal;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TailService.FetchTail;
import io.elanus.wire.service.TailService.FindWatermark;
import io.elanus.wire.service.TailService.Watermark;
import io.elanus.wire.service.WalTail.TailBatch;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests caching, eviction and cursor wake-ups without a sequencer.
///
/// A thousand messages overflow the cache. Readers make progress only during `threads.pump()`.
final class ChannelTailTest {
  private static final PChannel PCHANNEL = new PChannel("p_0");
  private static final VChannel A = VChannel.of(PCHANNEL, new CollectionId(1), 0);
  private static final VChannel B = VChannel.of(PCHANNEL, new CollectionId(2), 0);
  private static final long CAPACITY_BYTES = 16 << 10;

  private final TestThreads threads = new TestThreads();
  private final FaultyWal wal = new FaultyWal(new MemoryWal());
  private final WalLog log = wal.open(PCHANNEL, 1, WalOpenOptions.DEFAULT).join();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final ChannelTail tail =
      new ChannelTail(
          log,
          MessageId.NONE,
          HybridTs.ZERO,
          threads,
          new TailConfig(Long.toString(CAPACITY_BYTES), 1),
          new TailMetrics(meters),
          new WalMemory(new GrowingRowStore(MemoryBudget.unlimited())));
  private final FollowerCursors followers =
      new FollowerCursors(tail, threads, () -> {}, tail::demand);
  private long lastTick;

  private static final class Listener implements UnitListener {
    final List<WalUnit> units = new ArrayList<>();
    HybridTs tick = HybridTs.ZERO;
    int calls;

    @Override
    public void onUnits(List<WalUnit> more, HybridTs upTo, MessageId position) {
      calls++;
      units.addAll(more);
      tick = upTo;
    }

    @Override
    public void onClosed(Throwable reason) {}
  }

  /// Appends one delete to the log and publishes it at the next time tick, counted from 1.
  private void publish(VChannel vchannel) {
    HybridTs tick = new HybridTs(++lastTick);
    WalMessage message =
        new WalMessage(
            MessageHeader.of(vchannel).stamped(tick, MessageId.NONE),
            new Message.Delete(
                new CollectionId(1), Message.Delete.ALL_PARTITIONS, PrimaryKeys.of(lastTick)));
    MessageId id = log.appendBytes(List.of(MessageCodec.encode(message))).join().getFirst();
    tail.publish(List.of(WalUnit.of(message, id)), id, tick);
  }

  private Listener subscribe(VChannel vchannel, Loop loop) {
    Listener listener = new Listener();
    tail.openCursor(vchannel, MessageId.NONE, loop, listener).wake();
    return listener;
  }

  private TailBatch fetch(MessageId from) {
    return threads.await(
        followers.fetch(CallContext.background("test"), new FetchTail(A, 1, from)));
  }

  @Test
  void slowFollowerHoldsBackNeitherWritersNorTruncation() {
    publish(A);
    MessageId position = fetch(MessageId.NONE).position();
    for (int i = 0; i < 1000; i++) {
      publish(A);
    }
    threads.pump();

    assertThat(tail.backlogBytes(A)).isZero();
    assertThat(tail.retentionPosition()).isEqualTo(tail.end().next());
    log.truncate(tail.end()).join();
    assertThatThrownBy(() -> fetch(position))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_KEY_NOT_FOUND));
  }

  @Test
  void followerThatLosesResponsesGetsEachMessageOnce() {
    for (int i = 0; i < 1000; i++) {
      publish(i % 2 == 0 ? B : A);
    }
    List<WalMessage> received = new ArrayList<>();
    MessageId position = MessageId.NONE;
    for (int call = 0; !position.isAfter(tail.end()); call++) {
      TailBatch batch = fetch(position);
      if (call % 3 != 0) {
        received.addAll(batch.messages());
        position = batch.position();
      }
    }

    assertThat(received)
        .extracting(WalMessage::timeTick)
        .hasSize(500)
        .isSorted()
        .doesNotHaveDuplicates();
    threads.advance(Duration.ofSeconds(11));
    assertThat(tail.hasSubscribers()).isFalse();
  }

  @Test
  void watermarkWaitsForTheDemandedTickAndNamesTheLastMessage() {
    publish(A);
    MessageId last = tail.end();
    var mark =
        followers.watermark(CallContext.background("test"), new FindWatermark(A, new HybridTs(3)));
    publish(B);
    threads.pump();
    assertThat(mark).isNotDone();

    publish(B);
    threads.pump();
    assertThat(mark).isCompletedWithValue(new Watermark(new HybridTs(3), last));
    assertThat(tail.hasSubscribers()).isFalse();
  }

  @Test
  void stalledReaderDoesNotGrowCache() {
    Listener slow = subscribe(A, threads.loop("slow", 100));
    for (int i = 0; i < 1000; i++) {
      publish(A);
      assertThat(tail.cachedBytes()).isLessThanOrEqualTo(CAPACITY_BYTES);
    }

    threads.pump();

    assertThat(slow.units).hasSize(1000);
    assertThat(slow.units.getLast().tick()).isEqualTo(new HybridTs(1000));
    assertThat(tail.cachedBytes()).isZero();
  }

  @Test
  void repeatedlyLaggingReaderGetsEachUnitOnce() {
    Listener slow = subscribe(A, threads.loop("slow", 100));
    for (int round = 1; round <= 3; round++) {
      for (int i = 0; i < 1000; i++) {
        publish(A);
      }

      threads.pump();

      assertThat(slow.units).hasSize(1000 * round);
      assertThat(slow.units).extracting(WalUnit::tick).isSorted().doesNotHaveDuplicates();
    }
  }

  @Test
  void retriesTransientReadFailure() {
    Listener slow = subscribe(A, threads.loop("slow", 100));
    for (int i = 0; i < 1000; i++) {
      publish(A);
    }
    wal.failNextRead(
        DbException.withMessagePrefix(ErrorCode.IO_FAILED, "too many open files").asRetriable());

    threads.pump();
    assertThat(slow.units).isEmpty();
    threads.advance(Duration.ofSeconds(2));

    assertThat(slow.units).hasSize(1000);
  }

  @Test
  void evictsUnitsReadByAllCursors() {
    subscribe(A, threads.loop("a", 100));
    publish(A);
    assertThat(tail.cachedBytes()).isPositive();

    threads.pump();

    assertThat(tail.cachedBytes()).isZero();
  }

  @Test
  void readersOfOtherChannelsAreNotWoken() {
    Listener other = subscribe(B, threads.loop("b", 100));
    threads.pump();
    int calls = other.calls;

    publish(A);
    threads.pump();
    assertThat(other.calls).isEqualTo(calls);

    tail.wakeLagging();
    threads.pump();
    assertThat(other.calls).isEqualTo(calls);

    tail.demand(B, new HybridTs(1));
    threads.pump();
    assertThat(other.tick).isEqualTo(new HybridTs(1));
    assertThat(other.units).isEmpty();
  }

  @Test
  void idleReaderRetainsNeitherCacheNorLog() {
    subscribe(A, threads.loop("a", 100));
    Listener idle = subscribe(B, threads.loop("b", 100));
    threads.pump();

    publish(A);
    publish(A);
    threads.pump();
    assertThat(tail.cachedBytes()).isZero();
    assertThat(tail.retentionPosition()).isEqualTo(tail.end().next());

    publish(B);
    assertThat(tail.retentionPosition()).isEqualTo(tail.end());
    threads.pump();
    assertThat(idle.units).hasSize(1);
  }

  @Test
  void idleTickNeverPassesAnUnappliedUnit() {
    publish(B);
    TailCursor cursor = tail.openCursor(B, MessageId.NONE, threads.loop("b", 100), new Listener());
    publish(A);
    assertThat(cursor.idleUntil(HybridTs.ZERO)).isEqualTo(HybridTs.ZERO);
    assertThat(cursor.idleUntil(new HybridTs(1))).isEqualTo(new HybridTs(2));

    publish(B);
    publish(A);
    assertThat(cursor.idleUntil(new HybridTs(2))).isEqualTo(new HybridTs(2));
    assertThat(cursor.idleUntil(new HybridTs(3))).isEqualTo(new HybridTs(4));

    cursor.cancel();
    publish(B);
    assertThat(cursor.idleUntil(new HybridTs(4))).isEqualTo(new HybridTs(4));
  }

  @Test
  void demandForTheFutureDoesNotHideAnEarlierOne() {
    Listener reader = subscribe(B, threads.loop("b", 100));
    threads.pump();
    tail.demand(B, new HybridTs(1000));
    tail.demand(B, new HybridTs(5));

    tail.publishTick(new HybridTs(6));
    threads.pump();

    assertThat(reader.tick).isEqualTo(new HybridTs(6));
  }

  @Test
  void readersThatCatchUpShareTheirLogReads() {
    List<VChannel> vchannels = new ArrayList<>();
    List<MessageId> starts = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      vchannels.add(VChannel.of(PCHANNEL, new CollectionId(i), 0));
      starts.add(tail.end().next());
      vchannels.forEach(this::publish);
    }
    List<Listener> readers = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      readers.add(new Listener());
      tail.openCursor(vchannels.get(i), starts.get(i), threads.loop("r" + i, 100), readers.get(i))
          .wake();
    }

    threads.pump();

    for (int i = 0; i < 100; i++) {
      assertThat(readers.get(i).units).hasSize(100 - i);
      assertThat(readers.get(i).units).extracting(WalUnit::tick).isSorted().doesNotHaveDuplicates();
      assertThat(readers.get(i).tick).isEqualTo(new HybridTs(lastTick));
    }
    double scanned = meters.get("milvus_wal_scan_message").counter().count();
    assertThat(scanned).isBetween(1.0 * lastTick, 2.1 * lastTick);
  }

  @Test
  void demandedTickWakesReader() {
    Listener reader = subscribe(B, threads.loop("b", 100));
    publish(A);
    threads.pump();

    assertThat(tail.demand(B, new HybridTs(1))).isTrue();
    assertThat(tail.demand(B, new HybridTs(7))).isFalse();
    tail.publishTick(new HybridTs(9));
    threads.pump();

    assertThat(reader.tick).isEqualTo(new HybridTs(9));
  }

  @Test
  void nothingIsPublishedAtOrBelowASyncedTick() {
    publish(A);
    tail.publishTick(new HybridTs(50));
    lastTick = 49;

    assertThatThrownBy(() -> publish(A)).isInstanceOf(InvariantViolation.class);
    assertThatThrownBy(() -> tail.publishTick(new HybridTs(50)))
        .isInstanceOf(InvariantViolation.class);
  }

  @Test
  void retainsLogForSlowestReader() {
    publish(A);
    publish(A);
    assertThat(tail.retentionPosition()).isEqualTo(tail.end().next());

    subscribe(A, threads.loop("a", 100));
    assertThat(tail.retentionPosition()).isEqualTo(MessageId.NONE);
    threads.pump();
    assertThat(tail.retentionPosition()).isEqualTo(tail.end().next());
  }

  @Test
  void skipsEvictedUnitsOfOtherChannelsWithoutLogRead() {
    Listener quiet = subscribe(B, threads.loop("quiet", 100));
    publish(B);
    threads.pump();
    for (int i = 0; i < 1000; i++) {
      publish(A);
    }
    publish(B);
    wal.failNextRead(DbException.withMessagePrefix(ErrorCode.IO_FAILED, "must not be read"));
    threads.pump();

    assertThat(quiet.units).hasSize(2);
  }

  @Test
  void tracksBacklogPerVChannel() {
    subscribe(A, threads.loop("slow", 100));
    for (int i = 0; i < 1000; i++) {
      publish(A);
      publish(B);
    }
    assertThat(tail.backlogBytes(A)).isGreaterThan(CAPACITY_BYTES);
    assertThat(tail.backlogBytes(B)).isZero();

    threads.pump();
    assertThat(tail.backlogBytes(A)).isZero();
  }
}
