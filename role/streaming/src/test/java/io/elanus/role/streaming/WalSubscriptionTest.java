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

final class WalSubscriptionTest {
  @Test
  void aReaderThatComesLateReadsTheLogAndThenTheTail() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      for (long i = 0; i < 50; i++) {
        h.appendOne(insert(1, i, 1));
      }

      RecordingReader reader = h.readAll(1);
      h.appendOne(insert(1, 50, 1));
      h.threads.pump();

      assertThat(reader.insertedKeys())
          .containsExactlyElementsOf(LongStream.rangeClosed(0, 50).boxed().toList());
    }
  }

  @Test
  void readingStartsAtThePositionGivenInclusive() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      h.appendOne(insert(1, 1, 1));
      AppendResult second = h.appendOne(insert(1, 2, 1));
      h.appendOne(insert(1, 3, 1));

      RecordingReader reader = h.read(1, second.id());
      h.threads.pump();
      assertThat(reader.insertedKeys()).containsExactly(2L, 3L);

      RecordingReader following = h.read(1, reader.position);
      h.appendOne(insert(1, 4, 1));
      h.threads.pump();
      assertThat(following.insertedKeys()).containsExactly(4L);
    }
  }

  @Test
  void otherChannelsMessagesAreNotDelivered() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      h.createCollection(2);
      RecordingReader live = h.readAll(1);
      h.appendOne(insert(2, 7, 1));
      h.appendOne(insert(1, 8, 1));

      h.threads.pump();
      assertThat(live.insertedKeys()).containsExactly(8L);
      assertThat(h.readAll(1).insertedKeys()).containsExactly(8L);
      assertThat(h.readAll(2).insertedKeys()).containsExactly(7L);
    }
  }

  @Test
  void aSlowReaderFallsBackToTheLog() {
    try (StreamingHarness h =
        new StreamingHarness()
            .with("streaming.walWriteAheadBuffer.capacity", "4k")
            .with("elanus.streaming.readChunkKb", "1")
            .open()) {
      h.createCollection(1);
      RecordingReader reader = new RecordingReader();
      Loop stuck = h.threads.loop("stuck", 1 << 16);
      h.node.subscribe(vchannel(1), MessageId.NONE, stuck, reader);
      h.threads.pump();
      long keys = 300;
      for (long i = 0; i < keys; i++) {
        h.append(false, insert(1, i, 1));
        for (int step = 0; step < 5; step++) {
          h.threads.step();
        }
      }
      h.threads.pump();

      assertThat(reader.insertedKeys())
          .containsExactlyElementsOf(LongStream.range(0, keys).boxed().toList());
    }
  }

  @Test
  void aCancelledReaderGetsNothingMore() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      RecordingReader reader = new RecordingReader();
      WalTail.Subscription subscription =
          h.node.subscribe(vchannel(1), MessageId.NONE, h.threads.loop("reader", 100), reader);
      h.threads.pump();
      int batches = reader.batches;

      subscription.cancel();
      subscription.cancel();
      h.appendOne(insert(1, 1, 1));
      h.threads.advance(Duration.ofSeconds(1));

      assertThat(reader.batches).isEqualTo(batches);
    }
  }

  @Test
  void readingFromAPositionThatWasTruncatedIsAClearError() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      AppendResult first = h.appendOne(insert(1, 1, 1));
      h.appendOne(manualFlush(1));
      h.threads.advance(Duration.ofSeconds(90));

      RecordingReader reader = h.read(1, first.id());
      h.threads.pump();

      assertThat(reader.closed)
          .isInstanceOfSatisfying(
              DbException.class,
              e -> {
                assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
                assertThat(e.getMessage()).contains("truncated");
              });
      RecordingReader fromCheckpoint = h.read(1, h.coord.checkpoint(vchannel(1)).position());
      h.threads.pump();
      assertThat(fromCheckpoint.closed).isNull();
    }
  }

  @Test
  void subscribingToAChannelThatIsNotOpenFails() {
    try (StreamingHarness h = new StreamingHarness()) {
      assertThatThrownBy(() -> h.read(1, MessageId.NONE))
          .isInstanceOfSatisfying(
              DbException.class,
              e -> assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE));
    }
  }

  @Test
  void transactionsAreDeliveredWhole() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      RecordingReader live = h.readAll(1);
      h.appendTxn(insert(1, 1, 1), insert(1, 2, 1));
      h.threads.pump();

      assertThat(live.insertedKeys()).isEqualTo(List.of(1L, 2L));
      RecordingReader late = h.readAll(1);
      assertThat(late.insertedKeys()).isEqualTo(live.insertedKeys());
      assertThat(late.messages.stream().map(WalMessage::header).toList())
          .isEqualTo(live.messages.stream().map(WalMessage::header).toList());
    }
  }
}
