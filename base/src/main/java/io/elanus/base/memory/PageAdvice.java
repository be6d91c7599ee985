package io.elanus.base.memory;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Passes access hints for mapped files to the operating system. Where `madvise` and `mincore` are
/// missing, hints are ignored and every page counts as resident.
public final class PageAdvice {
  private static final int MADV_RANDOM = 1;
  private static final int MADV_SEQUENTIAL = 2;
  private static final int MADV_WILLNEED = 3;

  private static final int MADV_REMOVE = 9;

  /// Since Linux 5.14. Other systems reject it, and the first access waits instead.
  private static final int MADV_POPULATE_READ = 22;

  /// Linux cuts a `MADV_WILLNEED` off at the device's read-ahead size, whose default this is.
  private static final int MAX_REQUEST_BYTES = 128 << 10;

  /// The most ranges in one call of `process_madvise`.
  private static final int IOV_MAX = 1024;

  /// Refers to this process since Linux 6.15. Earlier versions reject it.
  private static final int PIDFD_SELF = -10000;

  private static final @Nullable MethodHandle PROCESS_MADVISE =
      NativeFunctions.find(
          "process_madvise",
          FunctionDescriptor.of(JAVA_LONG, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_INT));
  private static final @Nullable MethodHandle MADVISE =
      NativeFunctions.find(
          "madvise", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
  private static final @Nullable MethodHandle MINCORE =
      NativeFunctions.find(
          "mincore", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG));

  /// The page cache of the operating system.
  static final PageCache SYSTEM = new SystemPageCache(pageBytes());

  private PageAdvice() {}

  private static int pageBytes() {
    MethodHandle call = NativeFunctions.find("getpagesize", FunctionDescriptor.of(JAVA_INT));
    try {
      return call == null ? 4096 : (int) call.invokeExact();
    } catch (Throwable e) {
      throw new IllegalStateException("getpagesize", e);
    }
  }

  /// Disables read-ahead, so that a page fault reads one page rather than the surrounding hundreds
  /// of KiB. Scans must then go through [PagedMemory], which requests large reads itself. Advice
  /// for a part of a mapping splits it into up to three.
  public static void adviseRandom(MemorySegment mapped) {
    advise(mapped, MADV_RANDOM);
  }

  /// Declares that the pages are read once. Linux then ignores the accesses through this mapping
  /// when it chooses pages to evict, but evicts nothing while memory is free.
  public static void adviseReadOnce(MemorySegment mapped) {
    advise(mapped, MADV_SEQUENTIAL);
  }

  /// Frees the disk blocks of a part of a shared, writable mapping, which then reads as zeros.
  /// Returns false if the system cannot do that for exactly this part.
  public static boolean punchHole(MemorySegment mapped) {
    boolean isAligned = ((mapped.address() | mapped.byteSize()) & (SYSTEM.pageBytes() - 1)) == 0;
    // The number of the advice has another meaning on other systems.
    return isAligned
        && System.getProperty("os.name", "").equals("Linux")
        && madvise(mapped.address(), mapped.byteSize(), MADV_REMOVE);
  }

  private static void advise(MemorySegment memory, int advice) {
    if (memory.isMapped() && memory.byteSize() > 0) {
      long from = memory.address() & -SYSTEM.pageBytes();
      madvise(from, memory.address() + memory.byteSize() - from, advice);
    }
  }

  /// Returns whether the advice was accepted. A rejected hint affects only performance.
  private static boolean madvise(long address, long bytes, int advice) {
    if (MADVISE == null) {
      return false;
    }
    try {
      return (int) MADVISE.invokeExact(address, bytes, advice) == 0;
    } catch (Throwable e) {
      throw new IllegalStateException("madvise", e);
    }
  }

  /// Advises the ranges of [PageCache#requestAll] with few system calls, which takes less than half
  /// of the CPU time of one call for each. Passes the ranges for which that fails to `fallback`.
  private static void adviseAll(long[] ranges, int advice, Consumer<long[]> fallback) {
    for (int from = 0; from < ranges.length; from += 2 * IOV_MAX) {
      long[] part = Arrays.copyOfRange(ranges, from, Math.min(ranges.length, from + 2 * IOV_MAX));
      if (!adviseTogether(part, advice)) {
        fallback.accept(part);
      }
    }
  }

  private static boolean adviseTogether(long[] ranges, int advice) {
    long total = 0;
    long longest = 0;
    for (int i = 1; i < ranges.length; i += 2) {
      total += ranges[i];
      longest = Math.max(longest, ranges[i]);
    }
    if (PROCESS_MADVISE == null || longest > MAX_REQUEST_BYTES) {
      return false;
    }
    try (Arena arena = Arena.ofConfined()) {
      long vector = arena.allocateFrom(JAVA_LONG, ranges).address();
      long count = ranges.length / 2;
      return (long) PROCESS_MADVISE.invokeExact(PIDFD_SELF, vector, count, advice, 0) == total;
    } catch (Throwable e) {
      throw new IllegalStateException("process_madvise", e);
    }
  }

  private record SystemPageCache(int pageBytes) implements PageCache {
    @Override
    public boolean contains(long address, long bytes) {
      if (MINCORE == null) {
        return true;
      }
      try (Arena arena = Arena.ofConfined()) {
        MemorySegment states = arena.allocate(bytes / pageBytes);
        if ((int) MINCORE.invokeExact(address, bytes, states.address()) != 0) {
          return true;
        }
        for (long page = 0; page < states.byteSize(); page++) {
          if ((states.get(JAVA_BYTE, page) & 1) == 0) {
            return false;
          }
        }
        return true;
      } catch (Throwable e) {
        throw new IllegalStateException("mincore", e);
      }
    }

    @Override
    public void request(long address, long bytes) {
      for (long done = 0; done < bytes; done += MAX_REQUEST_BYTES) {
        madvise(address + done, Math.min(MAX_REQUEST_BYTES, bytes - done), MADV_WILLNEED);
      }
    }

    @Override
    public void requestAll(long[] ranges) {
      adviseAll(ranges, MADV_WILLNEED, PageCache.super::requestAll);
    }

    /// Unlike a page fault in Java code, a wait in native code does not delay safepoints.
    @Override
    public void await(long address, long bytes) {
      madvise(address, bytes, MADV_POPULATE_READ);
    }

    @Override
    public void awaitAll(long[] ranges) {
      adviseAll(ranges, MADV_POPULATE_READ, PageCache.super::awaitAll);
    }
  }
}
