package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that shard reads enforce `maxOutputSize`.
///
/// [TestShard] provides the shard. `insert` takes a segment id and `Row(key, tag, x)` values: the
/// tag tells versions of a key apart, and the vector is `(x, 0)`. Results are written as `key:tag`.
class OutputLimitTest {
  private static final NodeId REMOTE_NODE = new NodeId(2);

  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);
  private final InterceptedQueryNode remote = new InterceptedQueryNode(shard.node);

  /// Puts two rows in a remote sealed segment and two in a growing segment.
  @BeforeEach
  void fill() {
    shard.nodes.put(REMOTE_NODE, remote);
    threads.await(shard.watch(new MessageId(0)));
    shard.insert(1, new Row(1, 1, 1), new Row(2, 1, 2));
    shard.insert(2, new Row(3, 1, 3), new Row(4, 1, 4));
    SegmentMeta meta = shard.flush(1);
    threads.await(shard.load(REMOTE_NODE, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), REMOTE_NODE));
    threads.await(shard.updateView());
    remote.calls().clear();
  }

  private ReadResponse read(ReadRequest request) {
    return threads.await(shard.delegators.read(CallContext.background("read"), request));
  }

  private ReadRequest.Guarantee guarantee() {
    return new ReadRequest.Guarantee(shard.tail.lastTick(), /* readTs= */ null);
  }

  private ReadRequest.Query query(FieldId... outputs) {
    return new ReadRequest.Query(
        TestShard.scope(), guarantee(), /* filter= */ "", List.of(outputs), /* limit= */ -1);
  }

  private ReadRequest.Search search(int nq, int k) {
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, TestShard.DIM, nq);
    for (int i = 0; i < nq; i++) {
      vectors.addFloatVector(Arrays.copyOf(new float[] {i}, TestShard.DIM), 0);
    }
    return new ReadRequest.Search(
        TestShard.scope(),
        guarantee(),
        "",
        new ReadRequest.Search.Target(
            TestShard.VECTOR,
            MetricType.L2,
            vectors.build(),
            k,
            Map.of(),
            ReadRequest.Search.InternalOptions.DEFAULT),
        List.of(),
        /* grouping= */ null,
        /* boosting= */ null,
        OutputLimit.LARGEST);
  }

  @Test
  void rejectsOversizedFixedWidthOutputBeforeFetch() {
    // Four rows of two INT64 fields take 64 bytes.
    ReadRequest.Query query = query(TestShard.KEY, TestShard.TAG);

    assertThatThrownBy(() -> read(query.withOutputLimit(63)))
        .isInstanceOf(DbException.class)
        .hasMessage("query results exceed the maxOutputSize Limit 63: invalid parameter");

    assertThat(remote.calls()).containsExactly("query");
    assertThat(TestShard.rowsOf(read(query.withOutputLimit(64))))
        .containsExactly("1:1", "2:1", "3:1", "4:1");
  }

  @Test
  void rejectsOversizedVariableWidthOutput() {
    // Four rows take 4 * 8 data bytes and 5 * 4 offset bytes, 52 in total.
    ReadRequest.Query query = query(TestShard.TERMS);

    assertThatThrownBy(() -> read(query.withOutputLimit(51)))
        .hasMessage("query results exceed the maxOutputSize Limit 51: invalid parameter");

    assertThat(((ReadResponse.Rows) read(query.withOutputLimit(52))).fields().sizeBytes())
        .isEqualTo(52);
  }

  @Test
  void countsKeysWhenNoOutputFields() {
    // Four INT64 keys take 32 bytes.
    assertThatThrownBy(() -> read(query().withOutputLimit(31)))
        .hasMessage("query results exceed the maxOutputSize Limit 31: invalid parameter");

    assertThat(((ReadResponse.Rows) read(query().withOutputLimit(32))).keys().size()).isEqualTo(4);
  }

  @Test
  void rejectsOversizedSearchBeforeExecution() {
    // 100 queries with 2 hits of 32 bytes each take 6,400 bytes.
    assertThatThrownBy(() -> read(search(100, 2).withOutputLimit(6399)))
        .isInstanceOf(DbException.class)
        .hasMessage(
            "number of result entries is too large: 100 vectors with up to 2 hits each, at most 199"
                + " hits fit the maxOutputSize Limit 6399: invalid parameter");

    assertThat(remote.calls()).isEmpty();
    assertThat(((ReadResponse.Hits) read(search(100, 2).withOutputLimit(6400))).counts())
        .containsOnly(2);
  }

  @Test
  void capsHitEstimateAtRowCount() {
    // The limit fits 100 queries with 4 hits of 32 bytes each.
    ReadResponse.Hits hits = (ReadResponse.Hits) read(search(100, 16_384).withOutputLimit(12_800));

    assertThat(hits.counts()).containsOnly(4);
  }
}
