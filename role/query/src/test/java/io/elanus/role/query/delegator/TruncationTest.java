package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests row visibility before and after TruncateCollection.
///
/// [TestShard] provides the shard. `insert` takes a segment id and `Row(key, tag, x)` values: the
/// tag tells versions of a key apart, and the vector is `(x, 0)`. Results are written as `key:tag`.
/// `threads.pump()` runs all queued tasks.
class TruncationTest {
  private static final NodeId REMOTE_NODE = new NodeId(2);

  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);

  /// Creates a local sealed segment, a remote sealed segment and a growing segment.
  @BeforeEach
  void fill() {
    shard.nodes.put(REMOTE_NODE, new InterceptedQueryNode(shard.node));
    threads.await(shard.watch(new MessageId(0)));
    shard.insert(1, new Row(1, 1, 0));
    shard.insert(2, new Row(2, 1, 0));
    shard.insert(3, new Row(3, 1, 0));
    handOff(1, TestShard.NODE);
    handOff(2, REMOTE_NODE);
  }

  private void handOff(long segment, NodeId node) {
    SegmentMeta meta = shard.flush(segment);
    threads.await(shard.load(node, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), node));
    threads.await(shard.updateView());
  }

  private HybridTs truncate() {
    return shard.tail.append(new Message.TruncateCollection(TestShard.COLLECTION));
  }

  private List<String> rows() {
    return TestShard.rowsOf(threads.await(shard.query(shard.tail.lastTick())));
  }

  private List<String> rowsAt(HybridTs tick) {
    return TestShard.rowsOf(threads.await(shard.query("", tick, tick, Deadline.NONE)));
  }

  private long count() {
    return ((ReadResponse.Counted) threads.await(shard.count(shard.tail.lastTick()))).rows();
  }

  @Test
  void hidesRowsUpToTruncationTick() {
    assertThat(rows()).containsExactly("1:1", "2:1", "3:1");

    HybridTs truncated = truncate();

    assertThat(rows()).isEmpty();
    assertThat(count()).isZero();
    shard.insert(4, new Row(1, 2, 0));
    assertThat(rows()).containsExactly("1:2");
    assertThat(count()).isOne();
    assertThat(rowsAt(truncated.plus(-1))).containsExactly("1:1", "2:1", "3:1");
    assertThat(rowsAt(truncated)).isEmpty();
  }

  @Test
  void readsSnapshotBetweenTruncations() {
    truncate();
    HybridTs between = shard.insert(4, new Row(4, 1, 0));
    truncate();

    assertThat(rows()).isEmpty();
    assertThat(rowsAt(between)).containsExactly("4:1");
  }

  @Test
  void rewatchKeepsTruncatedRowsHidden() {
    shard.truncationTick = truncate();
    MessageId checkpoint = shard.tail.end();
    shard.insert(4, new Row(4, 1, 0));
    threads.await(
        shard.delegators.unwatch(
            CallContext.background("unwatch"),
            new UnwatchShard(TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0)));

    threads.await(shard.watch(checkpoint));

    assertThat(rows()).containsExactly("4:1");
  }

  @Test
  void freesTruncatedGrowingSegmentsOnceUnreadable() {
    HybridTs truncated = truncate();
    shard.insert(4, new Row(4, 1, 0));
    threads.pump();
    assertThat(growing()).containsExactly(3L, 4L);

    shard.viewSegments.clear();
    shard.readableFrom = truncated;
    threads.await(shard.updateView());

    assertThat(growing()).containsExactly(4L);
    assertThat(rows()).containsExactly("4:1");
  }

  private List<Long> growing() {
    return threads
        .await(
            shard.delegators.status(
                CallContext.background("status"), new FindShardStatus(TestShard.VCHANNEL)))
        .growing()
        .stream()
        .map(segment -> segment.segment().value())
        .toList();
  }
}
