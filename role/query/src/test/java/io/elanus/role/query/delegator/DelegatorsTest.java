package io.elanus.role.query.delegator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.RecordedSpan;
import io.elanus.base.trace.Span;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.role.query.load.LoadedSegment;
import io.elanus.testkit.RecordedTraces;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.micrometer.core.instrument.Gauge;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests guarantee waits, handoff, WAL replay and reads on one shard.
///
/// [TestShard] provides the shard. `insert` takes a segment id and `Row(key, tag, x)` values: the
/// tag tells versions of a key apart, and the vector is `(x, 0)`. Results are written as `key:tag`.
/// `threads.pump()` runs all queued tasks.
class DelegatorsTest {
  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);

  private void watch() {
    threads.await(shard.watch(new MessageId(0)));
  }

  private List<String> rows() {
    return TestShard.rowsOf(threads.await(shard.query(shard.tail.lastTick())));
  }

  /// Flushes a growing segment, loads it and makes it part of the view.
  private SegmentMeta handOff(long segment) {
    SegmentMeta meta = shard.flush(segment);
    threads.await(shard.load(TestShard.NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));
    threads.await(shard.updateView());
    return meta;
  }

  private static ErrorCode codeOf(Throwable e) {
    return e instanceof DbException error
        ? error.code()
        : ((DbException) Objects.requireNonNull(e.getCause())).code();
  }

  @Test
  void waitsForGuaranteeAndRequestsTimeTick() {
    watch();
    shard.tail.holdTicks(true);
    HybridTs future = shard.tail.lastTick().plus(50);

    CompletableFuture<ReadResponse> read = shard.query(future);
    threads.pump();

    assertThat(read).isNotDone();
    assertThat(shard.tail.demanded()).contains(future);
    shard.insert(1, new Row(1, 1, 0));
    threads.pump();
    assertThat(read).isNotDone();
    shard.tail.holdTicks(false);
    shard.tail.demandTick(TestShard.VCHANNEL, future);
    assertThat(TestShard.rowsOf(threads.await(read))).containsExactly("1:1");
  }

  @Test
  void watchWaitsForNextTimeTickEvenIfLocalClockIsAhead() {
    shard.tail.holdTicks(true);
    HybridTs written = shard.insert(1, new Row(1, 1, 0));
    assertThat(written.physicalMs()).isLessThan(threads.clock().wallMs());

    CompletableFuture<?> watched = shard.watch(new MessageId(0));
    threads.pump();
    assertThat(watched).isNotDone();

    shard.tail.holdTicks(false);
    shard.tail.demandTick(TestShard.VCHANNEL, written.plus(1));
    threads.pump();
    assertThat(watched).isCompleted();
  }

  @Test
  void reportsThatItServesOnlyOnceItHasCaughtUp() {
    Supplier<DelegatorService.ShardStatus> status =
        () ->
            threads.await(
                shard.delegators.status(
                    CallContext.background("status"),
                    new DelegatorService.FindShardStatus(TestShard.VCHANNEL)));
    shard.tail.holdTicks(true);
    HybridTs written = shard.insert(1, new Row(1, 1, 0));
    shard.watch(new MessageId(0));
    threads.pump();
    assertThat(status.get().serving().catchingUp()).isTrue();

    shard.tail.holdTicks(false);
    shard.tail.demandTick(TestShard.VCHANNEL, written.plus(1));
    threads.pump();

    assertThat(status.get().serving().catchingUp()).isFalse();
  }

  @Test
  void latestReadWaitsForAcknowledgedWritesWithoutTimeTick() {
    watch();
    shard.tail.holdTicks(true);
    HybridTs written = shard.insert(1, new Row(1, 1, 0));
    ReadRequest.Guarantee latest =
        new ReadRequest.Guarantee(
            new HybridTs(1), /* readTs= */ null, /* iterating= */ false, /* latest= */ true);

    CompletableFuture<ReadResponse> read =
        shard.delegators.read(
            CallContext.background("test"),
            new ReadRequest.Query(TestShard.scope(), latest, "", List.of(), /* limit= */ -1));

    assertThat(shard.tail.demanded()).contains(written);
    assertThat(threads.await(read).cost().readTs()).isEqualTo(written);
  }

  @Test
  void serviceTimeOfIdleShardAdvancesWithoutDeliveries() {
    watch();
    shard.insert(1, new Row(1, 1, 0));
    threads.pump();
    shard.tail.holdTicks(true);

    HybridTs idle = shard.tail.passIdleTime();

    assertThat(TestShard.rowsOf(threads.await(shard.query(idle)))).containsExactly("1:1");
    assertThat(shard.tail.demanded()).doesNotContain(idle);
  }

  @Test
  void finishedReadsDoNotKeepOutgrownMemory() {
    TestShard unread = new TestShard(threads);
    threads.await(unread.watch(new MessageId(0)));
    watch();
    for (int key = 0; key < 3000; key += 100) {
      Row[] batch = new Row[100];
      for (int i = 0; i < batch.length; i++) {
        batch[i] = new Row(key + i, 1, 0);
      }
      unread.insert(1, batch);
      shard.insert(1, batch);
      assertThat(rows()).isNotEmpty();
    }

    // The queries leave only the key order, which takes an int per row.
    long unreadBytes = unread.memory.pool(MemoryUse.SEGMENTS).reservedBytes();
    assertThat(shard.memory.pool(MemoryUse.SEGMENTS).reservedBytes())
        .isBetween(unreadBytes, unreadBytes + Integer.BYTES * 3000);
  }

  @Test
  void tracesGuaranteeWait() {
    watch();
    shard.tail.holdTicks(true);
    HybridTs reached = shard.tail.lastTick();
    HybridTs future = reached.plus(50);
    RecordedTraces traces = new RecordedTraces();
    CompletableFuture<ReadResponse> read =
        shard.query(traces.begin("client", null), future, Deadline.NONE);
    threads.advance(Duration.ofMillis(30));

    RecordedTraces.RecordedSpan waiting = traces.named("Delegator-waitTSafe").getFirst();
    assertThat(waiting.path()).isEqualTo("client/Delegator-Query/Delegator-waitTSafe");
    assertThat(waiting.attribute("message.vchannel")).isEqualTo(TestShard.VCHANNEL.name());
    assertThat(waiting.attribute("guarantee.timetick")).isEqualTo(future.value());
    assertThat(waiting.attribute("service.timetick")).isEqualTo(reached.value());
    assertThat(waiting.isEnded()).isFalse();

    shard.tail.holdTicks(false);
    shard.tail.demandTick(TestShard.VCHANNEL, future);
    ReadResponse.Wait waited = threads.await(read).cost().waited();
    assertThat(waited).isEqualTo(new ReadResponse.Wait(TestShard.VCHANNEL, future, 30_000));
    assertThat(traces.spans()).filteredOn(span -> !span.isEnded()).hasSize(1);
  }

  @Test
  void tracesGuaranteeTimeout() {
    watch();
    shard.tail.holdTicks(true);
    RecordedTraces traces = new RecordedTraces();
    CompletableFuture<ReadResponse> read =
        shard.query(
            traces.begin("client", null),
            shard.tail.lastTick().plus(50),
            Deadline.after(threads.clock(), Duration.ofMillis(20)));

    threads.advance(Duration.ofMillis(30));

    assertThat(read).isCompletedExceptionally();
    assertThat(traces.named("Delegator-waitTSafe"))
        .singleElement()
        .matches(RecordedTraces.RecordedSpan::isEnded)
        .satisfies(span ->
            assertThat(String.valueOf(span.attribute("error"))).contains("service time is"));
  }

  @Test
  void exportsLagGaugeWhileChannelIsWatched() {
    assertThat(shard.meters.find("milvus_querynode_consume_tt_lag_ms").gauge()).isNull();
    watch();
    shard.tail.holdTicks(true);
    threads.advance(Duration.ofMillis(700));

    Gauge lag =
        shard
            .meters
            .get("milvus_querynode_consume_tt_lag_ms")
            .tag("channel_name", TestShard.VCHANNEL.pchannel().name())
            .gauge();
    assertThat(lag.value()).isGreaterThanOrEqualTo(700);

    threads.await(
        shard.delegators.unwatch(
            CallContext.background("test"),
            new UnwatchShard(TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0)));
    assertThat(shard.meters.find("milvus_querynode_consume_tt_lag_ms").gauge()).isNull();
  }

  private long idleMsAfter(Duration pause) {
    threads.advance(pause);
    FindShardStatus request = new FindShardStatus(TestShard.VCHANNEL);
    return threads.await(shard.delegators.status(CallContext.background("test"), request)).idleMs();
  }

  @Test
  void onlyReadsAndWritesEndIdleTime() {
    Duration second = Duration.ofSeconds(1);
    watch();
    assertThat(idleMsAfter(second)).isEqualTo(1000);
    assertThat(idleMsAfter(second)).isEqualTo(2000);

    threads.await(shard.query(new HybridTs(1)));
    assertThat(idleMsAfter(second)).isEqualTo(1000);
    shard.insert(1, new Row(1, 1, 1));
    threads.pump();
    assertThat(idleMsAfter(second)).isEqualTo(1000);
    shard.delete(1);
    threads.pump();
    assertThat(idleMsAfter(second)).isEqualTo(1000);
  }

  @Test
  void rejectsWatchThatAnUnwatchHasOvertaken() {
    UnwatchShard request =
        new UnwatchShard(TestShard.VCHANNEL, /* replica= */ 0, shard.version + 1);
    threads.await(shard.delegators.unwatch(CallContext.background("test"), request));

    assertThat(shard.watch(new MessageId(0))).isCompletedExceptionally();
    shard.version += 2;
    watch();
    assertThat(rows()).isEmpty();
  }

  @Test
  void readAtReachedGuaranteeDoesNotWait() {
    watch();
    shard.tail.holdTicks(true);

    ReadResponse response = threads.await(shard.query(new HybridTs(1)));

    assertThat(response.cost().readTs()).isEqualTo(shard.tail.lastTick());
  }

  @Test
  void wakesReadsInGuaranteeOrder() {
    watch();
    shard.tail.holdTicks(true);
    HybridTs base = shard.tail.lastTick();
    CompletableFuture<ReadResponse> late = shard.query(base.plus(3));
    CompletableFuture<ReadResponse> early = shard.query(base.plus(1));

    shard.insert(1, new Row(1, 1, 0));
    threads.pump();

    assertThat(early).isDone();
    assertThat(late).isNotDone();
  }

  @Test
  void failsWaitingReadAtDeadline() {
    watch();
    shard.tail.holdTicks(true);
    Deadline deadline = Deadline.after(threads.clock(), Duration.ofSeconds(2));
    CompletableFuture<ReadResponse> read =
        shard.query("", shard.tail.lastTick().plus(9), null, deadline);

    threads.advance(Duration.ofMillis(1900));
    assertThat(read).isNotDone();
    threads.advance(Duration.ofMillis(200));

    assertThatThrownBy(() -> threads.await(read))
        .hasMessageContaining("deadline exceeded")
        .satisfies(e -> assertThat(codeOf(e)).isEqualTo(ErrorCode.DEADLINE_EXCEEDED));
  }

  @Test
  void rejectsGuaranteeBeyondMaxLag() {
    watch();
    HybridTs far =
        HybridTs.of(shard.tail.lastTick().physicalMs() + Duration.ofDays(2).toMillis(), 0);

    assertThat(shard.query(far)).isCompletedExceptionally();
    assertThat(shard.tail.demanded()).doesNotContain(far);
  }

  @Test
  void upsertInOneTransactionShowsExactlyOneVersionAtEveryTick() {
    watch();
    HybridTs first = shard.insert(1, new Row(5, 1, 0));
    HybridTs second = shard.append(List.of(5L), 1, new Row(5, 2, 0));

    assertThat(rows()).containsExactly("5:2");
    ReadResponse before = threads.await(shard.query("", second, first, Deadline.NONE));
    assertThat(TestShard.rowsOf(before)).containsExactly("5:1");
  }

  @Test
  void returnsRowsOnceAcrossHandoff() {
    watch();
    shard.insert(1, new Row(3, 1, 0), new Row(1, 1, 0));
    shard.insert(2, new Row(2, 1, 0));
    shard.delete(1);

    assertThat(rows()).containsExactly("2:1", "3:1");
    handOff(1);

    assertThat(rows()).containsExactly("2:1", "3:1");
    assertThat(status().growing()).extracting(g -> g.segment().value()).containsExactly(2L);
    shard.append(List.of(3L), 2, new Row(3, 2, 0));
    assertThat(rows()).containsExactly("2:1", "3:2");
    assertThat(((ReadResponse.Counted) threads.await(shard.count(shard.tail.lastTick()))).rows())
        .isEqualTo(2);
  }

  private DelegatorService.ShardStatus status() {
    return threads.await(
        shard.delegators.status(
            CallContext.background("status"), new FindShardStatus(TestShard.VCHANNEL)));
  }

  @Test
  void appliesDeletesBetweenFlushAndHandoff() {
    watch();
    shard.insert(1, new Row(1, 1, 0), new Row(2, 1, 0), new Row(3, 1, 0));
    SegmentMeta meta = shard.flush(1);
    shard.delete(1);
    shard.storeDeletes();
    threads.await(shard.load(TestShard.NODE, meta));
    shard.delete(2);
    threads.pump();
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));

    threads.await(shard.updateView());
    shard.delete(9);

    assertThat(rows()).containsExactly("3:1");
  }

  @Test
  void replacesCompactionInputsAtomically() {
    watch();
    shard.insert(1, new Row(1, 1, 0), new Row(2, 1, 0));
    shard.insert(2, new Row(3, 1, 0));
    handOff(1);
    handOff(2);
    shard.delete(2);
    shard.storeDeletes();
    HybridTs ts = shard.tail.lastTick();
    SegmentMeta merged =
        shard.write(
            9,
            List.of(new Row(1, 1, 0), new Row(3, 1, 0)),
            List.of(ts.value() - 3, ts.value() - 2));
    threads.await(shard.load(TestShard.NODE, merged));
    shard.viewSegments.clear();
    shard.viewSegments.add(new ViewSegment(merged.id(), TestShard.NODE));
    shard.replaced.addAll(List.of(new SegmentId(1), new SegmentId(2)));

    threads.await(shard.updateView());

    assertThat(rows()).containsExactly("1:1", "3:1");
  }

  @Test
  void rewatchReplaysOnlyRowsOutsideView() {
    watch();
    shard.insert(1, new Row(1, 1, 0), new Row(2, 1, 0));
    MessageId checkpoint = shard.tail.end();
    shard.insert(2, new Row(3, 1, 0));
    shard.delete(1);
    handOff(1);
    shard.append(List.of(2L), 2, new Row(2, 2, 0));
    List<String> before = rows();

    threads.await(
        shard.delegators.unwatch(
            CallContext.background("unwatch"),
            new UnwatchShard(TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0)));
    assertThatThrownBy(this::rows)
        .satisfies(e -> assertThat(codeOf(e)).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE));
    threads.await(shard.watch(new MessageId(0)));
    List<String> fromTheStart = rows();
    threads.await(
        shard.delegators.unwatch(
            CallContext.background("unwatch"),
            new UnwatchShard(TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0)));
    threads.await(shard.watch(checkpoint));

    assertThat(before).containsExactly("2:2", "3:1");
    assertThat(fromTheStart).isEqualTo(before);
    assertThat(rows()).isEqualTo(before);
  }

  @Test
  void repeatedWatchOnlyUpdatesView() {
    watch();
    shard.insert(1, new Row(1, 1, 0));
    SegmentMeta meta = shard.flush(1);
    threads.await(shard.load(TestShard.NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));
    shard.version = 17;

    threads.await(shard.watch(new MessageId(0)));

    assertThat(status().viewVersion()).isEqualTo(17);
    assertThat(rows()).containsExactly("1:1");
  }

  @Test
  void rejectsViewWithUnloadedSegment() {
    watch();
    shard.insert(1, new Row(1, 1, 0));
    shard.viewSegments.add(new ViewSegment(new SegmentId(1), TestShard.NODE));

    assertThatThrownBy(() -> threads.await(shard.updateView()))
        .satisfies(e -> assertThat(codeOf(e)).isEqualTo(ErrorCode.SEGMENT_NOT_LOADED));
    assertThat(rows()).containsExactly("1:1");
  }

  @Test
  void hidesDroppedPartitionInAllSegments() {
    watch();
    shard.insert(1, new Row(1, 1, 0));
    shard.insert(2, new Row(2, 1, 0));
    handOff(1);

    shard.tail.append(new Message.DropPartition(TestShard.COLLECTION, TestShard.PARTITION));

    assertThat(rows()).isEmpty();
  }

  @Test
  void closedChannelFailsWaitersAndReadsAsRetriable() {
    watch();
    shard.tail.holdTicks(true);
    CompletableFuture<ReadResponse> waiting = shard.query(shard.tail.lastTick().plus(5));

    shard.tail.fail(new IllegalStateException("log is gone"));
    threads.pump();

    assertThatThrownBy(() -> threads.await(waiting))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE);
              assertThat(e.isRetriable()).isTrue();
            });
    assertThat(shard.query(new HybridTs(1))).isCompletedExceptionally();
  }

  @Test
  void mergesHitsByScoreAndKeyThenFetchesOutputs() {
    watch();
    shard.insert(1, new Row(10, 1, 1), new Row(11, 1, 5), new Row(14, 1, 2));
    shard.insert(2, new Row(12, 2, 3), new Row(13, 2, 1));
    handOff(1);

    ReadResponse.Hits hits =
        (ReadResponse.Hits) threads.await(shard.search(shard.tail.lastTick(), 3, Map.of(), 0f, 4f));

    assertThat(hits.counts()).containsExactly(3, 3);
    assertThat(hits.keys()).hasToString("6 int64 keys");
    List<Object> keys = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      keys.add(hits.keys().keyAt(i));
    }
    // The three nearest rows to x = 0, then to x = 4, scored by squared distance.
    assertThat(keys).containsExactly(10L, 13L, 14L, 11L, 12L, 14L);
    assertThat(hits.scores()).containsExactly(1f, 1f, 4f, 1f, 1f, 4f);
    var tags = Objects.requireNonNull(hits.fields().column(TestShard.TAG));
    assertThat(tags.longAt(0)).isEqualTo(1);
    assertThat(tags.longAt(1)).isEqualTo(2);
    assertThat(hits.searchedRows()).isEqualTo(5);
  }

  @Test
  void batchSearchEqualsSingleSearches() {
    watch();
    Rng rng = new Rng(5);
    for (int segment = 1; segment <= 3; segment++) {
      Row[] batch = new Row[3000];
      for (int i = 0; i < batch.length; i++) {
        batch[i] = new Row(10_000L * segment + i, 1, rng.nextInt(100_000) / 10f);
      }
      shard.insert(segment, batch);
    }
    handOff(1);
    float[] queries = new float[150];
    for (int i = 0; i < queries.length; i++) {
      queries[i] = rng.nextInt(10_000);
    }

    ReadResponse.Hits all =
        (ReadResponse.Hits) threads.await(shard.search(new HybridTs(1), 7, Map.of(), queries));

    for (int q = 0; q < queries.length; q += 10) {
      ReadResponse.Hits single =
          (ReadResponse.Hits) threads.await(shard.search(new HybridTs(1), 7, Map.of(), queries[q]));
      for (int i = 0; i < 7; i++) {
        assertThat(all.keys().keyAt(7 * q + i)).isEqualTo(single.keys().keyAt(i));
        assertThat(all.scores()[7 * q + i]).isEqualTo(single.scores()[i]);
      }
    }
  }

  @Test
  void reloadAttachesIndexAndValidatesSearchParams() throws Exception {
    watch();
    Row[] batch = new Row[2000];
    for (int i = 0; i < batch.length; i++) {
      batch[i] = new Row(i, 1, i);
    }
    shard.insert(1, batch);
    SegmentMeta meta = handOff(1);
    SealedSegment stored = SealedSegment.open(shard.store, meta.path());
    VectorIndex index =
        VectorIndexBuilder.build(
            IndexParams.parseBuild(IndexType.HNSW, Map.of("M", "8", "efConstruction", "50")),
            MetricType.L2,
            Objects.requireNonNull(stored.column(TestShard.VECTOR)),
            BuildContext.singleThreaded(/* seed= */ 1));
    shard.store.put(
        "indexes/1", out -> VectorIndexFormat.write(index, /* isEmbeddingList= */ false, out));
    shard.indexes = List.of(index("HNSW"));
    SegmentMeta indexed =
        shard.withIndex(
            meta,
            new SegmentIndexMeta(
                new IndexId(1),
                TestShard.VECTOR,
                "indexes/1",
                /* sizeBytes= */ 1,
                /* rows= */ 2000));

    threads.await(shard.load(TestShard.NODE, indexed));
    threads.await(shard.updateView());

    LoadedSegment held = Objects.requireNonNull(shard.node.acquire(meta.id()));
    VectorIndex used = held.segment().index(TestShard.VECTOR);
    held.segment().release();
    assertThat(used).isNotNull();
    ReadResponse.Hits hits =
        (ReadResponse.Hits)
            threads.await(shard.search(shard.tail.lastTick(), 5, Map.of("ef", "64"), 1000.2f));
    assertThat(hits.keys().keyAt(0)).isEqualTo(1000L);
    var beyondEf =
        (ReadResponse.Hits)
            threads.await(shard.search(shard.tail.lastTick(), 50, Map.of("ef", "20"), 1000.2f));
    assertThat(beyondEf.keys().size()).isEqualTo(50);
    stored.release();
  }

  @ParameterizedTest
  @CsvSource({"HNSW, 4096", "FLAT, 0"})
  void quantizesGrowingVectorsUnlessTheIndexIsExact(String indexType, int expectedRows) {
    shard.indexes = List.of(index(indexType));
    watch();
    Row[] batch = new Row[4100];
    for (int i = 0; i < batch.length; i++) {
      batch[i] = new Row(i, 1, i);
    }
    shard.insert(1, batch);

    ReadResponse.Hits hits =
        (ReadResponse.Hits)
            threads.await(shard.search(shard.tail.lastTick(), 5, Map.of(), 2000.2f));
    assertThat(hits.keys().keyAt(0)).isEqualTo(2000L);
    assertThat(indexedRows()).isEqualTo(expectedRows);
  }

  private long indexedRows() {
    RecordedSpan read = RecordedSpan.begin("read", threads.clock(), Span.NONE);
    threads.await(shard.search(read, shard.tail.lastTick(), 1, Map.of(), 1));
    RecordedSpan.Step delegator = read.snapshot().steps().getFirst();
    return delegator.steps().stream()
        .filter(step -> step.name().equals("Segment-Search"))
        .mapToLong(step -> (long) requireNonNull(step.facts().get("rows.indexed")))
        .sum();
  }

  private static IndexMeta index(String type) {
    return new IndexMeta(
        new IndexId(1),
        TestShard.COLLECTION,
        TestShard.VECTOR,
        "i",
        Map.of("index_type", type),
        Map.of("index_type", type, "metric_type", "L2"),
        HybridTs.ZERO);
  }

  @Test
  void hidesRowsPastCollectionTtl() {
    shard.properties = Map.of("collection.ttl.seconds", "4");
    watch();
    shard.insert(1, new Row(1, 1, 0));
    handOff(1);
    HybridTs later = HybridTs.of(shard.tail.lastTick().physicalMs() + 5000, 0);
    shard.tail.demandTick(TestShard.VCHANNEL, later);
    shard.insert(2, new Row(2, 1, 0));

    assertThat(rows()).containsExactly("2:1");
  }

  @Test
  void readsOnlyRequestedPartitions() {
    watch();
    shard.insert(1, new Row(1, 1, 0));
    shard.tail.append(
        new Message.Insert(
            TestShard.COLLECTION,
            new PartitionId(71),
            new SegmentId(2),
            /* schemaVersion= */ 1,
            TestShard.batch(List.of(new Row(2, 1, 0)))));

    ReadResponse response =
        threads.await(
            shard.delegators.read(
                CallContext.background("q"),
                new ReadRequest.Query(
                    new ReadRequest.Scope(
                        TestShard.VCHANNEL,
                        TestShard.COLLECTION,
                        List.of(new PartitionId(71)),
                        /* ignoreGrowing= */ false),
                    new ReadRequest.Guarantee(shard.tail.lastTick(), /* readTs= */ null),
                    /* filter= */ "",
                    List.of(TestShard.TAG),
                    /* limit= */ -1)));

    assertThat(TestShard.rowsOf(response)).containsExactly("2:1");
  }

  @Test
  void prunesSegmentsThatCannotMatch() {
    NodeId other = new NodeId(2);
    shard.nodes.put(other, new InterceptedQueryNode(shard.node));
    watch();
    for (int i = 1; i <= 6; i++) {
      shard.insert(i, new Row(10L * i, i, i), new Row(10L * i + 1, i, i));
      SegmentMeta meta = shard.flush(i);
      NodeId node = i % 2 == 0 ? TestShard.NODE : other;
      threads.await(shard.load(node, meta));
      shard.viewSegments.add(new ViewSegment(meta.id(), node));
    }
    threads.await(shard.updateView());
    RecordedTraces traces = new RecordedTraces();
    HybridTs now = shard.tail.lastTick();

    ReadResponse found =
        threads.await(
            shard.query(traces.begin("client", null), "tag in [3, 4]", now, Deadline.NONE));

    assertThat(TestShard.rowsOf(found)).containsExactly("30:3", "31:3", "40:4", "41:4");
    assertThat(traces.named("Segment-Query"))
        .extracting(step -> step.attribute("segment"))
        .containsExactlyInAnyOrder(3L, 4L);
    assertThat(traces.named("Delegator-Query").getFirst().attribute("segments.skipped"))
        .isEqualTo(2L);
  }

  @Test
  void rejectsReadOfDroppedField() {
    watch();
    shard.insert(1, new Row(10, 1, 1));
    shard.dropFields(TestShard.VECTOR, TestShard.TERMS);
    HybridTs now = shard.insert(2, new Row(11, 2, 2));

    assertThat(TestShard.rowsOf(threads.await(shard.query(now)))).containsExactly("10:1", "11:2");
    for (CompletableFuture<ReadResponse> read :
        List.of(shard.search(now, 1, Map.of(), 1), shard.countTerms(now, 1))) {
      assertThatThrownBy(() -> threads.await(read))
          .satisfies(e -> assertThat(codeOf(e)).isEqualTo(ErrorCode.FIELD_NOT_FOUND));
    }
  }

  @Test
  void rejectsOnlyReadsOlderThanCompaction() {
    watch();
    shard.insert(1, new Row(10, 1, 1), new Row(11, 1, 5));
    HybridTs before = shard.tail.lastTick();
    shard.delete(10);
    SegmentMeta meta = shard.flush(1);
    threads.await(shard.load(TestShard.NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));
    shard.readableFrom = shard.tail.lastTick();
    threads.await(shard.updateView());

    CompletableFuture<ReadResponse> old = shard.query("", before, before, Deadline.NONE);
    threads.pump();
    assertThatThrownBy(() -> threads.await(old))
        .hasMessageContaining("older than a compaction")
        .extracting("code", "reason")
        .containsExactly(ErrorCode.INCONSISTENT_REQUERY, ErrorReason.SNAPSHOT_EXPIRED);
    assertThat(TestShard.rowsOf(threads.await(shard.query(shard.tail.lastTick()))))
        .containsExactly("11:1");
  }

  @Test
  void rejectsUnknownOutputField() {
    watch();
    CompletableFuture<ReadResponse> read =
        shard.delegators.read(
            CallContext.background("q"),
            new ReadRequest.Query(
                TestShard.scope(),
                new ReadRequest.Guarantee(new HybridTs(1), /* readTs= */ null),
                /* filter= */ "",
                List.of(new FieldId(999)),
                /* limit= */ -1));

    assertThatThrownBy(() -> threads.await(read))
        .satisfies(e -> assertThat(codeOf(e)).isEqualTo(ErrorCode.FIELD_NOT_FOUND));
  }
}
