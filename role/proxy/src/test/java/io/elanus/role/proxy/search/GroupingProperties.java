package io.elanus.role.proxy.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.Seeds;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Compares grouping searches over random shards with grouping all rows in one list.
class GroupingProperties {
  private static final FieldId NUMBER = FakeCluster.NUMBER_ID;

  /// A row with one score per query.
  private record Row(long key, Object group, float[] scores) {}

  /// Returns rows with distinct scores, so that there are no ties. Most rows are in group 0, which
  /// crowds out the others, and group 1 stands for null.
  private static List<Row> rows(Rng rng, int nq) {
    int count = rng.nextInt(80);
    List<Integer> order = new ArrayList<>();
    for (int i = 0; i < count * nq; i++) {
      order.add(i);
    }
    for (int i = order.size() - 1; i > 0; i--) {
      Collections.swap(order, i, rng.nextInt(i + 1));
    }
    List<Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      float[] scores = new float[nq];
      for (int q = 0; q < nq; q++) {
        scores[q] = order.get(i * nq + q);
      }
      int group = rng.nextInt(3) == 0 ? rng.nextInt(9) : 0;
      rows.add(new Row(i, group == 1 ? GroupKey.NONE : (Object) (long) group, scores));
    }
    return rows;
  }

  /// Groups the rows for one query. Both the groups and their rows are ordered best first.
  private static Map<Object, List<Row>> grouped(List<Row> rows, int query) {
    List<Row> best = new ArrayList<>(rows);
    best.sort(Comparator.comparingDouble(row -> row.scores[query]));
    Map<Object, List<Row>> groups = new LinkedHashMap<>();
    for (Row row : best) {
      groups.computeIfAbsent(row.group, g -> new ArrayList<>()).add(row);
    }
    return groups;
  }

  /// Simulates a shard: returns its best groups in the first round, and the hits of the groups that
  /// the proxy selected in the second.
  private static ReadResponse searchShard(List<Row> shard, ReadRequest.Search search) {
    ReadRequest.Grouping grouping = Objects.requireNonNull(search.grouping());
    ReadRequest.Groups requested = grouping.selectedGroups();
    int nq = search.target().queries().rows();
    int[] counts = new int[nq];
    List<Row> hits = new ArrayList<>();
    List<Float> scores = new ArrayList<>();
    int offset = 0;
    for (int q = 0; q < nq; q++) {
      Map<Object, List<Row>> groups = grouped(shard, q);
      Collection<List<Row>> selected = groups.values();
      if (requested != null) {
        Column values = Objects.requireNonNull(requested.values().column(NUMBER));
        Set<Object> set = new HashSet<>();
        for (int i = 0; i < requested.counts()[q]; i++) {
          set.add(GroupKey.valueAt(values, offset++));
        }
        groups.keySet().retainAll(set);
      }
      List<Row> found = new ArrayList<>();
      selected.stream()
          .limit(search.target().k())
          .forEach(rows -> rows.stream().limit(grouping.size()).forEach(found::add));
      int query = q;
      found.sort(Comparator.comparingDouble(row -> row.scores[query]));
      found.forEach(row -> scores.add(row.scores[query]));
      hits.addAll(found);
      counts[q] = found.size();
    }
    ColumnBuilder numbers = new ColumnBuilder(DataType.INT64, /* dim= */ 0, hits.size());
    float[] values = new float[hits.size()];
    for (int i = 0; i < values.length; i++) {
      values[i] = scores.get(i);
      if (hits.get(i).group instanceof Long group) {
        numbers.addInteger(group);
      } else {
        numbers.addNull();
      }
    }
    return new ReadResponse.Hits(
        counts,
        PrimaryKeys.of(hits.stream().mapToLong(Row::key).toArray()),
        values,
        new ColumnBatch(values.length, Map.of(NUMBER, numbers.build())),
        shard.size(),
        FakeCluster.cost(search));
  }

  private static void compare(Rng rng) {
    int nq = 1 + rng.nextInt(3);
    List<Row> rows = rows(rng, nq);
    int shards = 1 + rng.nextInt(3);
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(shards));
    List<List<Row>> rowsByShard = new ArrayList<>();
    for (int i = 0; i < shards; i++) {
      rowsByShard.add(new ArrayList<>());
    }
    rows.forEach(row -> rowsByShard.get(rng.nextInt(shards)).add(row));
    cluster.reader =
        request ->
            searchShard(
                rowsByShard.get(cluster.meta.vchannels().indexOf(request.scope().vchannel())),
                (ReadRequest.Search) request);
    int limit = 1 + rng.nextInt(6);
    int offset = rng.nextInt(3);
    int size = 1 + rng.nextInt(4);
    List<byte[]> queries = Collections.nCopies(nq, new byte[8]);

    SearchResponse response =
        cluster
            .proxy()
            .search(
                CallContext.background("test"),
                new SearchRequest(
                    new ReadTarget("default", "c", List.of(), "", Map.of(), List.of()),
                    new SearchRequest.Queries(DataType.FLOAT_VECTOR, queries, nq),
                    Map.of(
                        "topk", Integer.toString(limit),
                        "offset", Integer.toString(offset),
                        "group_by_field", "n",
                        "group_size", Integer.toString(size)),
                    new Consistency(
                        /* useDefault= */ false,
                        ConsistencyLevel.STRONG,
                        /* guaranteeTimestamp= */ 0)))
            .join();

    List<Long> keys = new ArrayList<>();
    List<Object> groups = new ArrayList<>();
    for (int q = 0; q < nq; q++) {
      int before = keys.size();
      grouped(rows, q).values().stream()
          .skip(offset)
          .limit(limit)
          .flatMap(group -> group.stream().limit(size))
          .forEach(row -> {
            keys.add(row.key);
            groups.add(row.group);
          });
      assertThat(response.counts()[q]).isEqualTo(keys.size() - before);
    }
    assertThat(response.keys())
        .isEqualTo(PrimaryKeys.of(keys.stream().mapToLong(Long::longValue).toArray()));
    Column values = response.fields().groups().getFirst().column();
    List<Object> found = new ArrayList<>();
    for (int i = 0; i < values.rows(); i++) {
      found.add(GroupKey.valueAt(values, i));
    }
    assertThat(found).isEqualTo(groups);
    assertThat(response.fields().columns()).isEmpty();
  }

  @Test
  void matchesUnshardedGrouping() {
    Seeds.forEach("grouping", 200, GroupingProperties::compare);
  }
}
