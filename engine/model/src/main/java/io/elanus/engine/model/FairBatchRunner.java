package io.elanus.engine.model;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Tasks;
import io.elanus.base.work.FairPool;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Function;

/// Runs the inputs of one request on a pool in small batches. After each batch the task rejoins the
/// end of the queue, so a large request cannot starve the others.
///
/// Thread-safe.
final class FairBatchRunner<T> {
  private static final int BATCH_SIZE = 8;

  private final FairPool pool;
  private final Object key;
  private final List<String> texts;
  private final Function<List<String>, List<T>> work;

  /// The results by batch index. `next` is the next batch to claim, and `remaining` counts the
  /// unfinished ones.
  private final AtomicReferenceArray<List<T>> results;

  private final AtomicInteger next = new AtomicInteger();
  private final AtomicInteger remaining;
  private final CompletableFuture<List<T>> done = new CompletableFuture<>();

  FairBatchRunner(
      FairPool pool, Object key, List<String> texts, Function<List<String>, List<T>> work) {
    this.pool = pool;
    this.key = key;
    this.texts = texts;
    this.work = work;
    int batchCount = (texts.size() + BATCH_SIZE - 1) / BATCH_SIZE;
    this.results = new AtomicReferenceArray<>(batchCount);
    this.remaining = new AtomicInteger(batchCount);
  }

  /// Starts the work. The future yields all results in input order, or the first failure.
  CompletableFuture<List<T>> start() {
    if (texts.isEmpty()) {
      return CompletableFuture.completedFuture(List.of());
    }
    int parallelism = Math.min(pool.threads(), results.length());
    for (int i = 0; i < parallelism; i++) {
      schedule();
    }
    return done;
  }

  /// Fails the request unless it has completed. The results of running batches are discarded.
  void fail(Throwable cause) {
    done.completeExceptionally(cause);
  }

  private void schedule() {
    Tasks.executeOrFail(
        task -> pool.execute(key, Cancellation.NONE, task), this::runNextBatch, this::fail);
  }

  private void runNextBatch() {
    int batch = next.getAndIncrement();
    if (batch >= results.length() || done.isDone()) {
      return;
    }
    try {
      int from = batch * BATCH_SIZE;
      results.set(
          batch, work.apply(texts.subList(from, Math.min(texts.size(), from + BATCH_SIZE))));
    } catch (RuntimeException | Error e) {
      fail(e);
      return;
    }
    if (remaining.decrementAndGet() == 0) {
      List<T> all = new ArrayList<>(texts.size());
      for (int i = 0; i < results.length(); i++) {
        all.addAll(results.get(i));
      }
      done.complete(all);
    } else {
      schedule();
    }
  }
}
