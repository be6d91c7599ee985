package io.elanus.engine.segment.sealed;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the indexes that filters earn and the evaluation in key order, in growing and sealed
/// segments, against a scan of the same rows.
class AutomaticIndexesTest {
  private static final int ROWS = 6000;
  private static final FieldSchema KEY =
      FieldSchema.of(100, "id", DataType.VARCHAR).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final FieldSchema USER =
      FieldSchema.of(101, "user", DataType.VARCHAR).withFlags(FieldSchema.Flags.NULLABLE);
  private static final FieldSchema NUMBER =
      FieldSchema.of(102, "n", DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE);
  private static final FieldSchema META =
      FieldSchema.of(103, "meta", DataType.JSON).withFlags(FieldSchema.Flags.NULLABLE);
  private static final FieldSchema ADDED =
      FieldSchema.of(104, "added", DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c", "", /* dynamicFieldEnabled= */ false, 1, List.of(KEY, USER, NUMBER, META));
  private static final CollectionSchema ALTERED =
      new CollectionSchema(
          "c", "", /* dynamicFieldEnabled= */ false, 2, List.of(KEY, USER, NUMBER, META, ADDED));
  private static final HybridTs WRITTEN = new HybridTs(1);
  private static final HybridTs NOW = new HybridTs(10);
  private static final String LONG_PREFIX = "x".repeat(140);

  private MemoryBudget budget = MemoryBudget.unlimited();

  private static ColumnBatch randomRows(Rng rng) {
    Map<FieldId, ColumnBuilder> columns = new TreeMap<>();
    SCHEMA
        .fields()
        .forEach(
            field -> columns.put(field.id(), new ColumnBuilder(field.type(), /* dim= */ 0, ROWS)));
    columns.forEach((id, out) -> {
      for (int row = 0; row < ROWS; row++) {
        if (id.equals(KEY.id())) {
          out.addString("k" + rng.nextInt(ROWS));
        } else if (rng.nextInt(10) == 0) {
          out.addNull();
        } else if (id.equals(USER.id())) {
          out.addString("u" + rng.nextInt(200));
        } else if (id.equals(NUMBER.id())) {
          out.addInteger(rng.nextInt(200));
        } else {
          out.addBytes(randomDocument(rng).getBytes(UTF_8));
        }
      }
    });
    Map<FieldId, Column> built = new TreeMap<>();
    columns.forEach((id, out) -> built.put(id, out.build()));
    return new ColumnBatch(ROWS, built);
  }

  private static String randomDocument(Rng rng) {
    int n = rng.nextInt(200);
    List<String> values =
        List.of(
            "" + n,
            n + ".0",
            n + ".5",
            "'u" + n + "'",
            "'\\u0075" + n + "'",
            "[" + n + "]",
            "null",
            "{'a':" + n + "}");
    return "{'a':%s,'tags':['t%d',%d],'url':'%s/%d?q','a':0}"
        .formatted(
            values.get(rng.nextInt(values.size())),
            rng.nextInt(200),
            rng.nextInt(200),
            LONG_PREFIX,
            n)
        .replace('\'', '"');
  }

  private static String randomCondition(Rng rng) {
    List<String> shapes =
        List.of(
            "user == 'u#'",
            "user in ['u#', 'u7']",
            "user like 'u#%'",
            "user != 'u#'",
            "user is null",
            "n == #",
            "n < #",
            "not (n > #)",
            "id like 'k#%'",
            "id > 'k#'",
            "id >= 'k#0'",
            "added == #",
            "meta['a'] == #",
            "meta['a'] > #",
            "meta['a'] in ['u#', #]",
            "meta['a'] like 'u#%'",
            "meta['a'] != #",
            "meta['a']['a'] == #",
            "meta['a'][0] == #",
            "json_contains(meta['tags'], 't#')",
            "json_contains_all(meta['tags'], ['t#', #])",
            "meta['url'] like '" + LONG_PREFIX + "/#?%'");
    return shapes.get(rng.nextInt(shapes.size())).replace("#", "" + rng.nextInt(200));
  }

  private static String randomFilter(Rng rng, int depth) {
    return depth == 0 || rng.nextInt(3) == 0
        ? randomCondition(rng)
        : "(%s %s %s)"
            .formatted(
                randomFilter(rng, depth - 1),
                rng.nextInt(3) == 0 ? "or" : "and",
                randomFilter(rng, depth - 1));
  }

  private Segment segmentOf(ColumnBatch rows, boolean isSealed) {
    if (!isSealed) {
      GrowingRowStore store = new GrowingRowStore(budget);
      GrowingSegment growing =
          new GrowingSegment(store.open(new SegmentId(1), HybridTs.ZERO, SCHEMA));
      growing.append(rows, WRITTEN);
      return growing;
    }
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "s", SCHEMA);
    long[] ticks = new long[rows.rows()];
    Arrays.fill(ticks, WRITTEN.value());
    writer.add(rows, ticks);
    writer.finish();
    SealedSegment sealed =
        SealedSegment.open(
            store,
            "s",
            SegmentMemory.mapped(store, Workspace.open(budget, "test", Cancellation.NONE)));
    sealed.enableAutomaticIndexes(build -> CompletableFuture.runAsync(build, Runnable::run));
    return sealed;
  }

  private static SegmentFilter compile(String text) {
    return Objects.requireNonNull(SegmentFilter.compile(text, ALTERED));
  }

  /// Runs a filter as often as different requests would.
  private static void repeat(Segment segment, String text, int times) {
    IntStream.range(0, times).forEach(_ -> segment.select(NOW, compile(text)));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void resultsAreThoseOfAScan(boolean isSealed) {
    Seeds.forEach(
        "automatic-indexes",
        Scale.rounds(1, 20),
        rng -> {
          Segment segment = segmentOf(randomRows(rng), isSealed);
          int indexed = 0;
          int inKeyOrder = 0;
          for (int i = 0; i < 1200; i++) {
            segment.applyDeletes(
                PrimaryKeys.of(new String[] {"k" + rng.nextInt(ROWS)}), new long[] {2});
            String text = randomFilter(rng, 2);
            SegmentFilter filter = compile(text);
            int[] visible = segment.select(NOW, /* filter= */ null).toRows();
            int[] expected =
                BitSet.valueOf(filter.test(segment, visible)).stream()
                    .map(at -> visible[at])
                    .toArray();

            Selection actual = segment.select(NOW, filter);
            assertThat(actual.toRows()).as(text).isEqualTo(expected);
            indexed += segment.describePlan(filter).equals("scan") ? 0 : 1;

            int limit = 1 + rng.nextInt(30);
            int[] first = PrimaryKeyRows.firstMatches(segment, ReadPoint.at(NOW), filter, limit);
            if (first != null) {
              assertThat(first)
                  .as(text)
                  .isEqualTo(PrimaryKeyRows.firstByKey(segment, expected, limit));
              inKeyOrder++;
            }
          }
          assertThat(indexed).isGreaterThan(200);
          assertThat(inKeyOrder).isGreaterThan(20);
          segment.release();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyRepeatedSelectiveFiltersEarnAnIndex(boolean isSealed) {
    Segment segment = segmentOf(randomRows(new Rng(1)), isSealed);

    repeat(segment, "user == 'u1'", 2);
    repeat(segment, "n > 5", 100);
    repeat(segment, "meta['a'] != 1 and not (n > 1)", 100);
    assertThat(segment.hasIndexesFor(compile("user == 'u2' and n == 1 and meta['a'] == 1")))
        .isFalse();

    for (String text :
        List.of("user == 'u1'", "n == 1", "meta['a'] == 1", "json_contains(meta['tags'], 1)")) {
      repeat(segment, text, 40);
      assertThat(segment.describePlan(compile(text))).as(text).isNotEqualTo("scan");
    }
    segment.release();
    assertThat(budget.indexCache().sizeBytes()).isZero();
    assertThat(budget.pool(MemoryUse.SEGMENTS).reservedBytes()).isZero();
  }

  @Test
  void filtersOnManyKeysStayWithinTheCacheAndSpareAnIndexInUse() {
    budget = new MemoryBudget(64 << 20, /* offHeapBytes= */ 4 << 20);
    Segment segment = segmentOf(randomRows(new Rng(1)), /* isSealed= */ true);
    long unindexed = budget.pool(MemoryUse.SEGMENTS).reservedBytes();
    repeat(segment, "user == 'u1'", 20);

    for (int key = 0; key < 1000; key++) {
      repeat(segment, "meta['key" + key + "'] == 1", key % 50 == 0 ? 20 : 1);
      assertThat(segment.describePlan(compile("user == 'u1'"))).isNotEqualTo("scan");
      assertThat(budget.pool(MemoryUse.SEGMENTS).reservedBytes() - unindexed)
          .isLessThan(budget.indexCache().capacityBytes());
    }

    budget.indexCache().charge(budget.indexCache().capacityBytes());
    assertThat(segment.describePlan(compile("user == 'u1'"))).isEqualTo("scan");
    assertThat(budget.pool(MemoryUse.SEGMENTS).reservedBytes()).isEqualTo(unindexed);
    segment.release();
  }
}
