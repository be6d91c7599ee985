package io.elanus.bench.index;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Evicts mapped files from the page cache and counts the disk reads that follow. Linux only.
///
/// Not thread-safe.
final class PageCacheEvictor {
  /// The value of both `MADV_DONTNEED` and `POSIX_FADV_DONTNEED`.
  private static final int DONT_NEED = 4;

  private static final int O_RDONLY = 0;

  private static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT;
  private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG;
  private static final MethodHandle OPEN = downcall("open", ValueLayout.ADDRESS, INT);
  private static final MethodHandle MADVISE = downcall("madvise", LONG, LONG, INT);
  private static final MethodHandle FADVISE = downcall("posix_fadvise", INT, LONG, LONG, INT);

  private record MappedFile(MemorySegment memory, int descriptor) {}

  private final List<MappedFile> files = new ArrayList<>();

  @SuppressWarnings("restricted")
  private static MethodHandle downcall(String name, ValueLayout... arguments) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name), FunctionDescriptor.of(INT, arguments));
  }

  /// Registers a file for eviction. `memory` must map the whole file.
  void add(Path file, MemorySegment memory) {
    try (Arena arena = Arena.ofConfined()) {
      int descriptor = (int) OPEN.invokeExact(arena.allocateFrom(file.toString()), O_RDONLY);
      files.add(new MappedFile(memory, descriptor));
    } catch (Throwable e) {
      throw new IllegalStateException("cannot open " + file, e);
    }
  }

  /// Evicts every page of the registered files that no other process has mapped.
  void evict() {
    try {
      for (MappedFile file : files) {
        long size = file.memory.byteSize();
        int madviseResult = (int) MADVISE.invokeExact(file.memory.address(), size, DONT_NEED);
        int fadviseResult = (int) FADVISE.invokeExact(file.descriptor, 0L, 0L, DONT_NEED);
        if (madviseResult != 0 || fadviseResult != 0) {
          throw new IllegalStateException("madvise or posix_fadvise failed");
        }
      }
    } catch (Throwable e) {
      throw new IllegalStateException("cannot evict the files from the page cache", e);
    }
  }

  /// Returns the number of bytes the current thread has read from disk.
  static long bytesRead() throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/thread-self/io"))) {
      if (line.startsWith("read_bytes: ")) {
        return Long.parseLong(line.substring("read_bytes: ".length()));
      }
    }
    throw new IOException("no read_bytes");
  }

  /// Returns the number of major page faults of the current thread: `majflt`, the tenth field after
  /// the command name in its `stat` file.
  static long majorFaults() throws IOException {
    String stat = Files.readString(Path.of("/proc/thread-self/stat"));
    return Long.parseLong(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[9]);
  }
}
