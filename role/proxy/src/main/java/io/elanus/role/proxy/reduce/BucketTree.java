package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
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
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Arranges the hits of a search aggregation into nested buckets. Counts and metrics cover only the
/// retrieved hits, not all matching rows.
///
/// Not thread-safe.
public final class BucketTree {
  /// Estimated heap for a bucket, hit or value object, excluding string contents.
  private static final long OBJECT_BYTES = 64;

  /// A pseudo-field that refers to the score of a hit. Its id, -1, is that of no schema field.
  public static final FieldSchema SCORE = FieldSchema.of(-1, "_score", DataType.FLOAT);

  /// A pseudo-field that numbers the hits of a parent bucket from the best one on.
  private static final FieldSchema RANK = FieldSchema.of(-2, "_rank", DataType.INT32);

  private static final Aggregation.Metric COUNT =
      new Aggregation.Metric(Aggregation.Function.COUNT, /* field= */ null);

  /// The sort key that orders buckets by their number of hits.
  public static final String BY_COUNT = "_count";

  /// The sort key that orders buckets by their grouping values.
  public static final String BY_KEY = "_key";

  /// One aggregation level. It returns up to `size` buckets in `order`, each with up to `hits` top
  /// hits in `sort` order.
  public record Level(
      List<FieldSchema> fields,
      int size,
      Map<String, Aggregation.Metric> metrics,
      List<Order> order,
      int hits,
      List<Sort> sort) {}

  /// A sort key of buckets: [#BY_COUNT], [#BY_KEY] or a metric alias.
  public record Order(String key, boolean descending) {}

  /// A sort key of top hits.
  public record Sort(FieldSchema field, boolean descending, boolean nullsFirst) {}

  private final List<Level> levels;
  private final RankedRows hits;
  private final List<NamedColumn> outputs;
  private final List<FieldId> outputIds;
  private final float[] roundedScores;
  private final Column scores;
  private final Map<FieldId, Column> columns = new TreeMap<>();

  /// Prepares the aggregation of `hits`.
  ///
  /// @param outputs the output columns, with one row per hit
  /// @param roundDigits the decimals of returned scores, or -1 for no rounding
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
    ColumnBuilder builder = new ColumnBuilder(DataType.FLOAT, /* dim= */ 0, roundedScores.length);
    for (float score : hits.scores()) {
      builder.addFloat(score);
    }
    this.scores = builder.build();
  }

  /// Returns the sorted top-level buckets of each query.
  public List<List<Bucket>> buckets(MetricType metric) {
    List<List<Bucket>> buckets = new ArrayList<>();
    int from = 0;
    for (int count : hits.counts()) {
      buckets.add(buildLevel(/* depth= */ 0, sortByScore(from, from + count, metric)));
      from += count;
    }
    return buckets;
  }

  /// Returns the offsets from `from` to `to` (exclusive), best hit first. The input is ordered by
  /// group.
  private int[] sortByScore(int from, int to, MetricType metric) {
    Integer[] rows = new Integer[to - from];
    Arrays.setAll(rows, i -> from + i);
    PrimaryKeys keys = hits.keys();
    Arrays.sort(
        rows,
        (a, b) -> {
          // Adding zero makes -0.0 equal to 0.0.
          int byScore = Float.compare(hits.scores()[a] + 0f, hits.scores()[b] + 0f);
          if (byScore != 0) {
            return metric.isLargerBetter() ? -byScore : byScore;
          }
          return PrimaryKeys.compare(keys, a, keys, b);
        });
    return Arrays.stream(rows).mapToInt(Integer::intValue).toArray();
  }

  /// Returns the buckets of level `depth` with their sub-buckets. `rows` holds offsets into `hits`,
  /// best hit first.
  private List<Bucket> buildLevel(int depth, int[] rows) {
    Level level = levels.get(depth);
    List<Aggregation.Metric> wanted = new ArrayList<>(level.metrics.values());
    wanted.add(COUNT);
    Aggregation aggregation =
        new Aggregation(
            level.fields.stream().map(Reduction.Key::new).toList(),
            wanted,
            RANK,
            Integer.MAX_VALUE);
    List<Column> groups = reduce(aggregation.reduction(), rows);
    List<Column> values = groups.subList(0, level.fields.size());
    Column counts = aggregation.apply(COUNT, groups);
    Map<String, Column> metrics = new TreeMap<>();
    level.metrics.forEach((name, metric) -> metrics.put(name, aggregation.apply(metric, groups)));
    List<RowOrder.SortKey> order = new ArrayList<>();
    for (Order by : level.order) {
      List<Column> columns =
          switch (by.key) {
            case BY_COUNT -> List.of(counts);
            case BY_KEY -> values;
            default -> List.of(Objects.requireNonNull(metrics.get(by.key)));
          };
      columns.forEach(column ->
          order.add(new RowOrder.SortKey(column, by.descending, /* nullsFirst= */ !by.descending)));
    }
    Column firstRanks = aggregation.firstKeys(groups);
    order.add(ascending(firstRanks));
    // Sorted by their keys, the hits of a bucket are a run that starts with the best one.
    List<RowOrder.SortKey> keys =
        level.fields.stream().map(field -> ascending(valuesOf(field, rows))).toList();
    int[] byKey = RowOrder.sorted(keys, rows.length, /* offset= */ 0, /* limit= */ -1);
    int[] runStarts = new int[rows.length];
    for (int i = 0; i < byKey.length; i++) {
      runStarts[byKey[i]] = i;
    }
    List<Bucket> buckets = new ArrayList<>();
    for (int group : RowOrder.sorted(order, counts.rows(), /* offset= */ 0, level.size)) {
      // An estimate for the bucket and its collections. Values are reserved by valueAt.
      WorkScope.reserve(4 * OBJECT_BYTES);
      int start = runStarts[(int) firstRanks.integerAt(group)];
      int[] members = new int[(int) counts.longAt(group)];
      Arrays.setAll(members, i -> rows[byKey[start + i]]);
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

  private static RowOrder.SortKey ascending(Column column) {
    return new RowOrder.SortKey(column, /* descending= */ false, /* nullsFirst= */ false);
  }

  private List<Column> reduce(Reduction reduction, int[] rows) {
    // The cached columns outlive the temporary scope.
    reduction.fields().stream().filter(field -> !field.equals(RANK)).forEach(this::column);
    List<Column> groups;
    try (var _ = WorkScope.temporary()) {
      Reducer reducer = Reducer.of(reduction);
      reducer.add(
          input -> List.of(valuesOf(input.field(), rows)), /* selected= */ null, rows.length);
      groups = reducer.result();
    }
    WorkScope.reserve(Columns.sizeBytes(groups));
    return groups;
  }

  private Column valuesOf(FieldSchema field, int[] rows) {
    if (!field.equals(RANK)) {
      return Aggregation.take(column(field), rows);
    }
    ColumnBuilder ranks = new ColumnBuilder(RANK.type(), /* dim= */ 0, rows.length);
    IntStream.range(0, rows.length).forEach(ranks::addInteger);
    return ranks.build();
  }

  private static List<Bucket.Value> key(Level level, List<Column> values, int group) {
    List<Bucket.Value> key = new ArrayList<>();
    for (int i = 0; i < values.size(); i++) {
      FieldSchema field = level.fields.get(i);
      key.add(new Bucket.Value(field.id(), field.name(), valueAt(values.get(i), group)));
    }
    return key;
  }

  /// Returns the top hits of a bucket.
  private List<Bucket.Hit> topHits(Level level, int[] rows) {
    List<RowOrder.SortKey> order = new ArrayList<>();
    for (Sort by : level.sort) {
      Column column = Aggregation.take(column(by.field), rows);
      order.add(new RowOrder.SortKey(column, by.descending, by.nullsFirst));
    }
    List<Bucket.Hit> topHits = new ArrayList<>();
    for (int position : RowOrder.sorted(order, rows.length, /* offset= */ 0, level.hits)) {
      // The hit and its list of fields.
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

  /// Boxes a value and reserves its heap. A Java string takes up to two bytes per UTF-8 byte.
  private static @Nullable Object valueAt(Column column, int row) {
    WorkScope.reserve(OBJECT_BYTES + 2L * column.dataBytesAt(row));
    if (column.isNull(row)) {
      return null;
    }
    return switch (column.type()) {
      case BOOL -> column.boolAt(row);
      case FLOAT -> column.floatAt(row);
      case DOUBLE -> column.doubleAt(row);

      case JSON -> column.bytesAt(row);
      default -> column.type().isVariableWidth() ? column.stringAt(row) : column.integerAt(row);
    };
  }
}
