package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PARTITION;
import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.collection;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests transactions and the splitting of large writes (rule W-07), lock scopes (rule W-08) and
/// the last confirmed position in message headers (rule W-06).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class TxnTest {
  private static final int RECORD_LIMIT = 4096;

  private final StreamingHarness harness = new StreamingHarness();

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  @Test
  void becomesVisibleAtomicallyAtCommitTick() {
    harness.open().createCollection(1);
    harness.appendOne(insert(1, 100, 1));

    List<AppendResult> results = harness.appendTxn(delete(1, 5), insert(1, 5, 1), insert(1, 6, 2));

    RecordingReader reader = harness.readAll(1);
    assertThat(reader.insertedKeys()).containsExactly(100L, 5L, 6L, 7L);
    assertThat(results).hasSize(3);
    assertThat(results)
        .extracting(AppendResult::timeTick)
        .containsOnly(results.getFirst().timeTick());
    assertThat(reader.messages.subList(reader.messages.size() - 3, reader.messages.size()))
        .extracting(WalMessage::timeTick)
        .containsOnly(results.getFirst().timeTick());
  }

  private void openWithRecordLimit() {
    harness.log.limitRecordsTo(RECORD_LIMIT);
    harness.open().createCollection(1);
  }

  private static List<Long> range(int count) {
    return LongStream.range(0, count).boxed().toList();
  }

  private static List<WalMessage> writes(RecordingReader reader) {
    return reader.messages.stream()
        .filter(m -> m.body() instanceof Message.Insert || m.body() instanceof Message.Delete)
        .toList();
  }

  @Test
  void splitsInsertAboveRecordLimitIntoOneTransaction() {
    openWithRecordLimit();

    HybridTs tick = harness.appendOne(insert(1, 0, 1000)).timeTick();

    RecordingReader reader = harness.readAll(1);
    assertThat(reader.insertedKeys()).isEqualTo(range(1000));
    assertThat(writes(reader)).hasSize(8).extracting(WalMessage::timeTick).containsOnly(tick);
  }

  @Test
  void splitsDeletesAndInsertsOfAnUpsertInOrder() {
    openWithRecordLimit();

    List<AppendResult> results =
        harness.appendTxn(delete(1, LongStream.range(0, 1000).toArray()), insert(1, 0, 1000));

    RecordingReader reader = harness.readAll(1);
    List<Object> deleted = new ArrayList<>();
    for (WalMessage message : writes(reader)) {
      if (!(message.body() instanceof Message.Delete delete)) {
        break;
      }
      IntStream.range(0, delete.keys().size()).forEach(i -> deleted.add(delete.keys().keyAt(i)));
    }
    assertThat(deleted).isEqualTo(range(1000));
    assertThat(reader.insertedKeys()).isEqualTo(range(1000));
    assertThat(writes(reader))
        .extracting(WalMessage::timeTick)
        .containsOnly(results.getFirst().timeTick());
  }

  @Test
  void splitWriteIsAppliedOnceWhenRetriedUnderAnotherLimit() {
    openWithRecordLimit();
    WalMessage write =
        StreamingFixtures.withWriteHeader(new WriteHeader(1, 1, 0), insert(1, 0, 1000));
    AppendResult first = harness.appendOne(write);

    assertThat(harness.appendOne(write)).isEqualTo(first);
    harness.log.limitRecordsTo(4 * RECORD_LIMIT);
    harness.crash();
    assertThat(harness.appendOne(write)).isEqualTo(first);

    assertThat(harness.readAll(1).insertedKeys()).isEqualTo(range(1000));
  }

  @Test
  void rejectsRowAboveRecordLimitWithoutFailingItsBatch() {
    openWithRecordLimit();
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, 3);
    List.of("a", "x".repeat(RECORD_LIMIT), "b").forEach(texts::addString);
    Message.Insert rows =
        new Message.Insert(
            collection(1).id(),
            PARTITION,
            Message.Insert.UNASSIGNED,
            /* schemaVersion= */ 1,
            new ColumnBatch(3, Map.of(StreamingFixtures.PK, texts.build())));

    CompletableFuture<AppendResponse> before = harness.append(false, insert(1, 1, 1));
    CompletableFuture<AppendResponse> rejected =
        harness.append(false, WalMessage.of(vchannel(1), rows));

    assertThat(rejected.exceptionNow())
        .hasMessageContaining("a single row needs")
        .hasMessageContaining("at most 4096 bytes per record")
        .extracting("code")
        .isEqualTo(ErrorCode.PARAMETER_TOO_LARGE);
    harness.threads.await(before);
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  /// Queues `message` and an insert into each of two collections at the same time, and returns the
  /// collections whose inserts did not wait until `message` was confirmed.
  private List<Integer> collectionsNotWaitingFor(WalMessage message) {
    harness.open();
    for (int id : List.of(1, 2)) {
      harness.createCollection(id);
      harness.appendOne(insert(id, 1, 1)); // Creates the segment.
    }
    harness.log.holdCompletions();
    List<CompletableFuture<AppendResponse>> appends =
        Stream.of(message, insert(2, 7, 1), insert(1, 7, 1))
            .map(each -> harness.append(false, each))
            .toList();
    harness.threads.pump();
    assertThat(harness.log.heldCount()).isOne();
    harness.log.releaseOne();
    harness.threads.pump();
    assertThat(appends.getFirst()).isCompleted();
    return Stream.of(1, 2).filter(id -> isWritten(appends.get(3 - id))).toList();
  }

  private static boolean isWritten(CompletableFuture<?> append) {
    return append.state() == Future.State.SUCCESS;
  }

  static Stream<WalMessage> dml() {
    return Stream.of(insert(1, 2, 1), delete(1, 1));
  }

  @ParameterizedTest
  @MethodSource("dml")
  void dmlSharesItsVChannel(WalMessage message) {
    assertThat(collectionsNotWaitingFor(message)).containsExactly(1, 2);
  }

  static Stream<WalMessage> collectionDdl() {
    return Stream.of(
        drop(1), StreamingFixtures.manualFlush(1), StreamingFixtures.truncate(7, vchannel(1), 1));
  }

  @ParameterizedTest
  @MethodSource("collectionDdl")
  void collectionDdlIsExclusiveOnItsVChannelOnly(WalMessage message) {
    assertThat(collectionsNotWaitingFor(message)).containsExactly(2);
  }

  @Test
  void pchannelMessageIsExclusiveOnEveryVChannel() {
    assertThat(
            collectionsNotWaitingFor(
                WalMessage.of(PCHANNEL.controlChannel(), new Message.FlushAll())))
        .isEmpty();
  }

  private record Stored(MessageId id, WalMessage message) {}

  /// Opens the log at a new term and returns all its records.
  private List<Stored> log() {
    List<Stored> stored = new ArrayList<>();
    WalLog log =
        harness.threads.await(harness.wal.open(PCHANNEL, ++harness.term, WalOpenOptions.DEFAULT));
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (List<WalRecord> batch = reader.readBatch(1 << 20);
          !batch.isEmpty();
          batch = reader.readBatch(1 << 20)) {
        for (WalRecord each : batch) {
          stored.add(new Stored(each.id(), MessageCodec.decode(each.payload())));
        }
      }
    }
    return stored;
  }

  @Test
  void readingFromLastConfirmedSeesEveryLargerTick() {
    harness.open().createCollection(1);
    Rng rng = new Rng(11);
    for (int round = 0; round < 60; round++) {
      harness.append(
          rng.nextInt(2) == 0, insert(1, round * 10L, 1), delete(1, round), insert(1, round, 2));
      if (rng.nextInt(3) == 0) {
        harness.threads.pump();
      }
    }
    harness.threads.pump();

    List<Stored> stored = log();

    assertThat(stored).hasSizeGreaterThan(200);
    for (Stored each : stored) {
      MessageId from = each.message().header().lastConfirmed();
      HybridTs tick = each.message().timeTick();
      assertThat(from).as("position of %s", each).isLessThan(each.id());
      assertThat(stored)
          .filteredOn(other -> other.message().timeTick().isAfter(tick))
          .extracting(Stored::id)
          .allMatch(id -> id.compareTo(from) > 0);
    }
  }
}
