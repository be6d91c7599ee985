package io.elanus.engine.segment.reduce;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.random.Rng;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.reduce.Reduction.Measure;
import io.elanus.base.reduce.Reduction.Operator;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Compares random sorts and groupings of growing and sealed segments with a list of boxed rows.

class ReductionProperties {
  private static final int READS_PER_ROUND = 50;
  private static final int PARTITIONS = 3;
  private static final long[] INTEGERS = {0, 1, -1, 2, 1L << 53, Long.MAX_VALUE, Long.MIN_VALUE};

  /// Their sums are the same in any order.
  private static final double[] REALS = {
    0.0, -0.0, 0.25, -0.25, 3, 1e9, Double.NaN, Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY
  };

  private static final String[] STRINGS = {
    "", "\0", "a", "a\0", "12345678", "12345678\0", "123456789", "é", "\uFFFD", "😀", "\177"
  };

  /// No segment stores it, so it reads as null.
  private static final FieldSchema ADDED = nullable(120, DataType.VARCHAR);

  private static FieldSchema nullable(int id, DataType type) {
    return FieldSchema.of(id, "f" + id, type).withFlags(FieldSchema.Flags.NULLABLE);
  }

  @Test
  void matchesModel() {
    Seeds.forEach(
        "reduction", Scale.rounds(1500, 25_000) / READS_PER_ROUND, rng -> new Shard(rng).run());
  }

  private static final class Row {
    final Map<FieldSchema, @Nullable Object> values = new HashMap<>();
    long ts;
    long deletedAt = Long.MAX_VALUE;
  }

  private static final class Part {
    final int id;
    final int partition;
    final List<Row> rows = new ArrayList<>();
    Segment segment;

    Part(int id, int partition, Segment segment) {
      this.id = id;
      this.partition = partition;
      this.segment = segment;
    }
  }

  private static final class Shard {
    final Rng rng;
    final FieldSchema key;
    final FieldSchema dice = FieldSchema.of(101, "dice", DataType.INT32);
    final List<FieldSchema> fields = new ArrayList<>();
    final CollectionSchema schema;
    final MemoryObjectStore store = new MemoryObjectStore();
    final List<Part> parts = new ArrayList<>();
    final Map<Integer, Part> growing = new TreeMap<>();
    final int batchRows;
    final int distinctKeys;
    long now = 1;

    Shard(Rng rng) {
      this.rng = rng;
      this.key =
          FieldSchema.of(100, "id", flip() ? DataType.INT64 : DataType.VARCHAR)
              .withFlags(FieldSchema.Flags.PRIMARY_KEY);
      fields.addAll(List.of(key, dice));
      for (DataType type : DataType.values()) {
        if (type.isOrderable()) {
          fields.add(nullable(100 + fields.size(), type));
        }
      }
      this.schema = new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 1, fields);
      this.batchRows = rng.nextInt(15) == 0 ? 1500 : 1 + rng.nextInt(40);
      this.distinctKeys = batchRows * (flip() ? 3 : 300);
    }

    boolean flip() {
      return rng.nextInt(2) == 0;
    }

    <T> T pick(List<T> choices) {
      return choices.get(rng.nextInt(choices.size()));
    }

    void run() {
      for (int read = 0; read < READS_PER_ROUND; read++) {
        if (rng.nextInt(3) == 0) {
          write();
        }
        compare();
      }
      parts.forEach(part -> part.segment.release());
    }

    @Nullable Object randomValue(FieldSchema field) {
      if (field.equals(key)) {
        long number = rng.nextInt(distinctKeys) - 5L;
        return key.type() == DataType.INT64
            ? (Object) number
            : pick(List.of("é", "key-é-")) + number;
      }
      if (field.equals(dice)) {
        return (long) rng.nextInt(100);
      }
      boolean isEdge = rng.nextInt(batchRows) < 10;
      if (rng.nextInt(8) == 0) {
        return null;
      }
      return switch (field.type()) {
        case BOOL -> flip();
        case FLOAT, DOUBLE -> isEdge ? REALS[rng.nextInt(REALS.length)] : rng.nextInt(999) / 4.0;
        case VARCHAR ->
            STRINGS[rng.nextInt(STRINGS.length)]
                + (isEdge ? "" : "x".repeat(rng.nextInt(300)) + rng.nextInt(3));
        default ->
            Math.clamp(
                isEdge ? INTEGERS[rng.nextInt(INTEGERS.length)] : rng.nextInt(999) - 99,
                field.type().minValue(),
                field.type().maxValue());
      };
    }

    /// Inserts, upserts or deletes at one timestamp, and may then seal a segment.
    void write() {
      now++;
      List<Row> rows = new ArrayList<>();
      for (int i = rng.nextInt(batchRows); i >= 0; i--) {
        Row row = new Row();
        row.ts = now;
        fields.forEach(field -> row.values.put(field, randomValue(field)));
        rows.add(row);
      }
      int kind = rng.nextInt(5);
      if (kind < 2) {
        delete(rows);
      }
      int split = flip() ? rows.size() : rng.nextInt(rows.size());
      if (kind > 0) {
        insert(rows.subList(0, split));
        insert(rows.subList(split, rows.size()));
      }
      Part sealed = growing.remove(rng.nextInt(2 * PARTITIONS));
      if (sealed != null) {
        seal(sealed);
      }
    }

    void insert(List<Row> rows) {
      if (!rows.isEmpty()) {
        Part part =
            growing.computeIfAbsent(
                rng.nextInt(PARTITIONS),
                partition -> {
                  parts.add(new Part(parts.size(), partition, new GrowingSegment(schema)));
                  return parts.getLast();
                });
        ((GrowingSegment) part.segment).append(batchOf(rows), new HybridTs(now));
        part.rows.addAll(rows);
      }
    }

    void delete(List<Row> rows) {
      PrimaryKeys keys = keysOf(rows);
      long[] ticks = new long[rows.size()];
      Arrays.fill(ticks, now);
      Map<Object, Integer> deleted = keys.positions();
      for (Part part : parts) {
        part.segment.applyDeletes(keys, ticks);
        part.rows.stream()
            .filter(row -> deleted.containsKey(row.values.get(key)))
            .forEach(row -> row.deletedAt = Math.min(row.deletedAt, now));
      }
    }

    void seal(Part part) {
      if (flip()) {
        // After a compaction, rows need not be in timestamp order.
        part.rows.sort(Comparator.comparingLong(row -> -row.ts));
      }
      SegmentWriter writer = new SegmentWriter(store, "s/" + part.id, schema);
      writer.add(batchOf(part.rows), part.rows.stream().mapToLong(row -> row.ts).toArray());
      writer.finish();
      part.segment.release();
      part.segment = SealedSegment.open(store, "s/" + part.id);
      List<Row> deleted = part.rows.stream().filter(row -> row.deletedAt <= now).toList();
      part.segment.applyDeletes(
          keysOf(deleted), deleted.stream().mapToLong(row -> row.deletedAt).toArray());
    }

    PrimaryKeys keysOf(List<Row> rows) {
      return PrimaryKeys.ofColumn(Objects.requireNonNull(batchOf(rows).column(key.id())));
    }

    ColumnBatch batchOf(List<Row> rows) {
      Map<FieldId, Column> columns = new TreeMap<>();
      for (FieldSchema field : fields) {
        ColumnBuilder out = new ColumnBuilder(field.type(), /* dim= */ 0, rows.size());
        for (Row row : rows) {
          switch (row.values.get(field)) {
            case null -> out.addNull();
            case Boolean flag -> out.addBool(flag);
            case Long number -> out.addInteger(number);
            case Double real when field.type() == DataType.FLOAT -> out.addFloat(real.floatValue());
            case Double real -> out.addDouble(real);
            case Object text -> out.addString((String) text);
          }
        }
        columns.put(field.id(), out.build());
      }
      return new ColumnBatch(rows.size(), columns);
    }

    FieldSchema randomField() {
      return rng.nextInt(20) == 0 ? ADDED : pick(fields);
    }

    Reduction randomReduction() {
      boolean sorts = flip();
      List<Reduction.Key> keys = new ArrayList<>();
      for (int i = rng.nextInt(4); i > 0; i--) {
        keys.add(new Reduction.Key(randomField(), List.of(), flip(), flip()));
      }
      if (sorts) {
        keys.add(new Reduction.Key(key));
        return new Reduction(keys, List.of(), 1 + rng.nextInt(flip() ? 5 : 4 * batchRows));
      }
      List<Measure> measures = new ArrayList<>();
      while (measures.isEmpty() || rng.nextInt(4) > 0) {
        FieldSchema field = randomField();
        Operator operator = pick(List.of(Operator.values()));
        // Real sums of wider integers depend on their order.
        boolean isNarrow = field.type().isInteger() && field.type() != DataType.INT64;
        if (switch (operator) {
          case COUNT, MIN, MAX -> true;
          case NUMBER_COUNT -> false;
          case INTEGER_SUM -> field.type().isInteger();
          case REAL_SUM -> isNarrow || field.type().isFloating();
        }) {
          measures.add(new Measure(operator, field));
        }
      }
      return new Reduction(keys, measures, rng.nextInt(10) == 0 ? 20 : 100_000);
    }

    void compare() {
      long readTs = flip() ? now : 1 + rng.nextInt((int) now);
      int below = flip() ? 100 : rng.nextInt(100);
      int skippedPartition = rng.nextInt(3 * PARTITIONS);
      SegmentFilter filter = SegmentFilter.compile(below == 100 ? "" : "dice < " + below, schema);
      List<SegmentMatches> matches = new ArrayList<>();
      List<Row> stored = new ArrayList<>();
      // A later row in this order wins a tie.
      for (Part part : parts.stream().sorted(Comparator.comparingInt(p -> -p.partition)).toList()) {
        if (part.partition != skippedPartition) {
          matches.add(
              new SegmentMatches(
                  new SegmentId(part.id),
                  new PartitionId(part.partition),
                  part.segment,
                  part.segment.select(new HybridTs(readTs), filter)));
          part.rows.stream()
              .filter(row -> row.ts <= readTs && readTs < row.deletedAt)
              .filter(row -> (Long) Objects.requireNonNull(row.values.get(dice)) < below)
              .forEach(stored::add);
        }
      }
      Reduction reduction = randomReduction();
      if (reduction.sortsRows()) {
        Map<Object, Row> newest = new HashMap<>();
        stored.forEach(
            row -> newest.merge(row.values.get(key), row, (a, b) -> a.ts > b.ts ? a : b));
        assertThat(boxed(SegmentReduction.run(reduction, matches)))
            .as("%s", reduction)
            .isEqualTo(sort(reduction, List.copyOf(newest.values())));
        return;
      }
      List<List<@Nullable Object>> groups = group(reduction, stored);
      if (groups.size() > reduction.limit()) {
        assertThatThrownBy(() -> reduce(reduction, matches))
            .hasMessageContaining("more than 20 groups");
      } else {
        assertThat(
                boxed(reduce(reduction, matches)).stream().map(Object::toString).sorted().toList())
            .as("%s", reduction)
            .isEqualTo(groups.stream().map(Object::toString).sorted().toList());
      }
    }

    /// Deals the segments out to up to three nodes, and merges their groups.
    List<Column> reduce(Reduction reduction, List<SegmentMatches> segments) {
      List<List<SegmentMatches>> nodes = new ArrayList<>();
      IntStream.rangeClosed(0, rng.nextInt(3)).forEach(_ -> nodes.add(new ArrayList<>()));
      segments.forEach(segment -> pick(nodes).add(segment));
      return Reducer.merge(
          reduction,
          nodes.stream()
              .map(each -> Objects.requireNonNull(SegmentReduction.run(reduction, each)))
              .toList());
    }
  }

  private static int compareValues(Object a, Object b) {
    return switch (a) {
      case Boolean flag -> flag.compareTo((Boolean) b);
      case Long number -> number.compareTo((Long) b);
      case Double real -> real.compareTo((Double) b);
      default ->
          Arrays.compareUnsigned(
              ((String) a).getBytes(StandardCharsets.UTF_8),
              ((String) b).getBytes(StandardCharsets.UTF_8));
    };
  }

  /// A reduction takes -0.0 for 0.0.
  private static @Nullable Object valueOf(Row row, FieldSchema field) {
    Object value = row.values.get(field);
    return value instanceof Double real ? (Object) (real + 0.0) : value;
  }

  private static List<@Nullable Object> keyValues(Reduction reduction, Row row) {
    List<@Nullable Object> values = new ArrayList<>();
    reduction.keys().forEach(key -> values.add(valueOf(row, key.field())));
    return values;
  }

  private static List<List<@Nullable Object>> sort(Reduction reduction, List<Row> rows) {
    Comparator<Row> order = (_, _) -> 0;
    for (Reduction.Key key : reduction.keys()) {
      Comparator<Object> values = ReductionProperties::compareValues;
      values = key.descending() ? values.reversed() : values;
      order =
          order.thenComparing(
              row -> valueOf(row, key.field()),
              key.nullsFirst() ? Comparator.nullsFirst(values) : Comparator.nullsLast(values));
    }
    return rows.stream()
        .sorted(order)
        .limit(reduction.limit())
        .map(row -> keyValues(reduction, row))
        .toList();
  }

  private static List<List<@Nullable Object>> group(Reduction reduction, List<Row> rows) {
    Map<List<@Nullable Object>, List<Row>> groups = new LinkedHashMap<>();
    if (reduction.keys().isEmpty()) {
      groups.put(new ArrayList<>(), new ArrayList<>());
    }
    for (Row row : rows) {
      groups.computeIfAbsent(keyValues(reduction, row), _ -> new ArrayList<>()).add(row);
    }
    List<List<@Nullable Object>> results = new ArrayList<>();
    groups.forEach((keys, members) -> {
      List<@Nullable Object> result = new ArrayList<>(keys);
      reduction.measures().forEach(measure -> result.add(apply(measure, members)));
      results.add(result);
    });
    return results;
  }

  private static @Nullable Object apply(Measure measure, List<Row> rows) {
    List<Object> values =
        rows.stream().map(row -> valueOf(row, measure.field())).filter(Objects::nonNull).toList();
    var reals = values.stream().mapToDouble(value -> ((Number) value).doubleValue());
    return switch (measure.operator()) {
      case COUNT, NUMBER_COUNT -> (Object) (long) values.size();
      case INTEGER_SUM -> (Object) values.stream().mapToLong(value -> (Long) value).sum();
      case REAL_SUM -> (Object) reals.reduce(0, Double::sum);
      case MIN -> values.stream().min(ReductionProperties::compareValues).orElse(null);
      case MAX -> values.stream().max(ReductionProperties::compareValues).orElse(null);
    };
  }

  private static List<List<@Nullable Object>> boxed(@Nullable List<Column> columns) {
    List<List<@Nullable Object>> rows = new ArrayList<>();
    for (int row = 0; row < Objects.requireNonNull(columns).getFirst().rows(); row++) {
      List<@Nullable Object> values = new ArrayList<>();
      for (Column column : columns) {
        values.add(column.isNull(row) ? null : valueAt(column, row));
      }
      rows.add(values);
    }
    return rows;
  }

  private static Object valueAt(Column column, int row) {
    return switch (column.type()) {
      case BOOL -> column.boolAt(row);
      case FLOAT -> (double) column.floatAt(row);
      case DOUBLE -> column.doubleAt(row);
      case VARCHAR -> column.stringAt(row);
      default -> column.integerAt(row);
    };
  }
}
