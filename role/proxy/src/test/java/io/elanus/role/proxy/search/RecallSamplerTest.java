package io.elanus.role.proxy.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkCounts;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.Slice;
import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Samples a fake shard whose index finds the scores 1, 3, 5 and 7 and misses 2, 4 and 4.5, so its
/// recall is 0.5. The rows form two slices. The searches have no target, so no step is urgent.
class RecallSamplerTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final Duration LONG_PAUSE = Duration.ofMinutes(1);

  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
  private final ProxyNode node = cluster.node();
  private final List<Slice> slices = new ArrayList<>();
  private long scannedCandidates = 1;
  private long sliceDiskBytes;
  private Duration sliceTime = Duration.ZERO;
  private boolean slicesFail;
  private int nq = 16;
  private final Map<String, String> params =
      new TreeMap<>(Map.of("topk", "4", "elanus.search.recall", "0"));

  RecallSamplerTest() {
    cluster.reader = request -> respond((ReadRequest.Search) request);
  }

  private ReadResponse respond(ReadRequest.Search search) {
    Slice slice = search.target().options().slice();
    if (search.grouping() != null) {
      // Only the search for the groups is approximate. Each row is a group.
      WorkCounts work = new WorkCounts(search.grouping().selectedGroups() == null ? 1 : 0, 4, 0);
      return slice == null ? hits(search, work, 1, 3, 5, 7) : hits(search, work, 1, 2, 3, 7);
    }
    if ("0.5".equals(search.target().params().get("radius"))) {
      return hits(search, new WorkCounts(scannedCandidates, 4, 0));
    }
    if (slice == null) {
      return hits(search, new WorkCounts(scannedCandidates, 4, 0), 1, 3, 5, 7);
    }
    slices.add(slice);
    if (slicesFail) {
      throw DbException.of(ErrorCode.DATA_INTEGRITY);
    }
    cluster.threads.clock().advance(sliceTime);
    WorkCounts work = new WorkCounts(0, 4, sliceDiskBytes);
    return slice.index() == 0 ? hits(search, work, 1, 4, 5) : hits(search, work, 2, 3, 4.5f, 7);
  }

  /// Returns the same hits for every query. A row's key is ten times its score.
  private static ReadResponse hits(ReadRequest.Search search, WorkCounts work, float... each) {
    int[] counts = new int[search.target().queries().rows()];
    Arrays.fill(counts, each.length);
    long[] keys = new long[counts.length * each.length];
    float[] scores = new float[keys.length];
    for (int i = 0; i < keys.length; i++) {
      scores[i] = each[i % each.length];
      keys[i] = (long) (10 * scores[i]);
    }
    ReadResponse.Cost cost = FakeCluster.cost(search);
    ColumnBuilder groups = new ColumnBuilder(DataType.INT64, 0, keys.length);
    Arrays.stream(keys).forEach(groups::addInteger);
    return new ReadResponse.Hits(
        counts,
        PrimaryKeys.of(keys),
        scores,
        new ColumnBatch(
            keys.length,
            search.grouping() == null ? Map.of() : Map.of(FakeCluster.NUMBER_ID, groups.build())),
        /* searchedRows= */ 1_000_000,
        new ReadResponse.Cost(cost.readTs(), 0, cost.waited(), 0, work));
  }

  private void searchAfter(Duration pause) {
    cluster.threads.advance(pause);
    SearchRequest request =
        new SearchRequest(
            new ReadTarget("default", "c", List.of(), "", Map.of(), List.of()),
            new SearchRequest.Queries(
                DataType.FLOAT_VECTOR, Collections.nCopies(nq, new byte[8]), nq),
            params,
            new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0));
    cluster.threads.await(node.clientApi().search(CONTEXT, request));
    cluster.threads.pump();
  }

  private void search(int times) {
    for (int i = 0; i < times; i++) {
      searchAfter(LONG_PAUSE);
    }
  }

  @Test
  void combinesSlicesAndAdvancesOnlyWithLiveSearches() {
    search(2);
    int reads = cluster.reads.size();
    cluster.threads.advance(Duration.ofHours(1));
    assertThat(cluster.reads).hasSize(reads);
    assertThat(node.sampledRecalls()).isEmpty();

    search(1);

    assertThat(slices).containsExactly(new Slice(0, 2), new Slice(1, 2));
    assertThat(node.sampledRecalls().getFirst().recall()).isCloseTo(0.5, within(1e-6));
    assertThat(node.sampledRecalls().getFirst().queries()).isEqualTo(16);
  }

  @Test
  void countsOnlyTheRangesThatHaveRows() {
    params.put("radius", "0.5");
    search(3);
    params.put("radius", "9");

    search(3);

    assertThat(node.sampledRecalls().getFirst().recall()).isCloseTo(0.5, within(1e-6));
    assertThat(node.sampledRecalls().getFirst().queries()).isEqualTo(16);
  }

  @Test
  void keepsSamplingBatchesWithTheHighestLimit() {
    params.putAll(Map.of("topk", "16384", "radius", "9"));
    nq = 64;

    search(20);

    assertThat(node.sampledRecalls().getFirst().queries()).isGreaterThan(16);
  }

  @Test
  void measuresGroupsThatAreFilledExactly() {
    params.putAll(Map.of("group_by_field", "n", "group_size", "2"));

    search(3);

    assertThat(node.sampledRecalls().getFirst().recall()).isCloseTo(0.75, within(1e-6));
  }

  @Test
  void pausesInProportionToTheTimeOfAStep() {
    sliceTime = Duration.ofMillis(10);
    search(2);

    searchAfter(Duration.ofMillis(1980));
    assertThat(slices).hasSize(1);
    searchAfter(Duration.ofMillis(20));
    assertThat(slices).hasSize(2);
  }

  @Test
  void pausesInProportionToTheDiskReadsOfAStep() {
    sliceDiskBytes = 20 << 20;
    search(2);

    searchAfter(Duration.ofSeconds(9));
    assertThat(slices).hasSize(1);
    searchAfter(Duration.ofSeconds(1));
    assertThat(slices).hasSize(2);
  }

  @Test
  void ignoresACollectionWhoseSearchesAreExact() {
    scannedCandidates = 0;

    search(3);

    assertThat(cluster.reads).hasSize(3);
  }

  @Test
  void discardsAFailedSampleWithoutFailingTheSearch() {
    slicesFail = true;
    search(2);
    assertThat(slices).hasSize(1);
    slicesFail = false;

    search(1);

    assertThat(slices).as("the next sample starts with its own search").hasSize(1);
    assertThat(node.sampledRecalls()).isEmpty();
  }

  @Test
  void forgetsAChangedCollection() {
    search(3);
    assertThat(node.sampledRecalls()).hasSize(1);

    var change =
        new ProxyCacheService.InvalidateCache("default", List.of("c"), FakeCluster.COLLECTION);
    node.invalidate(CONTEXT, change).join();

    assertThat(node.sampledRecalls()).isEmpty();
  }
}
