package io.elanus.base.loop;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.elanus.base.memory.NativeFunctions;
import java.lang.foreign.FunctionDescriptor;
import java.lang.invoke.MethodHandle;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Runs background threads at a lower priority, and keeps them from passing it on.
///
/// The JVM ignores [Thread#setPriority] on Linux, so a background thread raises its nice value. A
/// new thread inherits that value and cannot lower it without privileges. Executors start their
/// threads on the thread that submits a task, so a *relay* thread submits on behalf of background
/// threads. On other systems, all threads have the same priority.
///
/// Thread-safe.
final class SystemPriorities implements AutoCloseable {
  /// Gives a thread a third of the weight of a normal one. Less would let a steady search load
  /// starve the index builds that make searches cheaper.
  static final int BACKGROUND_NICENESS = 5;

  private static final ScopedValue<Boolean> IN_BACKGROUND = ScopedValue.newInstance();

  private final ThreadPoolExecutor relay;

  SystemPriorities(ThreadFactory relayFactory) {
    relay =
        new ThreadPoolExecutor(
            1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), relayFactory);
  }

  /// Returns a factory like `factory` whose threads have the lower priority.
  ThreadFactory background(ThreadFactory factory) {
    relay.prestartCoreThread();
    return task ->
        factory.newThread(() -> {
          Nice.add(BACKGROUND_NICENESS);
          ScopedValue.where(IN_BACKGROUND, true).run(task);
        });
  }

  /// Returns a view of `executor` that never starts a thread on a background thread.
  Executor relaying(Executor executor) {
    return task -> {
      if (!IN_BACKGROUND.isBound()) {
        executor.execute(task);
        return;
      }
      try {
        CompletableFuture.runAsync(() -> executor.execute(task), relay).join();
      } catch (CompletionException e) {
        throw e.getCause() instanceof RejectedExecutionException rejected ? rejected : e;
      }
    };
  }

  @Override
  public void close() {
    relay.shutdown();
  }

  /// A separate class, so that only the first background thread pays for linking the function.
  private static final class Nice {
    private static final @Nullable MethodHandle FUNCTION = find();

    private Nice() {}

    /// Returns null on other systems than Linux, where `nice` affects the whole process.
    private static @Nullable MethodHandle find() {
      if (!System.getProperty("os.name").equals("Linux")) {
        return null;
      }
      return NativeFunctions.find("nice", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
    }

    static void add(int increment) {
      if (FUNCTION == null) {
        return;
      }
      try {
        // The result is ignored, because a failure affects only performance.
        int _ = (int) FUNCTION.invokeExact(increment);
      } catch (Throwable e) {
        throw new IllegalStateException("nice", e);
      }
    }
  }
}
