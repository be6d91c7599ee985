package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingHarness.CONTEXT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.LogState;
import io.elanus.wire.service.StreamingService.PollLog;
import io.elanus.wire.service.StreamingService.ReadLog;
import io.elanus.wire.service.WalRetention;
import io.elanus.wire.service.WalRetention.Retained;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reading and retaining a primary's log for its secondaries.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Messages read
/// `insert(collection, firstKey, count)` and `delete(collection, keys...)`.
final class LogReadTest {
  /// Long enough for the periodic checkpoints to truncate the log.
  private static final Duration CHECKPOINTS = Duration.ofSeconds(90);

  private final StreamingHarness harness = new StreamingHarness().open();

  @BeforeEach
  void createCollection() {
    harness.createCollection(1);
  }

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private LogBatch read(MessageId from, int maxBytes) {
    return harness.threads.await(
        harness.node.readLog(CONTEXT, new ReadLog(PCHANNEL, from, maxBytes)));
  }

  private CompletableFuture<LogState> poll(MessageId from, long waitMs) {
    return harness.node.pollLog(CONTEXT, new PollLog(PCHANNEL, from, waitMs));
  }

  private LogState state() {
    return harness.threads.await(poll(MessageId.NONE, /* waitMs= */ 0));
  }

  private List<LogEntry> readToEnd(MessageId start, int maxBytes) {
    List<LogEntry> entries = new ArrayList<>();
    for (MessageId from = start; !from.isAfter(state().end()); ) {
      LogBatch batch = read(from, maxBytes);
      assertThat(batch.next()).isGreaterThan(from);
      entries.addAll(batch.entries());
      from = batch.next();
    }
    return entries;
  }

  private void assertTruncated(MessageId position) {
    assertThatThrownBy(() -> read(position, /* maxBytes= */ 1))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_KEY_NOT_FOUND));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 1 << 20})
  void readsReturnWholeTransactionsAndSkipLocalMessages(int maxBytes) {
    harness.appendOne(insert(1, 1, 1));
    harness.appendTxn(delete(1, 1), insert(1, 2, 1), insert(1, 3, 1));
    harness.appendOne(delete(1, 2));

    List<LogEntry> entries = readToEnd(MessageId.NONE, maxBytes);

    assertThat(
            entries.stream().map(entry -> entry.messages().stream().map(WalMessage::type).toList()))
        .map(Object::toString)
        .containsExactly("[CREATE_COLLECTION]", "[INSERT]", "[DELETE, INSERT, INSERT]", "[DELETE]");
    assertThat(entries.stream().mapToLong(LogEntry::sizeBytes).sum()).isEqualTo(state().bytes());
  }

  @Test
  void readContinuesWithWhatWasAppendedAfterItReachedTheEnd() {
    MessageId end = read(MessageId.NONE, 1 << 20).next();
    assertThat(read(end, 1 << 20)).isEqualTo(new LogBatch(List.of(), end));

    AppendResult appended = harness.appendOne(delete(1, 1));

    assertThat(read(end, 1 << 20).entries())
        .extracting(LogEntry::last)
        .containsExactly(appended.id());
  }

  @Test
  void pollWaitsForTheNextRecordOrItsTimeout() {
    LogState before = state();
    CompletableFuture<LogState> brief = poll(before.end().next(), /* waitMs= */ 1_000);
    CompletableFuture<LogState> patient = poll(before.end().next(), /* waitMs= */ 5_000);

    harness.threads.advance(Duration.ofSeconds(2));
    assertThat(brief).isCompletedWithValue(before);
    assertThat(patient).isNotDone();
    AppendResult appended = harness.appendOne(delete(1, 1));

    assertThat(harness.threads.await(patient).end()).isEqualTo(appended.id());
    assertThat(poll(appended.id(), /* waitMs= */ 5_000)).isCompleted();
  }

  @Test
  void logIsTruncatedOnlyUpToTheRetainedPosition() {
    MessageId confirmed = harness.appendOne(insert(1, 1, 1)).id();
    MessageId needed = harness.appendOne(insert(1, 2, 1)).id();
    harness.retention = (_, _) -> CompletableFuture.completedFuture(new Retained(needed));
    harness.appendOne(manualFlush(1));

    harness.threads.advance(CHECKPOINTS);
    assertTruncated(confirmed);
    assertThat(readToEnd(needed, 1 << 20).getFirst().last()).isEqualTo(needed);

    harness.retention = WalRetention.NONE;
    harness.threads.advance(CHECKPOINTS);
    assertTruncated(needed);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void logIsRetainedWhileTheCoordinatorFailsOrIsSilent(boolean silent) {
    harness.retention =
        (_, _) ->
            silent
                ? new CompletableFuture<>()
                : CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_NOT_READY));
    MessageId first = harness.appendOne(insert(1, 1, 1)).id();
    harness.appendOne(manualFlush(1));

    harness.threads.advance(CHECKPOINTS);
    assertThat(readToEnd(first, 1 << 20).getFirst().last()).isEqualTo(first);

    harness.retention = WalRetention.NONE;
    harness.threads.advance(CHECKPOINTS);
    assertTruncated(first);
  }
}
