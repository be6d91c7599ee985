package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationResponse.ChannelLog;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.ReadLog;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/// Streams all PChannels to a secondary from its checkpoints until the first error.
///
/// Writes flow independently on each channel. A broadcast waits until the secondary has confirmed
/// everything that preceded it on all channels (rule X-02). The secondary's catalog is thus always
/// one that the primary had, and an alias never points to a collection whose rows are still in
/// transit. This cannot deadlock, because the unconfirmed entry with the lowest tick never waits.
///
/// Confined to the replication loop.
final class LogSession {
  private static final int LARGE_READS = 4;

  /// The link that owns a session.
  interface Owner {
    /// Returns whether the link is ready for the secondary to receive a broadcast's `copy`.
    boolean admits(LogEntry copy);

    void onSent(long bytes);

    /// The message that ends the link has been confirmed on all channels.
    void onDrained();

    void onFailed(DbException error);

    /// The secondary's checkpoints do not belong to this cluster's log.
    void onDiverged(String reason);
  }

  /// The secondary and the `epoch` in which it follows this cluster.
  record Destination(String id, PeerClient peer, ChannelMapping mapping, long epoch) {}

  private final ReplicationDeps deps;
  private final CallContext caller = Link.newActivity();
  private final Destination destination;
  private final Owner owner;
  private final List<ChannelSender> senders = new ArrayList<>();
  private HybridTs latestTickRead = HybridTs.ZERO;
  private int freeSlots = LARGE_READS;

  /// The sender that is stepped first. It rotates so that every channel gets a slot.
  private int first;

  LogSession(ReplicationDeps deps, Destination destination, Owner owner) {
    this.deps = deps;

    this.destination = destination;
    this.owner = owner;
  }

  /// Starts sending each of `logs` whose channel in `remote` follows this cluster.
  void start(List<LogFollower> logs, List<ChannelLog> remote) {
    for (int i = 0; i < logs.size(); i++) {
      ReplicateCheckpoint checkpoint = remote.get(i).log().checkpoint();
      boolean follows =
          checkpoint != null && checkpoint.follows(deps.clusterId(), destination.epoch());
      senders.add(
          new ChannelSender(
              this, logs.get(i), checkpoint != null && follows ? checkpoint.tick() : null));
    }
    senders.forEach(ChannelSender::start);
  }

  void close() {
    Link.cancel(caller);
  }

  /// Makes a call that fails once the session is closed.
  <T> CompletableFuture<T> call(
      Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    return deps.call(caller, timeout, call);
  }

  private boolean isOpen() {
    return !caller.cancellation().isCancelled();
  }

  /// Returns whether every checkpoint of the secondary has been found in the log.
  boolean isResumed() {
    return senders.stream().allMatch(ChannelSender::hasFoundCheckpoint);
  }

  /// Lets every sender continue that can.
  void step() {
    for (int i = 0; i < senders.size() && isOpen(); i++) {
      senders.get((first + i) % senders.size()).step();
    }
    if (isOpen() && senders.stream().allMatch(ChannelSender::isFinished)) {
      owner.onDrained();
    }
  }

  /// Passes the result of a call to `next` and steps the senders, or ends the session on an error.
  <T> void then(CompletableFuture<T> call, Consumer<T> next) {
    Futures.onComplete(
        call.thenAccept(value -> {
          next.accept(value);
          step();
        }),
        (_, failure) -> {
          if (failure != null && isOpen()) {
            owner.onFailed(Futures.errorOf(failure));
          }
        });
  }

  void diverged(String reason) {
    if (isOpen()) {
      owner.onDiverged(reason);
    }
  }

  boolean acquireSlot() {
    if (freeSlots == 0) {
      return false;
    }
    freeSlots--;
    return true;
  }

  void releaseSlot(ChannelSender holder) {
    freeSlots++;
    first = senders.indexOf(holder) + 1;
  }

  HybridTs latestTickRead() {
    return latestTickRead;
  }

  CompletableFuture<LogBatch> read(ReadLog request) {
    return deps.call(caller, context -> deps.wal().readLog(context, request))
        .thenApply(batch -> {
          if (!batch.entries().isEmpty()) {
            latestTickRead = HybridTs.max(latestTickRead, batch.entries().getLast().tick());
          }
          return batch;
        });
  }

  boolean maySend(ChannelSender sender, LogEntry entry) {
    if (!isResumed()) {
      return false;
    }
    if (entry.head().header().broadcast() == null) {
      return true;
    }
    boolean ordered = true;
    for (ChannelSender other : senders) {
      // Asks every channel, so that their refreshes overlap.
      ordered &= other.equals(sender) || other.hasConfirmedAllBefore(entry);
    }
    return ordered && owner.admits(entry);
  }

  /// Returns whether `entry` is a topology change after which the secondary follows another
  /// cluster.
  boolean endsLink(LogEntry entry) {
    return entry.head().body() instanceof Message.AlterReplicateConfig alter
        && !deps.clusterId().equals(alter.after().sourceOf(destination.id()));
  }

  /// Sends consecutive entries of `pchannel` that follow the one with the tick `previous`.
  CompletableFuture<?> send(PChannel pchannel, List<LogEntry> entries, HybridTs previous) {
    List<LogEntry> mapped = new ArrayList<>(entries.size());
    HybridTs before = previous;
    for (LogEntry entry : entries) {
      mapped.add(destination.mapping().map(entry, deps.clusterId(), destination.epoch(), before));
      before = entry.tick();
    }
    long bytes = entries.stream().mapToLong(LogEntry::sizeBytes).sum();
    Replicate request =
        new Replicate(new ReplicateEntries(destination.mapping().map(pchannel), mapped));
    return deps.call(
            caller,
            ReplicationDeps.timeoutFor(LARGE_READS * bytes),
            context -> destination.peer().send(context, request))
        .thenRun(() -> owner.onSent(bytes));
  }
}
