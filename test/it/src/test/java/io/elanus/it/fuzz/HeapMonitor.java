package io.elanus.it.fuzz;

import com.sun.management.ThreadMXBean;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import javax.management.JMException;
import javax.management.ObjectName;

/// Compares the heap that a request occupies in this JVM with what the server has reserved for it.
///
/// Allocation alone proves nothing, because most of it is garbage. But only a request that has
/// allocated more than it has reserved can hold more, so that triggers a class histogram, which
/// counts the live objects.
///
/// Not thread-safe. Nothing else may run in the JVM during a measurement.
final class HeapMonitor {
  /// Covers buffers of bounded size, which are not reserved, and the client.
  static final long TOLERANCE_BYTES = 16 << 20;

  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(30);
  private static final long POLL_NANOS = 500_000;

  /// The live heap beyond the reservations and the weights of the caches.
  ///
  /// @param evidence the classes that take the most space, and what the server's threads are doing
  record Sample(long unreservedBytes, String evidence) {}

  private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private final MemoryBudget budget;

  HeapMonitor(MemoryBudget budget) {
    this.budget = budget;
  }

  /// Runs a call until the server has released its memory, and returns the most that it was seen to
  /// hold without a reservation.
  Sample measure(Supplier<CompletableFuture<?>> call) {
    long reservedBefore = reservedBytes();
    long allocatedBefore = threads.getTotalThreadAllocatedBytes();
    long nextSample = 0;
    Sample worst = null;
    CompletableFuture<Deadline> ended =
        call.get().thenApply(_ -> Deadline.after(SystemClock.INSTANCE, RELEASE_TIMEOUT));
    while (!ended.isDone() || budget.pool(MemoryUse.REQUESTS).reservedBytes() > 0) {
      long allocated = threads.getTotalThreadAllocatedBytes() - allocatedBefore;
      if (allocated > Math.max(nextSample, reservedBytes() - reservedBefore + TOLERANCE_BYTES)) {
        Sample sample = sample();
        worst = worst == null || sample.unreservedBytes > worst.unreservedBytes ? sample : worst;
        nextSample = 2 * allocated;
      }
      if (ended.isDone() && ended.join().hasPassed(SystemClock.INSTANCE)) {
        throw new AssertionError(
            "the call has ended, but still holds memory:\n" + sample().evidence);
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
    return worst == null
        ? new Sample(0, "")
        : new Sample(worst.unreservedBytes - sample().unreservedBytes, worst.evidence);
  }

  /// Measures the heap once no request has a reservation. A reservation is released after the
  /// response is sent, and until then it would be subtracted from a heap that no longer holds it.
  /// The thread that has released it also refers to the request until it returns.
  Sample sampleIdle() {
    Deadline deadline = Deadline.after(SystemClock.INSTANCE, RELEASE_TIMEOUT);
    while (budget.pool(MemoryUse.REQUESTS).reservedBytes() > 0 || !stacks().isEmpty()) {
      if (deadline.hasPassed(SystemClock.INSTANCE)) {
        throw new AssertionError("an idle server still holds memory:\n" + sample().evidence);
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
    return sample();
  }

  /// Evicts all entries. Their weights are upper bounds, so a later eviction would look like a
  /// leak.
  void emptyCaches() {
    for (SharedCache cache : List.of(budget.requestCache(), budget.segmentCache())) {
      cache.charge(cache.capacityBytes());
      cache.charge(-cache.capacityBytes());
    }
  }

  /// Collects the garbage and measures the heap.
  private Sample sample() {
    long reserved = reservedBytes();
    String stacks = stacks();
    // A line has a rank, the instances, their bytes and the class. Fillers are gaps in the heap.
    List<String> classes =
        histogram().lines().filter(line -> line.contains(":") && !line.contains("Filler")).toList();
    reserved = Math.max(reserved, reservedBytes());
    long live = 0;
    for (String line : classes) {
      live += Long.parseLong(line.strip().split(" +", 4)[2]);
    }
    return new Sample(live - reserved, String.join("\n", classes.subList(0, 4)) + stacks);
  }

  private long reservedBytes() {
    return Arrays.stream(MemoryUse.values())
            .filter(MemoryUse::isOnHeap)
            .mapToLong(use -> budget.pool(use).reservedBytes())
            .sum()
        + budget.requestCache().sizeBytes()
        + budget.segmentCache().sizeBytes();
  }

  private static String histogram() {
    try {
      return (String)
          ManagementFactory.getPlatformMBeanServer()
              .invoke(
                  new ObjectName("com.sun.management:type=DiagnosticCommand"),
                  "gcClassHistogram",
                  new Object[] {new String[0]},
                  new String[] {String[].class.getName()});
    } catch (JMException e) {
      throw new IllegalStateException(e);
    }
  }

  private String stacks() {
    return Arrays.stream(threads.dumpAllThreads(false, false))
        .filter(thread -> thread.getThreadState() == Thread.State.RUNNABLE)
        .flatMap(thread ->
            Arrays.stream(thread.getStackTrace())
                .filter(frame -> frame.getClassName().matches("io\\.elanus\\.(?!it\\.).*"))
                // An idle network thread is runnable too, and began in this class.
                .filter(frame -> !frame.getClassName().startsWith(LoopThread.class.getName()))
                .limit(6))
        .map(frame -> "\nat " + frame)
        .collect(Collectors.joining());
  }
}
