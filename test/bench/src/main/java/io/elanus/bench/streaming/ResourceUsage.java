package io.elanus.bench.streaming;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;

/// A snapshot of the CPU time and heap allocation of all Java threads, excluding JIT compiler and
/// GC threads. Both are less sensitive to other load than elapsed time.
record ResourceUsage(long cpuNanos, long allocatedBytes) {
  static ResourceUsage now() {
    ThreadMXBean threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
    long cpu = 0;
    for (long id : threads.getAllThreadIds()) {
      cpu += Math.max(0, threads.getThreadCpuTime(id));
    }
    return new ResourceUsage(cpu, threads.getTotalThreadAllocatedBytes());
  }

  /// Prints the CPU time and allocation since this snapshot, divided by `count` operations.
  void printPerOperation(String label, long count) {
    ResourceUsage now = now();
    BenchReport.print(label + ": CPU", (now.cpuNanos - cpuNanos) / 1e3 / count, "us");
    BenchReport.print(
        label + ": allocated", (now.allocatedBytes - allocatedBytes) / 1024.0 / count, "KB");
  }
}
