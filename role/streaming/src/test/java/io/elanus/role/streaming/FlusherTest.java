package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.growing.GrowingRows;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.testkit.Seeds;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.FindUnflushedSegments;
import io.elanus.wire.service.StreamingService.UnflushedSegment;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.TreeSet;
import org.assertj.core.groups.Tuple;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests sealing, flushing and checkpoints through a whole node, including crashes and storage
/// failures.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
///
/// By default, flush checkpoints are saved every 60 seconds and the channel state every 10 seconds;
/// buffered deletes and idle segments are due after 10 minutes. A row takes 24 bytes.
final class FlusherTest {
  /// An object store whose puts fail while `full` is set.
  static final class FullDisk implements ObjectStore {
    private final MemoryObjectStore store = new MemoryObjectStore();
    boolean full;
    private int puts;

    private void check() {
      puts++;
      if (full) {
        throw DbException.withMessagePrefix(ErrorCode.IO_FAILED, "no space left");
      }
    }

    @Override
    public void put(String key, ByteBuffer content) {
      check();
      store.put(key, content);
    }

    @Override
    public void put(String key, ObjectWriter writer) {
      check();
      store.put(key, writer);
    }

    @Override
    public boolean putIfAbsent(String key, ByteBuffer content) {
      check();
      return store.putIfAbsent(key, content);
    }

    @Override
    public byte[] get(String key) {
      return store.get(key);
    }

    @Override
    public byte[] getRange(String key, long offset, int length) {
      return store.getRange(key, offset, length);
    }

    @Override
    public void readInto(String key, long offset, MemorySegment target) {
      store.readInto(key, offset, target);
    }

    @Override
    public MemorySegment map(String key, Arena arena) {
      return store.map(key, arena);
    }

    @Override
    public List<ObjectStat> list(String prefix) {
      return store.list(prefix);
    }

    @Override
    public boolean delete(String key) {
      return store.delete(key);
    }

    @Override
    public OptionalLong size(String key) {
      return store.size(key);
    }

    @Override
    public void close() {}
  }

  @Test
  void manualFlushStoresRowsDeletesAndMovesTheCheckpoint() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      AppendResult first = harness.appendOne(insert(1, 1, 3));
      AppendResult last = harness.appendOne(insert(1, 4, 2));
      harness.appendOne(delete(1, 2, 3));
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.pump();

      SegmentMeta segment = harness.coord.segment(flush.sealed().getFirst());
      assertThat(segment.stats().rows()).isEqualTo(5);
      assertThat(segment.stats().minTs()).isEqualTo(first.timeTick());
      assertThat(segment.stats().maxTs()).isEqualTo(last.timeTick());
      assertThat(SealedSegment.open(harness.objects, segment.path()).rows()).isEqualTo(5);
      DeltaLogMeta delta = harness.coord.deltas.firstEntry().getValue();
      assertThat(DeltaLog.read(harness.objects, delta.path()).keys())
          .isEqualTo(PrimaryKeys.of(2L, 3L));
      ChannelCheckpoint checkpoint = harness.coord.checkpoint(vchannel(1));
      assertThat(checkpoint.tick().isAtLeast(flush.timeTick())).isTrue();
      assertThat(checkpoint.position()).isGreaterThan(flush.id());
    }
  }

  @Test
  void flushesDeletesOfOneWriteTogether() {
    try (StreamingHarness harness =
        new StreamingHarness().with("streaming.flush.l0.maxRowNum", "2").open()) {
      harness.createCollection(1);
      harness.appendTxn(delete(1, 1, 2), delete(1, 3));
      harness.appendTxn(delete(1, 4, 5), insert(1, 4, 2));
      harness.appendOne(manualFlush(1));
      harness.threads.pump();

      TreeSet<Object> stored = new TreeSet<>();
      for (DeltaLogMeta delta : harness.coord.deltas.values()) {
        PrimaryKeys keys = DeltaLog.read(harness.objects, delta.path()).keys();
        for (int i = 0; i < keys.size(); i++) {
          stored.add(keys.keyAt(i));
        }
      }
      assertThat(stored).containsExactly(1L, 2L, 3L, 4L, 5L);
      assertThat(harness.coord.deltas).hasSize(2);
    }
  }

  @Test
  void flushesFullDeleteBufferAfterUpsert() {
    try (StreamingHarness harness =
        new StreamingHarness().with("streaming.flush.l0.maxRowNum", "2").open()) {
      harness.createCollection(1);
      harness.appendTxn(delete(1, 1, 2), insert(1, 1, 2));
      harness.appendTxn(delete(1, 3, 4), insert(1, 3, 2));
      harness.appendOne(manualFlush(1));
      harness.threads.pump();

      assertThat(harness.coord.deltas).hasSize(2);
    }
  }

  @Test
  void rewritesFilesCollectedBeforeReport() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 3));
      harness.appendOne(delete(1, 9));
      harness.coord.loseFilesOfNextReports(2);
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.pump();

      SegmentMeta segment = harness.coord.segment(flush.sealed().getFirst());
      assertThat(SealedSegment.open(harness.objects, segment.path()).rows()).isEqualTo(3);
      assertThat(harness.coord.deltas).hasSize(1);
      assertThat(harness.coord.checkpoint(vchannel(1)).tick().isAtLeast(flush.timeTick())).isTrue();
    }
  }

  @Test
  void flushAllCoversEveryCollectionOfPChannel() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.createCollection(2);
      harness.appendOne(insert(1, 1, 3));
      harness.appendOne(insert(2, 1, 2));
      harness.appendOne(delete(2, 7));

      // The control channel's copy applies to the whole PChannel.
      AppendResult flush =
          harness.appendOne(WalMessage.of(PCHANNEL.controlChannel(), new Message.FlushAll()));
      harness.threads.pump();

      assertThat(harness.coord.segments.values())
          .extracting(segment -> segment.stats().rows())
          .containsExactlyInAnyOrder(3, 2);
      assertThat(harness.coord.deltas).hasSize(1);
      for (long collection = 1; collection <= 2; collection++) {
        ChannelCheckpoint checkpoint = harness.coord.checkpoint(vchannel(collection));
        assertThat(checkpoint.tick().isAtLeast(flush.timeTick())).isTrue();
      }
      harness.appendOne(insert(1, 9, 1));
    }
  }

  @Test
  void checkpointStaysBeforeGrowingRows() {
    try (StreamingHarness harness =
        new StreamingHarness().with("elanus.idle.timeout", "0").open()) {
      harness.createCollection(1);
      AppendResult old =
          harness.appendOne(insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 1, 1));
      harness.appendOne(delete(1, 9));
      harness.threads.advance(Duration.ofMinutes(15));

      ChannelCheckpoint checkpoint = harness.coord.checkpoint(vchannel(1));
      assertThat(checkpoint.position()).isEqualTo(old.id());
      assertThat(checkpoint.tick().isAtLeast(old.timeTick())).isFalse();
      assertThat(harness.coord.deltas).hasSize(1);
    }
  }

  @Test
  void truncatesLogAfterFlush() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      for (int i = 0; i < 10; i++) {
        harness.appendOne(insert(1, i, 1));
      }
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofSeconds(90));

      var log = harness.wal.open(PCHANNEL, /* term= */ 99, WalOpenOptions.DEFAULT).join();
      assertThat(log.firstId().isNone() || log.firstId().isAfter(flush.id())).isTrue();
    }
  }

  @Test
  void idleCollectionsTakeTurnsAtCheckpoints() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      for (long id = 1; id <= 40; id++) {
        harness.createCollection(id);
      }
      harness.threads.advance(Duration.ofSeconds(61));
      assertThat(harness.coord.checkpoints).hasSize(8);

      harness.threads.advance(Duration.ofSeconds(4 * 60 + 20));

      assertThat(harness.coord.checkpoints).hasSize(40);
      var log = harness.wal.open(PCHANNEL, /* term= */ 99, WalOpenOptions.DEFAULT).join();
      assertThat(log.firstId().isNone() || log.firstId().isAfter(log.lastId())).isTrue();
    }
  }

  @Test
  void idleCollectionsDoNotRetainTheLogOfABusyOne() {
    try (StreamingHarness harness =
        new StreamingHarness().with("elanus.streaming.maxReplayMb", "8").open()) {
      for (long id = 1; id <= 40; id++) {
        harness.createCollection(id);
        harness.readAll(id);
      }
      harness.appendOne(insert(2, 1, 1));
      AppendResult large = harness.appendOne(insert(1, 0, 400_000));
      harness.threads.advance(Duration.ofSeconds(90));

      var log = harness.wal.open(PCHANNEL, /* term= */ 99, WalOpenOptions.DEFAULT).join();
      assertThat(log.firstId().isNone() || log.firstId().isAfter(large.id())).isTrue();
    }
  }

  @Test
  void doesNotFlushTwiceAfterCrash() {
    try (StreamingHarness harness =
        new StreamingHarness().with("elanus.idle.timeout", "0").open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 1, 1));
      harness.appendOne(insert(1, 2, 1));
      harness.appendOne(delete(1, 7));
      harness.appendOne(manualFlush(1));
      harness.appendOne(insert(1, 3, 1));
      harness.threads.pump();
      List<SegmentId> reports = List.copyOf(harness.coord.flushReports);
      int deltas = harness.coord.deltas.size();

      harness.crash();
      harness.threads.advance(Duration.ofMinutes(20));
      assertThat(harness.coord.flushReports).isEqualTo(reports);
      assertThat(harness.coord.deltas).hasSize(deltas);

      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.pump();
      assertThat(flush.sealed()).hasSize(1);
      assertThat(harness.coord.segment(flush.sealed().getFirst()).stats().rows()).isEqualTo(1);
      assertThat(harness.coord.segments).hasSize(3);
    }
  }

  @Test
  void noCheckpointPassesALogThatCannotBeReadYet() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 3));
      harness.threads.advance(Duration.ofSeconds(61));
      AppendResult last = harness.appendOne(insert(1, 4, 3));
      harness.threads.advance(Duration.ofSeconds(15)); // Recovery now needs no replay.
      DbException unreadable =
          DbException.withMessagePrefix(ErrorCode.IO_FAILED, "too many files").asRetriable();

      harness.log.failNextRead(unreadable);
      harness.crash();
      for (int second = 0; second < 70; second++) {
        harness.log.failNextRead(unreadable);
        harness.threads.advance(Duration.ofSeconds(1));
      }

      assertThat(harness.coord.checkpoint(vchannel(1)).tick().isAtLeast(last.timeTick())).isFalse();
    }
  }

  @Test
  void flushesRecoveredGrowingRows() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendTxn(delete(1, 1), insert(1, 1, 2));
      harness.appendOne(insert(1, 3, 1));
      harness.crash();
      harness.appendOne(insert(1, 4, 1));

      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.pump();

      assertThat(flush.sealed()).hasSize(1);
      assertThat(harness.coord.segment(flush.sealed().getFirst()).stats().rows()).isEqualTo(4);
    }
  }

  @Test
  void flushesSegmentSealedBeforeCrash() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      disk.full = true;
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.pump();
      disk.full = false;

      harness.crash();
      harness.threads.pump();

      assertThat(harness.coord.segment(flush.sealed().getFirst()).stats().rows()).isEqualTo(2);
    }
  }

  @Test
  void retriesOnFullDiskWithoutAdvancingCheckpoint() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      harness.createCollection(1);
      harness.threads.pump();
      @Nullable ChannelCheckpoint before = harness.coord.checkpoints.get(vchannel(1));
      AppendResult row = harness.appendOne(insert(1, 1, 2));
      disk.full = true;
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofMinutes(3));
      assertThat(disk.puts).isGreaterThan(5);
      assertThat(harness.coord.checkpoints.get(vchannel(1))).isEqualTo(before);
      assertThat(harness.read(1, row.id())).isNotNull();
      harness.appendOne(insert(1, 3, 1));

      disk.full = false;
      harness.threads.advance(Duration.ofMinutes(1));

      assertThat(harness.coord.segments).containsKey(flush.sealed().getFirst());
      assertThat(harness.coord.checkpoint(vchannel(1)).tick().isAtLeast(flush.timeTick())).isTrue();
    }
  }

  private static List<UnflushedSegment> unflushed(StreamingHarness harness) {
    return harness
        .threads
        .await(
            harness.node.unflushedSegments(
                StreamingHarness.CONTEXT, new FindUnflushedSegments(vchannel(1))))
        .segments();
  }

  @Test
  void listsSegmentsAsUnflushedUntilTheyAreReported() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      assertThat(unflushed(harness)).extracting(UnflushedSegment::rows).containsExactly(2L);

      disk.full = true;
      harness.appendOne(manualFlush(1));
      harness.appendOne(insert(1, 3, 5));
      harness.threads.advance(Duration.ofMinutes(1));
      harness.crash();
      harness.threads.advance(Duration.ofMinutes(1));
      assertThat(unflushed(harness)).extracting(UnflushedSegment::rows).containsExactly(2L, 5L);

      disk.full = false;
      harness.threads.advance(Duration.ofMinutes(2));
      assertThat(unflushed(harness)).extracting(UnflushedSegment::rows).containsExactly(5L);
    }
  }

  @Test
  void retriesWhileCoordinatorIsUnavailable() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(delete(1, 1));
      harness.coord.failNext(7);
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofMinutes(2));

      assertThat(harness.coord.segments).containsKey(flush.sealed().getFirst());
      assertThat(harness.coord.deltas).hasSize(1);
      assertThat(harness.coord.checkpoint(vchannel(1)).tick().isAtLeast(flush.timeTick())).isTrue();
    }
  }

  @Test
  void rowsThatMemoryCannotHoldAreSpilled() {
    try (StreamingHarness harness =
        new StreamingHarness().withMemory(/* heapMb= */ 64, /* offHeapMb= */ 64).open()) {
      harness.memory.pool(MemoryUse.SEGMENTS).open("others").force(64 << 20);
      harness.createCollection(1);
      harness.createCollection(2);
      for (int i = 0; i < 20; i++) {
        harness.appendOne(insert(1, 10L * i, 3));
        harness.appendTxn(insert(2, i, 1), insert(2, 100 + i, 1));
      }
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.pump();

      assertThat(harness.coord.segment(flush.sealed().getFirst()).stats().rows()).isEqualTo(60);
    }
  }

  @Test
  void sharesRowsWithADelegatorThatOutlastsTheFlush() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      CollectionMeta collection = harness.createCollection(1);
      harness.appendOne(insert(1, 0, 50_000));
      WalMessage message = harness.readAll(1).messages.getLast();
      Message.Insert insert = (Message.Insert) message.body();
      MemoryPool pool = harness.memory.pool(MemoryUse.SEGMENTS);
      long oneCopy = pool.reservedBytes();

      try (GrowingRows rows =
          harness.rows.open(insert.segmentId(), message.timeTick(), collection.schema())) {
        rows.append(insert.rows(), message.timeTick(), message.sourceTimeMs());
        assertThat(pool.reservedBytes()).isEqualTo(oneCopy);
        harness.appendOne(manualFlush(1));
        harness.threads.pump();
        assertThat(harness.coord.segment(insert.segmentId()).stats().rows()).isEqualTo(50_000);
        assertThat(pool.reservedBytes()).isEqualTo(oneCopy);
      }

      assertThat(pool.reservedBytes()).isZero();
    }
  }

  @Test
  void doesNotFlushDroppedCollection() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      CollectionMeta collection = harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(drop(1));
      harness.coord.remove(collection);
      harness.threads.advance(Duration.ofMinutes(2));
      assertThat(harness.coord.segments).isEmpty();

      harness.crash();
      harness.createCollection(2);
      harness.appendOne(insert(2, 1, 1));
      AppendResult flush = harness.appendOne(manualFlush(2));
      harness.threads.advance(Duration.ofMinutes(2));

      assertThat(harness.coord.segments.keySet()).containsExactly(flush.sealed().getFirst());
    }
  }

  @Test
  void schemaChangeSealsGrowingSegments() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(
          WalMessage.of(
              vchannel(1),
              new Message.AlterCollection(
                  StreamingFixtures.collection(1, /* version= */ 2),
                  "c1",
                  /* schemaChanged= */ true)));
      harness.crash();
      harness.appendOne(insert(1, StreamingFixtures.PARTITION, /* version= */ 2, 3, 4));
      harness.appendOne(manualFlush(1));
      harness.threads.pump();

      assertThat(harness.coord.segments.values())
          .extracting(s -> s.stats().rows(), s -> s.stats().schemaVersion())
          .containsExactly(Tuple.tuple(2, 1), Tuple.tuple(4, 2));
    }
  }

  @Test
  void growingSegmentsSpanAtMostTwoVersionsOfTheCollection() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      WalMessage alter =
          WalMessage.of(
              vchannel(1),
              new Message.AlterCollection(
                  StreamingFixtures.collection(1), "c1", /* schemaChanged= */ false));
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(alter);
      harness.appendOne(alter);
      harness.appendOne(insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 3, 4));
      harness.threads.pump();
      assertThat(harness.coord.segments).isEmpty();

      harness.appendOne(alter);
      harness.threads.pump();

      assertThat(harness.coord.segments).hasSize(2);
    }
  }

  @Test
  void segmentsAreSealedBySizeIdlenessAndAge() {
    try (StreamingHarness harness =
        new StreamingHarness()
            .with("dataCoord.segment.maxSize", "1")
            .with("dataCoord.segment.minSizeFromIdleToSealed", "0")
            .open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 0, 50_000));
      harness.threads.pump();
      assertThat(harness.coord.segments).hasSize(1);

      harness.appendOne(insert(1, 50_000, 1));
      harness.threads.advance(Duration.ofSeconds(620));
      assertThat(harness.coord.segments).hasSize(2);
    }
    try (StreamingHarness harness =
        new StreamingHarness()
            .with("dataCoord.segment.maxLife", "60")
            .with("dataCoord.segment.maxIdleTime", "100000")
            .open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 0, 1));
      harness.threads.advance(Duration.ofSeconds(80));
      assertThat(harness.coord.segments).hasSize(1);
      assertThat(harness.coord.segments.firstEntry().getValue().location().collectionId())
          .isEqualTo(new CollectionId(1));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void partitionsTogetherKeepNoMoreGrowingRowsThanOneSegment(boolean insertsGoOn) {
    try (StreamingHarness harness =
        new StreamingHarness().with("dataCoord.segment.maxSize", "8").open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 0, 200_000));
      harness.threads.advance(Duration.ofSeconds(90));
      assertThat(harness.coord.segments).isEmpty();

      harness.appendOne(
          insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 200_000, 200_000));
      for (int i = 0; i < 20; i++) {
        if (insertsGoOn) {
          harness.appendOne(insert(1, 400_000 + i, 1));
        }
        harness.threads.advance(Duration.ofSeconds(1));
      }

      assertThat(harness.coord.segments).isNotEmpty();
    }
  }

  @Test
  void replayOfManyUnflushedShardsLetsTheServerStartFirst() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      for (long id = 1; id <= 65; id++) {
        harness.createCollection(id);
        harness.appendOne(insert(id, 0, 1));
      }
      harness.crash();
      harness.threads.pump();
      double scanned = harness.meters.get("milvus_wal_scan_message").counter().count();
      assertThat(scanned).isZero();

      harness.threads.advance(Duration.ofMinutes(6));

      assertThat(harness.coord.segments).hasSize(65);
    }
  }

  @Test
  void flushesIdleShardSoThatItsReadersSkipTheLog() {
    try (StreamingHarness harness =
        new StreamingHarness().with("elanus.idle.timeout", "30s").open()) {
      harness.createCollection(1);
      harness.createCollection(2);
      harness.appendOne(insert(1, 0, 2));
      harness.appendOne(delete(1, 0));
      for (int i = 0; i < 5; i++) {
        harness.appendOne(insert(2, i, 1));
        harness.threads.advance(Duration.ofSeconds(15));
      }
      assertThat(harness.coord.segments.values())
          .extracting(segment -> segment.location().collectionId())
          .containsExactly(new CollectionId(1));
      assertThat(harness.coord.deltas).hasSize(1);

      MessageId checkpoint = harness.appendOne(insert(2, 5, 1)).id();
      harness.appendOne(insert(2, 6, 1));
      harness.crash();
      harness.threads.pump();
      double scanned = harness.meters.get("milvus_wal_scan_message").counter().count();

      RecordingReader idle = harness.read(1, checkpoint);
      harness.threads.pump();
      assertThat(idle.messages).isEmpty();
      assertThat(harness.meters.get("milvus_wal_scan_message").counter().count())
          .isEqualTo(scanned);
      RecordingReader busy = harness.read(2, checkpoint);
      harness.threads.pump();
      assertThat(busy.insertedKeys()).containsExactly(5L, 6L);
    }
  }

  @Test
  void dropCancelsPendingFlush() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 2));
      disk.full = true;
      harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofMinutes(1));
      harness.appendOne(drop(1));
      disk.full = false;

      harness.threads.advance(Duration.ofMinutes(1));

      assertThat(harness.coord.segments).isEmpty();
    }
  }

  @Test
  void dropStopsFlushRetries() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      harness.createCollection(1);
      harness.createCollection(2);
      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(delete(1, 1));
      harness.appendOne(insert(2, 1, 2));
      disk.full = true;
      harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofMinutes(1));
      harness.appendOne(drop(1));
      harness.threads.advance(Duration.ofMinutes(1));
      int puts = disk.puts;
      harness.threads.advance(Duration.ofMinutes(1));
      assertThat(disk.puts).isEqualTo(puts);

      disk.full = false;
      AppendResult flush = harness.appendOne(manualFlush(2));
      harness.threads.pump();
      assertThat(harness.coord.segments.keySet()).containsExactly(flush.sealed().getFirst());
    }
  }

  @Test
  @Tag("full")
  void sealsLargestSegmentsOverGrowingBudget() {
    try (StreamingHarness harness =
        new StreamingHarness().withMemory(/* heapMb= */ 4096, /* offHeapMb= */ 120).open()) {
      harness.createCollection(1);
      harness.createCollection(2);
      // Together, 38 MB here and 7 MB in collection 2 exceed the growing budget of about 41 MB.
      for (int i = 0; i < 4; i++) {
        harness.appendOne(insert(1, 400_000L * i, 400_000));
      }
      harness.appendOne(insert(2, 1, 300_000));
      harness.threads.advance(Duration.ofSeconds(12));

      assertThat(harness.coord.segments.values())
          .extracting(s -> s.location().collectionId())
          .contains(new CollectionId(1))
          .doesNotContain(new CollectionId(2));
      assertThat(harness.appendOne(insert(1, 1, 1))).isNotNull();
    }
  }

  @Test
  void manyPartitionsSealSegmentsEarlyButNoTinyOnes() {
    try (StreamingHarness harness =
        new StreamingHarness()
            .with("dataCoord.segment.maxSize", "2")
            .with("dataCoord.segment.minSizeFromIdleToSealed", "1")
            .open()) {
      List<PartitionMeta> partitions = new ArrayList<>();
      for (int i = 0; i < 12; i++) {
        partitions.add(new PartitionMeta(new PartitionId(20 + i), "p" + i, HybridTs.ZERO));
      }
      CollectionMeta collection = StreamingFixtures.collection(1).withPartitions(partitions);
      harness.appendOne(StreamingFixtures.create(collection));
      harness.coord.add(collection);

      // 0.8 MB each, and so more than four full segments together.
      for (var partition : partitions) {
        harness.appendOne(insert(1, partition.id(), 1, 1, 35_000));
      }
      harness.threads.pump();
      assertThat(harness.coord.segments).isEmpty();

      harness.appendOne(insert(1, partitions.getFirst().id(), 1, 1, 15_000));
      harness.threads.pump();
      assertThat(harness.coord.segments.values())
          .extracting(segment -> segment.stats().rows())
          .containsExactly(50_000);
    }
  }

  @Test
  void manySegmentsAreStoredWithOneManualFlush() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      List<PartitionMeta> partitions = new ArrayList<>();
      for (int i = 0; i < 20; i++) {
        partitions.add(new PartitionMeta(new PartitionId(20 + i), "p" + i, HybridTs.ZERO));
      }
      CollectionMeta collection = StreamingFixtures.collection(1).withPartitions(partitions);
      harness.appendOne(StreamingFixtures.create(collection));
      harness.coord.add(collection);
      for (var partition : partitions) {
        harness.appendOne(insert(1, partition.id(), 1, 1, 3));
      }
      disk.full = true;
      AppendResult flush = harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofSeconds(5));
      disk.full = false;
      harness.threads.advance(Duration.ofSeconds(30));

      assertThat(flush.sealed()).hasSize(20);
      assertThat(harness.coord.segments.keySet()).containsExactlyElementsOf(flush.sealed());
      assertThat(harness.coord.checkpoint(vchannel(1)).tick().isAtLeast(flush.timeTick())).isTrue();
    }
  }

  /// Runs random histories and checks that each row is flushed exactly once and each delete at
  /// least once.
  @Test
  void everyRowIsStoredOnceThroughCrashesAndFullDisks() {
    Seeds.forEach(
        "flush",
        25,
        rng -> {
          FullDisk disk = new FullDisk();
          try (StreamingHarness harness =
              new StreamingHarness(new MemoryWal(), rng.split("threads")).withObjects(disk)) {
            harness.open().createCollection(1);
            int rows = 0;
            TreeSet<Long> deleted = new TreeSet<>();
            for (int i = 0; i < 60; i++) {
              switch (rng.nextInt(10)) {
                case 0 -> harness.crash();
                case 1 -> disk.full = !disk.full;
                case 2 -> harness.append(/* atomic= */ false, manualFlush(1));
                case 3 -> harness.threads.advance(Duration.ofSeconds(rng.nextInt(90)));
                case 4 -> {
                  harness.appendOne(delete(1, i));
                  deleted.add((long) i);
                }
                case 5 -> {
                  harness.appendTxn(
                      insert(1, i, 2),
                      insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 1000 + i, 1));
                  rows += 3;
                }
                default -> {
                  harness.appendOne(insert(1, 2000 + i, 1));
                  rows++;
                }
              }
            }
            disk.full = false;
            harness.appendOne(manualFlush(1));
            harness.threads.advance(Duration.ofMinutes(3));

            int stored = 0;
            for (SegmentMeta segment : harness.coord.segments.values()) {
              stored += SealedSegment.open(harness.objects, segment.path()).rows();
            }
            assertThat(stored).isEqualTo(rows);
            TreeSet<Long> storedDeletes = new TreeSet<>();
            for (DeltaLogMeta delta : harness.coord.deltas.values()) {
              PrimaryKeys keys = DeltaLog.read(harness.objects, delta.path()).keys();
              for (int k = 0; k < keys.size(); k++) {
                storedDeletes.add((Long) keys.keyAt(k));
              }
            }
            assertThat(storedDeletes).isEqualTo(deleted);
          }
        });
  }

  @Test
  void reportsFaultThrownAfterResuming() {
    FullDisk disk = new FullDisk();
    try (StreamingHarness harness = new StreamingHarness().withObjects(disk).open()) {
      harness.createCollection(1);
      stallFlusher(harness);
      String[] keys = {"a"};
      disk.full = true;
      harness.appendOne(insert(1, 2, 1));
      harness.appendOne(manualFlush(1));
      AppendResult delete =
          harness.appendOne(
              WalMessage.of(
                  vchannel(1),
                  new Message.Delete(
                      new CollectionId(1),
                      Message.Delete.ALL_PARTITIONS,
                      new PrimaryKeys.Strings(keys))));
      harness.threads.advance(Duration.ofSeconds(1));

      // Corrupt the delete while it is queued behind the upload, so that processing it throws.
      Arrays.fill(keys, null);
      disk.full = false;
      harness.threads.advance(Duration.ofMinutes(2));

      assertThat(harness.faults).hasSize(1);
      assertThat(harness.faults.removeFirst()).hasRootCauseInstanceOf(NullPointerException.class);
      assertThat(harness.coord.checkpoint(vchannel(1)).tick()).isLessThan(delete.timeTick());
    }
  }

  /// The next owner may truncate the log before the previous one has noticed that it is deposed.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void truncatedLogIsDamageOnlyForTheOwner(boolean deposed) {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 1));
      harness.appendOne(manualFlush(1));
      harness.threads.advance(Duration.ofSeconds(1));
      harness.appendOne(insert(1, 2, 1));
      harness.coord.failNext(1); // Delays the next flusher's first read.
      harness.crash();
      harness.threads.pump();

      if (deposed) {
        harness.threads.await(
            new RecoveryStore(harness.meta, StreamingFixtures.PCHANNEL, harness.term + 1).claim());
      }
      harness.log.failNextRead(DbException.of(ErrorCode.IO_KEY_NOT_FOUND));
      harness.threads.advance(Duration.ofSeconds(1));

      assertThat(harness.node.damage()).hasSize(deposed ? 0 : 1);
      assertThat(harness.faults).isEmpty();
    }
  }

  @Test
  void processesBacklogOfEmptyFlushesWithoutStackOverflow() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      stallFlusher(harness);
      for (int i = 0; i < 10_000; i++) {
        harness.appendOne(manualFlush(1));
      }
      AppendResult last = harness.appendOne(manualFlush(1));

      harness.threads.advance(Duration.ofSeconds(1));

      assertThat(harness.coord.checkpoint(vchannel(1)).position()).isGreaterThan(last.id());
    }
  }

  /// Suspends the flusher until the clock advances, so that it receives the next appends together.
  private static void stallFlusher(StreamingHarness harness) {
    harness.appendOne(insert(1, 1, 1));
    harness.coord.failNext(1);
    harness.appendOne(manualFlush(1));
    harness.threads.pump();
  }
}
