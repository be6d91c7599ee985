package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.broadcast;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.withWriteHeader;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.role.streaming.recovery.LogReplay;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.testkit.Seeds;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the recovery of a PChannel from its checkpoint and log (rule W-10).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class ChannelRecoveryTest {
  /// Opens the log at `term`, which fences its owner, and returns all payloads.
  private static List<byte[]> records(MemoryWal wal, long term) {
    WalLog log = wal.open(PCHANNEL, term, WalOpenOptions.DEFAULT).join();
    List<byte[]> records = new ArrayList<>();
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (var batch = reader.readBatch(1 << 20);
          !batch.isEmpty();
          batch = reader.readBatch(1 << 20)) {
        for (WalRecord record : batch) {
          records.add(record.payload());
        }
      }
    }
    return records;
  }

  /// Returns a new WAL that contains the first `count` records.
  private static MemoryWal prefix(List<byte[]> records, int count) {
    MemoryWal wal = new MemoryWal();
    WalLog log = wal.open(PCHANNEL, 0, WalOpenOptions.DEFAULT).join();
    if (count > 0) {
      log.appendBytes(records.subList(0, count)).join();
    }
    return wal;
  }

  private static ChannelState replay(MemoryWal wal, ChannelState.Snapshot from) {
    return LogReplay.run(from, wal.open(PCHANNEL, 1, WalOpenOptions.DEFAULT).join());
  }

  private static String json(ChannelState state) {
    return new String(WireJson.write(state.snapshot()), StandardCharsets.UTF_8);
  }

  /// Appends `count` random operations on three collections, creating each when it does not exist.
  private static void randomWork(StreamingHarness harness, Rng rng, int count) {
    TreeSet<Long> alive = new TreeSet<>();
    for (int i = 0; i < count; i++) {
      long collectionId = 1L + rng.nextInt(3);
      if (alive.add(collectionId)) {
        harness.appendOne(
            broadcast(
                1000L + i, StreamingFixtures.create(StreamingFixtures.collection(collectionId))));
        continue;
      }
      switch (rng.nextInt(12)) {
        case 0 -> {
          harness.appendOne(broadcast(1000L + i, drop(collectionId)));
          alive.remove(collectionId);
        }
        case 1 -> harness.appendOne(manualFlush(collectionId));
        case 2, 3, 4 ->
            harness.appendTxn(
                delete(collectionId, i),
                insert(collectionId, 100L * i, 1),
                insert(collectionId, StreamingFixtures.OTHER_PARTITION, 1, 100L * i + 1, 1));
        case 5 -> harness.appendOne(delete(collectionId, i));
        case 6, 7 -> {
          WriteHeader header = new WriteHeader(1 + rng.nextInt(2), i, i - rng.nextInt(9));
          harness.appendTxn(
              withWriteHeader(header, delete(collectionId, i)),
              withWriteHeader(header, insert(collectionId, 100L * i, 1)));
        }
        default -> harness.appendOne(insert(collectionId, 100L * i, 1 + rng.nextInt(3)));
      }
    }
  }

  @Test
  void rejectsRecordOfNewerVersion() {
    MemoryWal written = new MemoryWal();
    try (StreamingHarness harness = new StreamingHarness(written, null)) {
      harness.open();
      harness.appendOne(
          broadcast(1000L, StreamingFixtures.create(StreamingFixtures.collection(1))));
      harness.appendOne(insert(1, 100L, 1));
    }
    List<byte[]> records = records(written, /* term= */ 99);
    int last = records.size() - 1;
    byte[] newer = records.get(last).clone();
    newer[0] = 3; // The version byte: an unknown layout.
    records.set(last, newer);
    MemoryWal wal = prefix(records, records.size());

    assertThatThrownBy(() -> replay(wal, ChannelState.Snapshot.EMPTY))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.OPERATION_UNSUPPORTED);
              assertThat(e.isRetriable()).isFalse();
            })
        .hasMessageContainingAll(
            "record " + last, PCHANNEL.name(), "format version 3", "reads up to 2");
  }

  /// At every crash point, a snapshot plus the remaining log must equal a replay of the whole log.
  @Test
  void recoveryEqualsTheReplayOfThePrefix() {
    Seeds.forEach(
        "recovery",
        3,
        rng -> {
          MemoryWal wal = new MemoryWal();
          List<byte[]> records;
          try (StreamingHarness harness = new StreamingHarness(wal, /* rng= */ null)) {
            harness.open();
            randomWork(harness, rng, 60);
            records = records(wal, /* term= */ 50);
          }
          ChannelState.Snapshot stored = ChannelState.Snapshot.EMPTY;
          for (int end = 0; end <= records.size(); end++) {
            ChannelState whole = replay(prefix(records, end), ChannelState.Snapshot.EMPTY);
            ChannelState recovered = replay(prefix(records, end), stored);
            assertThat(json(recovered)).isEqualTo(json(whole));
            assertThat(json(ChannelState.of(whole.snapshot()))).isEqualTo(json(whole));
            if (endsAUnit(records, end) && rng.nextInt(4) == 0) {
              stored = whole.snapshot();
            }
          }
        });
  }

  /// Returns whether the first `end` records are not empty and leave no transaction open.
  private static boolean endsAUnit(List<byte[]> records, int end) {
    if (end == 0) {
      return false;
    }
    WalMessage last = MessageCodec.decode(records.get(end - 1));
    return last.header().txnId() == 0 || last.body() instanceof Message.CommitTxn;
  }

  /// Truncates the log after each record in turn. Only complete transactions are visible, and
  /// appends still succeed.
  @Test
  void partialTransactionIsNeverVisible() {
    MemoryWal wal = new MemoryWal();
    List<byte[]> records;
    try (StreamingHarness harness = new StreamingHarness(wal, /* rng= */ null)) {
      harness.open().createCollection(1);
      harness.appendOne(insert(1, 1, 1));
      harness.appendTxn(insert(1, 2, 1), insert(1, 3, 1), insert(1, 4, 1));
      harness.appendOne(insert(1, 5, 1));
      records = records(wal, /* term= */ 50);
    }
    List<List<Long>> seen = new ArrayList<>();
    for (int end = 2; end <= records.size(); end++) {
      try (StreamingHarness harness = new StreamingHarness(prefix(records, end), null)) {
        harness.term = 60;
        harness.threads.clock().advance(Duration.ofSeconds(10));
        harness.open();
        harness.appendOne(insert(1, 9, 1));
        List<Long> keys = harness.readAll(1).insertedKeys();
        assertThat(keys).endsWith(9L);
        seen.add(keys.subList(0, keys.size() - 1));
      }
    }
    assertThat(new ArrayList<>(new LinkedHashSet<>(seen)))
        .containsExactly(
            List.of(), List.of(1L), List.of(1L, 2L, 3L, 4L), List.of(1L, 2L, 3L, 4L, 5L));
  }

  @Test
  void acknowledgedWritesSurviveAnyNumberOfCrashes() {
    Seeds.forEach(
        "crashes",
        10,
        rng -> {
          try (StreamingHarness harness =
              new StreamingHarness(new MemoryWal(), rng.split("threads"))) {
            harness.open().createCollection(1);
            List<Long> acknowledged = new ArrayList<>();
            for (long i = 0; i < 60; i++) {
              harness.appendTxn(insert(1, 2 * i, 1), insert(1, 2 * i + 1, 1));
              acknowledged.add(2 * i);
              acknowledged.add(2 * i + 1);
              switch (rng.nextInt(6)) {
                case 0 -> harness.crash();
                case 1 -> harness.threads.advance(Duration.ofSeconds(rng.nextInt(15)));
                default -> {}
              }
            }
            assertThat(harness.readAll(1).insertedKeys()).isEqualTo(acknowledged);
            AppendResult flush = harness.appendOne(manualFlush(1));
            harness.threads.advance(Duration.ofMinutes(2));
            assertThat(harness.coord.segment(flush.sealed().getFirst()).stats().rows())
                .isEqualTo(120);
          }
        });
  }

  @Test
  void ticksKeepIncreasingAfterCrash() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      AppendResult before = harness.appendOne(insert(1, 1, 1));
      harness.crash();
      AppendResult after = harness.appendOne(insert(1, 2, 1));

      assertThat(after.timeTick()).isGreaterThan(before.timeTick());
    }
  }

  @Test
  void failsToOpenLogThatLostRecords() {
    MemoryWal wal = new MemoryWal();
    StreamingHarness harness = new StreamingHarness(wal, /* rng= */ null).open();
    harness.createCollection(1);
    harness.appendOne(insert(1, 1, 1));
    // Lets the checkpoint, taken every 10 seconds, record the end of the log.
    harness.threads.advance(Duration.ofSeconds(15));
    List<byte[]> records = records(wal, /* term= */ 50);
    StreamingNode node =
        new StreamingNode(
            new StreamingDeps(
                new StreamingDeps.Storage(prefix(records, 1), harness.meta, harness.objects),
                new StreamingDeps.Coordinator(
                    harness.tso, harness.coord, harness.coord, WalRetention.NONE),
                new StreamingDeps.Process(
                    harness.threads,
                    new Rng(1),
                    (_, _) -> {},
                    new SimpleMeterRegistry(),
                    new GrowingRowStore(MemoryBudget.unlimited())),
                ConfigBinder.defaults(StreamingConfig.class)));

    assertThatThrownBy(() ->
            harness.threads.await(
                node.open(
                    StreamingHarness.CONTEXT, new StreamingService.OpenChannel(PCHANNEL, 70))))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));
  }

  @Test
  void failedOpenCanBeRetriedAtSameTerm() {
    try (StreamingHarness harness = new StreamingHarness()) {
      MemoryWal other = new MemoryWal();
      other.close();
      StreamingHarness broken = new StreamingHarness(other, null);
      assertThatThrownBy(broken::open).isInstanceOf(DbException.class);
      assertThatThrownBy(() ->
              broken.threads.await(
                  broken.node.open(
                      StreamingHarness.CONTEXT,
                      new StreamingService.OpenChannel(PCHANNEL, broken.term))))
          .isInstanceOf(DbException.class);
      assertThat(harness.open().term).isEqualTo(1);
    }
  }

  /// A resync drops a collection and creates it again with the same id. The growing row of
  /// collection 2 makes recovery replay the old collection, and a stalled flusher leaves its flush
  /// point behind.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void recreatedVChannelRecoversOnlyItsNewRows(boolean flusherStalls) {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(2);
      harness.appendOne(insert(2, 1, 1));
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(manualFlush(1));
      harness.coord.failNext(flusherStalls ? Integer.MAX_VALUE : 0);
      harness.appendOne(insert(1, 3, 1));
      harness.appendOne(manualFlush(1));
      harness.appendOne(drop(1));
      harness.threads.pump();
      harness.coord.segments.clear();
      harness.coord.checkpoints.clear();
      harness.createCollection(1);
      harness.appendOne(insert(1, 10, 5));
      harness.coord.failNext(0);

      harness.crash();
      harness.appendOne(insert(1, 20, 1));
      AppendResult flush = harness.appendOne(manualFlush(1));

      assertThat(
              harness.coord.segments.values().stream()
                  .mapToLong(segment -> segment.stats().rows())
                  .sum())
          .isEqualTo(6);
      assertThat(harness.coord.checkpoint(StreamingFixtures.vchannel(1)).position())
          .isGreaterThan(flush.id());
    }
  }
}
