package io.elanus.engine.segment.format;

import static io.elanus.engine.segment.SegmentFixtures.KEY;
import static io.elanus.engine.segment.SegmentFixtures.NUMBER;
import static io.elanus.engine.segment.SegmentFixtures.TEXT;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.SegmentFixtures.Row;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that segments store the rows of a partition key together.
class PartitionKeyOrderTest {
  private static final int ROWS = 2 * SegmentFormat.ZONE_ROWS + 500;
  private static final int BATCH_ROWS = 1000;

  private final MemoryObjectStore store = new MemoryObjectStore();
  private final List<Row> rows = rows();

  /// Row `i` has the key `i`. The tenants' names share more than the eight bytes of a zone's key.
  private static List<Row> rows() {
    Rng rng = new Rng(9);
    List<Row> rows = new ArrayList<>();
    for (int i = 0; i < ROWS; i++) {
      Row row = SegmentFixtures.row(rng, i);
      long tenant = rng.nextInt(30);
      rows.add(new Row(i, row.vector(), tenant, "customer_" + tenant, row.real(), row.array()));
    }
    return rows;
  }

  private static CollectionSchema schema(
      boolean stringKeys, Map<FieldId, FieldSchema.Flags> flags) {
    List<FieldSchema> fields =
        SegmentFixtures.schema(stringKeys).fields().stream()
            .map(field -> field.withFlags(flags.getOrDefault(field.id(), field.flags())))
            .toList();
    return new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 1, fields);
  }

  /// Writes the rows in batches, each with its key plus one as the timestamp.
  private SealedSegment write(String path, CollectionSchema schema, List<Row> added) {
    boolean stringKeys = schema.primaryKey().type().isVariableWidth();
    SegmentWriter writer = new SegmentWriter(store, path, schema);
    for (int from = 0; from < ROWS; from += BATCH_ROWS) {
      List<Row> part = added.subList(from, Math.min(ROWS, from + BATCH_ROWS));
      ColumnBatch batch = SegmentFixtures.batch(part, stringKeys);
      writer.add(batch, timestampsOf(part));
    }
    writer.finish();
    return SealedSegment.open(store, path);
  }

  private byte[] compound(String path) {
    return store.get(SegmentFormat.key(path, SegmentFormat.COMPOUND));
  }

  private ZoneMap zonesOf(String path, FieldId field) {
    SegmentManifest manifest = SegmentManifest.read(store, path);
    SegmentMemory memory = SegmentMemory.mapped(store, Workspace.UNTRACKED);
    MappedFile column =
        MappedFile.openAll(memory, path, manifest).stream()
            .filter(file -> file.entry().name().equals(SegmentFormat.columnName(field)))
            .findFirst()
            .orElseThrow();
    byte[] section = column.sectionOrFail(SegmentManifest.ZONES).toArray(ValueLayout.JAVA_BYTE);
    memory.close();
    return new ZoneMap(MemorySegment.ofArray(section), /* count= */ 3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writesTheSameBytesAsForRowsAddedInOrder(boolean stringKeys) {
    List<Row> sorted =
        rows.stream()
            .sorted(Comparator.comparing(row -> Objects.requireNonNull(row.number())))
            .toList();
    write("expected", schema(stringKeys, Map.of()), sorted).release();

    write("actual", schema(stringKeys, Map.of(NUMBER, FieldSchema.Flags.PARTITION_KEY)), rows)
        .release();

    assertThat(compound("actual")).isEqualTo(compound("expected"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writesTheSameSegmentAsWithoutTheSkippedRows(boolean isSorted) {
    CollectionSchema schema =
        schema(isSorted, isSorted ? Map.of(NUMBER, FieldSchema.Flags.PARTITION_KEY) : Map.of());
    SegmentWriter expected = new SegmentWriter(store, "expected", schema);
    SegmentWriter actual = new SegmentWriter(store, "actual", schema);
    // The first and the last row, a whole batch, and short runs.
    Predicate<Row> isSkipped =
        row -> row.key() % 7 < 2 || row.key() / BATCH_ROWS == 2 || row.key() == ROWS - 1;
    for (int from = 0; from < ROWS; from += BATCH_ROWS) {
      List<Row> part = rows.subList(from, Math.min(ROWS, from + BATCH_ROWS));
      BitSet skipped = new BitSet();
      part.stream().filter(isSkipped).forEach(row -> skipped.set((int) row.key() % BATCH_ROWS));
      actual.add(SegmentFixtures.batch(part, isSorted), timestampsOf(part), skipped);
      List<Row> kept = part.stream().filter(isSkipped.negate()).toList();
      expected.add(SegmentFixtures.batch(kept, isSorted), timestampsOf(kept));
    }

    assertThat(actual.finish()).isEqualTo(expected.finish());
    assertThat(compound("actual")).isEqualTo(compound("expected"));
  }

  private static long[] timestampsOf(List<Row> part) {
    return part.stream().mapToLong(row -> row.key() + 1).toArray();
  }

  @Test
  void zonesOfAStringKeyExcludeOtherTenants() {
    CollectionSchema schema =
        schema(/* stringKeys= */ false, Map.of(TEXT, FieldSchema.Flags.PARTITION_KEY));
    SealedSegment segment = write("segment", schema, rows);
    ZoneMap zones = zonesOf("segment", TEXT);

    for (int tenant = 0; tenant < 30; tenant++) {
      String name = "customer_" + tenant;
      SegmentFilter filter =
          Objects.requireNonNull(SegmentFilter.compile("text == '" + name + "'", schema));
      int[] found = segment.select(HybridTs.MAX, filter).toRows();

      assertThat(((PrimaryKeys.Longs) segment.keysAt(found)).values())
          .isEqualTo(
              rows.stream().filter(row -> row.text().equals(name)).mapToLong(Row::key).toArray());
      assertThat(found[found.length - 1] - found[0]).isEqualTo(found.length - 1);
      assertThat(
              IntStream.range(0, 3)
                  .filter(z -> filter.zonePredicates().stream().allMatch(p -> p.mayMatch(zones, z)))
                  .toArray())
          .isEqualTo(
              IntStream.of(found).map(row -> row / SegmentFormat.ZONE_ROWS).distinct().toArray());
    }
    segment.release();
  }

  @Test
  void lastCopyOfAPrimaryKeyStaysTheNewest() {
    CollectionSchema schema =
        schema(/* stringKeys= */ false, Map.of(TEXT, FieldSchema.Flags.PARTITION_KEY));
    Row first = rows.getFirst();
    rows.set(1, new Row(0, first.vector(), first.number(), "a", first.real(), first.array()));
    SealedSegment segment = write("segment", schema, rows);

    int[] newest = segment.firstByKey(segment.select(HybridTs.MAX, null), /* limit= */ 1);
    assertThat(Objects.requireNonNull(segment.column(TEXT)).bytesAt(newest[0]))
        .asString()
        .isEqualTo("a");
    SegmentFilter filter = SegmentFilter.compile("text == 'customer_7'", schema);
    assertThat(segment.select(HybridTs.MAX, filter).cardinality())
        .isEqualTo(rows.stream().filter(row -> row.text().equals("customer_7")).count());
    segment.release();
  }

  /// An upsert has moved a key to another tenant.
  @Test
  void copiesWithDifferentTimestampsAreSorted() {
    CollectionSchema schema =
        schema(/* stringKeys= */ false, Map.of(TEXT, FieldSchema.Flags.PARTITION_KEY));
    Row old = rows.getFirst();
    Row moved = new Row(0, old.vector(), old.number(), "a", old.real(), old.array());
    SegmentWriter writer = new SegmentWriter(store, "segment", schema);
    writer.add(SegmentFixtures.batch(List.of(old, moved), false), new long[] {1, 2});
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "segment");

    assertThat(Objects.requireNonNull(segment.column(TEXT)).bytesAt(0)).asString().isEqualTo("a");
    assertThat(segment.firstByKey(segment.select(HybridTs.MAX, null), /* limit= */ 1))
        .containsExactly(0);
    segment.release();
  }

  @Test
  void anotherClusteringKeyKeepsTheOrderOfAddition() {
    CollectionSchema schema =
        schema(
            /* stringKeys= */ false,
            Map.of(
                NUMBER, FieldSchema.Flags.PARTITION_KEY, TEXT, FieldSchema.Flags.CLUSTERING_KEY));
    SealedSegment segment = write("segment", schema, rows);

    Column keys = Objects.requireNonNull(segment.column(KEY));
    assertThat(IntStream.range(0, ROWS).allMatch(row -> keys.longAt(row) == row)).isTrue();
    segment.release();
  }
}
