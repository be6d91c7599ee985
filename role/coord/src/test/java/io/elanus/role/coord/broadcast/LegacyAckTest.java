package io.elanus.role.coord.broadcast;

import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTEXT;
import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTROL;
import static io.elanus.role.coord.broadcast.BroadcastFixture.message;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.wire.message.WalMessage;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests acknowledgement by broadcast id (rule B-01).
///
/// In the [BroadcastFixture], `send("a", "7")` locks collection `a` and appends three copies of the
/// message named 7: to the control channel and two shards. Its callback stores `effect/7` and adds
/// the name to `applied`.
class LegacyAckTest {
  private final BroadcastFixture fixture = new BroadcastFixture();
  private final BroadcastMessage message = message("7", /* ackSyncUp= */ true);
  private final List<VChannel> targets = message.targets();
  private BroadcastFixture.Instance instance = fixture.new Instance().recover();

  private CompletableFuture<BroadcastResult> broadcast() {
    CompletableFuture<BroadcastResult> result = instance.send("a", message);
    instance.threads.pump();
    return result;
  }

  private void legacyAck(VChannel vchannel) {
    BroadcastId id = requireNonNull(fixture.wal.log().getFirst().header().broadcast()).id();
    instance.threads.await(instance.broadcaster.legacyAck(CONTEXT, id, vchannel));
    instance.threads.pump();
  }

  @Test
  void completesBroadcastOnceEveryVChannelIsAcked() {
    CompletableFuture<BroadcastResult> result = broadcast();

    legacyAck(targets.get(0));
    legacyAck(targets.get(1));
    legacyAck(targets.get(1));
    assertThat(result).isNotDone();
    assertThat(instance.applied).isEmpty();

    legacyAck(targets.get(2));
    assertThat(result).isCompleted();
    assertThat(instance.applied).containsExactly("7");
  }

  @Test
  void keepsPositionsAndTimeTicksOfAppends() {
    CompletableFuture<BroadcastResult> result = broadcast();

    targets.forEach(this::legacyAck);

    assertThat(instance.threads.await(result).copies())
        .noneMatch(copy -> copy.position().equals(MessageId.NONE))
        .extracting(AckedBroadcast.Copy::tick)
        .containsExactlyElementsOf(fixture.wal.log().stream().map(WalMessage::timeTick).toList());
  }

  @Test
  void survivesRestartAndCombinesWithRegularAck() {
    broadcast();
    legacyAck(targets.get(0));
    legacyAck(targets.get(1));

    instance = fixture.new Instance().recover();
    instance.threads.pump();
    assertThat(instance.applied).isEmpty();

    instance.threads.await(
        instance.broadcaster.ack(CONTEXT, fixture.wal.log().get(2), new MessageId(1)));
    instance.threads.pump();
    assertThat(instance.applied).containsExactly("7");
  }

  @Test
  void ignoresFinishedAndUnknownBroadcasts() {
    broadcast();
    targets.forEach(this::legacyAck);

    legacyAck(CONTROL);
    instance.threads.await(instance.broadcaster.legacyAck(CONTEXT, new BroadcastId(1), CONTROL));

    assertThat(instance.applied).containsExactly("7");
    assertThat(fixture.tasks()).singleElement().isInstanceOf(BroadcastTaskCodec.Tombstone.class);
  }

  @Test
  void rejectsVChannelThatIsNotATarget() {
    broadcast();

    assertThatThrownBy(() -> legacyAck(message("8", /* ackSyncUp= */ true).targets().getLast()))
        .extracting("code")
        .isEqualTo(ErrorCode.PARAMETER_INVALID);
  }

  @Test
  void failsBeforeRecovery() {
    broadcast();
    instance = fixture.new Instance();

    assertThatThrownBy(() -> legacyAck(CONTROL))
        .extracting("code")
        .isEqualTo(ErrorCode.SERVICE_NOT_READY);
  }
}
