package io.elanus.base.memory;

import org.jspecify.annotations.Nullable;

/// Tells the pool of the current thread when the thread waits for pages, so that the pool can give
/// its core to another task.
///
/// Thread-safe: listeners are per thread.
public final class DiskWait {
  private static final ThreadLocal<@Nullable Listener> LISTENER = new ThreadLocal<>();

  /// Is called on the waiting thread.
  public interface Listener {
    void onWaitStarted();

    void onWaitEnded();
  }

  private DiskWait() {}

  /// Runs `work` and reports its waits to `listener`.
  public static void observe(Listener listener, Runnable work) {
    Listener outer = LISTENER.get();
    LISTENER.set(listener);
    try {
      work.run();
    } finally {
      LISTENER.set(outer);
    }
  }

  /// Runs `wait`, which blocks on the disk and uses little CPU.
  public static void run(Runnable wait) {
    Listener listener = LISTENER.get();
    if (listener == null) {
      wait.run();
      return;
    }
    listener.onWaitStarted();
    try {
      wait.run();
    } finally {
      listener.onWaitEnded();
    }
  }
}
