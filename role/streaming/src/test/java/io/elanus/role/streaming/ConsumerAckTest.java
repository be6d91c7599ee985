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

/// Tests the flusher's acknowledgment of AckSyncUp broadcasts (rule B-13).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
class ConsumerAckTest {
  private static final VChannel CONTROL = PCHANNEL.controlChannel();
  private static final int BROADCAST_ID = 5;

  @Test
  void acknowledgesTruncateAfterCheckpointPassesIt() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 3));
      harness.appendOne(delete(1, 2));
      harness.coord.failNext(3);

      AppendResult truncated = harness.appendOne(truncate(BROADCAST_ID, vchannel(1), 1));
      assertThat(harness.coord.acks).isEmpty();
      harness.threads.advance(Duration.ofSeconds(5));

      ChannelCheckpoint checkpoint = harness.coord.checkpoint(vchannel(1));
      assertThat(checkpoint.position()).isGreaterThan(truncated.id());
      assertThat(checkpoint.truncationTick()).isEqualTo(truncated.timeTick());
      assertThat(harness.coord.acks).extracting(WalMessage::vchannel).containsExactly(vchannel(1));
      assertThat(harness.coord.acks.getFirst().timeTick()).isEqualTo(truncated.timeTick());
      assertThat(harness.coord.segments).isEmpty();
      assertThat(harness.coord.deltas).isEmpty();

      harness.appendOne(insert(1, 1, 2));
      harness.appendOne(manualFlush(1));
      harness.threads.pump();
      assertThat(harness.coord.segments.firstEntry().getValue().stats().rows()).isEqualTo(2);
    }
  }

  @Test
  void retriesAckAcrossCrash() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.coord.acknowledges = false;
      harness.appendOne(truncate(BROADCAST_ID, CONTROL, 1));
      harness.appendOne(truncate(BROADCAST_ID, vchannel(1), 1));
      harness.threads.advance(Duration.ofMinutes(3));

      harness.crash();
      harness.threads.advance(Duration.ofMinutes(3));
      assertThat(harness.coord.acks).isEmpty();
      harness.coord.acknowledges = true;
      harness.threads.advance(Duration.ofMinutes(1));

      assertThat(harness.coord.acks)
          .extracting(WalMessage::vchannel)
          .containsExactly(CONTROL, vchannel(1));
    }
  }

  @Test
  void crashBetweenCheckpointAndAckLosesNoAck() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.coord.acknowledges = false;
      AppendResult truncated = harness.appendOne(truncate(BROADCAST_ID, vchannel(1), 1));
      harness.threads.advance(Duration.ofMinutes(1)); // Lets log truncation run.
      HybridTs stored = harness.coord.checkpoint(vchannel(1)).truncationTick();
      assertThat(stored).isEqualTo(truncated.timeTick());
      harness.coord.acknowledges = true;

      harness.crash();
      harness.threads.pump();

      assertThat(harness.coord.acks).hasSize(1);
    }
  }

  @Test
  void doesNotAckForgottenBroadcastAgain() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(truncate(BROADCAST_ID, vchannel(1), 1));
      harness.threads.pump();
      harness.threads.await(
          harness.node.forgetBroadcast(
              StreamingHarness.CONTEXT,
              new ForgetBroadcast(new BroadcastId(BROADCAST_ID), List.of(vchannel(1)))));
      harness.threads.advance(Duration.ofMinutes(3));

      harness.crash();
      harness.threads.pump();

      assertThat(harness.coord.acks).hasSize(1);
    }
  }
}
