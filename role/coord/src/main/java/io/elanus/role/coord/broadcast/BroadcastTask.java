package io.elanus.role.coord.broadcast;

import io.elanus.base.error.Invariant;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// One broadcast on its way. `message` is the control channel's copy, with the broadcast header
/// that every copy carries.
///
/// | from | to | when |
/// | --- | --- | --- |
/// | PENDING | TOMBSTONE | the callback's change and this state are durable |
/// | REPLICATED | TOMBSTONE | the same, for a broadcast of the primary cluster |
/// | TOMBSTONE | DONE | removed from the catalog |
///
/// Owned by: the broadcaster's loop.
final class BroadcastTask {
  /// Stored numbers never change their meaning.
  enum State {
    /// Persisted by this cluster; holds its keys.
    PENDING(1),
    /// Rebuilt from a replicated message; holds no keys.
    REPLICATED(2),
    /// Its callback ended; kept for idempotent retries.
    TOMBSTONE(3),
    /// Removed.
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

  /// One target's copy. `position` is [io.elanus.base.id.MessageId#NONE] and `tick` zero until
  /// known.
  static final class Copy {
    final VChannel vchannel;
    MessageId position = MessageId.NONE;
    HybridTs tick = HybridTs.ZERO;
    boolean appended;

    /// Its consumer has read it; [#toAcked] says that this, or that nobody needs to, is settled.
    boolean ackReceived;

    boolean acked;

    Copy(VChannel vchannel) {
      this.vchannel = vchannel;
    }
  }

  private final WalMessage message;
  private final BroadcastHeader header;
  private final List<Copy> copies;
  private State state;

  /// When this coordinator began with it, by the monotonic clock.
  long startNanos;

  /// Lock-phase keys; null for replicated tasks.
  ResourceLockTable.@Nullable Request guard;

  /// Held from the start of its callback to the end.
  ResourceLockTable.@Nullable Request callbackKeys;

  /// Its callback in the trace of the request that broadcast it.
  Span callbackSpan = Span.NONE;

  final CompletableFuture<BroadcastResult> done = new CompletableFuture<>();
  int appendAttempts;
  int callbackAttempts;
  boolean queuedForCallback;
  @Nullable Throwable lastError;

  /// Ends without an effect; not stored, for what decided it is.
  boolean ignored;

  /// A task none of whose copies is known.
  BroadcastTask(State state, WalMessage message) {
    this(state, message, headerOf(message).targets().stream().map(Copy::new).toList());
  }

  /// `copies` are in the order of the targets.
  BroadcastTask(State state, WalMessage message, List<Copy> copies) {
    this.state = state;
    this.message = message;
    this.header = headerOf(message);
    this.copies = copies;
  }

  private static BroadcastHeader headerOf(WalMessage message) {
    BroadcastHeader header = message.header().broadcast();
    if (header == null) {
      throw new IllegalArgumentException("a broadcast without a header");
    }
    return header;
  }

  /// The task of another cluster's broadcast, from the first `copy` of it that was seen here.
  static BroadcastTask replicated(WalMessage copy) {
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
            0,
            broadcast,
            null,
            message.properties());
    BroadcastTask task = new BroadcastTask(State.PENDING, new WalMessage(header, message.body()));
    task.guard = guard;
    return task;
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

  /// The only way to change the state.
  void transitionTo(State next) {
    Invariant.check(
        state.canTransitionTo(next), "broadcast %s can't go from %s to %s", id(), state, next);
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

  /// What this cluster appends to `target`.
  WalMessage copyFor(VChannel target) {
    return message.withHeader(message.header().withVChannel(target).withReplicate(null));
  }

  /// Whether another cluster made the broadcast.
  boolean isReplicated() {
    return message.header().replicate() != null;
  }

  /// Its key in the [IdempotencyIndex], null without one.
  @Nullable String idempotencyKey() {
    return IdempotencyIndex.keyOf(message);
  }

  /// Whether it makes this cluster primary without the one that was.
  boolean isPromotion() {
    return !isReplicated()
        && body() instanceof Message.AlterReplicateConfig alter
        && alter.forcePromote();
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
    return new AckedBroadcast(id(), body(), positions());
  }

  Message.Broadcast body() {
    return (Message.Broadcast) message.body();
  }
}
