package io.elanus.engine.storage.cache;

import static io.elanus.engine.storage.cache.CacheFile.PAGE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.NeedsHolePunching;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Lets threads read objects through a cache that is much smaller than they are, while they also
/// evict pages and truncate files, and restarts the cache in between. A read that the cache
/// declares valid must have seen the bytes of the store.
///
/// The seed determines the operations of each thread, but not their interleaving.
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class BlockCacheModelTest {
  private static final int OBJECTS = 2;
  private static final int OBJECT_BYTES = 300 * PAGE_BYTES + 123;
  private static final int LIMIT_BYTES = 96 * PAGE_BYTES;
  private static final int READERS = 4;
  private static final int STARTS = 3;
  private static final int READS = 60;
  private static final String WRONG_BYTES = "a valid read saw wrong bytes";

  /// A violation of the protocol between the cache and its readers.
  enum Mutation {
    NONE,
    EVICTION_DOES_NOT_WAIT_FOR_READS,
    RETAINED_PAGES_ARE_NOT_RESTORED,
    BORROWED_PAGES_ARE_NOT_VALIDATED,
    FAULTS_ARE_IGNORED
  }

  @TempDir Path directory;

  private final SystemThreads threads = new SystemThreads("test", (_, _) -> {});
  private final MemoryObjectStore store = new MemoryObjectStore();
  private final byte[][] model = new byte[OBJECTS][];
  private final LongAdder validReads = new LongAdder();
  private final LongAdder rejectedReads = new LongAdder();
  private long evictedBytes;
  private volatile boolean isTruncated;
  private Mutation mutation = Mutation.NONE;

  @AfterEach
  void close() {
    threads.close();
  }

  @Test
  void validReadsSeeTheBytesOfTheStore() {
    Seeds.forEach("block cache", Scale.rounds(2, 13), this::run);

    assertThat(validReads.sum()).isGreaterThan(rejectedReads.sum());
    assertThat(rejectedReads.sum()).isPositive();
    assertThat(evictedBytes).isPositive();
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  @NeedsHolePunching
  void detectsMutation(Mutation injected) {
    mutation = injected;
    Rng rng = new Rng(1);

    assertThatThrownBy(() -> IntStream.range(0, 50).forEach(_ -> run(rng)))
        .hasMessageContaining(WRONG_BYTES);
  }

  private void run(Rng rng) {
    for (int i = 0; i < OBJECTS; i++) {
      model[i] = Seeds.bytes(rng, OBJECT_BYTES);
      store.put("s/" + i, model[i]);
    }
    String version = Long.toString(rng.nextLong());
    var config = new BlockCacheConfig("", LIMIT_BYTES, Duration.ofMinutes(1), true, Duration.ZERO);
    for (int start = 0; start < STARTS; start++) {
      isTruncated = false;
      try (BlockCache cache =
          BlockCache.open(store, version, directory.resolve("c"), config, threads)) {
        readConcurrently(cache, rng);
        evictedBytes += cache.stats().evictedBytes();
      }
      if (Seeds.oneIn(rng, 2)) {
        truncate(rng);
      }
    }
  }

  private void readConcurrently(BlockCache cache, Rng rng) {
    // Two sessions share each object, as the replicas of a segment on one node do.
    List<User> users =
        IntStream.range(0, 2 * OBJECTS).mapToObj(i -> new User(cache, i % OBJECTS, rng)).toList();
    Executor executor = threads.blocking("reader");
    CompletableFuture<?>[] readers = new CompletableFuture<?>[READERS];
    for (int i = 0; i < READERS; i++) {
      Rng own = new Rng(rng.nextLong());
      readers[i] =
          CompletableFuture.runAsync(
              () -> {
                for (int read = 0; read < READS; read++) {
                  users.get(own.nextInt(users.size())).read(new Rng(own.nextLong()));
                }
              },
              executor);
    }
    try {
      CompletableFuture.allOf(readers).join();
    } finally {
      users.forEach(user -> user.closers.forEach(Runnable::run));
    }
  }

  private void truncate(Rng rng) {
    try (Stream<Path> all = Files.walk(directory)) {
      List<Path> files = all.filter(file -> file.toString().endsWith(".blocks")).sorted().toList();
      if (!files.isEmpty()) {
        Path path = files.get(rng.nextInt(files.size()));
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
          isTruncated = true;
          file.setLength(Seeds.oneIn(rng, 3) ? 0 : rng.nextInt(OBJECT_BYTES));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private record Range(int offset, int length) {
    static Range random(Rng rng) {
      int length = 1 + rng.nextInt(6 * PAGE_BYTES);
      return new Range(Math.min(rng.nextInt(OBJECT_BYTES), OBJECT_BYTES - length), length);
    }
  }

  /// A session that uses one object as a loaded segment does.
  private final class User {
    final List<Runnable> closers = new ArrayList<>();
    private final Map<Thread, CompletableFuture<Boolean>> running = new ConcurrentHashMap<>();
    private final BlockCache cache;
    private final CacheSession session;
    private final PagedMemory memory;
    private final byte[] content;
    private final Range held;
    private final Range retained;
    private final PagedMemory retainedMemory;

    User(BlockCache cache, int object, Rng rng) {
      this.cache = cache;
      this.content = model[object];
      this.session = cache.session("", this::afterReads);
      this.memory =
          PagedMemory.of(
              session.mapLazily("s/" + object, OBJECT_BYTES, Arena.global(), closers::add));
      this.held = Range.random(rng);
      this.retained = Range.random(rng);
      this.retainedMemory = memory.slice(retained.offset, retained.length);
      memory.slice(held.offset, held.length).hold();
    }

    private void afterReads(Runnable command) {
      if (mutation == Mutation.EVICTION_DOES_NOT_WAIT_FOR_READS) {
        command.run();
      } else {
        var _ =
            CompletableFuture.allOf(running.values().toArray(CompletableFuture<?>[]::new))
                .thenRun(command);
      }
    }

    void read(Rng rng) {
      long faults = session.faults();
      CompletableFuture<Boolean> ended = new CompletableFuture<>();
      running.put(Thread.currentThread(), ended);
      try {
        String failure = attempt(rng);
        if (session.faults() != faults && mutation != Mutation.FAULTS_ARE_IGNORED) {
          rejectedReads.increment();
        } else {
          assertThat(failure).isEmpty();
          validReads.increment();
        }
      } catch (InternalError e) {
        // An access beyond the end of a file fails the read, as in a QueryNode. The count of faults
        // can be unchanged: the kernel may still be unmapping the file, and the JVM raises it late.
        assertThat(isTruncated).as("%s: %s", WRONG_BYTES, e).isTrue();
        rejectedReads.increment();
      } finally {
        running.remove(Thread.currentThread());
        ended.complete(true);
      }
    }

    /// Returns what went wrong, or an empty string.
    private String attempt(Rng rng) {
      if (mutation == Mutation.RETAINED_PAGES_ARE_NOT_RESTORED) {
        session.repair();
      } else {
        session.restore();
      }
      List<Range> readable = new ArrayList<>(List.of(held));
      for (int step = 0; step < 4; step++) {
        if (!step(rng, readable)) {
          return WRONG_BYTES + " in a borrowed range";
        }
        disturb(rng);
        for (Range range : readable) {
          if (!matches(range)) {
            return "%s in %s; held %s, retained %s".formatted(WRONG_BYTES, range, held, retained);
          }
        }
      }
      return "";
    }

    /// Adds the ranges that it loads for the rest of the read to `readable`. Returns false if
    /// borrowed bytes were wrong.
    private boolean step(Rng rng, List<Range> readable) {
      Range range = Range.random(rng);
      switch (rng.nextInt(6)) {
        case 0 -> {
          memory.load(range.offset, range.length);
          readable.add(range);
        }
        case 1 -> {
          int[] rows = IntStream.generate(() -> rng.nextInt(OBJECT_BYTES / 100)).limit(4).toArray();
          memory.loadRows(rows, rows.length, 100);
          IntStream.of(rows).forEach(row -> readable.add(new Range(100 * row, 100)));
        }
        case 2 -> {
          retainedMemory.verifyAll();
          readable.add(retained);
        }
        case 3 -> memory.prefetch(1, _ -> range.offset, _ -> range.offset + range.length);
        default -> {
          long stamp = memory.borrow(range.offset, range.length);
          disturb(rng);
          return matches(range)
              || !(memory.isIntact(stamp) || mutation == Mutation.BORROWED_PAGES_ARE_NOT_VALIDATED);
        }
      }
      return true;
    }

    private void disturb(Rng rng) {
      if (Seeds.oneIn(rng, 100)) {
        truncate(rng);
      } else if (Seeds.oneIn(rng, 20)) {
        Range range = Range.random(rng);
        memory.slice(range.offset, range.length).invalidate();
      } else if (Seeds.oneIn(rng, 3)) {
        cache.maintain();
      }
    }

    private boolean matches(Range range) {
      byte[] seen = new byte[range.length];
      MemorySegment.copy(
          memory.unverified(), ValueLayout.JAVA_BYTE, range.offset, seen, 0, range.length);
      return Arrays.equals(
          seen, 0, range.length, content, range.offset, range.offset + range.length);
    }
  }
}
