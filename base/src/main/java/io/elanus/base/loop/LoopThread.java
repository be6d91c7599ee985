package io.elanus.base.loop;

import io.elanus.base.error.InvariantViolation;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps work of unbounded cost off the threads of event loops, which are the network threads and
/// those that run [Loop]s. A slow task there delays every other client, and the timers that would
/// cancel it.
///
/// A future's continuations run on the thread that completes it, so a request can arrive on such a
/// thread after any asynchronous step. It stays there only while it is small and simple; otherwise
/// it [leaves][#offload]. Code whose time does not follow from the size of its input
/// [checks][#forbid] that.
///
/// Thread-safe. The simulator has no such threads, so its schedules are not affected.
public final class LoopThread {
  /// The memory that a request may hold and still continue on an event loop.
  public static final long MAX_REQUEST_BYTES = 512 << 10;

  private static final Logger log = LoggerFactory.getLogger(LoopThread.class);

  /// Set on the threads of event loops, to the executor that takes work off them.
  private static final ThreadLocal<@Nullable Executor> WORKERS = new ThreadLocal<>();

  private static final Set<String> reported = ConcurrentHashMap.newKeySet();

  private LoopThread() {}

  /// Returns a factory whose threads are those of event loops, and [#offload] work to `workers`.
  public static ThreadFactory factory(ThreadFactory threads, Executor workers) {
    return body ->
        threads.newThread(() -> {
          WORKERS.set(workers);
          body.run();
        });
  }

  public static boolean isCurrent() {
    return WORKERS.get() != null;
  }

  /// Runs `task` on a worker if the calling thread is that of an event loop, and otherwise at once.
  /// The workers are not shared fairly, so work that can take far longer than its memory suggests
  /// belongs on a [io.elanus.base.work.FairPool].
  public static void offload(Runnable task) {
    Executor workers = WORKERS.get();
    // They reject a task only during a shutdown.
    if (workers == null || !Tasks.tryExecute(workers, task)) {
      task.run();
    }
  }

  /// Like [#offload], if `task` continues a request that holds more than [#MAX_REQUEST_BYTES].
  public static void offloadIfLarge(long heldBytes, Runnable task) {
    if (heldBytes > MAX_REQUEST_BYTES) {
      offload(task);
    } else {
      task.run();
    }
  }

  /// Reports a bug if `work`, such as `an analyzer`, is about to run on an event loop. Where
  /// assertions are disabled, it logs one error and returns, because the work is usually short.
  public static void forbid(String work) {
    if (isCurrent() && reported.add(work)) {
      log.atError().setCause(new InvariantViolation(work)).log("{} runs on an event loop", work);
    }
    assert !isCurrent() : work + " runs on an event loop";
  }
}
