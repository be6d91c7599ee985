package io.elanus.role.query.delegator;

import io.elanus.base.error.DbException;
import io.elanus.base.error.Invariant;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.base.time.Timers;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.role.query.delegator.DeleteBuffer.Chunk;
import io.elanus.role.query.delegator.DeleteBuffer.Entry;
import io.elanus.wire.service.Done;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Applies a shard's deletes to its segments. Event loops share a few threads, so all but small
/// amounts of that work run on a worker pool.
///
/// Confined to the delegator's event loop, on which the callbacks run. None runs after [#close].
final class DeleteApplier {
  /// The largest number of key lookups, keys times segments, that a batch may take on the loop.
  private static final long MAX_LOOKUPS_ON_LOOP = 4096;

  /// The largest number of rows of one segment that it may delete there. Inserts can repeat a key.
  private static final int MAX_ROWS_ON_LOOP = 4096;

  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  /// Whether the files of sealed segments are cached, so that a delete may have to download them.
  private final boolean isCached;

  private final Loop loop;
  private final Timers timers;
  private final Executor workers;
  private final DeleteForwarder forwarder;
  private volatile boolean closed;

  DeleteApplier(Loop loop, DelegatorDeps deps, Executor workers, DeleteForwarder forwarder) {
    this.loop = loop;
    this.timers = deps.threads().timers();
    this.isCached = deps.nodes().isRemote();
    this.workers = workers;
    this.forwarder = forwarder;
  }

  /// Applies deletes to local segments at once if they are few, and returns whether it did.
  boolean tryApplyNow(List<Entry> deletes, List<ShardSegment> segments) {
    long keys = deletes.stream().mapToLong(delete -> delete.keys().size()).sum();
    if (keys * segments.size() > MAX_LOOKUPS_ON_LOOP
        || (isCached && !segments.stream().allMatch(ShardSegment::isGrowing))
        || deletes.stream().anyMatch(delete -> hasManyVersions(delete, segments))) {
      return false;
    }
    apply(deletes, segments);
    return true;
  }

  private static boolean hasManyVersions(Entry delete, List<ShardSegment> segments) {
    HashedKeys keys = new HashedKeys(delete.keys());
    return segments.stream()
        .anyMatch(each -> each.segment().mayDeleteMoreThan(MAX_ROWS_ON_LOOP, keys));
  }

  /// Applies deletes to local segments on a worker. A growing segment has one writer at a time, so
  /// the caller must not write to it until a callback has run.
  void applyInBackground(
      List<Entry> deletes,
      List<ShardSegment> segments,
      Runnable onApplied,
      Consumer<Throwable> onFailure) {
    submit(() -> deletes, segments, _ -> onApplied.run(), onFailure);
  }

  /// Applies buffered deletes to the copies that join a view, one chunk at a time. The buffer must
  /// not be trimmed until a callback has run.
  void replay(
      Iterator<Chunk> chunks,
      SealedSegmentSet.Copies joining,
      Runnable onApplied,
      Consumer<Throwable> onFailure) {
    if (!chunks.hasNext()) {
      onApplied.run();
      return;
    }
    // The worker gets a copy, because closing the shard frees the buffer.
    submit(
        chunks.next().copy()::decode,
        joining.local().stream().map(ShardSegment::of).toList(),
        deletes -> {
          List<CompletableFuture<Done>> acks = new ArrayList<>();
          joining
              .remote()
              .forEach((node, segments) ->
                  deletes.forEach(
                      delete -> acks.add(forwarder.send(node, delete.toRequest(segments)))));
          Futures.onSuccess(
              Futures.allOf(acks),
              _ -> onLoop(() -> replay(chunks, joining, onApplied, onFailure)));
        },
        onFailure);
  }

  private void submit(
      Supplier<List<Entry>> source,
      List<ShardSegment> segments,
      Consumer<List<Entry>> onApplied,
      Consumer<Throwable> onFailure) {
    // The segments may leave the view while the worker uses them.
    for (ShardSegment segment : segments) {
      Invariant.check(segment.segment().retain(), "segment %s is freed", segment.id());
    }
    CompletableFuture<List<Entry>> applied = new CompletableFuture<>();
    Futures.onComplete(
        applied,
        (deletes, failure) -> {
          segments.forEach(segment -> segment.segment().release());
          onLoop(
              failure == null ? () -> onApplied.accept(deletes) : () -> onFailure.accept(failure));
        });
    attempt(source, segments, applied);
  }

  /// Repeats the deletes, which are idempotent, until a damaged cache file has been replaced.
  private void attempt(
      Supplier<List<Entry>> source,
      List<ShardSegment> segments,
      CompletableFuture<List<Entry>> applied) {
    Runnable task =
        () -> {
          try {
            List<Entry> deletes = source.get();
            apply(deletes, segments);
            applied.complete(deletes);
          } catch (RuntimeException | InternalError e) {
            if (isCached && e instanceof DbException error && error.isRetriable()) {
              timers.after(RETRY_DELAY, Runnable::run, () -> attempt(source, segments, applied));
            } else {
              applied.completeExceptionally(e);
            }
          }
        };
    Tasks.executeOrFail(workers, task, applied::completeExceptionally);
  }

  private void apply(List<Entry> deletes, List<ShardSegment> segments) {
    for (Entry delete : deletes) {
      long[] ticks = delete.ticks();
      HashedKeys keys = new HashedKeys(delete.keys());
      for (ShardSegment segment : segments) {
        if (closed) {
          return;
        }
        if (delete.appliesTo(segment.partition())) {
          segment.segment().applyDeletes(keys, ticks);
        }
      }
    }
  }

  private void onLoop(Runnable callback) {
    loop.post(
        () -> {
          if (!closed) {
            callback.run();
          }
        },
        timers);
  }

  /// Stops the work in progress.
  void close() {
    closed = true;
  }
}
