package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/// Passes access pattern hints for mapped files to `madvise`, on systems that provide it.
///
/// Thread-safe: stateless.
public final class PageAdvice {
  private static final int PAGE_BYTES = 4096;
  private static final int MADV_RANDOM = 1;
  private static final @Nullable MethodHandle MADVISE = find();

  private PageAdvice() {}

  @SuppressWarnings("restricted")
  private static @Nullable MethodHandle find() {
    Linker linker = Linker.nativeLinker();
    FunctionDescriptor type =
        FunctionDescriptor.of(
            ValueLayout.JAVA_INT,
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_INT);
    return linker
        .defaultLookup()
        .find("madvise")
        .map(address -> linker.downcallHandle(address, type))
        .orElse(null);
  }

  /// Disables read-ahead for `memory`, so that a page fault reads one page rather than the
  /// surrounding 100 KB or so.
  public static void adviseRandom(MemorySegment memory) {
    if (MADVISE == null || memory.byteSize() == 0) {
      return;
    }
    // madvise requires a page-aligned address.
    long from = memory.address() & -PAGE_BYTES;
    long bytes = memory.address() + memory.byteSize() - from;
    try {
      // The result is ignored, because a rejected hint affects only performance.
      int _ = (int) MADVISE.invokeExact(from, bytes, MADV_RANDOM);
    } catch (Throwable e) {
      throw new IllegalStateException("madvise", e);
    }
  }
}
