package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.base.work.WorkCounts;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.role.query.load.QueryNode;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.InternalOptions;
import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reads and delete forwarding for sealed segments on other nodes.
///
/// Advancing by 150 ms passes the 100 ms retry delay of forwarded deletes.
///
/// [TestShard] provides the shard. `insert` takes a segment id and `Row(key, tag, x)` values: the
/// tag tells versions of a key apart, and the vector is `(x, 0)`. Results are written as `key:tag`.
/// `threads.pump()` runs all queued tasks.
class RemoteSegmentsTest {
  private static final NodeId REMOTE_NODE = new NodeId(2);
  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);

  private void watch() {
    threads.await(shard.watch(new MessageId(0)));
  }

  private List<String> rows() {
    return TestShard.rowsOf(threads.await(shard.query(shard.tail.lastTick())));
  }

  /// Watches a shard whose only segment is sealed and loaded on `node`, registered as
  /// [#REMOTE_NODE].
  private SegmentMeta serveFrom(InterceptedQueryNode node, Row... rows) {
    shard.nodes.put(REMOTE_NODE, node);
    watch();
    shard.insert(1, rows);
    SegmentMeta meta = shard.flush(1);
    threads.await(shard.load(REMOTE_NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), REMOTE_NODE));
    threads.await(shard.updateView());
    return meta;
  }

  private DelegatorService.ShardStatus status() {
    return threads.await(
        shard.delegators.status(
            CallContext.background("status"), new FindShardStatus(TestShard.VCHANNEL)));
  }

  /// Segment 2 has the lower partition. It ties with segment 1 on the same node, or on the
  /// delegator's.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lowerPartitionWinsAmongRowsOfOneWrite(boolean isLoserLocal) {
    shard.nodes.put(REMOTE_NODE, new InterceptedQueryNode(shard.node));
    watch();
    long ts = shard.insert(9, new Row(20, 0, 9)).value();
    for (int id = 1; id <= 2; id++) {
      SegmentMeta written = shard.write(id, List.of(new Row(10, id, 1)), List.of(ts));
      PartitionId partition = new PartitionId(90 - id);
      SegmentMeta.Location location =
          new SegmentMeta.Location(TestShard.COLLECTION, partition, TestShard.VCHANNEL);
      NodeId node = id == 1 && isLoserLocal ? TestShard.NODE : REMOTE_NODE;
      threads.await(
          shard.load(
              node, SegmentMeta.flushed(written.id(), location, written.path(), written.stats())));
      shard.viewSegments.add(new ViewSegment(written.id(), node, partition.value()));
    }
    threads.await(shard.updateView());

    assertThat(rows()).containsExactly("10:2", "20:0");
    ReadResponse.Hits hits =
        (ReadResponse.Hits) threads.await(shard.search(shard.tail.lastTick(), 1, Map.of(), 0f));
    assertThat(Objects.requireNonNull(hits.fields().column(TestShard.TAG)).longAt(0)).isEqualTo(2);
  }

  @Test
  void remoteSegmentsBehaveLikeLocalSegments() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);
    shard.nodes.put(REMOTE_NODE, remote);
    watch();
    shard.insert(1, new Row(10, 1, 1), new Row(11, 1, 5));
    shard.insert(2, new Row(12, 2, 3));
    shard.delete(11);
    SegmentMeta meta = shard.flush(1);
    threads.await(shard.load(REMOTE_NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), REMOTE_NODE));
    threads.await(shard.updateView());
    shard.append(List.of(10L), 2, new Row(10, 3, 4));
    shard.insert(1000, new Row(20, 1, 9));

    assertThat(rows()).containsExactly("10:3", "12:2", "20:1");
    ReadResponse.Hits hits =
        (ReadResponse.Hits) threads.await(shard.search(shard.tail.lastTick(), 9, Map.of(), 0f));
    assertThat(hits.counts()).containsExactly(3);
    assertThat(hits.cost().work()).isEqualTo(new WorkCounts(0, 3, 0));
    assertThat(shard.meters.counter("elanus_querynode_rescored_rows").count()).isEqualTo(3);
    ReadResponse old =
        threads.await(
            shard.query(
                "tag == 1",
                shard.tail.lastTick(),
                new HybridTs(Objects.requireNonNull(shard.growingTs.get(new SegmentId(1))).get(0)),
                Deadline.NONE));
    assertThat(TestShard.rowsOf(old)).containsExactly("10:1", "11:1");
    assertThat(remote.calls()).contains("search", "query", "fetch", "applyDeletes");
    assertThat(((ReadResponse.Counted) threads.await(shard.count(shard.tail.lastTick()))).rows())
        .isEqualTo(3);
    ReadResponse.TermCounts terms =
        (ReadResponse.TermCounts)
            threads.await(shard.countTerms(shard.tail.lastTick(), 1, 2, 3, 4));
    assertThat(terms.rows()).isEqualTo(3);
    assertThat(terms.length()).isEqualTo(3);
    // A row's only term is its tag, and the live rows have the tags 1, 2 and 3.
    assertThat(terms.rowsWithTerm()).containsExactly(1, 1, 1, 0);
    assertThat(remote.calls()).contains("countTerms");
  }

  @Test
  void failedPartCancelsTheOthers() {
    InterceptedQueryNode slow = new InterceptedQueryNode(shard.node);
    serveFrom(slow, new Row(10, 1, 1));
    InterceptedQueryNode failing = new InterceptedQueryNode(shard.node);
    NodeId failingId = new NodeId(3);
    shard.nodes.put(failingId, failing);
    shard.insert(2, new Row(11, 1, 2));
    SegmentMeta meta = shard.flush(2);
    threads.await(shard.load(failingId, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), failingId));
    threads.await(shard.updateView());
    slow.pause("search");
    failing.pause("search");
    var search = shard.search(shard.tail.lastTick(), 1, Map.of(), 0f);
    threads.pump();

    failing.failPaused();
    slow.resumeAll();

    assertThatThrownBy(() -> threads.await(search)).hasMessageContaining("connection lost");
    assertThat(shard.meters.counter("elanus_querynode_rescored_rows").count()).isZero();
  }

  @Test
  void costIncludesTheWorkOfRemoteNodesOnce() {
    serveFrom(new InterceptedQueryNode(shard.node), new Row(10, 1, 1), new Row(11, 2, 1));

    ReadResponse hits = threads.await(shard.search(shard.tail.lastTick(), 1, Map.of(), 0f, 1f, 2f));

    assertThat(hits.cost().work().rescoredRows()).isEqualTo(6);
    assertThat(shard.meters.counter("elanus_querynode_rescored_rows").count()).isEqualTo(6);
  }

  @Test
  void slicesPartitionTheLocalAndRemoteRows() {
    Row[] rows = IntStream.range(0, 5000).mapToObj(i -> new Row(i, 1, i)).toArray(Row[]::new);
    serveFrom(new InterceptedQueryNode(shard.node), Arrays.copyOf(rows, 3500));
    shard.insert(2, Arrays.copyOfRange(rows, 3500, 5000));
    shard.delete(7, 4000);

    List<Object> keys = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      InternalOptions slice = InternalOptions.DEFAULT.withSlice(i, 3);
      var hits =
          (ReadResponse.Hits)
              threads.await(
                  shard.search(Span.NONE, shard.tail.lastTick(), 5000, Map.of(), slice, 0f));
      IntStream.range(0, hits.keys().size()).forEach(hit -> keys.add(hits.keys().keyAt(hit)));
      assertThat(hits.keys().size()).isPositive();
    }

    assertThat(keys).hasSize(4998).doesNotHaveDuplicates();
  }

  @Test
  void remoteTermStatisticsApplyExpiryFilter() {
    SegmentMeta meta =
        serveFrom(new InterceptedQueryNode(shard.node), new Row(10, 1, 1), new Row(11, 2, 1));
    HybridTs now = shard.tail.lastTick();
    var request =
        new QueryNodeService.CountSegmentTerms(
            List.of(meta.id()),
            new QueryNodeService.ReadSnapshot(
                now, HybridTs.ZERO, TestShard.schema(), /* ttlMs= */ 0),
            new ReadRequest.CountTerms(
                TestShard.scope(),
                new ReadRequest.Guarantee(now, now),
                TestShard.TERMS,
                new int[] {1, 2}),
            "tag == 2");

    QueryNodeService.SegmentTerms terms =
        threads.await(shard.node.countTerms(CallContext.background("countTerms"), request));

    assertThat(terms.rows()).isEqualTo(1);
    assertThat(terms.rowsWithTerm()).containsExactly(0, 1);
  }

  @Test
  void readsAddedFieldFromRemoteSegment() {
    serveFrom(new InterceptedQueryNode(shard.node), new Row(10, 1, 1));

    FieldId added = new FieldId(103);
    HybridTs tick = shard.addField(added, "later");

    ReadResponse.Rows rows =
        (ReadResponse.Rows)
            threads.await(
                shard.delegators.read(
                    CallContext.background("q"),
                    new ReadRequest.Query(
                        TestShard.scope(),
                        new ReadRequest.Guarantee(tick, /* readTs= */ null),
                        "later is null",
                        List.of(added),
                        /* limit= */ -1)));
    assertThat(rows.keys().size()).isEqualTo(1);
    assertThat(Objects.requireNonNull(rows.fields().column(added)).isNull(0)).isTrue();
  }

  @Test
  void serviceTimeWaitsForDeleteAcks() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);
    serveFrom(remote, new Row(10, 1, 1), new Row(11, 1, 5));

    remote.pause("applyDeletes");
    HybridTs tick = shard.delete(10);
    threads.pump();

    assertThat(status().serviceTime()).isLessThan(tick);
    CompletableFuture<ReadResponse> read = shard.query(tick);
    threads.pump();
    assertThat(read).isNotDone();
    remote.resumeAll();
    assertThat(TestShard.rowsOf(threads.await(read))).containsExactly("11:1");
  }

  @Test
  void readsFailInsteadOfWaitingWhileDeletesCannotBeForwarded() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);
    serveFrom(remote, new Row(10, 1, 1), new Row(11, 1, 5));
    remote.pause("applyDeletes");
    HybridTs tick = shard.delete(10);
    CompletableFuture<ReadResponse> waiting = shard.query(tick);
    threads.pump();
    assertThat(shard.delegators.isIdle()).isFalse();

    remote.failPaused();
    threads.pump();
    for (CompletableFuture<ReadResponse> read : List.of(waiting, shard.query(tick))) {
      assertThat(read.exceptionNow())
          .hasMessage("failed to forward deletes: node not available[node=2]");
    }
    assertThat(shard.delegators.isIdle()).isTrue();

    threads.advance(Duration.ofMillis(150));
    assertThat(TestShard.rowsOf(threads.await(shard.query(shard.delete(12)))))
        .containsExactly("11:1");
  }

  @Test
  void frozenNodeDoesNotHoldBackAnotherReplica() {
    InterceptedQueryNode frozen = new InterceptedQueryNode(shard.newQueryNode());
    SegmentMeta meta = serveFrom(frozen, new Row(10, 1, 1), new Row(11, 1, 5));
    threads.await(shard.load(TestShard.NODE, meta));
    shard.viewSegments.set(0, new ViewSegment(meta.id(), TestShard.NODE));
    threads.await(shard.watchReplica(1, /* replicas= */ 2));
    frozen.pause("applyDeletes");

    shard.insert(2, new Row(12, 1, 3));
    HybridTs tick = shard.delete(10);
    CompletableFuture<ReadResponse> stuck = shard.count(tick);

    assertThat(countIn(1, tick)).isEqualTo(2);
    assertThat(stuck).isNotDone();
    assertThat(status().serviceTime()).isGreaterThanOrEqualTo(tick);
  }

  private long countIn(int replica, HybridTs tick) {
    ReadRequest count =
        new ReadRequest.Count(
            TestShard.scope(), new ReadRequest.Guarantee(tick, /* readTs= */ null), "");
    return ((ReadResponse.Counted)
            threads.await(
                shard.delegators.read(CallContext.background("count"), count.withReplica(replica))))
        .rows();
  }

  @Test
  void newerWatchStopsTheReplicasThatWereRemoved() {
    threads.await(shard.watchReplica(1, /* replicas= */ 2));
    threads.await(shard.watchReplica(0, /* replicas= */ 1));
    assertThat(countIn(1, shard.tail.lastTick())).isZero();

    shard.version++;
    threads.await(shard.watchReplica(0, /* replicas= */ 1));
    threads.pump();

    assertThatThrownBy(() -> countIn(1, shard.tail.lastTick()))
        .hasMessageContaining("channel not available");
  }

  /// One of the missed deletes is in a delta log by then, and the other in the delete buffer.
  @Test
  void rejoinedNodeReusesItsCopyAndCatchesUpOnDeletes() {
    QueryNode node = shard.newQueryNode();
    SegmentMeta meta =
        serveFrom(
            new InterceptedQueryNode(node),
            new Row(10, 1, 1),
            new Row(11, 1, 5),
            new Row(12, 1, 6));
    shard.nodes.remove(REMOTE_NODE);
    shard.delete(10);
    shard.storeDeletes();
    threads.await(shard.updateView());
    shard.delete(11);
    threads.pump();
    assertThat(shard.store.deleteAll(meta.path() + "/")).isPositive();

    NodeId rejoined = new NodeId(3);
    shard.nodes.put(rejoined, new InterceptedQueryNode(node));
    threads.await(shard.load(rejoined, meta));
    shard.viewSegments.set(0, new ViewSegment(meta.id(), rejoined));
    threads.await(shard.updateView());

    assertThat(rows()).containsExactly("12:1");
    assertThat(node.isIdle()).isFalse();
    threads.await(
        node.release(
            CallContext.background("release"),
            new QueryNodeService.ReleaseSegments(List.of(meta.id()), /* epoch= */ 0)));
    assertThat(node.isIdle()).isTrue();
  }

  @Test
  void rejectsViewThatListsASegmentTwice() {
    SegmentMeta meta = serveFrom(new InterceptedQueryNode(shard.node), new Row(10, 1, 1));
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));

    assertThatThrownBy(() -> threads.await(shard.updateView())).hasMessageContaining("twice");
    assertThat(rows()).containsExactly("10:1");
  }

  @Test
  void segmentKeepsItsDeletesWhenItMovesBetweenLocalNodes() {
    shard.nodes.put(REMOTE_NODE, shard.newQueryNode());
    watch();
    shard.insert(1, new Row(10, 1, 1), new Row(11, 1, 5), new Row(12, 1, 6));
    SegmentMeta meta = shard.flush(1);
    threads.await(shard.load(TestShard.NODE, meta));
    threads.await(shard.load(REMOTE_NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));
    threads.await(shard.updateView());
    shard.delete(10);

    shard.viewSegments.set(0, new ViewSegment(meta.id(), REMOTE_NODE));
    threads.await(shard.updateView());
    assertThat(rows()).containsExactly("11:1", "12:1");

    shard.delete(11);
    shard.viewSegments.set(0, new ViewSegment(meta.id(), TestShard.NODE));
    threads.await(shard.updateView());
    assertThat(rows()).containsExactly("12:1");
  }

  @Test
  void acceptsViewWithDeadNodeAndFailsItsReads() {
    watch();
    shard.insert(1, new Row(10, 1, 1), new Row(11, 1, 5));
    shard.viewSegments.add(new ViewSegment(shard.flush(1).id(), new NodeId(3)));
    threads.await(shard.updateView());

    HybridTs tick = shard.delete(10);

    assertThatThrownBy(this::rows).hasMessageContaining("node not found");
    assertThat(status().serviceTime()).isGreaterThanOrEqualTo(tick);
  }

  @Test
  void forwardsDeletesToNewlyJoinedNode() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.newQueryNode());
    watch();
    shard.insert(1, new Row(10, 1, 1), new Row(11, 1, 5));
    SegmentMeta meta = shard.flush(1);
    shard.nodes.put(REMOTE_NODE, remote);
    threads.await(shard.load(REMOTE_NODE, meta));
    shard.nodes.remove(REMOTE_NODE);
    shard.newNodes.put(REMOTE_NODE, remote);
    shard.delete(10);
    shard.viewSegments.add(new ViewSegment(meta.id(), REMOTE_NODE));

    threads.await(shard.updateView());

    assertThat(rows()).containsExactly("11:1");
  }

  @Test
  void serviceTimeDoesNotWaitForDeadNode() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);
    serveFrom(remote, new Row(10, 1, 1), new Row(11, 1, 5));

    remote.pause("applyDeletes");
    HybridTs tick = shard.delete(10);
    threads.pump();
    shard.nodes.remove(REMOTE_NODE);
    remote.failPaused();
    threads.advance(Duration.ofMillis(150));

    assertThat(status().serviceTime()).isGreaterThanOrEqualTo(tick);
    // The only copy was on the dead node, so the read fails instead of missing the delete.
    CompletableFuture<ReadResponse> read = shard.query(tick);
    threads.pump();
    assertThat(read).isCompletedExceptionally();
  }

  @Test
  void nodeThatResumesAfterMissingDeletesIsNotRead() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.newQueryNode());
    serveFrom(remote, new Row(10, 1, 1), new Row(11, 1, 5));
    shard.nodes.remove(REMOTE_NODE);
    shard.delete(10);
    threads.pump();

    shard.nodes.put(REMOTE_NODE, remote);

    assertThatThrownBy(this::rows).hasMessageContaining("channel not available");
    threads.pump();
    assertThatThrownBy(this::status).hasMessageContaining("channel not available");
  }

  @Test
  void viewUpdateCompletesAfterOlderViewsDrain() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);
    SegmentMeta meta = serveFrom(remote, new Row(10, 1, 1));
    remote.pause("query");
    CompletableFuture<ReadResponse> slow = shard.query(shard.tail.lastTick());
    threads.pump();

    shard.viewSegments.clear();
    shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));
    CompletableFuture<Done> update = shard.updateView();
    threads.pump();

    assertThat(update).isNotDone();
    assertThat(rows()).containsExactly("10:1");
    remote.resumeAll();
    assertThat(TestShard.rowsOf(threads.await(slow))).containsExactly("10:1");
    threads.pump();
    assertThat(update).isDone();
  }

  @Test
  void scopesForwardedDeleteToItsPartition() {
    serveFrom(new InterceptedQueryNode(shard.newQueryNode()), new Row(10, 1, 1), new Row(11, 1, 5));

    deleteIn(new PartitionId(71), 10);
    assertThat(rows()).containsExactly("10:1", "11:1");
    deleteIn(TestShard.PARTITION, 11);
    assertThat(rows()).containsExactly("10:1");
  }

  private void deleteIn(PartitionId partition, long key) {
    shard.tail.append(new Message.Delete(TestShard.COLLECTION, partition, PrimaryKeys.of(key)));
  }

  @Test
  void repeatedViewUpdateAlsoWaitsForOlderViews() {
    InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);
    SegmentMeta meta = serveFrom(remote, new Row(10, 1, 1));
    remote.pause("query");
    CompletableFuture<ReadResponse> slow = shard.query(shard.tail.lastTick());
    threads.pump();
    shard.viewSegments.set(0, new ViewSegment(meta.id(), TestShard.NODE));
    shard.updateView();

    CompletableFuture<Done> repeated =
        shard.delegators.updateView(
            CallContext.background("repeat"),
            new DelegatorService.UpdateView(
                TestShard.VCHANNEL, TestShard.load(), List.of(), shard.view(), /* replica= */ 0));
    threads.pump();
    assertThat(repeated).isNotDone();

    remote.resumeAll();
    assertThat(TestShard.rowsOf(threads.await(slow))).containsExactly("10:1");
    threads.pump();
    assertThat(repeated).isCompleted();
  }
}
