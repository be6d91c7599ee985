package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.error.Invariant;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a copy of the metadata of a cluster in its object store, from which [MetadataRecovery]
/// restores it (rule S-09). It uploads only on request, and concurrent requests share an object.
/// After a failure it begins a new [CheckpointChain].
///
/// It also polls the object store, to answer the challenge of a recovery and to notice that its
/// checkpoint has been deleted, as by a cluster that was recovered while this one was cut off. Once
/// an hour, it reads the whole checkpoint, and replaces it if it is damaged.
///
/// Thread-safe: the state is confined to an event loop of its own.
final class MetadataCheckpointer implements AutoCloseable {
  static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

  private static final Logger log = LoggerFactory.getLogger(MetadataCheckpointer.class);
  private static final long POLLS_PER_VERIFICATION = Duration.ofHours(1).dividedBy(POLL_INTERVAL);
  private static final int MAILBOX_CAPACITY = 1 << 20;
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofSeconds(1));

  private enum State {
    /// No request is waiting.
    IDLE,
    /// An object is being written, or will be after a backoff.
    WRITING,
    CLOSED
  }

  private final MetaStore meta;
  private final CheckpointObjects objects;
  private final Threads threads;
  private final Runnable onChallenged;
  private final Runnable onDamaged;
  private final Consumer<Throwable> onMismatch;
  private final Loop loop;
  private final Scheduler scheduler;
  private final Executor blocking;
  private final Duty writes;
  private final Duty polls;
  private final Duty deletions;

  /// The requests, oldest first.
  private final ArrayDeque<CompletableFuture<Void>> waiting = new ArrayDeque<>();

  private State state = State.IDLE;
  private @Nullable CheckpointChain chain;

  /// The first object of the latest checkpoint that this has completed.
  private long firstNeeded;

  private int failures;
  private long pollsUntilVerification = POLLS_PER_VERIFICATION;
  private Timers.Cancellable pollTimer = () -> {};

  /// Creates a checkpointer that does nothing until the first request.
  ///
  /// @param onChallenged runs after a challenge has been answered, which makes its recovery fail
  /// @param onDamaged runs when the checkpoint has disappeared or is damaged
  /// @param onMismatch receives the error if the metadata is older than the checkpoint
  MetadataCheckpointer(
      MetaStore meta,
      ObjectStore objects,
      Threads threads,
      Runnable onChallenged,
      Runnable onDamaged,
      Consumer<Throwable> onMismatch) {
    this.meta = meta;
    this.objects = new CheckpointObjects(objects);
    this.threads = threads;

    this.onChallenged = onChallenged;
    this.onDamaged = onDamaged;
    this.onMismatch = onMismatch;
    this.loop = threads.loop("store/checkpoint", MAILBOX_CAPACITY);
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.blocking = threads.blocking("store/poll");
    this.writes = new Duty(Duty.Kind.METADATA_CHECKPOINT, threads.clock());
    this.polls = new Duty(Duty.Kind.CHECKPOINT_VERIFICATION, threads.clock());
    this.deletions = new Duty(Duty.Kind.GARBAGE_COLLECTION, threads.clock());
  }

  List<Duty> duties() {
    return List.of(writes, polls, deletions);
  }

  /// Returns a future that completes when the checkpoint has every change that was committed before
  /// this call. It waits for as long as a store is down, and fails once this is closed.
  CompletableFuture<Void> checkpoint() {
    return loop.submit(this::enqueue, MetadataCheckpointer::closedError);
  }

  private static DbException closedError() {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "coordinator is closed");
  }

  private CompletableFuture<Void> enqueue() {
    if (state == State.CLOSED) {
      return CompletableFuture.failedFuture(closedError());
    }
    CompletableFuture<Void> request = new CompletableFuture<>();
    waiting.add(request);
    if (state == State.IDLE) {
      state = State.WRITING;
      write();
    }
    return request;
  }

  private void write() {
    if (state == State.CLOSED) {
      return;
    }
    int covered = waiting.size();
    CheckpointChain current =
        chain == null
            ? new CheckpointChain(meta, objects, threads, loop, this::deleteBefore)
            : chain;
    CompletableFuture<Void> written =
        chain == null
            ? current.open().thenComposeAsync(_ -> current.writeNext(), loop)
            : current.writeNext();
    chain = current;
    writes.begin(this);
    Futures.onComplete(
        written,
        (_, failure) -> {
          // A chain that keeps failing after its first pages never yields a checkpoint.
          if (failure != null || current.checkpoint().isPresent()) {
            writes.end(this, failure);
          } else {
            writes.progress(this);
          }
          if (state != State.CLOSED && failure == null) {
            onWritten(current, covered);
          } else if (state != State.CLOSED) {
            onFailure(Futures.errorOf(failure));
          }
        },
        loop.unlessClosed());
  }

  private void onWritten(CheckpointChain current, int covered) {
    Invariant.check(state == State.WRITING, "an object was written in the state %s", state);
    failures = 0;
    if (current.checkpoint().isPresent()) {

      for (int i = 0; i < covered; i++) {
        waiting.remove().complete(null);
      }
    }
    if (waiting.isEmpty() && !current.isScanning()) {
      state = State.IDLE;
    } else {
      write();
    }
  }

  private void onFailure(DbException error) {
    endChain();
    if (error.reason() == ErrorReason.STORE_MISMATCH) {
      stop(error);
      onMismatch.accept(error);
      return;
    }
    if (RetryPolicy.isWorthLogging(++failures)) {
      log.atWarn().log("failed to write the metadata checkpoint, retrying: {}", error.getMessage());
    }
    scheduler.schedule(BACKOFF.delay(failures - 1), this::write);
  }

  /// Retries until it succeeds, or until a later call takes over.
  private void deleteBefore(long first) {
    firstNeeded = first;
    Futures.detach(
        "deleting old metadata checkpoints",
        scheduler.retryWhile(
            () -> state != State.CLOSED && firstNeeded == first,
            () ->
                deletions.track(
                    this, CompletableFuture.runAsync(() -> objects.deleteBefore(first), blocking)),
            (_, _) -> POLL_INTERVAL));
  }

  private void endChain() {
    if (chain != null) {
      chain.close();
      chain = null;
    }
  }

  /// Starts to poll the object store.
  void startPolling() {
    Tasks.tryExecute(loop, this::pollLater);
  }

  private void pollLater() {
    if (state != State.CLOSED) {
      pollTimer = scheduler.schedule(POLL_INTERVAL, this::poll);
    }
  }

  /// Lets the next poll read the whole checkpoint.
  void verifySoon() {
    Tasks.tryExecute(loop, () -> pollsUntilVerification = 0);
  }

  private void poll() {
    CheckpointChain polled = chain;
    Optional<CheckpointObjects.Name> latest =
        polled == null ? Optional.empty() : polled.checkpoint();
    boolean verifies = pollsUntilVerification-- <= 0;
    if (verifies) {
      pollsUntilVerification = POLLS_PER_VERIFICATION;
    }
    polls.begin(this);
    Futures.onComplete(
        CompletableFuture.runAsync(this::answerChallenge, blocking)
            .thenRunAsync(
                () -> latest.ifPresent(verifies ? objects::verify : objects::requireExists),
                blocking),
        (_, failure) -> {
          polls.end(this, failure);
          if (verifies
              && failure != null
              && Futures.errorOf(failure).code() != ErrorCode.DATA_INTEGRITY) {
            pollsUntilVerification = 0;
          }
          if (failure != null && polled != null && polled.equals(chain) && latest.isPresent()) {
            onUnreadable(polled, latest.get(), Futures.errorOf(failure));
          }
          pollLater();
        },
        loop.unlessClosed());
  }

  private void answerChallenge() {
    if (objects.objects().exists(CheckpointObjects.CHALLENGE)
        && objects.objects().delete(CheckpointObjects.CHALLENGE)) {
      onChallenged.run();
    }
  }

  private void onUnreadable(
      CheckpointChain polled, CheckpointObjects.Name name, DbException error) {
    // A scan that has completed meanwhile deletes the earlier objects.
    boolean isNeeded = polled.checkpoint().orElseThrow().first() == name.first();
    if (isNeeded && error.code() == ErrorCode.DATA_INTEGRITY) {
      log.atWarn()
          .addKeyValue("object", name.key())
          .log("the metadata checkpoint is missing or damaged, and is written again");
      polled.close();
      onDamaged.run();
    }
  }

  private void stop(DbException reason) {
    state = State.CLOSED;
    pollTimer.cancel();
    endChain();
    while (!waiting.isEmpty()) {
      waiting.remove().completeExceptionally(reason);
    }
  }

  /// Fails the waiting requests. Idempotent.
  @Override
  public void close() {
    loop.closeAfter(() -> stop(closedError()));
  }
}
