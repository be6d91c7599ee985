package io.elanus.engine.storage.cache;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.DiskWait;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Sends the requests of a [BlockCache] to the object store in parallel, and bounds the waits for
/// them.
///
/// Thread-safe.
final class Fetcher implements AutoCloseable {
  private static final int THREADS = 128;
  private static final int MAX_QUEUED = 16_384;

  final LongAdder requests = new LongAdder();
  final LongAdder readRequests = new LongAdder();
  final LongAdder warmupRequests = new LongAdder();
  final LongAdder fetchedBytes = new LongAdder();
  final LongAdder warmupBytes = new LongAdder();
  final LongAdder misses = new LongAdder();
  final LongAdder failures = new LongAdder();

  private final ObjectStore store;
  private final Duration timeout;
  private final Clock clock;
  private final WorkPool pool;
  private final Semaphore waiters = new Semaphore(BlockCache.MAX_WAITING_THREADS);

  Fetcher(ObjectStore store, Duration timeout, Threads threads) {
    this.store = store;
    this.timeout = timeout;
    this.clock = threads.clock();
    this.pool = threads.pool("cache/fetch", THREADS, MAX_QUEUED);
  }

  static DbException failure(String key, String reason) {
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED, "reading object " + key + ": " + reason)
        .asRetriable();
  }

  void read(String key, long offset, MemorySegment target) {
    requests.increment();
    store.readInto(key, offset, target);
    fetchedBytes.add(target.byteSize());
  }

  byte[] get(String key) {
    requests.increment();
    byte[] bytes = store.get(key);
    fetchedBytes.add(bytes.length);
    return bytes;
  }

  /// Starts a request on the pool.
  <T> CompletableFuture<T> start(String key, Supplier<T> request) {
    CompletableFuture<T> result = new CompletableFuture<>();
    submit(
        key,
        () -> result.complete(request.get()),
        error -> {
          if (error != null) {
            result.completeExceptionally(error);
          }
        });
    return result;
  }

  /// Returns the result of a request, or fails after the timeout.
  <T> T join(String key, CompletableFuture<T> request) {
    await(key, List.of(request), Cancellation.NONE);
    return request.join();
  }

  long size(String key) {
    requests.increment();
    return store.size(key).orElseThrow(() -> ObjectKeys.notFound(key));
  }

  /// Runs `work` on the pool, and passes its failure or null to `onDone` in any case.
  void submit(String key, Runnable work, Consumer<@Nullable Throwable> onDone) {
    Deadline deadline = Deadline.after(clock, timeout);
    Runnable request =
        () -> {
          Throwable error = null;
          try {
            // Requests that piled up during an outage must not delay those that follow it.
            if (deadline.hasPassed(clock)) {
              throw timedOut(key);
            }
            work.run();
          } catch (RuntimeException | Error e) {
            error = e;
          }
          onDone.accept(error);
        };
    if (!Tasks.tryExecute(pool, request)) {
      onDone.accept(failure(key, "too many requests are waiting for the object store"));
    }
  }

  /// Waits until all requests have succeeded. The timeout starts anew with each of them.
  void await(String key, Collection<CompletableFuture<?>> pending, Cancellation cancellation) {
    misses.increment();
    if (!waiters.tryAcquire()) {
      failures.increment();
      throw failure(key, "too many reads are waiting for the object store");
    }
    CompletableFuture<?> cancelled = new CompletableFuture<>();
    try (var _ = cancellation.onCancel(cancelled::completeExceptionally)) {
      DiskWait.run(() -> {
        for (CompletableFuture<?> request : pending) {
          await(key, CompletableFuture.anyOf(request, cancelled), cancellation);
        }
      });
    } finally {
      waiters.release();
    }
  }

  private void await(String key, CompletableFuture<?> request, Cancellation cancellation) {
    try {
      request.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      failures.increment();
      throw timedOut(key).causedBy(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw failure(key, "interrupted").causedBy(e);
    } catch (ExecutionException e) {
      cancellation.check();
      failures.increment();
      throw e.getCause() instanceof DbException cause
          ? cause
          : failure(key, String.valueOf(e.getCause())).causedBy(e);
    }
  }

  private DbException timedOut(String key) {
    return failure(key, "the object store did not respond within " + timeout.toMillis() + " ms");
  }

  @Override
  public void close() {
    pool.cancel();
    pool.close();
  }
}
