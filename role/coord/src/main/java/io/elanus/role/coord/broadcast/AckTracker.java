package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.Done;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Records which copies of each broadcast are acknowledged (rules B-13, B-31). A *copy* is the
/// broadcast's message on one of its target VChannels.
///
/// Normally the broadcaster acknowledges the copies itself once they are appended (*FastAck*). This
/// stays in memory, because recovery can repeat the idempotent appends. A replicated broadcast, or
/// one with the *AckSyncUp* flag, instead waits for the WAL consumer of each copy. A consumer's
/// acknowledgement is persisted before it counts, because the consumer may never send it again.
///
/// Confined to the broadcaster's event loop.
final class AckTracker {
  private final FencedStore store;
  private final Loop loop;
  private final BroadcastTaskTable tasks;
  private final BiPredicate<BroadcastId, WalMessage> isFinishedReplica;
  private final Consumer<BroadcastTask> onProgress;

  /// Creates a tracker that calls `onProgress` whenever a task may have new acknowledgements.
  AckTracker(
      FencedStore store,
      Loop loop,
      BroadcastTaskTable tasks,
      BiPredicate<BroadcastId, WalMessage> isFinishedReplica,
      Consumer<BroadcastTask> onProgress) {
    this.store = store;
    this.loop = loop;
    this.tasks = tasks;
    this.isFinishedReplica = isFinishedReplica;
    this.onProgress = onProgress;
  }

  /// Acknowledges all copies of a fully appended task, unless it has AckSyncUp.
  void fastAck(BroadcastTask task) {
    if (!task.header().ackSyncUp()) {
      task.copies().forEach(copy -> copy.acked = true);
    }
    onProgress.accept(task);
  }

  /// Records a consumer's acknowledgement. The first copy of a replicated broadcast creates its
  /// task.
  ///
  /// @throws IllegalArgumentException if the broadcast does not target the message's VChannel
  CompletableFuture<Done> ack(BroadcastId id, WalMessage message, MessageId position) {
    BroadcastTask task = tasks.get(id);
    if (task == null
        && message.header().replicate() != null
        && !isFinishedReplica.test(id, message)) {
      task = BroadcastTask.replicated(message);
      tasks.add(task);
    }
    return recordAck(task, message.vchannel(), position, message.timeTick());
  }

  /// Records an acknowledgement that carries no message, and hence no position or time tick.
  ///
  /// @throws IllegalArgumentException if the broadcast does not target `vchannel`
  CompletableFuture<Done> legacyAck(BroadcastId id, VChannel vchannel) {
    return recordAck(tasks.get(id), vchannel, MessageId.NONE, HybridTs.ZERO);
  }

  private CompletableFuture<Done> recordAck(
      @Nullable BroadcastTask task, VChannel vchannel, MessageId position, HybridTs tick) {
    if (task == null || !(task.header().ackSyncUp() || task.isReplicated())) {
      return confirmTerm();
    }
    BroadcastTask.Copy copy = task.copy(vchannel);
    if (copy.acked) {
      return confirmTerm();
    }
    if (!copy.appended && !position.equals(MessageId.NONE)) {
      copy.markAppended(position, tick);
    }
    // Each write replaces the whole task. It must include the acknowledgements whose own writes are
    // still in flight, or it would erase them after their consumers have got a response.
    copy.ackReceived = true;
    return persist(task, copy);
  }

  /// Makes an acknowledgement count once it is durable. If that fails, the consumer retries.
  private CompletableFuture<Done> persist(BroadcastTask task, BroadcastTask.Copy copy) {
    return store
        .put(BroadcastTaskCodec.key(task.id()), BroadcastTaskCodec.encode(task, task.state()))
        .thenCompose(_ -> loop.submit(() -> onPersisted(task, copy), Broadcaster::closedError));
  }

  private CompletableFuture<Done> onPersisted(BroadcastTask task, BroadcastTask.Copy copy) {
    copy.acked = true;
    onProgress.accept(task);
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  /// Responds to a redundant acknowledgement. The empty metadata store transaction fails on a
  /// deposed coordinator, which would otherwise swallow acknowledgements of its successor's tasks.
  private CompletableFuture<Done> confirmTerm() {
    return store.commit(Txn.builder()).thenApply(_ -> Done.INSTANCE);
  }
}
