package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Bucket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Puts the hits of a search into buckets, level by level. Counts and metrics are those of the hits
/// that are there.
///
/// Confined to the caller.
public final class BucketTree {
  /// A bucket, a hit or one of their values, without the bytes of a string.
  private static final long OBJECT_BYTES = 64;

  /// Stands for the scores of the hits.
  public static final FieldSchema SCORE = FieldSchema.of(-1, "_score", DataType.FLOAT);

  /// Orders buckets by how many hits they have, or by the fields that make them.
  public static final String BY_COUNT = "_count";

  public static final String BY_KEY = "_key";

  /// One level of buckets; `hits` is 0 when it shows none.
  public record Level(
      List<FieldSchema> fields,
      int size,
      Map<String, Metric> metrics,
      List<Order> order,
      int hits,
      List<Sort> sort) {}

  /// A function of a field; null stands for the hits themselves.
  public record Metric(Aggregation.Function function, @Nullable FieldSchema field) {}

  /// `key` is [#BY_COUNT], [#BY_KEY] or the name of a metric.
  public record Order(String key, boolean descending) {}

  public record Sort(FieldSchema field, boolean descending, boolean nullsFirst) {}

  private final List<Level> levels;
  private final RankedRows hits;
  private final List<NamedColumn> outputs;
  private final List<FieldId> outputIds;
  private final float[] roundedScores;
  private final Column scores;
  private final Map<FieldId, Column> columns = new TreeMap<>();

  /// `outputs` are the fields that hits show, of all hits; `roundDigits` are those of their scores.
  public BucketTree(
      List<Level> levels,
      RankedRows hits,
      List<NamedColumn> outputs,
      CollectionSchema schema,
      int roundDigits) {
    this.levels = levels;
    this.hits = hits;
    this.outputs = outputs;
    this.outputIds =
        outputs.stream().map(out -> Objects.requireNonNull(schema.field(out.name())).id()).toList();
    this.roundedScores = hits.scores().clone();
    SearchReduce.round(roundedScores, roundDigits);
    ColumnBuilder builder = new ColumnBuilder(DataType.FLOAT, 0, roundedScores.length);
    for (float score : hits.scores()) {
      builder.addFloat(score);
    }
    this.scores = builder.build();
  }

  /// The buckets of each query, in order.
  public List<List<Bucket>> buckets(MetricType metric) {
    List<List<Bucket>> buckets = new ArrayList<>();
    int from = 0;
    for (int count : hits.counts()) {
      buckets.add(buildLevel(0, sortByScore(from, from + count, metric)));
      from += count;
    }
    return buckets;
  }

  /// The hits `from .. to`, which stand in groups, best first.
  private int[] sortByScore(int from, int to, MetricType metric) {
    Integer[] rows = new Integer[to - from];
    Arrays.setAll(rows, i -> from + i);
    PrimaryKeys keys = hits.keys();
    Arrays.sort(
        rows,
        (a, b) -> {
          int byScore = Float.compare(hits.scores()[a], hits.scores()[b]);
          if (byScore != 0) {
            return metric.isLargerBetter() ? -byScore : byScore;
          }
          return PrimaryKeys.compare(keys, a, keys, b);
        });
    return Arrays.stream(rows).mapToInt(Integer::intValue).toArray();
  }

  private List<Bucket> buildLevel(int depth, int[] rows) {
    Level level = levels.get(depth);
    List<Column> keys =
        level.fields.stream().map(field -> Aggregation.take(column(field), rows)).toList();
    Aggregation groups = new Aggregation(keys, rows.length, Math.max(1, rows.length));
    List<Column> values = keys.stream().map(groups::valuesOf).toList();
    Column counts = groups.apply(Aggregation.Function.COUNT, null);
    Map<String, Column> metrics = new TreeMap<>();
    level.metrics.forEach((name, metric) -> {
      FieldSchema field = metric.field;
      Column source = field == null ? null : Aggregation.take(column(field), rows);
      metrics.put(name, groups.apply(metric.function, source));
    });
    List<RowOrder.SortKey> order = new ArrayList<>();
    for (Order by : level.order) {
      List<Column> columns =
          switch (by.key) {
            case BY_COUNT -> List.of(counts);
            case BY_KEY -> values;
            default -> List.of(Objects.requireNonNull(metrics.get(by.key)));
          };
      columns.forEach(
          column -> order.add(new RowOrder.SortKey(column, by.descending, !by.descending)));
    }
    List<Bucket> buckets = new ArrayList<>();
    for (int group : RowOrder.sorted(order, groups.groupCount(), 0, level.size)) {
      WorkScope.reserve(4 * OBJECT_BYTES);
      int[] members = groups.rowsOf(group);
      for (int i = 0; i < members.length; i++) {
        members[i] = rows[members[i]];
      }
      Map<String, Object> results = new TreeMap<>();
      metrics.forEach((name, column) -> {
        Object value = valueAt(column, group);
        if (value != null) {
          results.put(name, value);
        }
      });
      buckets.add(
          new Bucket(
              key(level, values, group),
              members.length,
              results,
              topHits(level, members),
              depth + 1 < levels.size() ? buildLevel(depth + 1, members) : List.of()));
    }
    return buckets;
  }

  private static List<Bucket.Value> key(Level level, List<Column> values, int group) {
    List<Bucket.Value> key = new ArrayList<>();
    for (int i = 0; i < values.size(); i++) {
      FieldSchema field = level.fields.get(i);
      key.add(new Bucket.Value(field.id(), field.name(), valueAt(values.get(i), group)));
    }
    return key;
  }

  /// The hits that a bucket shows.
  private List<Bucket.Hit> topHits(Level level, int[] rows) {
    List<RowOrder.SortKey> order = new ArrayList<>();
    for (Sort by : level.sort) {
      Column column = Aggregation.take(column(by.field), rows);
      order.add(new RowOrder.SortKey(column, by.descending, by.nullsFirst));
    }
    List<Bucket.Hit> topHits = new ArrayList<>();
    for (int position : RowOrder.sorted(order, rows.length, 0, level.hits)) {
      WorkScope.reserve(2 * OBJECT_BYTES);
      int row = rows[position];
      List<Bucket.Value> fields = new ArrayList<>();
      for (int i = 0; i < outputs.size(); i++) {
        NamedColumn output = outputs.get(i);
        Object value = valueAt(output.column(), row);
        fields.add(new Bucket.Value(outputIds.get(i), output.name(), value));
      }
      topHits.add(new Bucket.Hit(hits.keys().keyAt(row), roundedScores[row], fields));
    }
    return topHits;
  }

  private Column column(FieldSchema field) {
    return field.equals(SCORE)
        ? scores
        : columns.computeIfAbsent(field.id(), id -> hits.column(field));
  }

  private static @Nullable Object valueAt(Column column, int row) {
    WorkScope.reserve(OBJECT_BYTES + 2L * column.dataBytesAt(row));
    if (column.isNull(row)) {
      return null;
    }
    return switch (column.type()) {
      case BOOL -> column.boolAt(row);
      case FLOAT -> column.floatAt(row);
      case DOUBLE -> column.doubleAt(row);
      case VARCHAR -> column.stringAt(row);
      case JSON -> column.bytesAt(row);
      default -> column.integerAt(row);
    };
  }
}
