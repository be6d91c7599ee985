package io.elanus.engine.model;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Tasks;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Function;
import java.util.stream.IntStream;

/// Runs the inputs of one request on a pool in small batches. After each batch the task rejoins the
/// end of the queue, so a large request cannot starve the others. A batch has texts of similar
/// length, because a model pads them to the longest.
///
/// Thread-safe.
final class FairBatchRunner<T> {
  private static final int BATCH_SIZE = 8;

  private final FairPool pool;
  private final FairKey key;
  private final Cancellation cancellation;
  private final List<String> texts;
  private final Function<List<String>, List<T>> work;

  /// The indexes of the texts by ascending length.
  private final List<Integer> order;

  /// The results by text index. `next` is the next batch to claim, and `remaining` counts the
  /// unfinished ones.
  private final AtomicReferenceArray<T> results;

  private final AtomicInteger next = new AtomicInteger();
  private final AtomicInteger remaining;
  private final CompletableFuture<List<T>> done = new CompletableFuture<>();

  FairBatchRunner(
      FairPool pool,
      FairKey key,
      Cancellation cancellation,
      List<String> texts,
      Function<List<String>, List<T>> work) {
    this.pool = pool;
    this.key = key;
    this.cancellation = cancellation;
    this.texts = texts;
    this.work = work;
    this.order =
        IntStream.range(0, texts.size())
            .boxed()
            .sorted(Comparator.comparingInt(index -> texts.get(index).length()))
            .toList();
    this.results = new AtomicReferenceArray<>(texts.size());
    this.remaining = new AtomicInteger(Math.ceilDiv(texts.size(), BATCH_SIZE));
  }

  /// Starts the work. The future yields all results in input order, or the first failure.
  CompletableFuture<List<T>> start() {
    if (texts.isEmpty()) {
      return CompletableFuture.completedFuture(List.of());
    }
    int parallelism = Math.min(pool.threads(), remaining.get());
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
        task -> pool.execute(key, cancellation, task), this::runNextBatch, this::fail);
  }

  private void runNextBatch() {
    int from = BATCH_SIZE * next.getAndIncrement();
    if (from >= texts.size() || done.isDone()) {
      return;
    }
    try {
      cancellation.check();
      List<Integer> batch = order.subList(from, Math.min(texts.size(), from + BATCH_SIZE));
      List<T> outputs = work.apply(batch.stream().map(texts::get).toList());
      for (int i = 0; i < batch.size(); i++) {
        results.set(batch.get(i), outputs.get(i));
      }
    } catch (RuntimeException | Error e) {
      fail(e);
      return;
    }
    if (remaining.decrementAndGet() == 0) {
      done.complete(IntStream.range(0, texts.size()).mapToObj(results::get).toList());
    } else {
      schedule();
    }
  }
}
