package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PARTITION;
import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.collection;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.TxnService.BeginTxn;
import io.elanus.wire.service.TxnService.EndTxn;
import io.elanus.wire.service.TxnService.TxnMessages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests multi-call transactions (rule W-07) and the last confirmed position in message headers
/// (rule W-06).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class TxnTest {
  private final StreamingHarness harness = new StreamingHarness();

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  /// Begins a transaction on collection 1 and returns its id; a zero `keepalive` selects the
  /// default.
  private long begin(Duration keepalive) {
    return harness
        .threads
        .await(
            harness.node.beginTxn(StreamingHarness.CONTEXT, new BeginTxn(vchannel(1), keepalive)))
        .txnId();
  }

  private long begin() {
    return begin(Duration.ZERO);
  }

  private CompletableFuture<Done> add(long txn, WalMessage... messages) {
    return harness.node.appendToTxn(
        StreamingHarness.CONTEXT, new TxnMessages(vchannel(1), txn, List.of(messages)));
  }

  private CompletableFuture<AppendResponse> commit(long txn) {
    CompletableFuture<AppendResponse> response =
        harness.node.commitTxn(StreamingHarness.CONTEXT, new EndTxn(vchannel(1), txn));
    harness.threads.pump();
    return response;
  }

  private static ErrorCode codeOf(CompletableFuture<?> failed) {
    assertThat(failed).isCompletedExceptionally();
    return ((DbException) failed.exceptionNow()).code();
  }

  @Test
  void becomesVisibleAtomicallyAtCommitTick() {
    harness.open().createCollection(1);
    long txn = begin();
    harness.threads.await(add(txn, delete(1, 5)));
    harness.appendOne(insert(1, 100, 1));
    harness.threads.await(add(txn, insert(1, 5, 1), insert(1, 6, 2)));

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(100L);
    List<AppendResult> results = harness.threads.await(commit(txn)).results();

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

  @Test
  void rollbackLeavesNothing() {
    harness.open().createCollection(1);
    long txn = begin();
    harness.threads.await(add(txn, insert(1, 1, 1)));

    harness.threads.await(
        harness.node.rollbackTxn(StreamingHarness.CONTEXT, new EndTxn(vchannel(1), txn)));

    assertThat(codeOf(commit(txn))).isEqualTo(ErrorCode.CANCELED);
    assertThat(harness.readAll(1).insertedKeys()).isEmpty();
  }

  @Test
  void expiresUnlessMessagesRenewKeepalive() {
    harness.open().createCollection(1);
    long renewed = begin(Duration.ofSeconds(10));
    long silent = begin(Duration.ofSeconds(10));
    harness.threads.await(add(silent, insert(1, 1, 1)));
    for (int i = 0; i < 3; i++) {
      harness.threads.advance(Duration.ofSeconds(6));
      harness.threads.await(add(renewed, insert(1, 10L + i, 1)));
    }

    assertThat(codeOf(add(silent, insert(1, 2, 1)))).isEqualTo(ErrorCode.CANCELED);
    assertThat(codeOf(commit(silent))).isEqualTo(ErrorCode.CANCELED);
    harness.threads.await(commit(renewed));
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(10L, 11L, 12L);
  }

  @Test
  void exclusiveMessageAbortsTransactionsOfItsVChannel() {
    harness.open().createCollection(1);
    harness.createCollection(2);
    long affected = begin();
    harness.threads.await(add(affected, insert(1, 1, 1)));
    long unaffected =
        harness
            .threads
            .await(
                harness.node.beginTxn(
                    StreamingHarness.CONTEXT, new BeginTxn(vchannel(2), Duration.ZERO)))
            .txnId();
    harness.threads.await(
        harness.node.appendToTxn(
            StreamingHarness.CONTEXT,
            new TxnMessages(vchannel(2), unaffected, List.of(insert(2, 7, 1)))));

    harness.appendOne(
        WalMessage.of(
            vchannel(1),
            new Message.DropPartition(collection(1).id(), StreamingFixtures.OTHER_PARTITION)));

    assertThat(codeOf(commit(affected))).isEqualTo(ErrorCode.CANCELED);
    harness.threads.await(
        harness.node.commitTxn(StreamingHarness.CONTEXT, new EndTxn(vchannel(2), unaffected)));
    assertThat(harness.readAll(1).insertedKeys()).isEmpty();
    assertThat(harness.readAll(2).insertedKeys()).containsExactly(7L);
  }

  /// Opens a transaction on each of two collections, appends `message`, and returns the collections
  /// whose transactions still commit.
  private List<Integer> transactionsSurviving(WalMessage message) {
    harness.open().createCollection(1);
    harness.createCollection(2);
    Map<Integer, EndTxn> open = new TreeMap<>();
    for (int id : List.of(1, 2)) {
      long txn =
          harness
              .threads
              .await(
                  harness.node.beginTxn(
                      StreamingHarness.CONTEXT, new BeginTxn(vchannel(id), Duration.ZERO)))
              .txnId();
      harness.threads.await(
          harness.node.appendToTxn(
              StreamingHarness.CONTEXT,
              new TxnMessages(vchannel(id), txn, List.of(insert(id, 1, 1)))));
      open.put(id, new EndTxn(vchannel(id), txn));
    }
    harness.appendOne(message);
    List<Integer> committed = new ArrayList<>();
    open.forEach((id, end) -> {
      CompletableFuture<AppendResponse> response =
          harness.node.commitTxn(StreamingHarness.CONTEXT, end);
      if (harness.threads.await(response.handle((_, failure) -> failure == null))) {
        committed.add(id);
      } else {
        assertThat(codeOf(response)).isEqualTo(ErrorCode.CANCELED);
      }
    });
    return committed;
  }

  static Stream<WalMessage> dml() {
    return Stream.of(insert(1, 2, 1), delete(1, 1));
  }

  @ParameterizedTest
  @MethodSource("dml")
  void dmlSharesItsVChannel(WalMessage message) {
    assertThat(transactionsSurviving(message)).containsExactly(1, 2);
  }

  static Stream<WalMessage> collectionDdl() {
    return Stream.of(
        StreamingFixtures.drop(1),
        StreamingFixtures.manualFlush(1),
        StreamingFixtures.truncate(7, vchannel(1), 1));
  }

  @ParameterizedTest
  @MethodSource("collectionDdl")
  void collectionDdlIsExclusiveOnItsVChannelOnly(WalMessage message) {
    assertThat(transactionsSurviving(message)).containsExactly(2);
  }

  @Test
  void pchannelMessageIsExclusiveOnEveryVChannel() {
    assertThat(
            transactionsSurviving(
                WalMessage.of(StreamingFixtures.PCHANNEL.controlChannel(), new Message.FlushAll())))
        .isEmpty();
  }

  @Test
  void transactionDoesNotSurviveOwnerChange() {
    harness.open().createCollection(1);
    long txn = begin();
    harness.threads.await(add(txn, insert(1, 1, 1)));

    harness.crash();
    long later = begin();

    assertThat(later).isNotEqualTo(txn);
    assertThat(codeOf(commit(txn))).isEqualTo(ErrorCode.CANCELED);
    assertThat(harness.readAll(1).insertedKeys()).isEmpty();
  }

  @Test
  void rejectsCommitAfterChannelReopens() {
    harness.open().createCollection(1);
    long txn = begin();
    harness.threads.await(
        harness.node.open(StreamingHarness.CONTEXT, new OpenChannel(PCHANNEL, ++harness.term)));

    assertThat(codeOf(commit(txn))).isEqualTo(ErrorCode.CANCELED);
  }

  @Test
  void boundsMemoryOfOpenTransactions() {
    harness.withMemory(/* heapMb= */ 4, /* offHeapMb= */ 64).open().createCollection(1);
    long txn = begin();
    // About 0.5 MB; this heap allows open transactions about 1.1 MB.
    WalMessage large = insert(1, PARTITION, 1, 0, 20_000);
    harness.threads.await(add(txn, large));

    assertThat(codeOf(add(txn, large, large))).isEqualTo(ErrorCode.TOO_MANY_REQUESTS);
    harness.threads.await(commit(txn));
    harness.threads.await(add(begin(), large));
  }

  @Test
  void rejectsInvalidMessagesAndExcessiveKeepalive() {
    harness.open().createCollection(1);
    long txn = begin();

    assertThat(codeOf(add(txn, drop(1)))).isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(codeOf(add(txn, insert(2, 1, 1)))).isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(
            codeOf(
                harness.node.beginTxn(
                    StreamingHarness.CONTEXT, new BeginTxn(vchannel(1), Duration.ofHours(1)))))
        .isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(harness.threads.await(commit(txn)).results()).isEmpty();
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
    long txn = begin();
    for (int round = 0; round < 60; round++) {
      harness.append(
          rng.nextInt(2) == 0, insert(1, round * 10L, 1), delete(1, round), insert(1, round, 2));
      harness.threads.await(add(txn, insert(1, 10_000L + round, 1)));
      if (rng.nextInt(3) == 0) {
        harness.threads.pump();
      }
      if (rng.nextInt(5) == 0) {
        commit(txn);
        txn = begin();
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
