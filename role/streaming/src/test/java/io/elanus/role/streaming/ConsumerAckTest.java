package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.truncate;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.ForgetBroadcast;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Broadcasts with AckSyncUp, as the consumer of the channel acknowledges them (rule B-13).
class ConsumerAckTest {
  private static final VChannel CONTROL = PCHANNEL.controlChannel();

  @Test
  void aTruncationIsAcknowledgedOnceItsRowsAreGoneAndARestartBeginsBehindIt() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      h.appendOne(insert(1, 1, 3));
      h.appendOne(delete(1, 2));
      h.coord.failNext(3);

      AppendResult truncated = h.appendOne(truncate(5, vchannel(1), 1));
      assertThat(h.coord.acks).isEmpty();
      h.threads.advance(Duration.ofSeconds(5));

      ChannelCheckpoint checkpoint = h.coord.checkpoint(vchannel(1));
      assertThat(checkpoint.position()).isGreaterThan(truncated.id());
      assertThat(checkpoint.truncatedTo()).isEqualTo(truncated.timeTick());
      assertThat(h.coord.acks).extracting(WalMessage::vchannel).containsExactly(vchannel(1));
      assertThat(h.coord.acks.getFirst().timeTick()).isEqualTo(truncated.timeTick());
      assertThat(h.coord.segments).isEmpty();
      assertThat(h.coord.deltas).isEmpty();

      h.appendOne(insert(1, 1, 2));
      h.appendOne(manualFlush(1));
      h.threads.pump();
      assertThat(h.coord.segments.firstEntry().getValue().stats().rows()).isEqualTo(2);
    }
  }

  @Test
  void itIsRepeatedUntilItIsAnsweredAlsoAfterACrash() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      h.coord.acknowledges = false;
      h.appendOne(truncate(5, CONTROL, 1));
      h.appendOne(truncate(5, vchannel(1), 1));
      h.threads.advance(Duration.ofMinutes(3));

      h.crash();
      h.threads.advance(Duration.ofMinutes(3));
      assertThat(h.coord.acks).isEmpty();
      h.coord.acknowledges = true;
      h.threads.advance(Duration.ofMinutes(1));

      assertThat(h.coord.acks)
          .extracting(WalMessage::vchannel)
          .containsExactly(CONTROL, vchannel(1));
    }
  }

  @Test
  void aCrashBetweenTheCheckpointAndTheAnswerLosesNoAcknowledgement() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      h.coord.acknowledges = false;
      AppendResult truncated = h.appendOne(truncate(5, vchannel(1), 1));
      h.threads.advance(Duration.ofMinutes(1)); // The log is cut meanwhile.
      HybridTs stored = h.coord.checkpoint(vchannel(1)).truncatedTo();
      assertThat(stored).isEqualTo(truncated.timeTick());
      h.coord.acknowledges = true;

      h.crash();
      h.threads.pump();

      assertThat(h.coord.acks).hasSize(1);
    }
  }

  @Test
  void whatTheBroadcasterForgotIsNotAcknowledgedAgain() {
    try (StreamingHarness h = new StreamingHarness().open()) {
      h.createCollection(1);
      h.appendOne(truncate(5, vchannel(1), 1));
      h.threads.pump();
      h.threads.await(
          h.node.forgetBroadcast(
              StreamingHarness.CALL,
              new ForgetBroadcast(new BroadcastId(5), List.of(vchannel(1)))));
      h.threads.advance(Duration.ofMinutes(3));

      h.crash();
      h.threads.pump();

      assertThat(h.coord.acks).hasSize(1);
    }
  }
}
