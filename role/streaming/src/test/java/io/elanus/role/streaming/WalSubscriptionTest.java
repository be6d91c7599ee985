package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Loop;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Tests subscriptions to a VChannel: start positions, filtering, catch-up and cancellation.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; inserts read `insert(collection, firstKey, count)`.
final class WalSubscriptionTest {
  @Test
  void lateReaderCatchesUpFromLog() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      for (long i = 0; i < 50; i++) {
        harness.appendOne(insert(1, i, 1));
      }

      RecordingReader reader = harness.readAll(1);
      harness.appendOne(insert(1, 50, 1));
      harness.threads.pump();

      assertThat(reader.insertedKeys())
          .containsExactlyElementsOf(LongStream.rangeClosed(0, 50).boxed().toList());
    }
  }

  @Test
  void startPositionIsInclusive() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 1));
      AppendResult second = harness.appendOne(insert(1, 2, 1));
      harness.appendOne(insert(1, 3, 1));

      RecordingReader reader = harness.read(1, second.id());
      harness.threads.pump();
      assertThat(reader.insertedKeys()).containsExactly(2L, 3L);

      RecordingReader following = harness.read(1, reader.position);
      harness.appendOne(insert(1, 4, 1));
      harness.threads.pump();
      assertThat(following.insertedKeys()).containsExactly(4L);
    }
  }

  @Test
  void otherChannelsMessagesAreNotDelivered() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.createCollection(2);
      RecordingReader live = harness.readAll(1);
      harness.appendOne(insert(2, 7, 1));
      harness.appendOne(insert(1, 8, 1));

      harness.threads.pump();
      assertThat(live.insertedKeys()).containsExactly(8L);
      assertThat(harness.readAll(1).insertedKeys()).containsExactly(8L);
      assertThat(harness.readAll(2).insertedKeys()).containsExactly(7L);
    }
  }

  @Test
  void slowReaderFallsBackToLog() {
    try (StreamingHarness harness =
        new StreamingHarness()
            .with("streaming.walWriteAheadBuffer.capacity", "4k")
            .with("elanus.streaming.readChunkKb", "1")
            .open()) {
      harness.createCollection(1);
      RecordingReader reader = new RecordingReader();
      Loop stuck = harness.threads.loop("stuck", 1 << 16);
      harness.node.subscribe(vchannel(1), MessageId.NONE, stuck, reader);
      harness.threads.pump();
      long keys = 300;
      for (long i = 0; i < keys; i++) {
        harness.append(/* atomic= */ false, insert(1, i, 1));
        for (int step = 0; step < 5; step++) {
          harness.threads.step();
        }
      }
      harness.threads.pump();

      assertThat(reader.insertedKeys())
          .containsExactlyElementsOf(LongStream.range(0, keys).boxed().toList());
    }
  }

  @Test
  void cancelStopsDelivery() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader reader = new RecordingReader();
      WalTail.Subscription subscription =
          harness.node.subscribe(
              vchannel(1), MessageId.NONE, harness.threads.loop("reader", 100), reader);
      harness.threads.pump();
      int batches = reader.batches;

      subscription.cancel();
      subscription.cancel();
      harness.appendOne(insert(1, 1, 1));
      harness.threads.advance(Duration.ofSeconds(1));

      assertThat(reader.batches).isEqualTo(batches);
    }
  }

  @Test
  void failsOnTruncatedPosition() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      AppendResult first = harness.appendOne(insert(1, 1, 1));
      harness.appendOne(manualFlush(1));
      // Lets the periodic checkpoints run and truncate the log.
      harness.threads.advance(Duration.ofSeconds(90));

      RecordingReader reader = harness.read(1, first.id());
      harness.threads.pump();

      assertThat(reader.closed)
          .isInstanceOfSatisfying(
              DbException.class,
              e -> {
                assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
                assertThat(e.getMessage()).contains("truncated");
              });
      RecordingReader fromCheckpoint =
          harness.read(1, harness.coord.checkpoint(vchannel(1)).position());
      harness.threads.pump();
      assertThat(fromCheckpoint.closed).isNull();
    }
  }

  @Test
  void subscribingToAChannelThatIsNotOpenFails() {
    try (StreamingHarness harness = new StreamingHarness()) {
      assertThatThrownBy(() -> harness.read(1, MessageId.NONE))
          .isInstanceOfSatisfying(
              DbException.class,
              e -> assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE));
    }
  }

  @Test
  void transactionsAreDeliveredWhole() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      RecordingReader live = harness.readAll(1);
      harness.appendTxn(insert(1, 1, 1), insert(1, 2, 1));
      harness.threads.pump();

      assertThat(live.insertedKeys()).isEqualTo(List.of(1L, 2L));
      RecordingReader late = harness.readAll(1);
      assertThat(late.insertedKeys()).isEqualTo(live.insertedKeys());
      assertThat(late.messages.stream().map(WalMessage::header).toList())
          .isEqualTo(live.messages.stream().map(WalMessage::header).toList());
    }
  }
}
