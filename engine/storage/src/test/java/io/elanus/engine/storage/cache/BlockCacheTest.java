package io.elanus.engine.storage.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.testkit.NeedsHolePunching;
import io.elanus.testkit.TestThreads;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class BlockCacheTest {
  private static final int MIB = 1 << 20;
  private static final int SIZE = 4 * MIB + 123;

  @TempDir Path directory;

  private final SystemThreads system = new SystemThreads("test", (_, _) -> {});
  private final TestThreads manual = new TestThreads();
  private final MemoryObjectStore store = new MemoryObjectStore();
  private final List<BlockCache> caches = new ArrayList<>();
  private final List<Runnable> afterRead = new ArrayList<>();
  private final byte[] content = put("s/1/a", 1);

  /// The store answers once this is complete.
  private volatile CompletableFuture<Boolean> outage = CompletableFuture.completedFuture(true);

  private volatile boolean isReading;
  private Duration timeout = Duration.ofMinutes(1);
  private Duration ttl = Duration.ZERO;
  private final List<Runnable> closers = new ArrayList<>();

  /// Has real threads, but a manual clock and no timers.
  private final class MixedThreads implements Threads {
    @Override
    public Loop loop(String name, int bound) {
      return system.loop(name, bound);
    }

    @Override
    public Loop blockingLoop(String name, int bound) {
      return system.blockingLoop(name, bound);
    }

    @Override
    public WorkPool pool(String name, int threads, int bound) {
      return system.pool(name, threads, bound);
    }

    @Override
    public Executor blocking(String name) {
      return system.blocking(name);
    }

    @Override
    public Timers timers() {
      return (_, _, _) -> () -> {};
    }

    @Override
    public Clock clock() {
      return manual.clock();
    }

    @Override
    public void close() {}
  }

  @AfterEach
  void close() {
    outage.complete(true);
    closeObjects();
    caches.forEach(BlockCache::close);
    system.close();
  }

  private byte[] put(String key, long seed) {
    byte[] bytes = new byte[SIZE];
    new Random(seed).nextBytes(bytes);
    store.put(key, bytes);
    return bytes;
  }

  private BlockCache open(long maxBytes) {
    Object remote =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {ObjectStore.class},
            (_, method, arguments) -> {
              outage.join();
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
    BlockCacheConfig config = new BlockCacheConfig("", maxBytes, timeout, true, ttl);
    caches.add(
        BlockCache.open(
            (ObjectStore) remote, "bucket", directory.resolve("c"), config, new MixedThreads()));
    return caches.getLast();
  }

  private void closeObjects() {
    closers.forEach(Runnable::run);
    closers.clear();
  }

  private BlockCache restart() {
    closeObjects();
    caches.removeLast().close();
    return open(0);
  }

  private CacheSession session(BlockCache cache, String version) {
    return cache.session(
        version,
        command -> {
          if (isReading) {
            afterRead.add(command);
          } else {
            command.run();
          }
        });
  }

  private PagedMemory map(BlockCache cache, String key) {
    return PagedMemory.of(session(cache, "v1").mapLazily(key, -1, Arena.global(), closers::add));
  }

  private static byte[] readAll(PagedMemory memory) {
    byte[] bytes = new byte[(int) memory.unverified().byteSize()];
    memory.copyTo(MemorySegment.ofArray(bytes));
    return bytes;
  }

  private void assertHasContent(PagedMemory memory, int from, int length) {
    MemorySegment expected = MemorySegment.ofArray(content).asSlice(from, length);
    assertThat(memory.unverified().asSlice(from, length).mismatch(expected)).isEqualTo(-1);
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(file -> file.toString().endsWith(".blocks")).toList();
    }
  }

  private void advance(BlockCache cache, Duration duration) {
    manual.advance(duration);
    cache.maintain();
  }

  private PagedMemory map(CacheSession session, String key) {
    return PagedMemory.of(session.mapLazily(key, SIZE, Arena.global(), closers::add));
  }

  /// Returns the heat of an object of which the pages `[first, end)` are cached.
  private static byte[] heat(int first, int end, int heat) {
    byte[] pages = new byte[Math.ceilDiv(SIZE, 4096)];
    Arrays.fill(pages, CachedObject.ABSENT);
    Arrays.fill(pages, first, end, (byte) heat);
    return pages;
  }

  private static byte[] heatOf(CacheSession session, String key) {
    return Objects.requireNonNull(session.heat().get(key));
  }

  private static void borrow(PagedMemory memory, int... pages) {
    long _ = memory.borrowRows(pages, pages.length, 4096);
  }

  @Test
  void heatGrowsWithRepeatedReadsAndFades() {
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory = map(session, "s/1/a");
    borrow(memory, 100, 102, 200);
    for (int i = 0; i < 3; i++) {
      advance(cache, Duration.ofSeconds(30));
      borrow(memory, 200);
    }

    byte[] heat = heatOf(session, "s/1/a");
    assertThat(heat[200]).isGreaterThan(heat[100]);
    assertThat(heat[100]).isPositive();
    assertThat(heat[101]).as("fetched, but never read").isZero();
    assertThat(heat[103]).isEqualTo(CachedObject.ABSENT);

    IntStream.range(0, 20).forEach(_ -> advance(cache, Duration.ofSeconds(30)));
    assertThat(heatOf(session, "s/1/a")[200]).isZero();
  }

  @Test
  void warmupFetchesWhatAnotherCacheHasAndIsCountedApart() {
    CacheSession old = session(open(0), "v1");
    borrow(map(old, "s/1/a"), 3, 5, 400, 1024);
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory = map(session, "s/1/a");

    assertThat(session.warm(old.heat(), Deadline.NONE).join()).isTrue();
    assertThat(session.heat()).containsOnlyKeys("s/1/a");
    assertThat(heatOf(session, "s/1/a")).isEqualTo(heatOf(old, "s/1/a"));

    memory.loadRows(new int[] {3, 5, 400}, 3, 4096);
    assertHasContent(memory, 400 * 4096, 4096);
    assertThat(cache.stats().misses()).isZero();
    assertThat(cache.stats().warmupRequests()).isEqualTo(cache.stats().requests());
    assertThat(cache.stats().warmupBytes()).isEqualTo(5 * 4096);
  }

  @Test
  @NeedsHolePunching
  void warmupOfASmallCacheEvictsOnlyColderPages() {
    put("s/2/a", 2);
    BlockCache cache = open(MIB);
    CacheSession own = session(cache, "v1");
    CacheSession moved = session(cache, "v1");
    PagedMemory served = map(own, "s/1/a");
    PagedMemory arriving = map(moved, "s/2/a");
    own.warm(Map.of("s/1/a", heat(0, 100, 0)), Deadline.NONE).join();
    own.warm(Map.of("s/1/a", heat(100, 200, 5)), Deadline.NONE).join();
    byte[] wanted = heat(0, 900, 0);
    Arrays.fill(wanted, 900, 1000, (byte) 3);

    assertThat(moved.warm(Map.of("s/2/a", wanted), Deadline.NONE).join()).isTrue();
    advance(cache, Duration.ofSeconds(1));

    assertThat(served.needsFetch(100 * 4096, 100 * 4096)).isFalse();
    assertThat(arriving.needsFetch(900 * 4096, 100 * 4096)).isFalse();
    assertThat(served.needsFetch(0, 100 * 4096)).isTrue();
    assertThat(cache.stats().sizeBytes()).isLessThan(MIB);

    moved.warm(Map.of("s/2/a", heat(0, 1000, 5)), Deadline.NONE).join();
    assertThat(served.needsFetch(100 * 4096, 100 * 4096)).isFalse();
  }

  @Test
  void warmupStartsFewRequestsHottestFirstAndNoneAfterItsDeadline() {
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory = map(session, "s/1/a");
    byte[] wanted = heat(0, 0, 0);
    int cold = 50 - CacheWarmer.MAX_REQUESTS;
    IntStream.range(0, 50).forEach(i -> wanted[20 * i] = (byte) (i < cold ? 1 : 2));
    outage = new CompletableFuture<>();

    CompletableFuture<Boolean> warmup =
        session.warm(
            Map.of("s/1/a", wanted), Deadline.after(manual.clock(), Duration.ofSeconds(1)));
    manual.advance(Duration.ofSeconds(2));
    outage.complete(true);

    assertThat(warmup.join()).isFalse();
    assertThat(IntStream.range(0, 50).filter(i -> memory.needsFetch(20L * i * 4096, 1)))
        .containsExactlyElementsOf(IntStream.range(0, cold).boxed().toList());
  }

  @Test
  void warmupEndsWhenItsObjectIsClosed() {
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    map(session, "s/1/a");
    byte[] wanted = heat(0, 0, 0);
    IntStream.range(0, 50).forEach(i -> wanted[20 * i] = 1);
    outage = new CompletableFuture<>();

    CompletableFuture<Boolean> warmup = session.warm(Map.of("s/1/a", wanted), Deadline.NONE);
    closeObjects();
    outage.complete(true);

    assertThat(warmup.join()).isTrue();
    assertThat(cache.stats().requests()).isLessThanOrEqualTo(CacheWarmer.MAX_REQUESTS);
    assertThat(readAll(map(cache, "s/1/a"))).isEqualTo(content);
  }

  @Test
  void failedWarmupLeavesItsPagesToReaders() {
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory = map(session, "s/1/a");
    long size = cache.stats().sizeBytes();
    outage = CompletableFuture.failedFuture(DbException.of(ErrorCode.IO_FAILED));

    assertThatThrownBy(session.warm(Map.of("s/1/a", heat(0, 1000, 1)), Deadline.NONE)::join)
        .hasCauseInstanceOf(DbException.class);
    assertThat(cache.stats().sizeBytes()).isEqualTo(size);

    outage = CompletableFuture.completedFuture(true);
    assertThat(readAll(memory)).isEqualTo(content);
  }

  @Test
  void fetchesOnlyTheRowsOfABatchAndJoinsNeighbors() {
    BlockCache cache = open(0);
    PagedMemory memory = map(cache, "s/1/a");
    long before = cache.stats().requests();
    long missesBefore = cache.stats().misses();
    int[] rows = {900, 3, 5, 400};

    memory.loadRows(rows, rows.length, 4096);

    IntStream.of(rows).forEach(row -> assertHasContent(memory, row * 4096, 4096));
    assertThat(cache.stats().requests() - before).isEqualTo(3);
    assertThat(cache.stats().fetchedBytes()).isEqualTo(5 * 4096);
    assertThat(cache.stats().misses() - missesBefore).isEqualTo(1);
  }

  @Test
  void readsAheadOfADenseBatchOnlyIfItWasNotPrefetched() {
    BlockCache cache = open(0);
    PagedMemory memory = map(cache, "s/1/a");
    int[] rows = IntStream.range(0, 16).map(i -> 2 * i).toArray();

    memory.prefetch(rows.length, i -> rows[i] * 4096L, i -> (rows[i] + 1) * 4096L);
    memory.loadRows(rows, rows.length, 4096);
    assertThat(memory.needsFetch(31 * 4096, 1)).isTrue();

    memory.loadRows(IntStream.of(rows).map(row -> row + 32).toArray(), rows.length, 4096);
    assertThat(memory.needsFetch(MIB, 3 * MIB)).isFalse();
  }

  @Test
  void fetchesASmallColumnWholeRatherThanManyOfItsRows() {
    PagedMemory memory = map(open(0), "s/1/a");
    int[] rows = IntStream.range(0, 16).map(i -> 60 * i).toArray();

    memory.prefetchRows(rows, 15, 4096);
    assertThat(memory.needsFetch(4096, 1)).isTrue();

    memory.prefetchRows(rows, 16, 4096);
    assertThat(memory.needsFetch(0, SIZE)).isFalse();
  }

  @Test
  void doesNotMistakeTheSuccessorOfADiscardedFileForDamage() {
    BlockCache cache = open(0);
    CacheSession old = session(cache, "v1");
    PagedMemory.of(old.mapLazily("s/1/a", SIZE, Arena.global(), closers::add)).load(0, 10);
    old.discard("");
    long faults = old.faults();

    cache.session("v1", Runnable::run).mapLazily("s/1/a", SIZE, Arena.global(), closers::add);

    assertThat(old.faults()).isEqualTo(faults);
  }

  @Test
  void fetchesNothingAgainAfterARestart() {
    store.put("s/1/manifest", new byte[] {1, 2, 3});
    BlockCache first = open(0);
    readAll(map(first, "s/1/a"));
    session(first, "v1").get("s/1/manifest");
    long size = first.stats().sizeBytes();

    BlockCache cache = restart();

    assertThat(cache.stats().sizeBytes()).isEqualTo(size);
    assertThat(readAll(map(cache, "s/1/a"))).isEqualTo(content);
    assertThat(session(cache, "v1").get("s/1/manifest")).containsExactly(1, 2, 3);
    assertThat(cache.stats().requests()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"header", "table", "page", "unwritten", "truncated", "deleted"})
  void fetchesDamagedPagesAgain(String damage) throws IOException {
    readAll(map(open(0), "s/1/a"));
    closeObjects();
    caches.removeLast().close();
    try (RandomAccessFile file = new RandomAccessFile(files().getFirst().toFile(), "rw")) {
      switch (damage) {
        case "truncated" -> file.setLength(MIB);
        case "deleted" -> Files.delete(files().getFirst());
        default -> {
          file.seek(damage.equals("header") ? 9 : damage.equals("table") ? 2100 : MIB);
          file.write(damage.equals("unwritten") ? new byte[MIB] : new byte[] {7, 7, 7, 7, 7});
        }
      }
    }

    assertThat(readAll(map(open(0), "s/1/a"))).isEqualTo(content);
  }

  @ParameterizedTest
  @CsvSource({"false,false", "true,false", "false,true", "true,true"})
  void repairsAFileThatIsDamagedWhileItIsOpen(boolean isTruncated, boolean isDeleted)
      throws IOException {
    CacheSession session = session(open(0), "v1");
    PagedMemory memory =
        PagedMemory.of(session.mapLazily("s/1/a", SIZE, Arena.global(), closers::add));
    memory.slice(0, MIB).hold();
    readAll(memory);
    try (RandomAccessFile file = new RandomAccessFile(files().getFirst().toFile(), "rw")) {
      file.write(new byte[2 * MIB]);
      file.setLength(isTruncated ? 0 : file.length());
    }
    touch(files().getFirst());
    if (isDeleted) {
      Files.delete(files().getFirst());
    }

    assertThat(session.faults()).as("without a system call").isEqualTo(isTruncated ? 1 : 0);
    session.verifyModified();
    assertThat(session.faults()).isOne();
    session.restore();

    assertHasContent(memory, 0, MIB);
    assertThat(readAll(memory)).isEqualTo(content);
    assertThat(session.faults()).isOne();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void abandonsAnOptionalObjectThatIsMissingOrTruncated(boolean isTruncated) {
    CacheSession session = session(open(0), "v1");
    PagedMemory memory =
        PagedMemory.of(session.mapLazily("s/1/a", SIZE, Arena.global(), closers::add));
    List<String> abandoned = new ArrayList<>();
    session.makeOptional("s/1/a", () -> abandoned.add("s/1/a"));
    store.delete("s/1/a");
    if (isTruncated) {
      store.put("s/1/a", new byte[MIB]);
    }

    assertThatThrownBy(() -> readAll(memory)).isInstanceOf(DbException.class);

    assertThatThrownBy(session::restore).hasMessageContaining("missing or truncated");
    assertThat(abandoned).containsExactly("s/1/a");
  }

  @Test
  void keepsThePagesOfAFileThatIsOnlyTouched() throws IOException {
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory =
        PagedMemory.of(session.mapLazily("s/1/a", SIZE, Arena.global(), closers::add));
    memory.load(0, MIB);
    long requests = cache.stats().requests();

    touch(files().getFirst());
    session.verifyModified();

    assertThat(session.faults()).isZero();
    memory.load(0, MIB);
    assertThat(cache.stats().requests()).isEqualTo(requests);
  }

  /// Changes the modification time, which a write within one tick of the file system's clock does
  /// not.
  private static void touch(Path file) throws IOException {
    Files.setLastModifiedTime(file, FileTime.fromMillis(1000));
  }

  @Test
  void keepsVersionsOfAKeyApart() {
    BlockCache cache = open(0);
    readAll(map(cache, "s/1/a"));
    byte[] rewritten = put("s/1/a", 2);

    assertThat(
            readAll(
                PagedMemory.of(
                    session(cache, "v2").mapLazily("s/1/a", SIZE, Arena.global(), closers::add))))
        .isEqualTo(rewritten);
  }

  @Test
  void fetchesABlockThatFailsItsChecksumAgainBeforeReportingIt() {
    put("s/1/a", 2);
    MemorySegment bytes = map(open(0), "s/1/a").verifyAll();
    CRC32C crc = new CRC32C();
    crc.update(content, 0, 4096);
    PagedMemory checked =
        PagedMemory.of(
            new BlockChecksums(
                bytes,
                4096,
                0,
                _ -> (int) crc.getValue(),
                _ -> DbException.of(ErrorCode.DATA_INTEGRITY)));
    assertThatThrownBy(() -> checked.load(0, 10)).isInstanceOf(DbException.class);
    store.put("s/1/a", content);

    checked.load(0, 10);

    assertHasContent(checked, 0, 10);
  }

  @Test
  @NeedsHolePunching
  void scansAnObjectThatIsLargerThanTheCacheInOneRead() {
    BlockCache cache = open(MIB);
    PagedMemory memory = map(cache, "s/1/a");
    isReading = true;
    for (int from = 0; from < 4 * MIB; from += 32_768) {
      long stamp;
      byte value;
      do {
        stamp = memory.borrow(from, 32_768);
        value = memory.unverified().get(ValueLayout.JAVA_BYTE, from);
      } while (!memory.isIntact(stamp));
      assertThat(value).isEqualTo(content[from]);
      assertThat(cache.stats().sizeBytes()).isLessThanOrEqualTo(MIB);
    }
  }

  @Test
  @NeedsHolePunching
  void evictsThePagesOfAReadOnlyAfterItHasEnded() {
    BlockCache cache = open(MIB);
    PagedMemory memory = map(cache, "s/1/a");
    isReading = true;
    memory.load(0, 2 * MIB);
    cache.maintain();
    assertHasContent(memory, 0, 2 * MIB);

    isReading = false;
    afterRead.forEach(Runnable::run);
    cache.maintain();

    assertThat(cache.stats().sizeBytes()).isLessThanOrEqualTo(MIB);
    assertThat(memory.unverified().get(ValueLayout.JAVA_LONG, 0)).isZero();
  }

  @Test
  @NeedsHolePunching
  void restoresRetainedPagesAndKeepsHeldOnes() {
    ttl = Duration.ofSeconds(5);
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory =
        PagedMemory.of(session.mapLazily("s/1/a", SIZE, Arena.global(), closers::add));
    memory.slice(0, 8192).hold();
    memory.slice(MIB, MIB).verifyAll();

    advance(cache, Duration.ofSeconds(6));

    assertThat(cache.stats().evictedBytes()).isEqualTo(MIB);
    assertHasContent(memory, 0, 8192);
    session.restore();
    assertHasContent(memory, MIB, MIB);
  }

  @Test
  @NeedsHolePunching
  void rejectsContentThatHasChangedSinceItWasEvicted() {
    ttl = Duration.ofSeconds(5);
    BlockCache cache = open(0);
    PagedMemory memory = map(cache, "s/1/a");
    memory.load(0, 10);
    advance(cache, Duration.ofSeconds(6));
    put("s/1/a", 2);

    assertThatThrownBy(() -> memory.load(0, 10)).hasMessageContaining("content has changed");
  }

  @Test
  void failsReadsOfColdPagesDuringAnOutageAndServesCachedOnes() {
    BlockCache warm = open(0);
    map(warm, "s/1/a").load(0, 10);
    timeout = Duration.ofMillis(20);
    BlockCache cache = restart();
    PagedMemory memory = map(cache, "s/1/a");
    outage = new CompletableFuture<>();

    assertThatThrownBy(() -> session(cache, "v1").get("s/1/manifest"))
        .hasMessageContaining("did not respond");
    assertThatThrownBy(() -> memory.load(MIB, 10))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    memory.load(0, 10);
    assertHasContent(memory, 0, 10);
  }

  @Test
  void endsAWaitWhenItsRequestIsCancelled() {
    PagedMemory memory = map(open(0), "s/1/a");
    outage = new CompletableFuture<>();
    Cancellation cancellation = new Cancellation();
    DbException reason = DbException.of(ErrorCode.DEADLINE_EXCEEDED);
    cancellation.cancel(reason);

    try (var _ = WorkScope.cancelledBy(cancellation)) {
      assertThatThrownBy(() -> memory.load(0, 10)).isSameAs(reason);
    }
    outage.complete(true);
    memory.load(0, 10);
    assertHasContent(memory, 0, 10);
  }

  @Test
  void removesTheFilesOfObjectsThatWereDeletedWhileItWasDown() throws IOException {
    put("s/2/a", 2);
    BlockCache first = open(0);
    map(first, "s/1/a").load(0, 10);
    map(first, "s/2/a").load(0, 10);
    store.delete("s/2/a");
    BlockCache cache = restart();

    advance(cache, Duration.ofMinutes(1));
    while (cache.stats().requests() < 2 || files().size() > 1) {
      Thread.onSpinWait();
    }

    outage = new CompletableFuture<>();
    map(cache, "s/1/a").load(0, 10);
  }

  @Test
  void givesEachCacheThatSharesAPathItsOwnDirectory() throws IOException {
    map(open(0), "s/1/a").load(0, 10);
    map(open(0), "s/1/a").load(0, 10);

    assertThat(files().stream().map(Path::getParent).distinct()).hasSize(2);
  }

  @Test
  void fetchesOnlyTheFileThatATaskReadsAndKeepsNothing() throws IOException {
    BlockCache cache = open(MIB);
    MemorySegment bytes =
        new CachedObjectStore(store, cache)
            .mapForTask("s/1/a", SIZE, Arena.global(), closers::add, Cancellation.NONE);
    PagedMemory memory = PagedMemory.of(bytes);

    memory.slice(MIB, 2 * MIB).load(5, 1);
    memory.load(MIB, 2 * MIB);

    assertHasContent(memory, MIB, 2 * MIB);
    assertThat(cache.stats().fetchedBytes()).isEqualTo(2 * MIB);
    assertThat(cache.stats().requests()).isEqualTo(2);
    assertThat(cache.stats().sizeBytes()).isZero();
    assertThat(files()).isEmpty();
  }

  @Test
  @NeedsHolePunching
  void maintenanceEvictsFromATruncatedFile() throws IOException {
    ttl = Duration.ofSeconds(5);
    BlockCache cache = open(0);
    CacheSession session = session(cache, "v1");
    PagedMemory memory =
        PagedMemory.of(session.mapLazily("s/1/a", SIZE, Arena.global(), closers::add));
    memory.borrow(0, MIB);
    Files.write(files().getFirst(), new byte[0]);

    advance(cache, Duration.ofSeconds(6));

    assertThat(cache.stats().evictedBytes()).isGreaterThanOrEqualTo(MIB);
    session.restore();
    assertThat(readAll(memory)).isEqualTo(content);
  }

  @Test
  @NeedsHolePunching
  void givesWayToTheWatermarkOfItsDiskButKeepsServing() {
    BlockCache cache = open(0);
    PagedMemory memory = map(cache, "s/1/a");
    memory.borrow(0, SIZE); // All of it, so that no read-ahead is in flight.

    cache.disk().update(/* usableBytes= */ 0, /* newWatermarkBytes= */ 1L << 60);
    cache.maintain();

    assertThat(cache.stats().sizeBytes()).isLessThan(MIB);
    memory.load(0, MIB);
    assertHasContent(memory, 0, MIB);
  }
}
