package io.elanus.base.loop;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.elanus.base.memory.NativeFunctions;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/// Reads Linux's count of the bytes that a thread has requested from storage devices. Unlike the
/// size of the data that the thread touched, it excludes the page cache and includes read-ahead.
final class ThreadDiskReads {
  private static final int RUSAGE_THREAD = 1;

  /// The length of `struct rusage` and the position of its `ru_inblock`, in 64-bit words.
  private static final int RUSAGE_WORDS = 18;

  private static final int INPUT_BLOCKS = 11;
  private static final int BLOCK_BYTES = 512;
  private static final @Nullable MethodHandle GETRUSAGE = find();

  private ThreadDiskReads() {}

  private static @Nullable MethodHandle find() {
    if (!System.getProperty("os.name").equals("Linux") || ADDRESS.byteSize() != Long.BYTES) {
      return null;
    }
    FunctionDescriptor type = FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS);
    Linker.Option onHeap = Linker.Option.critical(/* allowHeapAccess= */ true);
    return NativeFunctions.find("getrusage", type, onHeap);
  }

  /// Returns the total of the calling thread, or 0 if the system does not count it.
  static long bytes() {
    // A virtual thread can change its carrier between two calls.
    if (GETRUSAGE == null || Thread.currentThread().isVirtual()) {
      return 0;
    }
    long[] usage = new long[RUSAGE_WORDS];
    try {
      // A failure leaves the count at 0.
      int _ = (int) GETRUSAGE.invokeExact(RUSAGE_THREAD, MemorySegment.ofArray(usage));
    } catch (Throwable e) {
      throw new IllegalStateException("getrusage", e);
    }
    return usage[INPUT_BLOCKS] * BLOCK_BYTES;
  }
}
