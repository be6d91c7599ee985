package io.elanus.role.coord.tso;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Leadership;
import io.elanus.testkit.ManualClock;
import io.elanus.testkit.Scale;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.ChannelTerm;
import io.elanus.wire.service.TsoService.IdRange;
import io.elanus.wire.service.TsoService.TimeOfDay;
import io.elanus.wire.service.TsoService.TimestampRange;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/// Tests that timestamps and ids stay unique and monotonic (rule T-02).
///
/// The *window* is the range of timestamps below the persisted bound, which is about three seconds
/// ahead of the clock.
class TsoTest {
  private static final PChannel CHANNEL = PChannel.of("c", 0);
  private static final long YEAR_MS = Duration.ofDays(365).toMillis();
  private static final CallContext CONTEXT = CallContext.background("test");

  private final TestThreads threads = new TestThreads();
  private final FaultyMetaStore meta =
      new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
  private final ChannelTerms terms = new ChannelTerms();

  /// Starts an oracle under a new term, which deposes the previous one.
  private Tso open() {
    return open(/* resetOn= */ "");
  }

  private Tso open(String resetOn) {
    FencedStore store = new FencedStore(meta);
    threads.await(store.acquireTerm());
    Tso tso = new Tso(threads, store, terms, Leadership.SOLE, new SimpleMeterRegistry());
    threads.await(tso.start(resetOn));
    return tso;
  }

  private HybridTs alloc(Tso tso, int count) {
    TimestampRange range =
        threads.await(tso.allocTimestamp(CONTEXT, new AllocTimestamp(count, /* tickFor= */ null)));
    assertThat(range.count()).isEqualTo(count);
    return range.first();
  }

  private HybridTs timestampAt(Tso tso, long timeMs) {
    return threads.await(tso.timestampAt(CONTEXT, new TimeOfDay(timeMs))).first();
  }

  private long nowMs() {
    return threads.clock().wallMs();
  }

  private String today() {
    return Instant.ofEpochMilli(nowMs()).toString().substring(0, 10);
  }

  @Test
  void timesOfDaySeparateTheGrantsAcrossRestartsAndOtherClusters() {
    Tso tso = open();
    Map<Long, HybridTs> grants = new TreeMap<>();
    for (int i = 0; i < 400; i++) {
      if (i % 100 < 30) {
        tso.close();
        tso = open();
      } else if (i % 100 == 90) {
        HybridTs foreign = HybridTs.of(nowMs() + (i < 200 ? 300 : 9000), 7);
        threads.await(tso.advanceTo(foreign), Duration.ofSeconds(1));
        assertThat(alloc(tso, 1)).isGreaterThan(foreign);
        threads.advance(Duration.ofMillis(1));
      }
      grants.put(nowMs(), alloc(tso, 1));
      assertThat(tso.problem()).isEmpty();
      threads.advance(Duration.ofMillis(i % 100 < 40 ? 1 + i % 7 : 400));
    }

    Tso last = open();
    grants.forEach((timeMs, granted) -> {
      assertThat(timestampAt(last, timeMs)).isGreaterThanOrEqualTo(granted);
      assertThat(timestampAt(last, timeMs - 1)).isLessThan(granted);
    });
  }

  @Test
  void timeOfDayCoversGrantsAfterASmallBackwardStep() {
    Tso tso = open();
    alloc(tso, 1);
    threads.clock().setWallMs(nowMs() - 5000);

    HybridTs first = alloc(tso, 1);
    threads.advance(Duration.ofMillis(1));
    HybridTs second = alloc(tso, 1);

    assertThat(timestampAt(tso, nowMs() - 1)).isBetween(first, second.plus(-1));
  }

  @Test
  void rejectsTimesOfDayWhoseRestartIsForgotten() {
    open().close();
    long firstMs = nowMs();
    for (int i = 0; i < 300; i++) {
      threads.advance(Duration.ofSeconds(1));
      open().close();
    }
    Tso tso = open();

    assertThatThrownBy(() -> timestampAt(tso, firstMs + 1000)).hasMessageContaining("too often");
    assertThat(timestampAt(tso, nowMs() - 100_000)).isLessThan(alloc(tso, 1));
  }

  @Test
  void reportsAClockThatIsBehindUntilItIsCorrected() {
    String today = today();
    long realMs = nowMs();
    open().close();
    threads.clock().setWallMs(realMs - YEAR_MS);

    Tso tso = open(today);

    assertThat(tso.problem()).isPresent();
    assertThatThrownBy(() -> timestampAt(tso, nowMs())).hasMessageContaining("clock was wrong");
    threads.clock().setWallMs(realMs + 10_000);
    assertThat(tso.problem()).isEmpty();
    assertThat(alloc(tso, 1)).isEqualTo(HybridTs.of(nowMs(), 0));
  }

  @Test
  void resetsOnlyOnTheGivenDateAndOnlyOnce() {
    long realMs = nowMs();
    threads.clock().setWallMs(realMs + YEAR_MS);
    HybridTs wrong = alloc(open(), 1);
    threads.clock().setWallMs(realMs);
    assertThat(open().problem().orElseThrow()).doesNotContain("ignored");
    assertThat(open("2001-01-01").problem().orElseThrow())
        .contains("resetOn=2001-01-01 was ignored", "at the start was " + today());

    Tso resetting = open(today());
    HybridTs reset = alloc(resetting, 1);
    resetting.close();
    threads.advance(Duration.ofSeconds(10));
    Tso tso = open(today());

    assertThat(reset).isGreaterThan(wrong);
    assertThat(reset.physicalMs()).isEqualTo(realMs);
    assertThat(alloc(tso, 1)).isEqualTo(reset.atMs(nowMs()));
    assertThat(tso.problem()).isEmpty();
    assertThatThrownBy(() -> timestampAt(tso, realMs - 1000)).hasMessageContaining("was wrong");
  }

  @Test
  void followsAnotherClusterIntoItsEra() {
    Tso tso = open();
    HybridTs foreign = HybridTs.of(nowMs() - YEAR_MS, 0).nextEra();

    threads.await(tso.advanceTo(foreign));

    assertThat(alloc(tso, 1)).isEqualTo(foreign.atMs(nowMs()));
    tso.close();
    threads.advance(Duration.ofSeconds(10));
    assertThat(alloc(open(), 1)).isEqualTo(foreign.atMs(nowMs()));
  }

  @Test
  void longDowntimeIsHealthyAndTrustedAfterAnHour() {
    long stoppedMs = nowMs();
    open().close();
    threads.clock().setWallMs(stoppedMs + YEAR_MS);
    open().close();

    Tso tso = open();

    assertThat(tso.problem()).isEmpty();
    assertThat(tso.timeline().trustedMs(nowMs())).isBetween(stoppedMs, stoppedMs + 5000);
    assertThat(tso.timeline().trustedMs(nowMs() + 3_600_000)).isEqualTo(nowMs() + 3_600_000);
  }

  @Test
  void grantsFollowTheWallClock() {
    Tso tso = open();

    assertThat(alloc(tso, 1).physicalMs()).isEqualTo(ManualClock.START_WALL_MS);

    threads.advance(Duration.ofMillis(700));
    assertThat(alloc(tso, 1).physicalMs()).isEqualTo(ManualClock.START_WALL_MS + 700);
  }

  @Test
  void grantsNothingWithoutLeadership() {
    AtomicBoolean held = new AtomicBoolean(true);
    FencedStore store = new FencedStore(meta);
    threads.await(store.acquireTerm());
    Tso tso = new Tso(threads, store, terms, held::get, new SimpleMeterRegistry());
    threads.await(tso.start(/* resetOn= */ ""));
    HybridTs last = alloc(tso, 1);

    held.set(false);

    assertThat(tso.allocTimestamp(CONTEXT, new AllocTimestamp(1, /* tickFor= */ null)))
        .isCompletedExceptionally();
    // The successor continues above all earlier timestamps.
    assertThat(alloc(open(), 1).isAfter(last)).isTrue();
  }

  @Test
  void rangesNeverOverlap() {
    Tso tso = open();
    HybridTs end = HybridTs.ZERO;

    for (int i = 1; i < 2_000; i++) {
      HybridTs first = alloc(tso, i);
      assertThat(first.isAfter(end)).isTrue();
      end = first.plus(i - 1L);
      if (i % 50 == 0) {
        threads.advance(Duration.ofMillis(1));
      }
    }
  }

  @Test
  void staysMonotonicWhenClockStepsBack() {
    Tso tso = open();
    HybridTs before = alloc(tso, 10).plus(9);

    threads.clock().setWallMs(ManualClock.START_WALL_MS - 3_600_000);

    HybridTs after = alloc(tso, 1);
    assertThat(after).isEqualTo(before.plus(1));
  }

  @Test
  void logicalOverflowAdvancesPhysicalTime() {
    Tso tso = open();
    int all = 1 << HybridTs.LOGICAL_BITS;

    HybridTs first = alloc(tso, all);
    HybridTs second = alloc(tso, all);

    assertThat(second).isEqualTo(first.plus(all));
    assertThat(second.physicalMs()).isEqualTo(first.physicalMs() + 1);
  }

  @Test
  void extendsWindowOnDemand() {
    Tso tso = open();
    int all = 1 << HybridTs.LOGICAL_BITS;
    HybridTs last = HybridTs.ZERO;

    // Allocate up to 20 s of timestamps with a frozen clock, which extends the 3 s window
    // repeatedly.
    for (int i = 0; i < Scale.small(7000, 20_000); i++) {
      HybridTs first = alloc(tso, all);
      assertThat(first.isAfter(last)).isTrue();
      last = first.plus(all - 1L);
    }
  }

  @Test
  void staysMonotonicAcrossRestart() {
    HybridTs last =
        alloc(open(), 1 << HybridTs.LOGICAL_BITS).plus((1 << HybridTs.LOGICAL_BITS) - 1);

    threads.clock().setWallMs(ManualClock.START_WALL_MS - 86_400_000);
    HybridTs first = alloc(open(), 1);

    assertThat(first.isAfter(last)).isTrue();
  }

  @Test
  void deposedOracleGrantsNothingAboveItsWindow() {
    Tso old = open();
    HybridTs lastOfOld = alloc(old, 1);
    Tso current = open();
    HybridTs firstOfCurrent = alloc(current, 1);

    threads.advance(Duration.ofSeconds(10));

    assertThatThrownBy(() -> alloc(old, 1))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_NOT_READY));
    assertThat(firstOfCurrent.isAfter(lastOfOld)).isTrue();
    assertThat(alloc(current, 1).isAfter(firstOfCurrent)).isTrue();
  }

  @Test
  void idleOracleKeepsItsWindowAhead() {
    Tso tso = open();

    threads.advance(Duration.ofMinutes(5));

    assertThat(tso.allocTimestamp(CONTEXT, new AllocTimestamp(1, /* tickFor= */ null)))
        .isCompleted();
  }

  @Test
  void retriesFailedWindowWrite() {
    Tso tso = open();
    alloc(tso, 1);
    meta.failNext(3, DbException.of(ErrorCode.TOO_MANY_REQUESTS));
    threads.clock().advance(Duration.ofSeconds(4));

    CompletableFuture<TimestampRange> waiting =
        tso.allocTimestamp(CONTEXT, new AllocTimestamp(1, /* tickFor= */ null));
    assertThat(waiting).isNotDone();

    assertThat(threads.await(waiting, Duration.ofSeconds(2)).first().physicalMs())
        .isGreaterThanOrEqualTo(ManualClock.START_WALL_MS + 4_000);
  }

  @Test
  void lastingMetadataFaultFailsRequestsButNotBackgroundWork() {
    Tso tso = open();
    meta.failNext(12, DbException.withMessageSuffix(ErrorCode.IO_FAILED, "disk full"));
    threads.advance(Duration.ofSeconds(4));
    AllocTimestamp one = new AllocTimestamp(1, /* tickFor= */ null);
    CallContext client =
        new CallContext(Deadline.after(threads.clock(), Duration.ofMinutes(1)), "client");

    CompletableFuture<TimestampRange> background = tso.allocTimestamp(CONTEXT, one);

    assertThatThrownBy(() -> threads.await(tso.allocTimestamp(client, one), Duration.ofSeconds(2)))
        .hasMessageContaining("disk full")
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    threads.await(background, Duration.ofSeconds(10));
    assertThat(tso.allocTimestamp(client, one)).isCompleted();
  }

  @Test
  void rejectsTimeTickForStaleTerm() {
    Tso tso = open();
    terms.raise(CHANNEL, /* term= */ 4);
    AllocTimestamp request = new AllocTimestamp(1, new ChannelTerm(CHANNEL, /* term= */ 4));
    assertThat(tso.allocTimestamp(CONTEXT, request)).isCompleted();

    terms.raise(CHANNEL, /* term= */ 5);

    assertThatThrownBy(() -> threads.await(tso.allocTimestamp(CONTEXT, request)))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE));
  }

  @Test
  void neverReusesIdsAcrossRestarts() {
    Tso first = open();
    IdRange a = threads.await(first.allocId(CONTEXT, new AllocId(5)));
    IdRange b = threads.await(first.allocId(CONTEXT, new AllocId(3_000_000)));
    IdRange c = threads.await(open().allocId(CONTEXT, new AllocId(1)));

    assertThat(a.first()).isGreaterThan(100);
    assertThat(b.first()).isEqualTo(a.first() + 5);
    assertThat(c.first()).isGreaterThanOrEqualTo(b.first() + 3_000_000);
  }

  @Test
  void concurrentCallersGetDisjointRanges() throws InterruptedException {
    try (SystemThreads system =
        new SystemThreads("test", (_, fault) -> System.err.println(fault))) {
      FencedStore store = new FencedStore(new MemoryMetaStore(system.clock(), system.timers()));
      store.acquireTerm().join();
      Tso tso = new Tso(system, store, terms, Leadership.SOLE, new SimpleMeterRegistry());
      tso.start(/* resetOn= */ "").join();
      // The first and last timestamp of each allocation.
      List<long[]> ranges = new ArrayList<>();
      CountDownLatch ended = new CountDownLatch(4);
      var executor = system.blocking("caller");
      for (int caller = 0; caller < 4; caller++) {
        executor.execute(() -> {
          List<long[]> own = new ArrayList<>();
          for (int i = 0; i < 20_000; i++) {
            long first =
                tso.allocTimestamp(CONTEXT, new AllocTimestamp(1 + i % 7, /* tickFor= */ null))
                    .join()
                    .first()
                    .value();
            own.add(new long[] {first, first + i % 7});
          }
          synchronized (ranges) {
            ranges.addAll(own);
          }
          ended.countDown();
        });
      }
      ended.await();
      tso.close();
      ranges.sort((x, y) -> Long.compare(x[0], y[0]));
      assertThat(ranges).hasSize(80_000);
      for (int i = 1; i < ranges.size(); i++) {
        assertThat(ranges.get(i)[0]).isGreaterThan(ranges.get(i - 1)[1]);
      }
    }
  }
}
