package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/// Tells the system how mapped files are read, where it takes such advice (POSIX `madvise`).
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

  /// `memory` will be read in single places all over it: a page that is missing is then read alone,
  /// without the 100 KB around it that the system would expect to be next.
  public static void adviseRandom(MemorySegment memory) {
    if (MADVISE == null || memory.byteSize() == 0) {
      return;
    }
    long from = memory.address() & -PAGE_BYTES;
    long bytes = memory.address() + memory.byteSize() - from;
    try {
      // Refused advice changes nothing but speed.
      int _ = (int) MADVISE.invokeExact(from, bytes, MADV_RANDOM);
    } catch (Throwable e) {
      throw new IllegalStateException("madvise", e);
    }
  }
}
