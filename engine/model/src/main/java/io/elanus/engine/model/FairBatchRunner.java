package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.WorkPool;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Function;

/// The texts of one request on their way through a pool, a few at a time on each of its threads:
/// before the next ones, whoever else waits has a turn.
///
/// Thread-safe.
final class FairBatchRunner<T> {
  private static final int PART = 8;

  private final WorkPool pool;
  private final List<String> texts;
  private final Function<List<String>, List<T>> work;
  private final AtomicReferenceArray<List<T>> results;
  private final AtomicInteger next = new AtomicInteger();
  private final AtomicInteger left;
  private final CompletableFuture<List<T>> done = new CompletableFuture<>();

  FairBatchRunner(WorkPool pool, List<String> texts, Function<List<String>, List<T>> work) {
    this.pool = pool;
    this.texts = texts;
    this.work = work;
    int parts = (texts.size() + PART - 1) / PART;
    this.results = new AtomicReferenceArray<>(parts);
    this.left = new AtomicInteger(parts);
  }

  /// The results of all texts, in their order, or the first failure.
  CompletableFuture<List<T>> start() {
    if (texts.isEmpty()) {
      return CompletableFuture.completedFuture(List.of());
    }
    int lanes = Math.min(pool.threads(), results.length());
    for (int i = 0; i < lanes; i++) {
      queue();
    }
    return done;
  }

  /// Ends the request, unless it has ended; what runs is thrown away.
  void fail(Throwable why) {
    done.completeExceptionally(why);
  }

  private void queue() {
    try {
      pool.execute(this::turn);
    } catch (RejectedExecutionException e) {
      fail(DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(e));
    }
  }

  private void turn() {
    int part = next.getAndIncrement();
    if (part >= results.length() || done.isDone()) {
      return;
    }
    try {
      int from = part * PART;
      results.set(part, work.apply(texts.subList(from, Math.min(texts.size(), from + PART))));
    } catch (RuntimeException | Error e) {
      fail(e);
      return;
    }
    if (left.decrementAndGet() == 0) {
      List<T> all = new ArrayList<>(texts.size());
      for (int i = 0; i < results.length(); i++) {
        all.addAll(results.get(i));
      }
      done.complete(all);
    } else {
      queue();
    }
  }
}
