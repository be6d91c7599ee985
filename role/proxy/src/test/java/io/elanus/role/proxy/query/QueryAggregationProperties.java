package io.elanus.role.proxy.query;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.Seeds;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Compares sorting and aggregating queries over random shards with processing all rows in one
/// list.
class QueryAggregationProperties {
  private static final FieldSchema TEXT =
      FieldSchema.of(104, "s", DataType.VARCHAR).withTypeParams(Map.of("max_length", "9"));
  private static final FieldSchema REAL = FieldSchema.of(105, "d", DataType.DOUBLE);

  /// A row whose components are named after the fields of the collection.
  private record Row(long id, @Nullable Long n, String s, double d) {}

  /// Random rows, distributed over one to three fake shards.
  private static final class Fixture {
    private final FakeCluster cluster;
    private final List<Row> rows = new ArrayList<>();

    Fixture(Rng rng) {
      int shards = 1 + rng.nextInt(3);
      cluster =
          new FakeCluster(
              FakeCluster.collection(
                  shards,
                  List.of(
                      FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                      FakeCluster.vectorField(),
                      FakeCluster.numberField(),
                      TEXT,
                      REAL)));
      for (int i = rng.nextInt(rng.nextInt(8) == 0 ? 5000 : 60); i > 0; i--) {
        // Few distinct values make ties common, and multiples of 0.25 sum exactly in any order.
        Long n = rng.nextInt(5) == 0 ? null : (Long) (long) (rng.nextInt(9) - 4);
        rows.add(new Row(rows.size(), n, "s" + rng.nextInt(4), rng.nextInt(100) / 4.0));
      }
      // It declines to sort, and often does not exist.
      int decliningShard = rng.nextInt(2 * shards);
      // Rows that a sort must skip for a newer one on another QueryNode. More appear between the
      // rounds.
      List<Row> superseded = new ArrayList<>();
      int maxSuperseded = rows.isEmpty() ? 0 : rng.nextInt(2) * rng.nextInt(40);
      int maxPageRows = rng.nextInt(4) == 0 ? 300 : Integer.MAX_VALUE;
      cluster.reader =
          request -> {
            if (request instanceof ReadRequest.Query query && query.limit() > maxPageRows) {
              throw DbException.of(ErrorCode.MEMORY_LIMIT_EXCEEDED);
            }
            int shard = cluster.meta.vchannels().indexOf(request.scope().vchannel());
            List<Row> found =
                rows.stream()
                    .filter(row -> row.id % shards == shard && passes(row, request.filter()))
                    .toList();
            while (superseded.size() < maxSuperseded && rng.nextInt(20) > 0) {
              long id = rng.nextInt(rows.size());
              superseded.add(new Row(id, (long) rng.nextInt(11) - 5, "s" + rng.nextInt(4), 0));
            }
            List<Row> older = superseded.stream().filter(row -> row.id % shards == shard).toList();
            return request instanceof ReadRequest.Count count
                ? reduce(count, found, older, /* declines= */ shard == decliningShard)
                : toResponse((ReadRequest.Query) request, found);
          };
    }

    /// Evaluates the only filters that the shards receive here: none, `id > n` for a scan, or `id
    /// in [...]`.
    private static boolean passes(Row row, String filter) {
      if (filter.startsWith("id > ")) {
        return row.id > Long.parseLong(filter.substring("id > ".length()));
      }
      return filter.isEmpty()
          || List.of(filter.substring("id in [".length(), filter.length() - 1).split(","))
              .contains(Long.toString(row.id));
    }

    private static ReadResponse reduce(
        ReadRequest.Count count, List<Row> newest, List<Row> older, boolean declines) {
      Reduction reduction = Objects.requireNonNull(count.reduction());
      List<Row> found = new ArrayList<>(newest);
      if (reduction.sortsRows()) {
        found.addAll(older);
      }
      Reducer reducer = Reducer.of(reduction);
      Map<FieldId, Column> columns =
          columnsOf(reduction.fields().stream().map(FieldSchema::id).toList(), found);
      reducer.add(
          input -> List.of(Objects.requireNonNull(columns.get(input.field().id()))),
          /* selected= */ null,
          found.size());
      var reduced =
          new ReadResponse.Reduced(
              reducer.result(), /* mayRepeatKeys= */ reduction.sortsRows() && !older.isEmpty());
      return new ReadResponse.Counted(
          found.size(),
          FakeCluster.cost(count),
          declines && reduction.sortsRows() ? null : reduced);
    }

    private static ReadResponse toResponse(ReadRequest.Query query, List<Row> matches) {
      List<Row> found =
          matches.stream().limit(query.limit() < 0 ? matches.size() : query.limit()).toList();
      return new ReadResponse.Rows(
          PrimaryKeys.of(found.stream().mapToLong(Row::id).toArray()),
          new ColumnBatch(found.size(), columnsOf(query.outputs(), found)),
          FakeCluster.cost(query));
    }

    private static Map<FieldId, Column> columnsOf(List<FieldId> fields, List<Row> found) {
      Map<FieldId, Column> columns = new TreeMap<>();
      for (FieldId field : fields) {
        DataType type =
            field.equals(TEXT.id())
                ? DataType.VARCHAR
                : field.equals(REAL.id()) ? DataType.DOUBLE : DataType.INT64;
        ColumnBuilder column = new ColumnBuilder(type, /* dim= */ 0, found.size());
        for (Row row : found) {
          if (type == DataType.VARCHAR) {
            column.addString(row.s);
          } else if (type == DataType.DOUBLE) {
            column.addDouble(row.d);
          } else if (field.equals(FakeCluster.numberField().id()) && row.n == null) {
            column.addNull();
          } else {
            column.addInteger(
                field.equals(FakeCluster.numberField().id())
                    ? Objects.requireNonNull(row.n)
                    : row.id);
          }
        }
        columns.put(field, column.build());
      }
      return columns;
    }

    private QueryResponse query(Map<String, String> params, String... outputs) {
      // A large page is reduced on a pool.
      return cluster.threads.await(
          cluster
              .proxy()
              .query(
                  CallContext.background("test"),
                  new QueryRequest(
                      new ReadTarget("default", "c", List.of(), "", Map.of(), List.of(outputs)),
                      params,
                      new Consistency(
                          /* useDefault= */ false,
                          ConsistencyLevel.STRONG,
                          /* guaranteeTimestamp= */ 0))));
    }

    /// Formats each row of the response as a string.
    private static List<String> formattedRows(QueryResponse response) {
      List<String> formattedRows = new ArrayList<>();
      for (int i = 0; i < response.columns().get(0).column().rows(); i++) {
        StringBuilder text = new StringBuilder();
        for (NamedColumn named : response.columns()) {
          Column column = named.column();
          text.append(
                  column.isNull(i)
                      ? "null"
                      : switch (column.type()) {
                        case VARCHAR -> column.stringAt(i);
                        case DOUBLE -> Double.toString(column.doubleAt(i));
                        default -> Long.toString(column.integerAt(i));
                      })
              .append(' ');
        }
        formattedRows.add(text.toString());
      }
      return formattedRows;
    }

    private void assertOrderBy(Rng rng) {
      boolean descending = rng.nextInt(2) == 0;
      boolean nullsFirst = rng.nextInt(2) == 0;
      int offset = rng.nextInt(5);
      int limit = 1 + rng.nextInt(20);
      Comparator<Long> values = descending ? Comparator.reverseOrder() : Comparator.naturalOrder();
      Comparator<Row> byNumber =
          Comparator.comparing(
              Row::n, nullsFirst ? Comparator.nullsFirst(values) : Comparator.nullsLast(values));
      List<String> expected =
          rows.stream()
              .sorted(byNumber.thenComparing(Row::s).thenComparingLong(Row::id))
              .skip(offset)
              .limit(limit)
              .map(row -> row.id + " " + row.d + " ")
              .toList();

      QueryResponse response =
          query(
              Map.of(
                  "limit", Integer.toString(limit),
                  "offset", Integer.toString(offset),
                  "order_by_fields",
                      "n:"
                          + (descending ? "desc" : "asc")
                          + (nullsFirst == descending
                              ? ""
                              : nullsFirst ? ":nulls_first" : ":nulls_last")
                          + ", s"),
              "d");

      assertThat(formattedRows(response)).isEqualTo(expected);
    }

    private void assertGroupBy() {
      Map<String, List<Row>> groups = new TreeMap<>();
      rows.forEach(row -> groups.computeIfAbsent(row.s, s -> new ArrayList<>()).add(row));
      List<String> expected = new ArrayList<>();
      groups.forEach((s, group) -> {
        List<Long> numbers = group.stream().map(Row::n).filter(Objects::nonNull).sorted().toList();
        boolean none = numbers.isEmpty();
        long sum = numbers.stream().mapToLong(Long::longValue).sum();
        expected.add(
            s
                + " "
                + group.size()
                + " "
                + numbers.size()
                + " "
                + (none ? "null" : Long.toString(sum))
                + " "
                + (none ? "null" : Double.toString((double) sum / numbers.size()))
                + " "
                + (none ? "null" : Long.toString(numbers.getFirst()))
                + " "
                + group.stream().mapToDouble(Row::d).max().orElseThrow()
                + " ");
      });

      QueryResponse response =
          query(
              Map.of("group_by_fields", "s", "order_by_fields", "s", "limit", "100"),
              "s",
              "count(*)",
              "count(n)",
              "sum(n)",
              "avg(n)",
              "min(n)",
              "max(d)");

      assertThat(formattedRows(response)).isEqualTo(expected);
      assertThat(formattedRows(query(Map.of(), "count(*)", "sum(d)")))
          .containsExactly(
              rows.size()
                  + " "
                  + (rows.isEmpty()
                      ? "null"
                      : Double.toString(rows.stream().mapToDouble(Row::d).sum()))
                  + " ");
    }
  }

  @Test
  void ordersRowsAcrossShards() {
    Seeds.forEach("query-order", 100, rng -> new Fixture(rng).assertOrderBy(rng));
  }

  @Test
  void aggregatesAcrossShards() {
    Seeds.forEach("query-groups", 100, rng -> new Fixture(rng).assertGroupBy());
  }

  private static void assertRejected(
      Map<String, String> params, String message, String... outputs) {
    Fixture fixture = new Fixture(new Rng(1));
    assertThatThrownBy(() -> fixture.query(params, outputs)).hasMessageContaining(message);
  }

  @Test
  void rejectsInvalidAggregations() {
    assertRejected(Map.of("order_by_fields", "n"), "ORDER BY requires explicit limit", "n");
    assertRejected(
        Map.of("order_by_fields", "v", "limit", "1"),
        "order_by field 'v' has type FloatVector which is not sortable");
    assertRejected(
        Map.of("group_by_fields", "d", "limit", "1"),
        "group by field d has unsupported data type Double",
        "d");
    assertRejected(Map.of(), "sum(*) is not supported, only count(*) is allowed", "sum(*)");
    assertRejected(
        Map.of(),
        "mixing aggregates with other output fields is not allowed without group_by_fields",
        "count(*)",
        "n");
    assertRejected(
        Map.of(), "aggregation operator avg does not support data type VarChar", "avg(s)");
    assertRejected(
        Map.of("group_by_fields", "s", "order_by_fields", "n", "limit", "1"),
        "ORDER BY field 'n' is not valid",
        "s");
  }

  @Test
  void rejectsInvalidBuckets() {
    for (String width : List.of("", ",", ", 0", ", -1", ", NaN", ", 1e99", ", 1f", ", n", ", .")) {
      assertRejected(
          Map.of("group_by_fields", "bucket(d" + width + ")"), "and a width", "count(*)");
    }
    assertRejected(Map.of("group_by_fields", "bucket(n, 2.5)"), "a whole width", "count(*)");
    assertRejected(Map.of("group_by_fields", "bucket(s, 2)"), "needs numbers", "count(*)");
    assertRejected(Map.of("group_by_fields", "bucket(x, 2)"), "field x not exist", "count(*)");
  }

  /// An older node would ignore the width, and return a group for each value.
  @Test
  void sendsBucketsToShardsOnlyAfterTheUpgrade() {
    Fixture fixture = new Fixture(new Rng(1));
    Map<String, String> params = Map.of("group_by_fields", "bucket(d, 100)");
    fixture.cluster.clusterVersion = ClusterVersion.FACETS - 1;
    assertThatThrownBy(() -> fixture.query(params, "count(*)"))
        .hasMessageContaining("elanus upgrade");

    fixture.cluster.clusterVersion = ClusterVersion.FACETS;
    assertThat(fixture.query(params, "count(*)").columns().getFirst().column().longAt(0))
        .isEqualTo(fixture.rows.size());
  }

  /// Guards against catastrophic backtracking on whitespace in the aggregate pattern.
  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void parsesLongAggregateWithoutBacktracking() {
    String name = "sum (" + " ".repeat(100_000) + "x";

    assertRejected(Map.of("limit", "1"), "not exist", name);
    assertRejected(
        Map.of("limit", "1"), "target field x for aggregation:sum does not exist", name + " )");
  }
}
