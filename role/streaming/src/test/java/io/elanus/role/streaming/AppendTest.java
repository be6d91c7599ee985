package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.broadcast;
import static io.elanus.role.streaming.StreamingFixtures.collection;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.testkit.RecordedTraces;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.ForgetBroadcast;
import io.elanus.wire.service.StreamingService.OpenChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests the ordering, batching, validation and failure handling of appends.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class AppendTest {
  private final StreamingHarness harness = new StreamingHarness();

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private static ErrorCode codeOf(CompletableFuture<?> failed) {
    assertThat(failed).isCompletedExceptionally();
    Throwable cause = failed.exceptionNow();
    return ((DbException) cause).code();
  }

  @Test
  void assignsIncreasingTicksAndPositions() {
    harness.open().createCollection(1);

    AppendResult first = harness.appendOne(insert(1, 1, 2));
    AppendResult second = harness.appendOne(delete(1, 1));

    assertThat(second.timeTick()).isGreaterThan(first.timeTick());
    assertThat(second.id()).isGreaterThan(first.id());
    assertThat(harness.readAll(1).types())
        .containsExactly("CREATE_COLLECTION", "CREATE_SEGMENT", "INSERT", "DELETE");
  }

  @Test
  void leavesUnusedTicksBeforeTheCommitOfAnImport() {
    harness.open().createCollection(1);
    Message commit = new Message.CommitImport(/* jobId= */ 5, new CollectionId(1));

    AppendResult before = harness.appendOne(delete(1, 1));
    AppendResult committed = harness.appendOne(broadcast(9, WalMessage.of(vchannel(1), commit)));

    assertThat(committed.timeTick().plus(-Message.CommitImport.RESERVED_TICKS))
        .isGreaterThan(before.timeTick());
    assertThat(harness.appendOne(delete(1, 1)).timeTick()).isGreaterThan(committed.timeTick());
  }

  @Test
  void acknowledgesOnlyAfterLogAppendCompletes() {
    harness.open().createCollection(1);
    RecordingReader reader = harness.readAll(1);
    harness.log.holdCompletions();

    CompletableFuture<AppendResponse> response =
        harness.append(/* atomic= */ false, insert(1, 1, 1));
    harness.threads.pump();

    assertThat(response).isNotDone();
    assertThat(reader.insertedKeys()).isEmpty();
    harness.log.release();
    harness.threads.pump();
    assertThat(response).isCompleted();
    assertThat(reader.insertedKeys()).containsExactly(1L);
  }

  @Test
  void tracesAppendAndBatchWrite() {
    harness.open().createCollection(1);
    RecordedTraces traces = new RecordedTraces();
    CallContext context = StreamingHarness.CONTEXT.withSpan(traces.begin("client", null));
    WalMessage message = insert(1, 1, 1);
    harness.log.holdCompletions();

    CompletableFuture<AppendResponse> response =
        harness.node.append(
            context, new AppendRequest(vchannel(1), List.of(message), /* atomic= */ false));
    harness.threads.pump();

    RecordedTraces.RecordedSpan write = traces.named("wal.appendimpl").getFirst();
    assertThat(write.path()).isEqualTo("client/wal.append/wal.appendimpl");
    assertThat(write.isEnded()).isFalse();
    harness.log.release();
    AppendResult result = harness.threads.await(response).results().getFirst();
    assertThat(write.attribute("message.timetick")).isEqualTo(result.timeTick().value());
    assertThat(traces.spans().subList(1, 3)).allMatch(RecordedTraces.RecordedSpan::isEnded);
  }

  @Test
  void batchesConcurrentAppends() {
    harness.open().createCollection(1);
    harness.appendOne(insert(1, 0, 1));
    int before = harness.log.appendCount();
    harness.tso.hold();
    List<CompletableFuture<AppendResponse>> responses = new ArrayList<>();
    responses.add(harness.append(/* atomic= */ false, insert(1, 1, 1)));
    harness.threads.pump();
    for (int i = 2; i < 10; i++) {
      responses.add(harness.append(/* atomic= */ false, insert(1, i, 1)));
    }

    harness.threads.pump();
    harness.tso.release();
    harness.threads.pump();

    assertThat(responses).allMatch(CompletableFuture::isDone);
    assertThat(harness.log.appendCount() - before).isLessThanOrEqualTo(2);
    assertThat(harness.readAll(1).insertedKeys()).hasSize(10);
  }

  @Test
  void broadcastsOfDifferentCollectionsShareLogAppends() {
    harness.open();
    harness.tso.hold();
    List<CompletableFuture<AppendResponse>> responses = new ArrayList<>();
    for (int id = 1; id <= 16; id++) {
      WalMessage create = StreamingFixtures.create(collection(id));
      responses.add(harness.append(/* atomic= */ false, broadcast(id, create)));
      responses.add(
          harness.append(
              /* atomic= */ false,
              broadcast(id, WalMessage.of(PCHANNEL.controlChannel(), create.body()))));
    }
    harness.threads.pump();
    harness.tso.release();
    responses.forEach(harness.threads::await);

    assertThat(harness.log.appendCount()).isBetween(1, 2);
  }

  @Test
  void transactionHasSingleTick() {
    harness.open().createCollection(1);

    List<AppendResult> results = harness.appendTxn(delete(1, 5), insert(1, 5, 1), insert(1, 6, 3));

    assertThat(results)
        .extracting(AppendResult::timeTick)
        .containsOnly(results.getFirst().timeTick());
    RecordingReader reader = harness.readAll(1);
    assertThat(reader.types())
        .containsExactly("CREATE_COLLECTION", "CREATE_SEGMENT", "DELETE", "INSERT", "INSERT");
    assertThat(reader.messages.subList(2, 5))
        .extracting(WalMessage::timeTick)
        .containsOnly(results.getFirst().timeTick());
  }

  @Test
  void rejectsUnknownTargetsAndSystemMessages() {
    harness.open().createCollection(1);

    CompletableFuture<AppendResponse> noCollection =
        harness.append(/* atomic= */ false, insert(2, 1, 1));
    CompletableFuture<AppendResponse> noPartition =
        harness.append(/* atomic= */ false, insert(1, new PartitionId(99), 1, 1, 1));
    CompletableFuture<AppendResponse> oldSchema =
        harness.append(
            /* atomic= */ false, insert(1, StreamingFixtures.PARTITION, /* version= */ 7, 1, 1));
    CompletableFuture<AppendResponse> systemMessage =
        harness.append(/* atomic= */ false, WalMessage.of(vchannel(1), new Message.TimeTick()));
    harness.threads.pump();

    assertThat(codeOf(noCollection)).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
    assertThat(codeOf(noPartition)).isEqualTo(ErrorCode.PARTITION_NOT_FOUND);
    assertThat(codeOf(oldSchema)).isEqualTo(ErrorCode.COLLECTION_SCHEMA_MISMATCH);
    assertThat(codeOf(systemMessage)).isEqualTo(ErrorCode.PARAMETER_INVALID);
  }

  @Test
  void rejectsAppendToUnopenedChannel() {
    CompletableFuture<AppendResponse> response =
        harness.append(/* atomic= */ false, insert(1, 1, 1));

    assertThat(codeOf(response)).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(((DbException) response.exceptionNow()).isRetriable()).isTrue();
  }

  @Test
  void rejectsOpenAtOlderTerm() {
    harness.open();
    harness.open();

    assertThatThrownBy(() ->
            harness.threads.await(
                harness.node.open(StreamingHarness.CONTEXT, new OpenChannel(PCHANNEL, 1))))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE));
    assertThat(
            harness.threads.await(
                harness.node.open(StreamingHarness.CONTEXT, new OpenChannel(PCHANNEL, 2))))
        .isNotNull();
  }

  @Test
  void exclusiveMessageSeparatesSurroundingWrites() {
    harness.open().createCollection(1);
    CompletableFuture<AppendResponse> before = harness.append(/* atomic= */ false, insert(1, 1, 1));
    CompletableFuture<AppendResponse> exclusive = harness.append(/* atomic= */ false, drop(1));
    CompletableFuture<AppendResponse> after = harness.append(/* atomic= */ false, insert(1, 2, 1));

    harness.threads.pump();

    assertThat(before).isCompleted();
    assertThat(exclusive).isCompleted();
    assertThat(codeOf(after)).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
  }

  @Test
  void duplicateBroadcastReturnsOriginalPosition() {
    harness.open();
    WalMessage message = broadcast(77, StreamingFixtures.create(collection(1)));
    harness.log.holdCompletions();
    CompletableFuture<AppendResponse> first = harness.append(/* atomic= */ false, message);
    CompletableFuture<AppendResponse> whileInFlight = harness.append(/* atomic= */ false, message);
    harness.threads.pump();
    assertThat(whileInFlight).isNotDone();
    harness.log.release();
    harness.threads.pump();

    AppendResult later = harness.appendOne(message);

    assertThat(whileInFlight.join()).isEqualTo(first.join());
    assertThat(later).isEqualTo(first.join().results().getFirst());
    assertThat(harness.log.appendCount()).isEqualTo(1);
  }

  @Test
  void deduplicatesBroadcastAcrossCrashAndRejectsItOnceForgotten() {
    harness.open();
    WalMessage message = broadcast(77, StreamingFixtures.create(collection(1)));
    AppendResult first = harness.appendOne(message);

    harness.crash();
    assertThat(harness.appendOne(message)).isEqualTo(first);

    harness.threads.await(
        harness.node.forgetBroadcast(
            StreamingHarness.CONTEXT,
            new ForgetBroadcast(new BroadcastId(77), List.of(vchannel(1)))));
    assertThatThrownBy(() -> harness.appendOne(message)).hasMessageContaining("an earlier attempt");
  }

  @Test
  void failedAppendLeavesStateUnchanged() {
    harness.open().createCollection(1);
    harness.log.failNextAppends(
        1, DbException.withMessagePrefix(ErrorCode.IO_FAILED, "disk").asRetriable());

    CompletableFuture<AppendResponse> failed = harness.append(/* atomic= */ false, insert(1, 1, 1));
    harness.threads.pump();
    harness.appendOne(insert(1, 2, 1));

    assertThat(codeOf(failed)).isEqualTo(ErrorCode.IO_FAILED);
    RecordingReader reader = harness.readAll(1);
    assertThat(reader.types()).containsExactly("CREATE_COLLECTION", "CREATE_SEGMENT", "INSERT");
    assertThat(reader.insertedKeys()).containsExactly(2L);
  }

  @Test
  void validatesAgainstConfirmedStateAfterFailedBatch() {
    harness.open();
    harness.log.failNextAppends(
        1, DbException.withMessagePrefix(ErrorCode.IO_FAILED, "disk").asRetriable());
    CompletableFuture<AppendResponse> create =
        harness.append(/* atomic= */ false, StreamingFixtures.create(collection(1)));
    CompletableFuture<AppendResponse> insert = harness.append(/* atomic= */ false, insert(1, 1, 1));

    harness.threads.pump();

    assertThat(codeOf(create)).isEqualTo(ErrorCode.IO_FAILED);
    assertThat(codeOf(insert)).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
  }

  @Test
  void fencedOwnerStopsAndClosesReaders() {
    harness.open().createCollection(1);
    RecordingReader reader = harness.readAll(1);
    harness.wal.open(PCHANNEL, /* term= */ 9, WalOpenOptions.DEFAULT).join();

    CompletableFuture<AppendResponse> response =
        harness.append(/* atomic= */ false, insert(1, 1, 1));
    harness.threads.pump();
    CompletableFuture<AppendResponse> next = harness.append(/* atomic= */ false, insert(1, 1, 1));

    assertThat(codeOf(response)).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(codeOf(next)).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(reader.closed).isNotNull();
  }

  @Test
  void deposedOwnerPublishesNoTick() {
    harness.open().createCollection(1);
    RecordingReader reader = harness.readAll(1);
    var seen = reader.tick;
    harness.tso.raiseTerm(PCHANNEL, 5);

    harness.node.demandTick(vchannel(1), harness.tso.now());
    harness.threads.pump();

    assertThat(reader.tick).isEqualTo(seen);
    assertThat(reader.closed).isNotNull();
  }

  @Test
  void nonIncreasingTickClosesChannelWithFault() {
    harness.open().createCollection(1);
    harness.appendOne(insert(1, 1, 1));
    harness.tso.stepBack(1000);

    CompletableFuture<AppendResponse> response =
        harness.append(/* atomic= */ false, insert(1, 2, 1));
    harness.threads.pump();

    assertThat(codeOf(response)).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(harness.faults).hasSize(1);
    assertThat(harness.faults.getFirst()).isInstanceOf(InvariantViolation.class);
    harness.faults.clear();
    assertThat(codeOf(harness.append(/* atomic= */ false, insert(1, 3, 1))))
        .isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
  }

  @Test
  void rejectsAppendsWhenQueueIsFull() {
    harness.with("elanus.streaming.maxQueuedAppends", "4").open().createCollection(1);
    harness.log.holdCompletions();
    List<CompletableFuture<AppendResponse>> responses = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      responses.add(harness.append(/* atomic= */ false, insert(1, i, 1)));
    }

    assertThat(codeOf(responses.get(4))).isEqualTo(ErrorCode.TOO_MANY_REQUESTS);
    assertThat(((DbException) responses.get(5).exceptionNow()).isRetriable()).isTrue();
    harness.threads.pump();
    harness.log.release();
    harness.threads.pump();
    assertThat(responses.subList(0, 4)).allMatch(r -> r.isDone() && !r.isCompletedExceptionally());
    assertThat(harness.appendOne(insert(1, 7, 1))).isNotNull();
  }

  @Test
  void fullQueueHasAReserveForOtherCollections() {
    harness.with("elanus.streaming.maxQueuedAppends", "64").open().createCollection(1);
    harness.createCollection(2);
    for (int i = 0; i < 64; i++) {
      harness.append(/* atomic= */ false, insert(1, i, 1));
    }

    assertThat(codeOf(harness.append(/* atomic= */ false, insert(1, 64, 1))))
        .isEqualTo(ErrorCode.TOO_MANY_REQUESTS);
    assertThat(harness.appendOne(insert(2, 1, 1))).isNotNull();
  }

  @Test
  void tsoFailureFailsOnlyQueuedAppends() {
    harness.open().createCollection(1);
    harness.tso.failWith(DbException.withMessagePrefix(ErrorCode.SERVICE_NOT_READY, "coordinator"));
    CompletableFuture<AppendResponse> failed = harness.append(/* atomic= */ false, insert(1, 1, 1));
    harness.threads.pump();
    harness.tso.failWith(null);

    assertThat(codeOf(failed)).isEqualTo(ErrorCode.SERVICE_NOT_READY);
    assertThat(harness.appendOne(insert(1, 2, 1))).isNotNull();
  }

  @Test
  void manualFlushSealsAndNamesSegmentsWithRows() {
    harness.open().createCollection(1);
    harness.appendOne(insert(1, 1, 1));
    harness.appendOne(insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 2, 1));

    AppendResult flush = harness.appendOne(manualFlush(1));
    harness.appendOne(insert(1, 3, 1));

    assertThat(flush.sealed()).hasSize(2);
    assertThat(harness.readAll(1).types())
        .containsExactly(
            "CREATE_COLLECTION",
            "CREATE_SEGMENT",
            "INSERT",
            "CREATE_SEGMENT",
            "INSERT",
            "FLUSH",
            "FLUSH",
            "MANUAL_FLUSH",
            "CREATE_SEGMENT",
            "INSERT");
  }

  @Test
  void closeCompletesInFlightAppendsAndRejectsNewOnes() {
    harness.open().createCollection(1);
    harness.log.holdCompletions();
    CompletableFuture<AppendResponse> inFlight =
        harness.append(/* atomic= */ false, insert(1, 1, 1));
    harness.threads.pump();
    var closing =
        harness.node.close(
            StreamingHarness.CONTEXT, new StreamingService.CloseChannel(PCHANNEL, harness.term));
    harness.threads.pump();
    CompletableFuture<AppendResponse> late = harness.append(/* atomic= */ false, insert(1, 2, 1));

    assertThat(codeOf(late)).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(inFlight).isNotDone();
    harness.log.release();
    harness.threads.pump();
    assertThat(inFlight).isCompleted();
    assertThat(closing).isCompleted();
  }

  @Test
  void rejectsInsertIntoDroppedPartition() {
    harness.open().createCollection(1);
    harness.appendOne(insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 2, 1));
    harness.appendOne(
        WalMessage.of(
            vchannel(1),
            new Message.DropPartition(new CollectionId(1), StreamingFixtures.OTHER_PARTITION)));

    CompletableFuture<AppendResponse> response =
        harness.append(
            /* atomic= */ false,
            insert(1, StreamingFixtures.OTHER_PARTITION, /* version= */ 1, 3, 1));
    harness.threads.pump();

    assertThat(codeOf(response)).isEqualTo(ErrorCode.PARTITION_NOT_FOUND);
    assertThat(harness.read(1, MessageId.NONE)).isNotNull();
  }
}
