package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests cancellation and memory accounting of shard reads.
///
/// [TestShard] provides the shard. `insert` takes a segment id and `Row(key, tag, x)` values: the
/// tag tells versions of a key apart, and the vector is `(x, 0)`. Results are written as `key:tag`.
/// `threads.pump()` runs all queued tasks.
class ReadControlTest {
  private static final int ROWS = 20_000;
  private final DbException reason = DbException.of(ErrorCode.CANCELED);

  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);
  private final MemoryPool pool =
      new MemoryBudget(/* heapBytes= */ 16 << 20, /* offHeapBytes= */ 1 << 20)
          .pool(MemoryUse.REQUESTS);
  private final CallContext context =
      CallContext.background("read")
          .withCancellation(new Cancellation())
          .withMemory(pool.open("the request"));

  @BeforeEach
  void fill() {
    threads.await(shard.watch(new MessageId(0)));
    shard.insert(
        1,
        IntStream.range(0, ROWS)
            .mapToObj(i -> new TestShard.Row(i, i, i))
            .toArray(TestShard.Row[]::new));
    threads.pump();
  }

  private CompletableFuture<ReadResponse> query(HybridTs guarantee) {
    CompletableFuture<ReadResponse> response =
        shard.delegators.read(
            context,
            new ReadRequest.Query(
                TestShard.scope(),
                new ReadRequest.Guarantee(guarantee, /* readTs= */ null),
                /* filter= */ "",
                List.of(TestShard.TAG, TestShard.TERMS),
                /* limit= */ -1));
    threads.pump();
    return response;
  }

  private Reservation exhaustPool() {
    Reservation other = pool.open("another request");
    other.grow(pool.limitBytes());
    return other;
  }

  private void assertFails(CompletableFuture<ReadResponse> response, ErrorCode code) {
    assertThatThrownBy(() -> threads.await(response)).extracting("code").isEqualTo(code);
    assertThat(context.memory().bytes()).isZero();
    assertThat(pool.waiters()).isZero();
  }

  @Test
  void cancellationEndsTheWaitForAGuarantee() {
    shard.tail.holdTicks(true);
    CompletableFuture<ReadResponse> response =
        query(HybridTs.of(threads.clock().wallMs() + 3_600_000, 0));
    assertThat(response).isNotDone();

    context.cancellation().cancel(reason);

    assertFails(response, ErrorCode.CANCELED);
  }

  @Test
  void largeReadWaitsForMemoryAndKeepsOnlyItsResultReserved() {
    Reservation other = exhaustPool();
    CompletableFuture<ReadResponse> response = query(shard.tail.lastTick());
    assertThat(response).isNotDone();

    other.close();

    ReadResponse.Rows rows = (ReadResponse.Rows) threads.await(response);
    assertThat(rows.keys().size()).isEqualTo(ROWS);
    assertThat(context.memory().bytes()).isEqualTo(rows.heapBytes());
  }

  @Test
  void smallReadIsServedWhileThePoolIsExhausted() {
    exhaustPool();
    var guarantee = new ReadRequest.Guarantee(shard.tail.lastTick(), /* readTs= */ null);

    var query =
        new ReadRequest.Query(
            TestShard.scope(), guarantee, "tag > 4", List.of(TestShard.TAG), /* limit= */ 2);

    assertThat(TestShard.rowsOf(threads.await(shard.delegators.read(context, query))))
        .containsExactly("5:5", "6:6");
  }

  @Test
  void cancellationEndsTheWaitForMemoryAndUnpinsTheView() {
    exhaustPool();
    CompletableFuture<ReadResponse> response = query(shard.tail.lastTick());

    context.cancellation().cancel(reason);

    assertFails(response, ErrorCode.CANCELED);
    threads.await(shard.updateView());
  }

  @Test
  void releaseStopsReadsInProgress() {
    exhaustPool();
    CompletableFuture<ReadResponse> response = query(shard.tail.lastTick());

    shard.delegators.unwatch(
        CallContext.background("release"),
        new DelegatorService.UnwatchShard(
            TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0));

    assertFails(response, ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(context.cancellation().isCancelled()).as("the request may retry").isFalse();
  }

  @Test
  void searchThatCanNeverFitNamesTheSetting() {
    // 32 queries with 16,384 hits of 32 bytes each need the entire 16 MiB heap budget.
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, TestShard.DIM, 32);
    for (int i = 0; i < 32; i++) {
      vectors.addFloatVector(new float[TestShard.DIM], 0);
    }
    var target =
        new ReadRequest.Search.Target(
            TestShard.VECTOR,
            MetricType.L2,
            vectors.build(),
            16_384,
            Map.of(),
            ReadRequest.Search.InternalOptions.DEFAULT);

    CompletableFuture<ReadResponse> response =
        shard.delegators.read(
            context,
            new ReadRequest.Search(
                TestShard.scope(),
                new ReadRequest.Guarantee(shard.tail.lastTick(), /* readTs= */ null),
                "",
                target,
                List.of(),
                /* grouping= */ null,
                /* boosting= */ null,
                OutputLimit.LARGEST));

    assertFails(response, ErrorCode.MEMORY_LIMIT_EXCEEDED);
    assertThatThrownBy(response::join).hasMessageContaining(MemoryBudget.SETTING);
  }

  /// Inserts 50 more copies of the two nearest keys. The newest copy, with the tag -50, must win.
  @Test
  void duplicateKeysDoNotShortenASearch() {
    for (int copy = 1; copy <= 50; copy++) {
      shard.insert(1, new TestShard.Row(0, -copy, 0), new TestShard.Row(1, -copy, 1));
    }

    var hits =
        (ReadResponse.Hits) threads.await(shard.search(shard.tail.lastTick(), 4, Map.of(), 0));

    assertThat(hits.keys()).isEqualTo(PrimaryKeys.of(0, 1, 2, 3));
    assertThat(Objects.requireNonNull(hits.fields().column(TestShard.TAG)).longAt(0))
        .isEqualTo(-50);
  }
}
