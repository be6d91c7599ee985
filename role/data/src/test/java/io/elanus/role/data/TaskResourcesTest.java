package io.elanus.role.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.BlockCacheConfig;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.data.compaction.Compactor;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import io.elanus.wire.service.DataNodeService.Compact;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the memory accounting and cancellation of index builds and compactions. The input is a
/// [SegmentFixture] segment of 300 rows, inserted at timestamp 100, with key 7 deleted at 200.
class TaskResourcesTest {
  private static final String OUTPUT = "out/1";

  /// The index types to build, followed by the two kinds of compaction.
  private static final List<String> TASKS =
      List.of(
          "HNSW",
          "AUTOINDEX",
          "IVF_FLAT",
          "IVF_SQ8",
          "IVF_PQ",
          "IVF_RABITQ",
          "SCANN",
          "HNSW_PRQ",
          "DISKANN",
          "INVERTED",
          "NGRAM",
          "merge",
          "clustering");

  private final MemoryObjectStore store = new MemoryObjectStore();
  private final TestThreads threads = new TestThreads();
  private final SegmentFixture segments = new SegmentFixture(store, new Rng(42));
  private final SegmentMeta segment =
      segments.write(11, IntStream.range(0, 300).mapToObj(i -> segments.row(i, 100)).toList());
  private final DeltaLogMeta deletes = segments.deletes(1, new long[] {7}, new long[] {200});
  private Cancellation cancellation = new Cancellation();
  private Runnable beforePut = () -> {};

  /// Returns a view of the store that runs `beforePut` before each write.
  private ObjectStore observedStore() {
    return (ObjectStore)
        Proxy.newProxyInstance(
            ObjectStore.class.getClassLoader(),
            new Class<?>[] {ObjectStore.class},
            (_, method, arguments) -> {
              if (method.getName().equals("put")) {
                beforePut.run();
              }
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getTargetException();
              }
            });
  }

  /// Runs a task and returns the objects that it wrote.
  private List<ByteBuffer> run(String task, MemoryBudget budget) {
    store.deleteAll(OUTPUT);
    CallContext context = CallContext.background(task).withCancellation(cancellation);
    try (DataNode node =
        new DataNode(
            threads,
            observedStore(),
            new DataConfig(
                /* buildThreads= */ 1,
                /* compactionThreads= */ 1,
                /* queueLength= */ 16,
                /* maxImportFileGb= */ 16,
                /* importDirectory= */ "",
                DataConfig.DEFAULT.backfillRowsPerSecond()),
            (_, rows, _) -> CompletableFuture.completedFuture(rows),
            budget,
            new SimpleMeterRegistry())) {
      if (task.equals("merge") || task.equals("clustering")) {
        var output = new Compact.Output(new SegmentId(99), OUTPUT, new HybridTs(300));
        threads.await(
            node.compact(
                context,
                new Compact(
                    SegmentFixture.collection(),
                    List.of(segment),
                    List.of(deletes),
                    List.of(output),
                    task.equals("merge") ? null : SegmentFixture.NOTE)));
      } else {
        Map<String, String> params = Map.of("index_type", task, "metric_type", "COSINE", "m", "2");
        FieldId field =
            task.equals("INVERTED") || task.equals("NGRAM")
                ? SegmentFixture.NOTE
                : SegmentFixture.VECTOR;
        IndexMeta index =
            new IndexMeta(
                new IndexId(5),
                SegmentFixture.COLLECTION,
                field,
                "i",
                params,
                params,
                HybridTs.ZERO);
        threads.await(
            node.buildIndex(
                context,
                new BuildIndex(
                    segment,
                    SegmentFixture.collection(),
                    index,
                    OUTPUT,
                    /* codesOnly= */ false,
                    /* lists= */ null)));
      }
    } finally {
      assertThat(budget.reservedBytes()).as(task).isZero();
    }
    return store.list(OUTPUT).stream()
        .map(object -> ByteBuffer.wrap(store.get(object.key())))
        .toList();
  }

  @Test
  void tasksSpillWhenThePoolIsFull(@TempDir Path directory) {
    for (String task : TASKS) {
      MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 8 << 20, /* offHeapBytes= */ 0);
      budget.spillTo(directory.resolve(task));
      List<ByteBuffer> written = run(task, budget);
      assertThat(written).as(task).isNotEmpty().isEqualTo(run(task, MemoryBudget.unlimited()));
      if (IndexType.ofName(task) != null) {
        assertThat(countSelfMatches()).as(task).isGreaterThan(280);
      }
      assertThat(directory.resolve(task)).isEmptyDirectory();
    }
  }

  @Test
  void mergeDoesNotCopyTheRowsThatItKeeps(@TempDir Path directory) {
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 8 << 20, /* offHeapBytes= */ 8 << 20);
    budget.spillTo(directory);
    AtomicLong bufferBytes = new AtomicLong();
    beforePut =
        () ->
            bufferBytes.accumulateAndGet(
                budget.pool(MemoryUse.TASK_BUFFERS).reservedBytes(), Math::max);

    run("merge", budget);

    assertThat(bufferBytes.get()).isLessThan(299L * SegmentFixture.DIM * Float.BYTES);
  }

  @Test
  void largeMergeOfRemoteObjectsNeedsRoomOnTheLocalDisk(@TempDir Path directory) {
    SegmentStats stats = segment.stats();
    SegmentMeta petabyte =
        segment.withStats(
            new SegmentStats(stats.rows(), 1L << 50, stats.minTs(), stats.maxTs(), 1, List.of()));
    Compact request =
        new Compact(
            SegmentFixture.collection(),
            List.of(petabyte),
            List.of(),
            new Compact.Output(new SegmentId(99), OUTPUT, new HybridTs(300)));
    var config = new BlockCacheConfig("", 0, Duration.ofMinutes(1), true, Duration.ZERO);
    SystemThreads system = new SystemThreads("test", (_, _) -> {});
    try (BlockCache cache = BlockCache.open(store, "bucket", directory, config, system)) {
      Compactor compactor =
          new Compactor(
              new CachedObjectStore(store, cache), Workspace.UNTRACKED, (rows, _) -> rows);

      assertThatThrownBy(() -> compactor.run(request))
          .isInstanceOfSatisfying(
              DbException.class,
              e -> assertThat(e.code()).isEqualTo(ErrorCode.DISK_LIMIT_EXCEEDED));
    } finally {
      system.close();
    }
  }

  @Test
  void tasksThatCanNeverFitNameTheSetting() {
    for (String task : List.of("HNSW", "IVF_PQ", "merge", "clustering")) {
      assertThatThrownBy(() ->
              run(task, new MemoryBudget(/* heapBytes= */ 10_000, /* offHeapBytes= */ 1 << 20)))
          .hasMessageContainingAll("memory limit exceeded", MemoryBudget.SETTING);
    }
  }

  @Test
  void cancelledTasksLeaveNothing() {
    beforePut =
        () -> cancellation.cancel(DbException.withMessagePrefix(ErrorCode.CANCELED, "dropped"));
    for (String task : TASKS) {
      cancellation = new Cancellation();
      assertThatThrownBy(() -> run(task, MemoryBudget.unlimited()), task)
          .hasMessageContaining("dropped");
      assertThat(store.list(OUTPUT)).isEmpty();
    }
  }

  @Test
  void outOfMemoryErrorFailsOnlyItsTask() {
    beforePut =
        () -> {
          throw new OutOfMemoryError("no direct memory");
        };
    assertThatThrownBy(() -> run("HNSW", MemoryBudget.unlimited()))
        .isInstanceOf(DbException.class)
        .hasMessageContaining("no direct memory");
  }

  /// Counts the rows that the built index returns as the nearest neighbor of their own vector.
  private int countSelfMatches() {
    SealedSegment opened = SealedSegment.open(store, segment.path());
    try {
      Column vectors = Objects.requireNonNull(opened.column(SegmentFixture.VECTOR));
      VectorIndex index =
          VectorIndexFormat.open(OUTPUT, MemorySegment.ofArray(store.get(OUTPUT)), vectors);
      SearchParams params = IndexParams.parseSearch(index.type(), MetricType.COSINE, Map.of());
      TopK top = new TopK();
      int found = 0;
      for (int row = 0; row < vectors.rows(); row++) {
        index.search(vectors, row, /* k= */ 20, params, /* filter= */ null, top);
        found += top.rowAt(0) == row ? 1 : 0;
      }
      return found;
    } finally {
      opened.release();
    }
  }
}
