package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static io.elanus.role.streaming.StreamingFixtures.withWriteHeader;
import static io.elanus.role.streaming.StreamingHarness.CONTEXT;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.Deadline;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.CloseChannel;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.StreamingService.ServedChannel;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests a StreamingNode's part in moving a channel (rule W-15).
final class HandoverTest {
  private final StreamingHarness harness = new StreamingHarness();

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private CompletableFuture<Done> close(long term) {
    return harness.node.close(CONTEXT, new CloseChannel(PCHANNEL, term));
  }

  private CompletableFuture<?> open(long term) {
    return harness.node.open(CONTEXT, new OpenChannel(PCHANNEL, term));
  }

  private List<ServedChannel> served() {
    return harness.node.openChannels(CONTEXT, FindOpenChannels.ALL).join().channels();
  }

  @Test
  void checkpointsAppendsInFlightBeforeConfirming() {
    harness.open().createCollection(1);
    WalMessage write = withWriteHeader(new WriteHeader(7, 1, 1), insert(1, 1, 1));
    harness.log.holdCompletions();
    CompletableFuture<AppendResponse> inFlight = harness.append(/* atomic= */ false, write);
    harness.threads.pump();

    CompletableFuture<Done> closed = close(harness.term);
    harness.threads.pump();
    assertThat(harness.node.isIdle()).isFalse();
    harness.log.release();
    harness.threads.await(closed);

    assertThat(harness.node.isIdle()).isTrue();
    AppendResult result = inFlight.join().results().getFirst();
    RecoveryStore store = new RecoveryStore(harness.meta, PCHANNEL, harness.term);
    assertThat(harness.threads.await(store.claim()).state().position()).isEqualTo(result.id());
    harness.crash();
    assertThat(harness.appendOne(write)).isEqualTo(result);
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  private void prepareHandover() {
    CallContext context =
        CONTEXT.withDeadline(Deadline.after(harness.threads.clock(), Duration.ofSeconds(10)));
    harness.threads.await(
        harness.node.prepareHandover(context, new StreamingService.PrepareHandover(PCHANNEL)),
        Duration.ofSeconds(11));
  }

  @Test
  void largeBacklogIsFlushedBeforeAPlannedMove() {
    harness.open().createCollection(1);
    harness.createCollection(2);
    harness.appendOne(StreamingFixtures.delete(2, 7));
    MessageId last = MessageId.NONE;
    for (int i = 0; i < 8; i++) {
      last = harness.appendOne(insert(1, i * 100_000L, 100_000)).id();
    }

    prepareHandover();

    assertThat(harness.coord.segments).hasSize(1);
    assertThat(harness.coord.deltas).hasSize(1);
    for (int collection = 1; collection <= 2; collection++) {
      assertThat(harness.coord.checkpoint(StreamingFixtures.vchannel(collection)).position())
          .isGreaterThan(last);
    }
  }

  @Test
  void deleteBeforeAFlushedLoadIsFlushedBeforeAPlannedMove() {
    harness.open().createCollection(1);
    harness.createCollection(2);
    harness.appendOne(StreamingFixtures.delete(2, 7));
    harness.appendOne(insert(1, 0, 800_000));
    MessageId flush = harness.appendOne(StreamingFixtures.manualFlush(1)).id();
    harness.threads.pump();
    assertThat(harness.coord.deltas).isEmpty();

    prepareHandover();

    assertThat(harness.coord.checkpoint(vchannel(2)).position()).isGreaterThan(flush);
  }

  @Test
  void smallBacklogCreatesNoSegment() {
    harness.open().createCollection(1);
    harness.appendOne(insert(1, 1, 1000));

    prepareHandover();
    harness.threads.advance(Duration.ofSeconds(30));

    assertThat(harness.coord.segments).isEmpty();
  }

  @Test
  void whatLiesBeforeTheHorizonIsFlushedWithoutAMove() {
    harness.open().createCollection(1);
    harness.createCollection(2);
    harness.appendOne(insert(1, 1, 1));
    harness.log.horizon = harness.appendOne(StreamingFixtures.delete(1, 7)).id().next();
    harness.appendOne(insert(2, 1, 1));

    harness.threads.advance(Duration.ofSeconds(61));

    assertThat(harness.coord.segments).hasSize(1);
    assertThat(harness.coord.checkpoint(StreamingFixtures.vchannel(1)).position())
        .isGreaterThanOrEqualTo(harness.log.horizon);
  }

  @Test
  void rejectsAnOpenThatArrivesAfterItsClose() {
    harness.threads.await(close(1));

    assertThat(open(1)).isCompletedExceptionally();
    assertThat(harness.node.isIdle()).isTrue();
    harness.threads.await(open(2));
  }

  @Test
  void neverServesAChannelThatIsClosedWhileOpening() {
    CompletableFuture<?> opening = open(1);
    CompletableFuture<Done> closed = close(1);

    while (harness.threads.step()) {
      assertThat(served()).isEmpty();
    }

    assertThat(opening).isCompletedExceptionally();
    assertThat(closed).isCompleted();
    assertThat(harness.node.isIdle()).isTrue();
  }

  @Test
  void appendWaitsForAChannelThatIsOpening() {
    harness.open().createCollection(1);
    CompletableFuture<?> reopening = open(harness.term + 1);
    while (!served().isEmpty()) {
      harness.threads.step();
    }
    assertThat(reopening).isNotDone();

    harness.appendOne(insert(1, 1, 1));

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void pausedReaderLearnsOfTheClose() {
    harness.open().createCollection(1);
    RecordingReader reader = new RecordingReader();
    WalTail.Subscription subscription =
        harness.node.subscribe(
            vchannel(1), MessageId.NONE, harness.threads.loop("reader", 16), reader);
    subscription.pause();

    harness.threads.await(close(harness.term));
    harness.threads.pump();

    assertThat(reader.closed).isNotNull();
  }

  @Test
  void reportsVChannelsAndAppendedBytes() {
    harness.open().createCollection(1);
    harness.createCollection(2);
    long before = served().getFirst().appendedBytes();

    harness.appendOne(insert(1, 1, 1_000));

    assertThat(served().getFirst().vchannels()).isEqualTo(2);
    assertThat(served().getFirst().appendedBytes()).isGreaterThan(before + 1_000 * Long.BYTES);
  }
}
