package io.elanus.role.query.load;

import static io.elanus.role.query.load.QueryNodeFixture.INDEX_A;
import static io.elanus.role.query.load.QueryNodeFixture.PATH;
import static io.elanus.role.query.load.QueryNodeFixture.ROWS;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_A;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.FairPool;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.BlockCacheConfig;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.search.FilterCache;
import io.elanus.role.query.search.RowSlice;
import io.elanus.role.query.search.SegmentPins;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.testkit.NeedsHolePunching;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReadSnapshot;
import io.elanus.wire.service.QueryNodeService.SearchSegments;
import io.elanus.wire.service.QueryNodeService.WarmSegment;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ServiceRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/// Loads segments through a block cache.
class CachedSegmentsTest {
  @TempDir Path directory;

  private final QueryNodeFixture fixture = new QueryNodeFixture(Long.MAX_VALUE);
  private final SystemThreads threads = new SystemThreads("test", (_, _) -> {});
  private @Nullable BlockCache cache;
  private volatile boolean isDown;
  private volatile Runnable onRequest = () -> {};

  /// The store answers once this is complete.
  private volatile CompletableFuture<Boolean> hang = CompletableFuture.completedFuture(true);

  @AfterEach
  void close() {
    hang.complete(true);
    cache().close();
    threads.close();
  }

  private BlockCache cache() {
    return Objects.requireNonNull(cache);
  }

  /// Returns the loader of a node that has just started.
  private SegmentLoader start(long maxBytes) {
    if (cache != null) {
      cache.close();
    }
    return open(maxBytes);
  }

  private SegmentLoader open(long maxBytes) {
    ObjectStore remote =
        (ObjectStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {ObjectStore.class},
                (_, method, arguments) -> {
                  hang.join();
                  onRequest.run();
                  if (isDown) {
                    throw DbException.of(ErrorCode.IO_FAILED).asRetriable();
                  }
                  try {
                    return method.invoke(fixture.store, arguments);
                  } catch (InvocationTargetException e) {
                    throw e.getCause();
                  }
                });
    var config = new BlockCacheConfig("", maxBytes, Duration.ofMinutes(1), true, Duration.ZERO);
    cache = BlockCache.open(remote, "bucket", directory.resolve("query"), config, threads);
    return new SegmentLoader(
        new CachedObjectStore(remote, cache),
        ConfigBinder.defaults(LoadDefaults.class),
        new LoadedDataMemory(fixture.budget, new QueryMetrics(new SimpleMeterRegistry())));
  }

  private LoadSegment write(BuildParams params) {
    fixture.params = params;
    SegmentMeta meta = fixture.writeSegment();
    return new LoadSegment(meta.withIndexes(List.of(INDEX_A)), List.of(), LoadModes.UNSPECIFIED);
  }

  private static int nearest(LoadedSegment loaded, float x) {
    ColumnBuilder query = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 1);
    query.addFloatVector(new float[] {x, 0}, 0);
    TopK out = new TopK();
    try (var _ = loaded.segment().indexReads().pin()) {
      Objects.requireNonNull(loaded.segment().index(VECTOR_FIELD_A))
          .search(query.build(), 0, 1, SearchParams.DEFAULT, null, out);
    }
    return out.rowAt(0);
  }

  /// Makes a cache without room evict everything that it can.
  private void evict(int round) {
    fixture.store.put("other/" + round, new byte[1]);
    cache().session("", Runnable::run).get("other/" + round);
  }

  static Stream<BuildParams> indexes() {
    return Stream.of(BuildParams.flat(), BuildParams.ivfFlat(4), BuildParams.hnsw(4, 12));
  }

  @ParameterizedTest
  @MethodSource("indexes")
  @NeedsHolePunching
  void searchesASegmentThatIsEvictedBetweenReads(BuildParams params) {
    LoadSegment request = write(params);
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    for (int key = 1; key < ROWS; key += 300) {
      evict(key);
      long before = cache().stats().fetchedBytes();

      assertThat(nearest(loaded, key)).isEqualTo(key);
      assertThat(cache().stats().fetchedBytes()).isGreaterThan(before);
    }
    loaded.segment().release();
  }

  @Test
  void concurrentReadsNeverSeeEvictedPages() {
    LoadSegment request = write(BuildParams.ivfFlat(4));
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    Executor readers = threads.blocking("readers");
    IntConsumer read =
        key -> {
          evict(key);
          assertThat(nearest(loaded, key)).isEqualTo(key);
        };

    IntStream.range(0, 4)
        .mapToObj(reader ->
            CompletableFuture.runAsync(
                () -> IntStream.range(0, 15).map(i -> (97 * i + reader) % ROWS).forEach(read),
                readers))
        .toList()
        .forEach(CompletableFuture::join);

    loaded.segment().release();
  }

  /// Starts a node with a cache of its own, and loads a segment on it.
  private QueryNode startNode(LoadSegment request, Map<NodeId, QueryNode> nodes) {
    ServiceRegistry<QueryNodeService> peers =
        new ServiceRegistry<>() {
          @Override
          public List<NodeId> nodes() {
            return List.copyOf(nodes.keySet());
          }

          @Override
          public QueryNodeService node(NodeId id) {
            return Objects.requireNonNull(nodes.get(id));
          }
        };
    QueryNode node =
        new QueryNode(
            open(/* maxBytes= */ 0),
            threads,
            new FairPool(threads, "read", /* size= */ 2, /* queueBound= */ 100),
            new FilterCache(fixture.budget.requestCache()),
            HitWindowCache.of(fixture.budget),
            new QueryMetrics(new SimpleMeterRegistry()),
            new QueryNode.Cluster(peers, () -> false));
    node.load(QueryNodeFixture.CONTEXT, request).join();
    return node;
  }

  private static void search(QueryNode node) {
    var snapshot =
        new ReadSnapshot(new HybridTs(9), HybridTs.ZERO, QueryNodeFixture.schema(), /* ttlMs= */ 0);
    var search =
        QueryNodeFixture.searchOf(
            VECTOR_FIELD_A, 77, Map.of(), ReadRequest.Search.InternalOptions.DEFAULT);
    var request = new SearchSegments(List.of(QueryNodeFixture.SEGMENT), snapshot, search);
    assertThat(node.search(QueryNodeFixture.CONTEXT, request).join().keys().keyAt(0))
        .isEqualTo(77L);
  }

  @Test
  void nodeThatWasWarmedByAnotherSearchesWithoutTheStore() {
    // Only files above 1 MiB are left to the first read.
    fixture.rows = 140_000;
    LoadSegment request = write(BuildParams.flat());
    NodeId source = new NodeId(1);
    try (QueryNode old = startNode(request, Map.of());
        BlockCache oldCache = cache();
        QueryNode moved = startNode(request, Map.of(source, old))) {
      search(old);
      assertThat(oldCache.stats().readRequests()).isPositive();

      var warmup = new WarmSegment(QueryNodeFixture.SEGMENT, source);
      while (!moved.warm(QueryNodeFixture.CONTEXT, warmup).join().finished()) {
        assertThat(cache().stats().failures()).isZero();
      }
      isDown = true;

      search(moved);
      assertThat(cache().stats().readRequests()).isZero();
      assertThat(cache().stats().warmupRequests()).isPositive();
    }
  }

  @Test
  void loadsAndSearchesWithoutTheStoreAfterARestart() {
    LoadSegment request = write(BuildParams.ivfFlat(4));
    start(0).load(request).segment().release();
    isDown = true;

    LoadedSegment loaded = start(0).load(request);

    assertThat(nearest(loaded, 77)).isEqualTo(77);
    assertThat(cache().stats().requests()).isZero();
    loaded.segment().release();
  }

  @Test
  void keepsAnIndexThatCouldNotBeOpenedDuringAnOutage() {
    LoadSegment request = write(BuildParams.hnsw(4, 12));
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    evict(0);
    isDown = true;

    assertThatThrownBy(() -> nearest(loaded, 77))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    isDown = false;

    assertThat(nearest(loaded, 77)).isEqualTo(77);
    assertThat(loaded.corruptIndexes).isEmpty();
    loaded.segment().release();
  }

  @Test
  void stopsOpeningAnIndexWhenItsRequestIsCancelled() {
    LoadSegment request = write(BuildParams.hnsw(4, 12));
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    evict(0);
    loaded.files.restore();
    Cancellation cancellation = new Cancellation();
    DbException reason = DbException.of(ErrorCode.DEADLINE_EXCEEDED);
    cancellation.cancel(reason);
    hang = new CompletableFuture<>();

    try (var _ = WorkScope.cancelledBy(cancellation)) {
      assertThatThrownBy(() -> nearest(loaded, 77)).isSameAs(reason);
    }
    hang.complete(true);

    assertThat(nearest(loaded, 77)).isEqualTo(77);
    loaded.segment().release();
  }

  @Test
  void rejectsTheOutcomeOfAReadDuringWhichAFileWasDamaged() throws IOException {
    LoadSegment request = write(BuildParams.ivfFlat(4));
    LoadedSegment loaded = start(0).load(request);
    try (SegmentPins pins = new SegmentPins(Stream.of(loaded.segment()));
        Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        Files.write(file, new byte[0]);
      }

      assertThatThrownBy(pins.validate(CompletableFuture.completedFuture(0))::join)
          .cause()
          .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    }

    try (SegmentPins pins = new SegmentPins(Stream.of(loaded.segment()))) {
      assertThat(pins.validate(CompletableFuture.completedFuture(nearest(loaded, 77))))
          .isCompletedWithValue(77);
    }
    loaded.segment().release();
  }

  @Test
  @NeedsHolePunching
  void samplesTheRecallOnlyOfCachedVectors() {
    LoadSegment request = write(BuildParams.flat());
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    evict(0);
    var search =
        QueryNodeFixture.searchOf(
            VECTOR_FIELD_A,
            0,
            Map.of(),
            ReadRequest.Search.InternalOptions.DEFAULT.withSlice(0, 2));
    var targets =
        List.of(new SegmentTarget(loaded.id(), loaded.segment(), ReadPoint.of(new HybridTs(9), 0)));

    assertThatThrownBy(() -> RowSlice.restrict(search, targets)).hasMessageContaining("not cached");
    try (var _ = new SegmentPins(Stream.of(loaded.segment()))) {
      Objects.requireNonNull(loaded.segment().column(VECTOR_FIELD_A)).data();
      assertThat(RowSlice.restrict(search, targets)).hasSize(1);
    }
    loaded.segment().release();
  }

  @Test
  @NeedsHolePunching
  void reportsAndBypassesAnIndexThatHasDisappearedFromTheStore() {
    LoadSegment request = write(BuildParams.ivfFlat(4));
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    evict(0);
    fixture.store.delete(INDEX_A.path());

    assertThatThrownBy(() -> nearest(loaded, 77))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());

    assertThat(loaded.segment().index(VECTOR_FIELD_A)).isNull();
    assertThat(loaded.corruptIndexes).containsExactly(INDEX_A.path());
    loaded.segment().release();
  }

  @Test
  void forgetsACorruptObjectSoThatItsRepairTakesEffect() {
    LoadSegment request = write(BuildParams.flat());
    byte[] manifest = fixture.store.get(PATH + "/manifest");
    fixture.store.put(PATH + "/manifest", new byte[manifest.length]);
    SegmentLoader loader = start(0);
    assertThatThrownBy(() -> loader.load(request)).hasMessageContaining("manifest");
    fixture.store.put(PATH + "/manifest", manifest);

    LoadedSegment loaded = loader.load(request);

    assertThat(nearest(loaded, 77)).isEqualTo(77);
    loaded.segment().release();
  }

  /// Truncates all files of the cache, or overwrites them with zeros.
  private void damageCache(boolean truncates) {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.filter(each -> each.toString().endsWith(".blocks")).toList()) {
        try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
          out.write(new byte[(int) out.length()]);
          out.setLength(truncates ? 0 : out.length());
        }
        // A write within one tick of the file system's clock would not change the time.
        Files.setLastModifiedTime(file, FileTime.fromMillis(1000));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void delete(LoadedSegment loaded, long key) {
    loaded.segment().applyDeletes(new HashedKeys(PrimaryKeys.of(key)), new long[] {9});
  }

  private static void assertBlamesTheCache(ThrowingCallable call) {
    assertThatThrownBy(call)
        .hasMessageContaining("block cache was damaged")
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
  }

  /// Among overwritten keys, a search for 0 would find every row, and one for 77 none.
  @ParameterizedTest
  @CsvSource({"0,false", "77,false", "0,true", "77,true"})
  void deleteThatMeetsDamageFailsWithoutEffectAndCanBeRepeated(int key, boolean truncates) {
    LoadSegment request = write(BuildParams.flat());
    LoadedSegment loaded = start(0).load(request);
    damageCache(truncates);
    // The delete repairs an earlier truncation, so another one has to happen meanwhile.
    onRequest = truncates ? () -> damageCache(true) : () -> {};

    assertBlamesTheCache(() -> delete(loaded, key));
    assertThat(loaded.segment().deletedRows()).isZero();

    onRequest = () -> {};
    delete(loaded, key);
    assertThat(loaded.segment().deletedRows()).isOne();
    assertThat(loaded.segment().deleteTickAt(key)).isEqualTo(9);
    assertThat(nearest(loaded, 5)).isEqualTo(5);
    loaded.segment().release();
  }

  @Test
  void rejectsTheOutcomeOfAReadOfAnOverwrittenFile() {
    LoadSegment request = write(BuildParams.flat());
    LoadedSegment loaded = start(0).load(request);
    damageCache(/* truncates= */ false);

    try (SegmentPins pins = new SegmentPins(Stream.of(loaded.segment()))) {
      assertThat(pins.validate(CompletableFuture.completedFuture(0))).isCompletedExceptionally();
    }

    assertThat(nearest(loaded, 77)).isEqualTo(77);
    loaded.segment().release();
  }

  @Test
  void doesNotPruneByOverwrittenZoneMaps() {
    LoadSegment request = write(BuildParams.flat());
    LoadedSegment loaded = start(0).load(request);
    FilterCache filters = new FilterCache(fixture.budget.requestCache());
    Predicate<String> mayMatch =
        text ->
            loaded
                .segment()
                .mayMatch(filters.get(loaded.collection(), QueryNodeFixture.schema(), text));

    for (int round = 0; round < 2; round++) { // Before and after their first use.
      damageCache(/* truncates= */ false);
      assertThat(mayMatch.test("pk > 77")).isTrue();
      assertThat(mayMatch.test("pk > " + ROWS)).isFalse();
    }
    loaded.segment().release();
  }

  /// A pruned segment is not pinned, so no later check would reject the read.
  @Test
  void doesNotPruneByAFilterOfOverwrittenKeys() {
    LoadSegment request = write(BuildParams.flat());
    LoadedSegment loaded = start(0).load(request);
    FilterCache filters = new FilterCache(fixture.budget.requestCache());
    var zero = filters.get(loaded.collection(), QueryNodeFixture.schema(), "pk == 0");
    var present = filters.get(loaded.collection(), QueryNodeFixture.schema(), "pk == 77");
    assertThat(loaded.segment().mayMatch(present)).isTrue();
    damageCache(/* truncates= */ false);

    try (var _ = new SegmentPins(Stream.of(loaded.segment()))) {
      for (int i = 0; i < ROWS / 8; i++) { // Enough lookups to build the filter.
        loaded.segment().select(ReadPoint.of(new HybridTs(9), 0), zero);
        assertThat(loaded.segment().mayMatch(present)).isTrue();
      }
    }
    loaded.segment().release();
  }

  @Test
  void readThatFaultsIsRetriedAndBlamesNoSegment() {
    LoadSegment request = write(BuildParams.ivfFlat(4));
    LoadedSegment loaded = start(0).load(request);
    damageCache(/* truncates= */ false);

    try (SegmentPins pins = new SegmentPins(Stream.of(loaded.segment()))) {
      assertThat(pins.validate(CompletableFuture.failedFuture(new InternalError())).exceptionNow())
          .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    }

    assertThat(loaded.segment().setSuspect(false)).isFalse();
    assertThat(nearest(loaded, 77)).isEqualTo(77);
    loaded.segment().release();
  }

  @Test
  void keepsAnIndexWhoseCachedCopyIsDamagedWhileItIsOpened() {
    LoadSegment request = write(BuildParams.hnsw(4, 12));
    LoadedSegment loaded = start(/* maxBytes= */ 1).load(request);
    evict(0);
    loaded.files.restore();
    onRequest = () -> damageCache(/* truncates= */ true);

    assertBlamesTheCache(() -> nearest(loaded, 77));

    onRequest = () -> {};
    assertThat(nearest(loaded, 77)).isEqualTo(77);
    assertThat(loaded.corruptIndexes).isEmpty();
    loaded.segment().release();
  }
}
