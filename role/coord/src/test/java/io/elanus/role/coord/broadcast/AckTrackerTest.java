package io.elanus.role.coord.broadcast;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.wire.service.Done;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that a consumer's acknowledgment counts only once it is persisted.
///
/// In the [BroadcastFixture], `send("a", "7")` locks collection `a` and appends three copies of the
/// message named 7: to the control channel and two shards. Its callback stores `effect/7` and adds
/// the name to `applied`.
final class AckTrackerTest {
  private final BroadcastFixture fixture = new BroadcastFixture();
  private final BroadcastFixture.Instance instance = fixture.new Instance().recover();

  @BeforeEach
  void broadcastToThreeTargets() {
    instance.send("a", BroadcastFixture.message("7", /* ackSyncUp= */ true));
    instance.threads.pump();
  }

  private CompletableFuture<Done> ack(int copy) {
    CompletableFuture<Done> response =
        instance.broadcaster.ack(
            BroadcastFixture.CONTEXT, fixture.wal.log().get(copy), new MessageId(1));
    instance.threads.pump();
    return response;
  }

  @Test
  void ackThatFailedToPersistMustBeRepeated() {
    ack(0);
    ack(1);
    fixture.meta.failNext(1, DbException.of(ErrorCode.IO_FAILED));

    assertThatThrownBy(() -> instance.threads.await(ack(2)))
        .extracting("code")
        .isEqualTo(ErrorCode.IO_FAILED);
    assertThat(instance.applied).isEmpty();

    assertThat(ack(2)).isCompleted();
    assertThat(instance.applied).containsExactly("7");
  }

  @Test
  void concurrentAcksDoNotOverwriteEachOther() {
    fixture.meta.hold();
    List<CompletableFuture<Done>> responses = List.of(ack(0), ack(1), ack(2));
    assertThat(responses).noneMatch(CompletableFuture::isDone);

    // The writes succeed, but the coordinator crashes before it handles their responses.
    fixture.meta.release();
    BroadcastFixture.Instance next = fixture.new Instance().recover();
    next.threads.pump();

    assertThat(instance.applied).isEmpty();
    assertThat(next.applied).containsExactly("7");
  }
}
