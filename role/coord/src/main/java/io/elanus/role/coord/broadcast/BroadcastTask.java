package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The state of one broadcast. `message` is the control channel's copy; the other copies differ
/// only in their VChannel.
///
/// | from | to | when |
/// | --- | --- | --- |
/// | PENDING | TOMBSTONE | the callback's change is committed |
/// | REPLICATED | TOMBSTONE | the callback's change is committed |
/// | TOMBSTONE | DONE | the task is deleted from the metadata store |
///
/// Confined to the broadcaster's event loop.
final class BroadcastTask {
  /// The state of a task. The numbers are persisted and must not change.
  enum State {
    /// Started by this cluster; holds its resource locks.
    PENDING(1),
    /// Rebuilt from a replicated message; holds no resource locks.
    REPLICATED(2),
    /// Applied, and retained to deduplicate retries.
    TOMBSTONE(3),
    /// Deleted.
    DONE(4);

    private final int number;

    State(int number) {
      this.number = number;
    }

    int number() {
      return number;
    }

    private boolean canTransitionTo(State next) {
      return switch (this) {
        case PENDING, REPLICATED -> next == TOMBSTONE;
        case TOMBSTONE -> next == DONE;
        case DONE -> false;
      };
    }
  }

  /// The progress of one target. `position` is [MessageId#NONE] and `tick` is zero until the copy
  /// is known to be appended.
  static final class Copy {
    final VChannel vchannel;
    MessageId position = MessageId.NONE;
    HybridTs tick = HybridTs.ZERO;
    boolean appended;

    /// The consumer's acknowledgment has arrived. [#acked] is set once that is durable, or by
    /// [AckTracker#fastAck] if the broadcast does not wait for consumers.
    boolean ackReceived;

    boolean acked;

    Copy(VChannel vchannel) {
      this.vchannel = vchannel;
    }

    void markAppended(MessageId appendedPosition, HybridTs appendedTick) {
      position = appendedPosition;
      tick = appendedTick;
      appended = true;
    }
  }

  private final WalMessage message;
  private final BroadcastHeader header;
  private final List<Copy> copies;
  private State state;

  /// Monotonic time at which this coordinator created or recovered the task.
  long startNanos;

  /// Replaced when the task is added to the [BroadcastTaskTable].
  BroadcastTimeline timeline = new BroadcastTimeline(0);

  /// The locks of the Lock phase; null for replicated tasks.
  ResourceLockTable.@Nullable Request guard;

  /// The highest control channel tick among the callbacks that had started when this task was
  /// registered. Zero for a recovered or replicated task, whose copies may be older.
  HybridTs registeredAfter = HybridTs.ZERO;

  /// The keys held in the [CallbackScheduler] while the callback runs.
  ResourceLockTable.@Nullable Request callbackKeys;

  /// The callback's span in the trace of the original request.
  Span callbackSpan = Span.NONE;

  final CompletableFuture<BroadcastResult> done = new CompletableFuture<>();

  /// The size of the message that is stored with the tombstone; 0 without an idempotency key.
  int storedMessageBytes;

  int appendAttempts;
  int callbackAttempts;
  boolean queuedForCallback;
  @Nullable Throwable lastError;

  /// Whether to skip the callback. Not persisted, because recovery repeats the [ForcePromotion]
  /// that set it.
  boolean ignored;

  /// Creates a task with no appended copies.
  BroadcastTask(State state, WalMessage message) {
    this(state, message, headerOf(message).targets().stream().map(Copy::new).toList());
  }

  /// Creates a task from `copies` in target order.
  BroadcastTask(State state, WalMessage message, List<Copy> copies) {
    this.state = state;
    this.message = message;
    this.header = headerOf(message);
    this.copies = copies;
  }

  private static BroadcastHeader headerOf(WalMessage message) {
    BroadcastHeader header = message.header().broadcast();
    if (header == null) {
      throw new IllegalArgumentException("message has no broadcast header");
    }
    return header;
  }

  /// Creates the task of a replicated broadcast from whichever `copy` arrives first.
  static BroadcastTask replicated(WalMessage copy) {
    // This temporary task only serves to find the control channel among the targets.
    BroadcastTask task = new BroadcastTask(State.REPLICATED, copy);
    MessageHeader header =
        copy.header()
            .withVChannel(task.controlCopy().vchannel)
            .stamped(HybridTs.ZERO, MessageId.NONE);
    return new BroadcastTask(State.REPLICATED, copy.withHeader(header));
  }

  /// Creates the task of a local broadcast, which takes ownership of `guard`.
  static BroadcastTask pending(
      BroadcastId id, BroadcastMessage message, ResourceLockTable.Request guard) {
    BroadcastHeader broadcast =
        new BroadcastHeader(id, message.targets(), guard.keys(), message.ackSyncUp());
    MessageHeader header =
        new MessageHeader(
            message.controlChannel(),
            HybridTs.ZERO,
            MessageId.NONE,
            /* txnId= */ 0,
            broadcast,
            /* replicate= */ null,
            message.properties());
    BroadcastTask task = new BroadcastTask(State.PENDING, new WalMessage(header, message.body()));
    task.guard = guard;
    return task;
  }

  boolean holdsLocks() {
    return guard != null && guard.holdsAll();
  }

  void releaseLocks() {
    if (guard != null) {
      guard.release();
    }
  }

  BroadcastId id() {
    return header.id();
  }

  MessageType type() {
    return message.type();
  }

  BroadcastHeader header() {
    return header;
  }

  WalMessage message() {
    return message;
  }

  State state() {
    return state;
  }

  /// Changes the state, checking that the transition is legal.
  void transitionTo(State next, Invariants invariants) {
    invariants.check(
        state.canTransitionTo(next),
        "illegal transition of broadcast %s from %s to %s",
        id(),
        state,
        next);
    state = next;
  }

  List<Copy> copies() {
    return copies;
  }

  Copy copy(VChannel vchannel) {
    for (Copy copy : copies) {
      if (copy.vchannel.equals(vchannel)) {
        return copy;
      }
    }
    throw new IllegalArgumentException("broadcast " + id() + " does not target " + vchannel);
  }

  /// Returns the message to append to `target`, without any replicate header.
  WalMessage copyFor(VChannel target) {
    return message.withHeader(message.header().withVChannel(target).withReplicate(null));
  }

  /// Returns whether the broadcast originated in another cluster.
  boolean isReplicated() {
    return message.header().replicate() != null;
  }

  /// Returns the task's key in the [IdempotencyIndex], or null if it has none.
  @Nullable String idempotencyKey() {
    return IdempotencyIndex.keyOf(message);
  }

  /// Returns whether the local cluster abandons its source's log with this task, by a force
  /// promotion or for a new initial copy.
  boolean isPromotion() {
    return !isReplicated()
        && body() instanceof Message.AlterReplicateConfig alter
        && alter.abandonsSource();
  }

  TombstoneKeeper.Kind tombstoneKind() {
    if (isReplicated()) {
      return TombstoneKeeper.Kind.REPLICATED;
    }
    return idempotencyKey() == null ? TombstoneKeeper.Kind.PLAIN : TombstoneKeeper.Kind.KEYED;
  }

  boolean isAppended() {
    return copies.stream().allMatch(copy -> copy.appended);
  }

  boolean isAcked() {
    return copies.stream().allMatch(copy -> copy.acked);
  }

  Copy controlCopy() {
    for (Copy copy : copies) {
      if (copy.vchannel.isControlChannel()) {
        return copy;
      }
    }
    throw new IllegalStateException("broadcast " + id() + " has no control channel");
  }

  List<AckedBroadcast.Copy> positions() {
    return positions(copies);
  }

  static List<AckedBroadcast.Copy> positions(List<Copy> copies) {
    List<AckedBroadcast.Copy> positions = new ArrayList<>(copies.size());
    copies.forEach(
        copy -> positions.add(new AckedBroadcast.Copy(copy.vchannel, copy.position, copy.tick)));
    return positions;
  }

  AckedBroadcast toAcked() {
    return new AckedBroadcast(
        id(),
        body(),
        copies.stream()
            .map(copy ->
                new AckedBroadcast.Copy(
                    copy.vchannel, copy.position, copy.tick, message.sourceTimeMs()))
            .toList());
  }

  Message.Broadcast body() {
    return (Message.Broadcast) message.body();
  }
}
