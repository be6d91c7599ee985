package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.reduce.Reduction.Measure;
import io.elanus.base.reduce.Reduction.Operator;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests sorting and grouping in a shard with segments on two QueryNodes and a growing one.
class RemoteReductionTest {
  private static final FieldSchema KEY = TestShard.schema().primaryKey();
  private static final FieldSchema TAG = Objects.requireNonNull(TestShard.schema().field("tag"));
  private static final Reduction HIGHEST_TAGS =
      new Reduction(
          List.of(
              new Reduction.Key(TAG, List.of(), /* descending= */ true, /* nullsFirst= */ true),
              new Reduction.Key(KEY)),
          List.of(),
          /* limit= */ 4);
  private static final int GROWING = 9;

  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);
  private final InterceptedQueryNode first = new InterceptedQueryNode(shard.newQueryNode());
  private final InterceptedQueryNode second = new InterceptedQueryNode(shard.newQueryNode());

  /// The key ranges of the nodes interleave, and key 11 is in two segments of the first node.
  @BeforeEach
  void distribute() {
    shard.nodes.put(new NodeId(2), first);
    shard.nodes.put(new NodeId(3), second);
    threads.await(shard.watch(new MessageId(0)));
    seal(1, new NodeId(2), new Row(10, 1, 0), new Row(11, 9, 0));
    seal(2, new NodeId(3), new Row(20, 2, 0), new Row(21, 3, 0), new Row(22, 1, 0));
    seal(3, new NodeId(2), new Row(11, 2, 0));
    seal(4, new NodeId(2), new Row(30, 3, 0));
    threads.await(shard.updateView());
    shard.insert(GROWING, new Row(40, 4, 0));
  }

  private void seal(long segment, NodeId node, Row... rows) {
    shard.insert(segment, rows);
    SegmentMeta meta = shard.flush(segment);
    threads.await(shard.load(node, meta));
    shard.viewSegments.add(new ViewSegment(meta.id(), node));
  }

  private static Reduction countByTag(int maxGroups) {
    return new Reduction(
        List.of(new Reduction.Key(TAG)),
        List.of(new Measure(Operator.COUNT, KEY), new Measure(Operator.MIN, KEY)),
        maxGroups);
  }

  private ReadResponse.@Nullable Reduced reduce(String filter, Reduction reduction) {
    var guarantee = new ReadRequest.Guarantee(shard.tail.lastTick(), /* readTs= */ null);
    var request = new ReadRequest.Count(TestShard.scope(), guarantee, filter, reduction);
    try (Reservation memory = shard.memory.pool(MemoryUse.REQUESTS).open("the request")) {
      CallContext context = CallContext.background("reduce").withMemory(memory);
      return ((ReadResponse.Counted) threads.await(shard.delegators.read(context, request)))
          .reduced();
    }
  }

  private static List<String> rowsOf(ReadResponse.@Nullable Reduced reduced) {
    List<Column> columns = Objects.requireNonNull(reduced).columns();
    return IntStream.range(0, columns.getFirst().rows())
        .mapToObj(row ->
            columns.stream()
                .map(column -> Long.toString(column.longAt(row)))
                .collect(Collectors.joining(":")))
        .toList();
  }

  @Test
  void mergesGroupsOfAllNodesWithoutFetchingRows() {
    assertThat(rowsOf(reduce("", countByTag(5))))
        .containsExactlyInAnyOrder("1:2:10", "2:2:11", "3:2:21", "4:1:40", "9:1:11");
    assertThat(first.calls()).contains("query").doesNotContain("fetch");
    assertThat(second.calls()).contains("query").doesNotContain("fetch");
  }

  @Test
  void olderRowCountsIfTheNewerDoesNotMatch() {
    assertThat(rowsOf(reduce("tag > 3", countByTag(4))))
        .containsExactlyInAnyOrder("9:1:11", "4:1:40");
  }

  @Test
  void sortedRowsOfSeveralNodesMustBeVerified() {
    ReadResponse.Reduced all = Objects.requireNonNull(reduce("", HIGHEST_TAGS));
    assertThat(rowsOf(all)).containsExactly("4:40", "3:21", "3:30", "2:11");
    assertThat(all.mayRepeatKeys()).isTrue();

    ReadResponse.Reduced ofOneNode = Objects.requireNonNull(reduce("pk < 20", HIGHEST_TAGS));
    assertThat(rowsOf(ofOneNode)).containsExactly("2:11", "1:10");
    assertThat(ofOneNode.mayRepeatKeys()).isFalse();
  }

  @Test
  void groupsCountRepeatedKeysButNotReplacedRows() {
    shard.append(List.of(30L), GROWING, new Row(30, 4, 0));
    shard.insert(GROWING, new Row(21, 3, 0));

    assertThat(rowsOf(reduce("", countByTag(100))))
        .containsExactlyInAnyOrder("1:2:10", "2:2:11", "3:2:21", "4:2:30", "9:1:11");
  }

  @Test
  void rejectsTooManyGroups() {
    assertThatThrownBy(() -> reduce("", countByTag(4)), "after the merge")
        .hasMessageContaining("more than 4 groups");
    assertThatThrownBy(() -> reduce("pk < 40", countByTag(2)), "on a QueryNode")
        .hasMessageContaining("more than 2 groups");
  }
}
