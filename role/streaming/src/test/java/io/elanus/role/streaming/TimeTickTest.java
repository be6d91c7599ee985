package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.broadcast;
import static io.elanus.role.streaming.StreamingFixtures.collection;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.testkit.Seeds;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.WalTail;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/// Tests the ordering and publication of time ticks (rules W-03 to W-05).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class TimeTickTest {
  @Test
  void demandedTickNeedsNoAppendOrTimer() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader reader = harness.readAll(1);
      int appends = harness.log.appendCount();
      long nanos = harness.threads.clock().nanoTime();
      HybridTs target = harness.tso.now();

      harness.node.demandTick(vchannel(1), target);
      harness.threads.pump();

      assertThat(reader.tick).isGreaterThan(target);
      assertThat(harness.log.appendCount()).isEqualTo(appends);
      assertThat(harness.threads.clock().nanoTime()).isEqualTo(nanos);
    }
  }

  @Test
  void measuresTickIntervalWhileSubscribed() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      Timer interval = harness.meters.get("elanus_wal_sync_time_tick_interval").timer();
      harness.threads.advance(Duration.ofHours(1));
      harness.readAll(1);
      long before = interval.count();

      harness.threads.advance(Duration.ofSeconds(2));

      // Two seconds at the default interval of 200 ms.
      assertThat(interval.count() - before).isBetween(9L, 11L);
      assertThat(interval.max(TimeUnit.MILLISECONDS)).isBetween(200.0, 400.0);
    }
  }

  @Test
  void concurrentDemandsShareOneGrant() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader reader = harness.readAll(1);
      int calls = harness.tso.timestampCalls();
      HybridTs target = harness.tso.now();

      for (int i = 0; i < 100; i++) {
        harness.node.demandTick(vchannel(1), target);
      }
      harness.threads.pump();

      assertThat(reader.tick).isGreaterThan(target);
      assertThat(harness.tso.timestampCalls() - calls).isEqualTo(1);
    }
  }

  @Test
  void demandedTickWaitsForInFlightBatches() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader reader = harness.readAll(1);
      harness.log.holdCompletions();
      harness.append(/* atomic= */ false, insert(1, 1, 1));
      harness.threads.pump();
      HybridTs target = harness.tso.now();

      harness.node.demandTick(vchannel(1), target);
      harness.threads.pump();
      assertThat(reader.tick.isAtLeast(target)).isFalse();
      harness.log.release();
      harness.threads.pump();

      assertThat(reader.tick).isGreaterThan(target);
      assertThat(reader.insertedKeys()).containsExactly(1L);
    }
  }

  /// An in-process oracle returns segment ids synchronously. That callback must not start a later
  /// grant while the batch that needs the ids is still being formed.
  @Test
  void usesGrantsInOrder() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader reader = harness.readAll(1);
      HybridTs target = harness.tso.now();
      harness.tso.hold();
      harness.node.demandTick(vchannel(1), target);
      CompletableFuture<AppendResponse> response =
          harness.append(/* atomic= */ false, insert(1, 1, 1));
      harness.threads.pump();

      harness.tso.release();
      harness.threads.pump();

      assertThat(harness.faults).isEmpty();
      assertThat(response).isCompleted();
      assertThat(reader.tick).isGreaterThan(target);
      assertThat(reader.insertedKeys()).containsExactly(1L);
    }
  }

  @Test
  void publishesPeriodicTicksOnlyWhileSubscribed() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.threads.advance(Duration.ofSeconds(2));
      int idle = harness.tso.timestampCalls();
      harness.threads.advance(Duration.ofSeconds(2));
      assertThat(harness.tso.timestampCalls()).isEqualTo(idle);

      RecordingReader reader = new RecordingReader();
      WalTail.Subscription subscription =
          harness.node.subscribe(
              vchannel(1), MessageId.NONE, harness.threads.loop("reader", 100), reader);
      harness.threads.pump();
      int batches = reader.batches;
      harness.threads.advance(Duration.ofMillis(450));

      assertThat(subscription.idleUntil(reader.tick)).isGreaterThan(reader.tick);
      assertThat(reader.batches).as("deliveries to an idle reader").isEqualTo(batches);
      assertThat(harness.tso.timestampCalls() - idle).isBetween(1, 4);
    }
  }

  @Test
  void periodicTickSatisfiesFutureDemand() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader reader = harness.readAll(1);
      int calls = harness.tso.timestampCalls();
      HybridTs future = HybridTs.of(harness.threads.clock().wallMs() + 1000, 0);

      harness.node.demandTick(vchannel(1), future);
      harness.threads.pump();
      assertThat(harness.tso.timestampCalls() - calls).isLessThanOrEqualTo(2);
      harness.threads.advance(Duration.ofMillis(1500));

      assertThat(reader.tick).isGreaterThanOrEqualTo(future);
    }
  }

  /// Sends random requests to three collections under random interleavings, with delayed log and
  /// oracle responses and occasional log failures.
  @Test
  void ticksRiseAndEveryAcknowledgedMessageIsDeliveredOnce() {
    Seeds.forEach("ticks", 60, TimeTickTest::randomRun);
  }

  private record Sent(WalMessage message, CompletableFuture<AppendResponse> response) {}

  private static void randomRun(Rng rng) {
    try (StreamingHarness harness = new StreamingHarness(new MemoryWal(), rng.split("threads"))) {
      harness.open();
      TreeMap<Long, RecordingReader> readers = new TreeMap<>();
      List<Sent> sent = new ArrayList<>();
      for (long collectionId = 1; collectionId <= 3; collectionId++) {
        harness.createCollection(collectionId);
        readers.put(collectionId, harness.read(collectionId, MessageId.NONE));
      }
      harness.log.holdCompletions();
      for (int i = 0; i < 120; i++) {
        act(harness, rng, i, sent);
        int steps = rng.nextInt(12);
        while (steps > 0 && harness.threads.step()) {
          steps--;
        }
      }
      harness.tso.release();
      harness.log.release();
      harness.threads.pump();
      assertThat(harness.faults).isEmpty();
      assertThat(sent.stream().filter(s -> !s.response().isDone()).count()).isZero();
      HybridTs now = harness.tso.now();
      readers
          .keySet()
          .forEach(collectionId -> harness.node.demandTick(vchannel(collectionId), now));
      harness.threads.pump();
      readers.forEach((collectionId, reader) -> check(collectionId, reader, sent, now));
    }
  }

  /// Performs one random action. The step number `i` keeps the inserted keys unique.
  private static void act(StreamingHarness harness, Rng rng, int i, List<Sent> sent) {
    long collectionId = 1L + rng.nextInt(3);
    switch (rng.nextInt(17)) {
      case 0 -> harness.node.demandTick(vchannel(collectionId), harness.tso.now());
      case 1, 2, 3 -> harness.log.releaseOne();
      case 4 ->
          harness.log.failNextAppends(
              1, DbException.withMessagePrefix(ErrorCode.IO_FAILED, "disk").asRetriable());
      case 5 -> send(harness, sent, /* atomic= */ false, manualFlush(collectionId));
      case 6 ->
          send(
              harness,
              sent,
              /* atomic= */ true,
              delete(collectionId, i),
              insert(collectionId, 1000L * i, 2),
              insert(collectionId, 1000L * i + 2, 1));
      case 7 -> send(harness, sent, /* atomic= */ false, delete(collectionId, i, i + 1));
      case 8 -> harness.threads.advance(Duration.ofMillis(rng.nextInt(250)));
      case 9 -> harness.tso.hold();
      case 10, 11 -> harness.tso.release();
      default ->
          send(
              harness,
              sent,
              /* atomic= */ false,
              insert(collectionId, 1000L * i, 1 + rng.nextInt(3)));
    }
  }

  private static void send(
      StreamingHarness harness, List<Sent> sent, boolean atomic, WalMessage... messages) {
    CompletableFuture<AppendResponse> response = harness.append(atomic, messages);
    for (WalMessage message : messages) {
      sent.add(new Sent(message, response));
    }
  }

  /// Checks that the reader received exactly the acknowledged inserts, each while its segment was
  /// growing.
  private static void check(
      long collectionId, RecordingReader reader, List<Sent> sent, HybridTs now) {
    assertThat(reader.tick).isGreaterThan(now);
    List<Long> expected = new ArrayList<>();
    for (Sent each : sent) {
      boolean sameChannel = each.message().vchannel().equals(vchannel(collectionId));
      if (sameChannel
          && !each.response().isCompletedExceptionally()
          && each.message().body() instanceof Message.Insert insert) {
        var keys = Objects.requireNonNull(insert.rows().column(StreamingFixtures.PK));
        for (int i = 0; i < keys.rows(); i++) {
          expected.add(keys.longAt(i));
        }
      }
    }
    assertThat(reader.insertedKeys()).containsExactlyElementsOf(expected);
    TreeSet<Long> open = new TreeSet<>();
    for (WalMessage message : reader.messages) {
      switch (message.body()) {
        case Message.CreateSegment create -> open.add(create.segmentId().value());
        case Message.Flush flush -> assertThat(open.remove(flush.segmentId().value())).isTrue();
        case Message.Insert insert -> assertThat(open).contains(insert.segmentId().value());
        default -> {}
      }
    }
  }

  @Test
  void createsNewCollectionAfterDrop() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 1));
      harness.appendOne(broadcast(5, drop(1)));
      harness.appendOne(broadcast(6, StreamingFixtures.create(collection(2))));
      harness.appendOne(insert(2, 1, 1));

      assertThat(harness.readAll(2).types())
          .containsExactly("CREATE_COLLECTION", "CREATE_SEGMENT", "INSERT");
    }
  }
}
