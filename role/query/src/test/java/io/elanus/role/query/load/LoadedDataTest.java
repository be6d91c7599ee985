package io.elanus.role.query.load;

import static io.elanus.role.query.load.QueryNodeFixture.CONTEXT;
import static io.elanus.role.query.load.QueryNodeFixture.INDEX_A;
import static io.elanus.role.query.load.QueryNodeFixture.INDEX_B;
import static io.elanus.role.query.load.QueryNodeFixture.PATH;
import static io.elanus.role.query.load.QueryNodeFixture.SEGMENT;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_A;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_B;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.segment.format.SegmentManifest;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.wire.meta.LoadMode;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.WarmupPolicy;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests memory accounting and corruption detection under each mmap and warm-up setting.
///
/// [QueryNodeFixture] stores one segment with the keys 0 to 1499 and two vector fields with HNSW
/// indexes: A holds `(key, 0)` and B holds `(1500 - key, 0)`.
class LoadedDataTest {
  private static final long LARGE_LIMIT_BYTES = 1L << 30;

  /// Returns the same mode for all fields and both indexes.
  private static LoadModes uniformModes(boolean isMapped, WarmupPolicy warmup) {
    LoadMode mode = new LoadMode(isMapped, warmup);
    Map<Long, LoadMode> fields = new TreeMap<>();
    for (long field = 0; field <= VECTOR_FIELD_B.value(); field++) {
      fields.put(field, mode);
    }
    return new LoadModes(
        fields, Map.of(INDEX_A.indexId().value(), mode, INDEX_B.indexId().value(), mode));
  }

  private static CompletableFuture<SegmentLoaded> load(
      QueryNodeFixture fixture, SegmentMeta segment, LoadModes modes, SegmentIndexMeta... indexes) {
    return fixture.node.load(
        CONTEXT, new LoadSegment(segment.withIndexes(List.of(indexes)), List.of(), modes));
  }

  private static void release(QueryNodeFixture fixture) {
    fixture.threads.await(
        fixture.node.release(CONTEXT, new ReleaseSegments(List.of(SEGMENT), /* epoch= */ 0)));
  }

  private static long residentBytes(QueryNodeFixture fixture) {
    return (long) fixture.meters.get("elanus_querynode_loaded_held_bytes").gauge().value();
  }

  private static long mappedBytes(QueryNodeFixture fixture) {
    return (long) fixture.meters.get("elanus_querynode_loaded_mapped_bytes").gauge().value();
  }

  private static long storedBytes(QueryNodeFixture fixture) {
    long bytes = 0;
    for (ObjectStat file : fixture.store.list(PATH)) {
      bytes += file.key().endsWith("manifest") ? 0 : file.sizeBytes();
    }
    return bytes
        + fixture.store.size(INDEX_A.path()).orElseThrow()
        + fixture.store.size(INDEX_B.path()).orElseThrow();
  }

  @Test
  void searchesAndReleasesMemoryInEveryLoadMode() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    for (WarmupPolicy warmup : WarmupPolicy.values()) {
      for (boolean isMapped : new boolean[] {true, false}) {
        fixture.threads.await(
            load(fixture, segment, uniformModes(isMapped, warmup), INDEX_A, INDEX_B));

        assertThat(residentBytes(fixture)).isEqualTo(isMapped ? 0 : storedBytes(fixture));
        assertThat(mappedBytes(fixture)).isEqualTo(isMapped ? storedBytes(fixture) : 0);
        fixture.assertBothFieldsSearchable();
        assertThat(fixture.indexOf(VECTOR_FIELD_A)).isNotNull();
        release(fixture);
        assertThat(residentBytes(fixture)).isZero();
        assertThat(mappedBytes(fixture)).isZero();
      }
    }
  }

  @Test
  void rejectsLoadOverBudgetWithoutLeak() {
    // Too small for the two vector columns of 12,000 bytes each.
    QueryNodeFixture fixture = new QueryNodeFixture(/* memoryLimitBytes= */ 20_000);
    SegmentMeta segment = fixture.writeSegment();

    assertThatThrownBy(() ->
            fixture.threads.await(
                load(
                    fixture,
                    segment,
                    uniformModes(/* isMapped= */ false, WarmupPolicy.SYNC),
                    INDEX_A)))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.MEMORY_LIMIT_EXCEEDED))
        .hasMessageContaining("limit(MB)");

    assertThat(residentBytes(fixture)).isZero();
    fixture.threads.await(
        load(fixture, segment, uniformModes(/* isMapped= */ true, WarmupPolicy.SYNC), INDEX_A));
    assertThat(fixture.nearest(VECTOR_FIELD_A, 7)).isEqualTo(7);
  }

  @Test
  void indexOverBudgetLeavesSegmentUnchanged() {
    QueryNodeFixture fixture = new QueryNodeFixture(/* memoryLimitBytes= */ 100);
    SegmentMeta segment = fixture.writeSegment();
    LoadModes modes =
        new LoadModes(
            Map.of(),
            Map.of(
                INDEX_A.indexId().value(), new LoadMode(/* isMapped= */ false, WarmupPolicy.SYNC)));
    fixture.threads.await(load(fixture, segment, modes));

    assertThatThrownBy(() -> fixture.threads.await(load(fixture, segment, modes, INDEX_A)))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> assertThat(e.code()).isEqualTo(ErrorCode.MEMORY_LIMIT_EXCEEDED));

    assertThat(fixture.indexOf(VECTOR_FIELD_A)).isNull();
    assertThat(fixture.nearest(VECTOR_FIELD_A, 7)).isEqualTo(7);
  }

  @Test
  void releasesMemoryOfUnreadableIndex() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    LoadModes modes = uniformModes(/* isMapped= */ false, WarmupPolicy.SYNC);
    fixture.threads.await(load(fixture, segment, modes, INDEX_A));
    long before = residentBytes(fixture);
    fixture.store.put(INDEX_B.path(), new byte[1000]);

    assertThatThrownBy(() -> fixture.threads.await(load(fixture, segment, modes, INDEX_A, INDEX_B)))
        .hasMessageContaining(INDEX_B.path());

    assertThat(residentBytes(fixture)).isEqualTo(before);
  }

  /// Flips one bit in the column of field A, which follows the key column.
  private static void corruptVectors(QueryNodeFixture fixture) {
    String key = PATH + "/compound";
    byte[] bytes = fixture.store.get(key);
    long keyBytes = SegmentManifest.read(fixture.store, PATH).files().getFirst().sizeBytes();
    bytes[(int) keyBytes + 6000] ^= 1;
    fixture.store.put(key, bytes);
  }

  @Test
  void takesOneMappingPerObjectAndCopiesSmallOnesWhenMappingsAreScarce() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES, /* maxMappings= */ 4);
    SegmentMeta segment = fixture.writeSegment();
    fixture.load(segment, INDEX_A);
    assertThat(fixture.budget.mappings().used()).isEqualTo(2);
    release(fixture);
    assertThat(fixture.budget.mappings().used()).isZero();

    assertThat(fixture.budget.mappings().tryAcquire()).isTrue();
    assertThat(fixture.budget.mappings().tryAcquire()).isTrue();
    fixture.load(segment);

    assertThat(mappedBytes(fixture)).isZero();
    fixture.assertBothFieldsSearchable();
  }

  @Test
  void copiesEverythingWithoutMappings() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES, /* maxMappings= */ 0);

    fixture.load(fixture.writeSegment(), INDEX_A, INDEX_B);

    assertThat(residentBytes(fixture)).isEqualTo(storedBytes(fixture));
    fixture.assertBothFieldsSearchable();
  }

  /// Loads may take three of the four mappings, and another user holds one of them.
  @Test
  void rejectsLoadBeyondMappingsAndMemoryWithRemedy() {
    QueryNodeFixture fixture =
        new QueryNodeFixture(/* memoryLimitBytes= */ 0, /* maxMappings= */ 4);
    SegmentMeta segment = fixture.writeSegment();
    assertThat(fixture.budget.mappings().tryAcquire()).isTrue();

    assertThatThrownBy(() -> fixture.load(segment, INDEX_A, INDEX_B))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.MEMORY_LIMIT_EXCEEDED))
        .hasMessageContainingAll("vm.max_map_count", "compact");

    assertThat(fixture.budget.mappings().used()).isOne();
    fixture.load(segment, INDEX_A);
    fixture.assertBothFieldsSearchable();
  }

  @Test
  void rejectsLoadThatCouldExhaustHeap() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    MemoryPool heap = fixture.budget.pool(MemoryUse.METADATA);
    heap.open("other segments").force(2 * heap.limitBytes());

    assertThatThrownBy(() -> fixture.load(segment))
        .hasMessageContainingAll("memory limit exceeded", "too many segments");
  }

  @Test
  void returnsMappingOfDroppedScalarIndex() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    fixture.load(segment, fixture.buildKeyIndex());
    assertThat(fixture.budget.mappings().used()).isEqualTo(2);

    fixture.load(segment);

    assertThat(fixture.budget.mappings().used()).isOne();
  }

  @Test
  void returnsMappingOfReplacedVectorIndexAfterItsLastRead() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    fixture.load(segment, INDEX_B);
    LoadedSegment held = Objects.requireNonNull(fixture.node.acquire(SEGMENT));

    try (var _ = held.segment().indexReads().pin()) {
      fixture.load(segment, QueryNodeFixture.REBUILT_INDEX_B);
      assertThat(fixture.budget.mappings().used()).isEqualTo(3);
    }

    held.segment().release();
    assertThat(fixture.budget.mappings().used()).isEqualTo(2);
    fixture.assertBothFieldsSearchable();
  }

  @Test
  void searchDoesNotUseAnIndexThatIsReplacedWhileItStarts() throws InterruptedException {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    // A search of several clustered indexes chooses them before its work is scheduled.
    fixture.params = IndexParams.parseBuild(IndexType.IVF_RABITQ, Map.of("nlist", "4"));
    SegmentMeta segment = fixture.writeSegment();
    SegmentMeta copy =
        SegmentMeta.flushed(new SegmentId(4), segment.location(), PATH, segment.stats());
    fixture.load(segment, INDEX_B);
    fixture.load(copy, INDEX_B);
    LoadedSegment held = Objects.requireNonNull(fixture.node.acquire(SEGMENT));
    CompletableFuture<CompletableFuture<SegmentHits>> started = new CompletableFuture<>();
    Thread caller =
        new Thread(() ->
            started.complete(
                fixture.search(List.of(SEGMENT, copy.id()), VECTOR_FIELD_B, /* x= */ 100)));

    // Stops the search just before it pins the indexes, which takes this lock.
    synchronized (held.segment().indexReads()) {
      caller.start();
      while (caller.getState() != Thread.State.BLOCKED) {
        assertThat(caller.isAlive()).isTrue();
        Thread.onSpinWait();
      }
      fixture.load(segment, QueryNodeFixture.REBUILT_INDEX_B);
    }
    caller.join();

    SegmentHits hits = fixture.threads.await(started.resultNow());
    assertThat(hits.keys().keyAt(0)).isEqualTo(QueryNodeFixture.ROWS - 100L);
    held.segment().release();
  }

  @Test
  void eagerLoadDetectsCorruption() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    corruptVectors(fixture);

    for (boolean isMapped : new boolean[] {true, false}) {
      LoadModes modes = uniformModes(isMapped, isMapped ? WarmupPolicy.SYNC : WarmupPolicy.DISABLE);
      assertThatThrownBy(() -> fixture.threads.await(load(fixture, segment, modes)))
          .hasMessageContaining("checksum")
          .hasMessageContaining(PATH);
    }
    assertThat(residentBytes(fixture) + mappedBytes(fixture)).isZero();
  }

  @Test
  void lazyLoadDetectsCorruptionOnFirstUse() {
    for (WarmupPolicy warmup : List.of(WarmupPolicy.ASYNC, WarmupPolicy.DISABLE)) {
      QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
      SegmentMeta segment = fixture.writeSegment();
      corruptVectors(fixture);

      fixture.threads.await(load(fixture, segment, uniformModes(/* isMapped= */ true, warmup)));

      assertThat(fixture.nearest(VECTOR_FIELD_B, 7)).isEqualTo(QueryNodeFixture.ROWS - 7);
      assertThatThrownBy(() -> fixture.nearest(VECTOR_FIELD_A, 7))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
          .hasMessageContaining(PATH);
    }
  }

  @Test
  void opensIndexAccordingToWarmupPolicy() {
    assertThat(indexOpenedAt(WarmupPolicy.SYNC)).isEqualTo("load");
    assertThat(indexOpenedAt(WarmupPolicy.ASYNC)).isEqualTo("background");
    assertThat(indexOpenedAt(WarmupPolicy.DISABLE)).isEqualTo("first use");
  }

  private static String indexOpenedAt(WarmupPolicy warmup) {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    CompletableFuture<SegmentLoaded> load =
        load(fixture, segment, uniformModes(/* isMapped= */ true, warmup), INDEX_A);
    while (!load.isDone()) {
      fixture.threads.step();
    }
    if (isIndexOpen(fixture)) {
      return "load";
    }
    fixture.threads.pump();
    if (isIndexOpen(fixture)) {
      return "background";
    }
    fixture.nearest(VECTOR_FIELD_A, 7);
    return isIndexOpen(fixture) ? "first use" : "never";
  }

  /// Detects an open index by the memory it adds to the segment.
  private static boolean isIndexOpen(QueryNodeFixture fixture) {
    LoadedSegment held = Objects.requireNonNull(fixture.node.acquire(SEGMENT));
    long files = held.segment().files().stream().mapToLong(StoredFile::sizeBytes).sum();
    long memory = held.segment().memoryBytes();
    held.segment().release();
    return memory > files;
  }

  @Test
  void skipsWarmupAfterRelease() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();

    var load =
        load(fixture, segment, uniformModes(/* isMapped= */ true, WarmupPolicy.ASYNC), INDEX_A);
    release(fixture); // Runs after the load but before its background warm-up.

    assertThat(load).isCompleted();
    assertThat(mappedBytes(fixture)).isZero();
  }

  @Test
  void fallsBackToScanWhenLazyIndexIsCorrupt() {
    QueryNodeFixture fixture = new QueryNodeFixture(LARGE_LIMIT_BYTES);
    SegmentMeta segment = fixture.writeSegment();
    byte[] bytes = fixture.store.get(INDEX_A.path());
    bytes[bytes.length / 2] ^= 1;
    fixture.store.put(INDEX_A.path(), bytes);

    fixture.threads.await(
        load(
            fixture,
            segment,
            uniformModes(/* isMapped= */ true, WarmupPolicy.DISABLE),
            INDEX_A,
            INDEX_B));

    fixture.assertBothFieldsSearchable();
    assertThat(fixture.indexOf(VECTOR_FIELD_A)).isNull();
    assertThat(fixture.indexOf(VECTOR_FIELD_B)).isNotNull();
  }
}
