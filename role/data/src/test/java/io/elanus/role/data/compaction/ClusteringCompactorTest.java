package io.elanus.role.data.compaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.Seeds;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.Compact;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the order, completeness and balance of clustering compaction outputs.
class ClusteringCompactorTest {
  private static final FieldId PK = new FieldId(100);
  private static final FieldId VECTOR = new FieldId(101);
  private static final FieldId CLUSTERING_KEY = new FieldId(102);
  private static final VChannel CHANNEL = new VChannel("by-dev-rootcoord-dml_0_1v0");
  private static final SegmentMeta.Location LOCATION =
      new SegmentMeta.Location(new CollectionId(1), new PartitionId(7), CHANNEL);
  private static final List<DataType> TYPES =
      List.of(
          DataType.INT8,
          DataType.INT16,
          DataType.INT32,
          DataType.INT64,
          DataType.FLOAT,
          DataType.DOUBLE,
          DataType.VARCHAR);

  /// A row with its clustering value. Its vector is `(key, -key)`, or null if the key is a multiple
  /// of 3.
  private record Row(long key, @Nullable Double value, long ts) {}

  private final MemoryObjectStore store = new MemoryObjectStore();
  private DataType type = DataType.INT64;

  /// Strings for values of at least this are padded with `padding` spaces.
  private int padFromValue = Integer.MAX_VALUE;

  private int padding;

  private static Double order(Row row) {
    return row.value == null ? Double.NEGATIVE_INFINITY : row.value;
  }

  private CollectionMeta collection() {
    FieldSchema key =
        FieldSchema.of(PK.value(), "pk", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema.Flags nullable = FieldSchema.Flags.NULLABLE;
    FieldSchema vector =
        FieldSchema.of(VECTOR.value(), "vec", DataType.FLOAT_VECTOR)
            .withFlags(nullable)
            .withTypeParams(Map.of("dim", "2"));
    FieldSchema sort = FieldSchema.of(CLUSTERING_KEY.value(), "sort", type).withFlags(nullable);
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), "default", new CollectionId(1)),
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 1,
            List.of(key, vector, sort)),
        List.of(CHANNEL),
        List.of(),
        new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of()),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  /// Appends a value of the current type. Strings are zero-padded so that they sort numerically.
  private void add(ColumnBuilder to, @Nullable Double value) {
    if (value == null) {
      to.addNull();
    } else if (type == DataType.VARCHAR) {
      to.addString(
          String.format(Locale.ROOT, "a long prefix %05d", value.intValue())
              + " ".repeat(value >= padFromValue ? padding : 0));
    } else if (type == DataType.DOUBLE) {
      to.addDouble(value);
    } else if (type == DataType.FLOAT) {
      to.addFloat(value.floatValue());
    } else {
      to.addInteger(value.longValue());
    }
  }

  private Double valueOf(Column column, int row) {
    return switch (type) {
      case VARCHAR -> Double.valueOf(column.stringAt(row).substring("a long prefix ".length()));
      case DOUBLE -> column.doubleAt(row);
      case FLOAT -> (double) column.floatAt(row);
      default -> (double) column.integerAt(row);
    };
  }

  /// Writes a segment, optionally as if it predated the clustering field.
  private SegmentMeta write(long id, List<Row> rows, boolean lacksSortColumn) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, /* dim= */ 0, rows.size());
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, rows.size());
    ColumnBuilder values = new ColumnBuilder(type, /* dim= */ 0, rows.size());
    for (Row row : rows) {
      keys.addInteger(row.key);
      if (row.key % 3 == 0) {
        vectors.addNull();
      } else {
        vectors.addFloatVector(new float[] {row.key, -row.key}, 0);
      }
      add(values, row.value);
    }
    Map<FieldId, Column> columns = new TreeMap<>();
    columns.put(PK, keys.build());
    columns.put(VECTOR, vectors.build());
    if (!lacksSortColumn) {
      columns.put(CLUSTERING_KEY, values.build());
    }
    String path = "segments/1/7/" + id;
    SegmentWriter writer = new SegmentWriter(store, path, collection().schema());
    writer.add(new ColumnBatch(rows.size(), columns), rows.stream().mapToLong(Row::ts).toArray());
    return SegmentMeta.flushed(new SegmentId(id), LOCATION, path, writer.finish());
  }

  private List<Row> read(SegmentMeta meta) {
    SealedSegment segment = SealedSegment.open(store, meta.path());
    try {
      segment.verifyAll();
      Column keys = Objects.requireNonNull(segment.column(PK));
      Column vectors = Objects.requireNonNull(segment.column(VECTOR));
      Column values = Objects.requireNonNull(segment.column(CLUSTERING_KEY));
      List<Row> rows = new ArrayList<>();
      for (int i = 0; i < segment.rows(); i++) {
        long key = keys.longAt(i);
        assertThat(vectors.isNull(i)).isEqualTo(key % 3 == 0);
        if (!vectors.isNull(i)) {
          assertThat(vectors.floatVectorAt(i)).containsExactly((float) key, (float) -key);
        }
        rows.add(new Row(key, values.isNull(i) ? null : valueOf(values, i), segment.rowTsAt(i)));
      }
      assertThat(meta.stats().rows()).isEqualTo(rows.size());
      return rows;
    } finally {
      segment.release();
    }
  }

  /// Compacts the inputs into at most `outputs` segments, whose ids start at 90.
  private List<SegmentMeta> cluster(
      List<SegmentMeta> inputs, List<DeltaLogMeta> deltas, int outputs) {
    List<Compact.Output> into = new ArrayList<>();
    for (int i = 0; i < outputs; i++) {
      into.add(
          new Compact.Output(
              new SegmentId(90 + i), "segments/1/7/" + (90 + i), new HybridTs(1000)));
    }
    return new Compactor(store, Workspace.UNTRACKED, (rows, _) -> rows)
        .run(new Compact(collection(), inputs, deltas, into, CLUSTERING_KEY));
  }

  @Test
  void omitsColumnOfDroppedField() {
    SegmentMeta input = write(10, List.of(new Row(1, 1.0, 5)), /* lacksSortColumn= */ false);
    CollectionSchema before = collection().schema();
    CollectionSchema after =
        before.nextVersion(before.fields().subList(0, 2), before.structs(), before.functions());
    Compact.Output into =
        new Compact.Output(new SegmentId(90), "segments/1/7/90", new HybridTs(1000));

    new Compactor(store, Workspace.UNTRACKED, (rows, _) -> rows)
        .run(
            new Compact(
                collection().withSchema(after),
                List.of(input),
                List.of(),
                List.of(into),
                /* sortedBy= */ null));

    SealedSegment written = SealedSegment.open(store, into.path());
    assertThat(written.columns().columns()).containsOnlyKeys(PK, VECTOR);
    written.release();
  }

  @Test
  void keepsRowsWithTheSameKeyAndTimestampTogetherAndInOrder() {
    List<Row> rows = LongStream.range(0, 30).mapToObj(i -> new Row(i % 10, 99.0 - i, 5)).toList();
    SegmentMeta input = write(10, rows, /* lacksSortColumn= */ false);

    for (int outputs : new int[] {1, 9}) {
      for (SegmentMeta output : cluster(List.of(input), List.of(), outputs)) {
        List<Row> written = read(output);
        for (Row row : written) {
          assertThat(written.stream().filter(each -> each.key == row.key))
              .containsExactlyElementsOf(
                  rows.stream().filter(each -> each.key == row.key).toList());
        }
      }
    }
  }

  @Test
  void sortsRowsAcrossOutputs() {
    Seeds.forEach(
        "clustering",
        80,
        rng -> {
          type = TYPES.get(rng.nextInt(TYPES.size()));
          List<Row> rows = new ArrayList<>();
          List<SegmentMeta> inputs = new ArrayList<>();
          for (int s = 0; s < 1 + rng.nextInt(4); s++) {
            boolean lacksSortColumn = Seeds.oneIn(rng, 8);
            List<Row> part = new ArrayList<>();
            for (int i = 1 + rng.nextInt(80); i > 0; i--) {
              Double value =
                  lacksSortColumn || Seeds.oneIn(rng, 9) ? null : (double) rng.nextInt(100);
              part.add(new Row(1000 * s + i, value, 1 + rng.nextInt(50)));
            }
            inputs.add(write(10 + s, part, lacksSortColumn));
            rows.addAll(part);
          }
          List<DeltaLogMeta> deltas = deleteSome(rows, rng);

          List<SegmentMeta> written = cluster(inputs, deltas, 1 + rng.nextInt(4));

          List<Row> found = new ArrayList<>();
          written.forEach(segment -> found.addAll(read(segment)));
          assertThat(found).containsExactlyInAnyOrderElementsOf(rows);
          assertThat(found).isSortedAccordingTo((a, b) -> order(a).compareTo(order(b)));
          assertThat(store.list("segments/1/7/9")).noneMatch(o -> o.key().contains("run"));
          store.deleteAll("segments/");
        });
  }

  /// Removes about a fifth of `rows` from the list and returns the matching delta log.
  private List<DeltaLogMeta> deleteSome(List<Row> rows, Rng rng) {
    TreeSet<Long> deleted = new TreeSet<>();
    for (Row row : rows) {
      if (Seeds.oneIn(rng, 5)) {
        deleted.add(row.key);
      }
    }
    rows.removeIf(row -> deleted.contains(row.key));
    return deleted.isEmpty()
        ? List.of()
        : List.of(deletes(deleted.stream().mapToLong(key -> key).toArray()));
  }

  private DeltaLogMeta deletes(long[] keys) {
    long[] ticks = new long[keys.length];
    Arrays.fill(ticks, 100);
    long[] partitions = new long[keys.length];
    Arrays.fill(partitions, DeltaLog.ALL_PARTITIONS);
    String path = "deltas/1/" + CHANNEL + "/1";
    ContentSummary written =
        new DeltaLog(PrimaryKeys.of(keys), ticks, partitions).write(store, path);
    return new DeltaLogMeta(
        /* id= */ 1,
        new CollectionId(1),
        CHANNEL,
        path,
        written.entries(),
        written.minTs(),
        written.maxTs());
  }

  @Test
  void balancesOutputsDespiteSkewedKeys() {
    List<SegmentMeta> inputs = new ArrayList<>();
    for (int s = 0; s < 4; s++) {
      List<Row> rows = new ArrayList<>();
      for (int i = 0; i < 1000; i++) {
        rows.add(new Row(1000L * s + i, i % 4 == 0 ? (double) i : 7.0, 1));
      }
      inputs.add(write(10 + s, rows, /* lacksSortColumn= */ false));
    }

    List<SegmentMeta> written = cluster(inputs, List.of(), /* outputs= */ 4);

    assertThat(written).hasSize(4);
    assertThat(written).allSatisfy(s -> assertThat(s.stats().rows()).isBetween(950, 1050));
  }

  @Test
  void balancesOutputsByBytes() {
    type = DataType.VARCHAR;
    padFromValue = 900;
    padding = 10_000;
    List<Row> rows = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      rows.add(new Row(i, (double) i, 1));
    }

    List<SegmentMeta> written =
        cluster(
            List.of(write(10, rows, /* lacksSortColumn= */ false)), List.of(), /* outputs= */ 4);

    assertThat(written).hasSize(4);
    // The 100 padded rows take about 1 MB, and each output should get a quarter.
    assertThat(written)
        .allSatisfy(s -> assertThat(s.stats().sizeBytes()).isBetween(200_000L, 300_000L));
  }

  @Test
  void failsTaskWhenColumnReaches2GiB() {
    type = DataType.VARCHAR;
    padFromValue = 0;
    padding = 1 << 20;
    SegmentMeta input = write(10, List.of(new Row(1, 1.0, 1)), /* lacksSortColumn= */ false);

    try (InputSegments inputs = new InputSegments(store, Workspace.UNTRACKED)) {
      LiveRows row = inputs.all(input.path());
      // Selects row 0, whose string exceeds 1 MiB, 2048 times.
      assertThatThrownBy(() ->
              new RowGatherer(Workspace.UNTRACKED)
                  .take(collection().schema(), row.withRows(new int[2048])))
          .isInstanceOf(DbException.class)
          .hasMessageContaining("2 GiB");
    }
  }

  @Test
  void fewerOutputsAreWrittenWhereRowsWereDeleted() {
    List<Row> rows = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      rows.add(new Row(i, (double) i, 1));
    }
    SegmentMeta input = write(10, rows, /* lacksSortColumn= */ false);
    DeltaLogMeta deltas = deletes(LongStream.range(0, 800).toArray());

    List<SegmentMeta> written = cluster(List.of(input), List.of(deltas), /* outputs= */ 4);

    assertThat(written).hasSize(1);
    assertThat(read(written.getFirst())).hasSize(200);
  }
}
