package io.elanus.bench.index;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/// Compares scalar indexes with full scans on one sealed segment, for filters that match 0.1%, 1%,
/// 10% and 50% of the rows. The two alternate, and the fastest round of each is reported.
///
/// Usage: `FilterBench [rows]`; the default is 1,000,000.
public final class FilterBench {
  private static final int[] PERMILLE = {1, 10, 100, 500};
  private static final int ROUNDS = 9;

  /// Maps a selectivity in permille to a word that occurs in that fraction of the titles.
  private static final Map<Integer, String> WORD_BY_PERMILLE =
      Map.of(1, "quartz", 10, "velvet", 100, "lemon", 500, "tomorrow");

  private final int rows;
  private final Rng rng = new Rng(7);
  private final List<Case> cases = new ArrayList<>();
  private final Map<FieldId, Column> columns = new TreeMap<>();
  private final List<FieldSchema> fields = new ArrayList<>();

  /// A field, its index parameters, and a function from a selectivity in permille to a filter.
  private record Case(FieldSchema field, Map<String, String> params, IntFunction<String> filter) {}

  private FilterBench(int rows) {
    this.rows = rows;
  }

  /// Prints one line per field and selectivity.
  public static void main(String[] args) {
    FilterBench bench = new FilterBench(args.length > 0 ? Integer.parseInt(args[0]) : 1_000_000);
    bench.generateColumns();
    bench.run();
  }

  private void generateColumns() {
    FieldSchema.Flags key = FieldSchema.Flags.PRIMARY_KEY;
    add(
        FieldSchema.of(100, "id", DataType.INT64).withFlags(key),
        (column, row) -> column.addInteger(row));
    addCase(
        FieldSchema.of(101, "price", DataType.INT64),
        Map.of(),
        permille -> "price < " + 1000 * permille,
        (column, row) -> column.addInteger(rng.nextInt(1_000_000)));
    addCase(
        FieldSchema.of(102, "shop", DataType.INT16),
        Map.of(),
        permille -> "shop in " + IntStream.range(0, permille).boxed().toList(),
        (column, row) -> column.addInteger(rng.nextInt(1000)));
    addCase(
        FieldSchema.of(103, "weight", DataType.DOUBLE),
        Map.of(),
        permille -> "weight > 1 and weight < " + (1 + permille / 1000.0),
        (column, row) -> column.addDouble(1 + rng.nextInt(1_000_000) / 1e6));
    addCase(
        FieldSchema.of(104, "city", DataType.VARCHAR),
        Map.of(),
        permille ->
            IntStream.range(0, permille)
                .mapToObj("\"city %03d\""::formatted)
                .collect(Collectors.joining(",", "city in [", "]")),
        (column, row) -> column.addString("city %03d".formatted(rng.nextInt(1000))));
    addCase(
        FieldSchema.of(105, "title", DataType.VARCHAR),
        Map.of("index_type", "NGRAM", "min_gram", "2", "max_gram", "3"),
        permille -> "title like \"%" + WORD_BY_PERMILLE.get(permille) + "%\"",
        (column, row) -> column.addString(randomTitle()));
    addCase(
        FieldSchema.of(106, "doc", DataType.JSON),
        Map.of("json_path", "/size", "json_cast_type", "DOUBLE"),
        permille -> "doc[\"size\"] < " + permille,
        (column, row) ->
            column.addString(
                "{\"name\": \"n%d\", \"size\": %d}".formatted(row, rng.nextInt(1000))));
    addCase(
        FieldSchema.of(107, "place", DataType.GEOMETRY),
        Map.of(),
        permille ->
            "st_within(place, \"POLYGON((0 0, 0 100, %1$s 100, %1$s 0, 0 0))\")"
                .formatted(permille / 10.0),
        (column, row) -> column.addBytes(point(rng.nextDouble() * 100, rng.nextDouble() * 100)));
  }

  private String randomTitle() {
    StringBuilder title = new StringBuilder("a title");
    WORD_BY_PERMILLE.forEach(
        (permille, word) -> title.append(' ').append(rng.nextInt(1000) < permille ? word : "and"));
    return title.append(' ').append(rng.nextInt(1000)).toString();
  }

  /// Encodes a point as well-known binary (WKB): byte order 1 (little-endian), geometry type 1
  /// (point), x and y.
  private static byte[] point(double x, double y) {
    return ByteBuffer.allocate(21)
        .order(ByteOrder.LITTLE_ENDIAN)
        .put((byte) 1)
        .putInt(1)
        .putDouble(x)
        .putDouble(y)
        .array();
  }

  private interface ValueGenerator {
    void add(ColumnBuilder column, int row);
  }

  private void addCase(
      FieldSchema field,
      Map<String, String> params,
      IntFunction<String> filter,
      ValueGenerator generator) {
    add(field, generator);
    cases.add(new Case(field, params, filter));
  }

  private void add(FieldSchema field, ValueGenerator generator) {
    ColumnBuilder builder = new ColumnBuilder(field.type(), field.dim(), rows);
    for (int row = 0; row < rows; row++) {
      generator.add(builder, row);
    }
    fields.add(field);
    columns.put(field.id(), builder.build());
  }

  private void run() {
    CollectionSchema schema =
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, /* version= */ 1, fields);
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segment", schema);
    writer.add(new ColumnBatch(rows, columns), new HybridTs(1));
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "segment");
    System.out.println("field | passing % | index us | scan us | scan / index | plan");
    for (Case benchCase : cases) {
      FieldSchema field = benchCase.field;
      long before = System.nanoTime();
      var index =
          ScalarIndexBuilder.build(
              field,
              Objects.requireNonNull(segment.column(field.id())),
              benchCase.params,
              Workspace.UNTRACKED);
      long buildNanos = System.nanoTime() - before;
      for (int permille : PERMILLE) {
        String filter = benchCase.filter.apply(permille);
        long indexNanos = Long.MAX_VALUE;
        long scanNanos = Long.MAX_VALUE;
        String plan = "";
        for (int round = 0; round < ROUNDS; round++) {
          segment.attachScalarIndex("index", field.id(), LazyIndex.of(index, _ -> {}));
          plan = "" + segment.plan(compile(filter, schema));
          indexNanos = Math.min(indexNanos, timeSelect(segment, compile(filter, schema)));
          segment.detachScalarIndex("index", () -> {});
          scanNanos = Math.min(scanNanos, timeSelect(segment, compile(filter, schema)));
        }
        System.out.printf(
            Locale.ROOT,
            "%s | %.1f | %d | %d | %.1f | %s%n",
            field.name(),
            permille / 10.0,
            indexNanos / 1000,
            scanNanos / 1000,
            (double) scanNanos / indexNanos,
            plan);
      }
      System.out.printf(
          Locale.ROOT,
          "%s: built in %d ms, %.1f bytes per row%n",
          field.name(),
          buildNanos / 1_000_000,
          (double) index.sizeBytes() / rows);
    }
    segment.release();
  }

  /// Results are cached per filter instance, so each measurement compiles a new one.
  private static SegmentFilter compile(String filter, CollectionSchema schema) {
    return Objects.requireNonNull(SegmentFilter.compile(filter, schema));
  }

  /// Returns the nanoseconds to evaluate `filter`. Any read timestamp after the rows' timestamp 1
  /// would do.
  private static long timeSelect(SealedSegment segment, SegmentFilter filter) {
    long start = System.nanoTime();
    segment.select(new HybridTs(5), filter);
    return System.nanoTime() - start;
  }
}
