package io.elanus.bench.streaming;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;

/// A snapshot of the CPU time and heap allocation of all Java threads, excluding JIT compiler and
/// GC threads. Both are less sensitive to other load than elapsed time.
///
/// Immutable.
record Cost(long cpuNanos, long bytes) {
  static Cost now() {
    ThreadMXBean threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
    long cpu = 0;
    for (long id : threads.getAllThreadIds()) {
      cpu += Math.max(0, threads.getThreadCpuTime(id));
    }
    return new Cost(cpu, threads.getTotalThreadAllocatedBytes());
  }

  /// Returns the bytes allocated since this snapshot.
  long bytesSince() {
    return now().bytes - bytes;
  }

  /// Prints the CPU time and allocation since this snapshot, divided by `count` operations.
  void report(String what, long count) {
    Cost now = now();
    Report.line(what + ": CPU", (now.cpuNanos - cpuNanos) / 1e3 / count, "us");
    Report.line(what + ": allocated", (now.bytes - bytes) / 1024.0 / count, "KB");
  }
}
