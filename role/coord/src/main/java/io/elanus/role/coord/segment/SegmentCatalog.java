package io.elanus.role.coord.segment;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.work.Shares;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.Done;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Collections;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The metadata of all flushed segments, delta logs and checkpoints, held in memory and written
/// through to the metadata store.
///
/// Changes to one collection are serialized: each sees the durable result of the previous one.
/// Changes to different collections run concurrently and share the store's fsyncs.
///
/// Confined to the coordinator's data loop.
public final class SegmentCatalog {
  private static final Logger log = LoggerFactory.getLogger(SegmentCatalog.class);
  private static final ExponentialBackoff COMMIT_BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofSeconds(10));

  private final FencedStore store;
  private final Invariants invariants;
  private final DataLoop loop;
  private final TreeMap<CollectionId, CollectionSegments> collections = new TreeMap<>();

  /// The waiting changes by collection. An entry, even an empty one, means that a change is
  /// running.
  private final TreeMap<CollectionId, Queue<Runnable>> queues = new TreeMap<>();

  private final Shares storedBytes = new Shares();
  private final AtomicLong storedRows = new AtomicLong();
  private final AtomicLong deletedRows = new AtomicLong();
  private volatile Consumer<CollectionId> onFull = _ -> {};
  private volatile boolean isOpen;

  public SegmentCatalog(FencedStore store, DataLoop loop) {
    this.store = store;
    this.invariants = store.invariants();
    this.loop = loop;
  }

  /// Calls `listener` after each change that leaves a collection [full][#isFull]. Thread-safe.
  public void onFull(Consumer<CollectionId> listener) {
    onFull = listener;
  }

  /// Returns whether the limit on stored metadata leaves no room for more records of a collection.
  public boolean isFull(CollectionId id) {
    return store.budget().segmentDenial(id) != null;
  }

  /// Loads all records from the metadata store. The future completes on the loop.
  public CompletableFuture<Void> open() {
    CompletableFuture<Void> segments =
        read(SegmentChange.SEGMENTS, SegmentRecord.class, CollectionSegments::put);
    CompletableFuture<Void> deltas =
        read(SegmentChange.DELTAS, DeltaLogMeta.class, CollectionSegments::put);
    CompletableFuture<Void> checkpoints =
        read(SegmentChange.CHECKPOINTS, ChannelCheckpoint.class, CollectionSegments::put);
    return CompletableFuture.allOf(segments, deltas, checkpoints).thenRun(() -> isOpen = true);
  }

  private <T> CompletableFuture<Void> read(
      String prefix, Class<T> type, BiConsumer<CollectionSegments, T> loader) {
    return store
        .prefix(prefix)
        .thenCompose(range ->
            loop.run(() -> {
              for (KeyValue entry : range.entries()) {
                T value = WireJson.read(entry.value(), type);
                update(collectionOf(prefix, entry.key()), state -> loader.accept(state, value));
              }
            }));
  }

  private static CollectionId collectionOf(String prefix, String key) {
    int end = key.indexOf('/', prefix.length());
    return new CollectionId(Long.parseLong(key.substring(prefix.length(), end)));
  }

  private CollectionSegments update(CollectionId id, Consumer<CollectionSegments> update) {
    CollectionSegments state = collections.computeIfAbsent(id, CollectionSegments::new);
    long storedBefore = state.storedRows();
    long deletedBefore = state.deletedRows();
    long bytesBefore = state.storedBytes();
    update.accept(state);
    storedBytes.add(id, state.storedBytes() - bytesBefore);
    storedRows.addAndGet(state.storedRows() - storedBefore);
    deletedRows.addAndGet(state.deletedRows() - deletedBefore);
    return state;
  }

  /// Returns the size of the segments of a collection that have not been deleted yet. Thread-safe.
  public long storedBytes(CollectionId id) {
    return storedBytes.of(id);
  }

  /// Returns the number of rows in the files of all live segments. Thread-safe.
  public long storedRows() {
    return storedRows.get();
  }

  /// Returns how many of the [#storedRows] are known to be deleted. Thread-safe.
  public long deletedRows() {
    return deletedRows.get();
  }

  /// Returns the collection's state, which is empty if it has no records. Do not keep it beyond the
  /// current task.
  public CollectionSegments of(CollectionId id) {
    CollectionSegments state = collections.get(id);
    return state == null ? new CollectionSegments(id) : state;
  }

  /// Returns the number of a collection's segment records, in any state.
  public int recordCount(CollectionId id) {
    return of(id).records().size();
  }

  /// Returns a read-only view of the collections that have records, including dropped ones.
  public Collection<CollectionSegments> all() {
    return Collections.unmodifiableCollection(collections.values());
  }

  /// Returns whether a change is queued or being written.
  public boolean isChanging() {
    return !queues.isEmpty();
  }

  /// Queues an atomic change to a collection.
  ///
  /// @param mutation runs on the loop once all earlier changes to the collection are durable, and
  ///   adds its writes to the [SegmentChange]. An empty change is not written.
  /// @return the mutation's result, once the change is durable and applied in memory. Fails with
  ///   the [DbException] of the mutation or of the store.
  public <T> CompletableFuture<T> change(
      CollectionId collection, BiFunction<CollectionSegments, SegmentChange, T> mutation) {
    CompletableFuture<T> response = new CompletableFuture<>();
    @Nullable Queue<Runnable> queue = queues.get(collection);
    if (queue != null) {
      queue.add(() -> run(collection, mutation, response));
      return response;
    }
    queues.put(collection, new ArrayDeque<>());
    run(collection, mutation, response);
    return response;
  }

  /// Like [#change], and runs `then` in a later task of the loop if `mutation` returned true.
  public CompletableFuture<Done> changeThen(
      CollectionId collection,
      BiFunction<CollectionSegments, SegmentChange, Boolean> mutation,
      Runnable then) {
    CompletableFuture<Boolean> committed = change(collection, mutation);
    loop.finish(
        committed,
        (hasChanged, error) -> {
          if (error == null && hasChanged) {
            then.run();
          }
        });
    return committed.thenApply(_ -> Done.INSTANCE);
  }

  private <T> void run(
      CollectionId collection,
      BiFunction<CollectionSegments, SegmentChange, T> mutation,
      CompletableFuture<T> response) {
    SegmentChange change = new SegmentChange(collection);
    T result;
    try {
      result = mutation.apply(of(collection), change);
    } catch (DbException e) {
      runNext(collection);
      response.completeExceptionally(e);
      return;
    }
    if (change.isEmpty()) {
      runNext(collection);
      response.complete(result);
      return;
    }
    // A mutation takes a record that it does not find for one that does not exist.
    invariants.check(
        isOpen, "the segments of collection %s change before they are loaded", collection);
    change.check(of(collection), invariants);
    loop.finish(
        loop.scheduler().retry(() -> store.commit(change.txn()), this::onCommitFailed),
        (_, error) -> {
          if (error != null) {
            runNext(collection);
            response.completeExceptionally(error);
            return;
          }
          CollectionSegments state = update(collection, change::applyTo);
          if (state.isEmpty()) {
            collections.remove(collection);
          } else if (isFull(collection)) {
            onFull.accept(collection);
          }
          runNext(collection);
          response.complete(result);
        });
  }

  /// Retries a write until its outcome is known. If a write that was applied were treated as
  /// failed, later changes would contradict the state that a restart reads.
  private @Nullable Duration onCommitFailed(Throwable cause, int retries) {
    // IO_FAILED leaves the outcome unknown, and no later error can settle it.
    if (store.isDeposed()
        || (retries == 0 && Futures.errorOf(cause).code() != ErrorCode.IO_FAILED)) {
      return null;
    }
    if (RetryPolicy.isWorthLogging(retries + 1)) {
      log.atWarn()
          .addKeyValue("attempt", retries + 1)
          .setCause(cause)
          .log("outcome of segment metadata write is unknown; retrying");
    }
    return COMMIT_BACKOFF.delay(retries);
  }

  private void runNext(CollectionId collection) {
    Runnable next = Objects.requireNonNull(queues.get(collection)).poll();
    if (next == null) {
      queues.remove(collection);
    } else {
      // Post instead of recursing, so that many empty changes cannot overflow the stack.
      loop.post(next);
    }
  }
}
