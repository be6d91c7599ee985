package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Expr;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests when indexes are chosen and that they select the same rows as a scan.
final class IndexedFilterTest {
  private static final int ROWS = 2000;

  /// Builds an index on every column.
  private static IndexedSource indexed(TestTable table) {
    ColumnBatch batch = table.batch();
    Map<FieldId, List<ScalarIndex>> all = new TreeMap<>();
    for (FieldSchema field : table.schema().fields()) {
      all.put(
          field.id(),
          List.of(
              ScalarIndexBuilder.build(
                  field,
                  Objects.requireNonNull(batch.column(field.id())),
                  Map.of(),
                  Workspace.UNTRACKED)));
    }
    return new IndexedSource(batch, all);
  }

  /// Describes the chosen plan, with each lookup as `field:postings`. Returns "null" if the filter
  /// scans.
  private static String planOf(TestTable table, String filter) {
    return "" + FilterCompiler.compile(table.parse(filter)).plan(indexed(table));
  }

  /// Asserts that the index plan agrees with a scan and returns whether the plan is exact.
  private static boolean assertMatchesScan(TestTable table, IndexedSource source, String filter) {
    CompiledFilter predicate = FilterCompiler.compile(table.parse(filter));
    IndexPlan plan = Objects.requireNonNull(predicate.planIgnoringCost(source), filter);
    long[] found = plan.rows();
    if (!plan.isExact()) {
      predicate.retainMatching(source, found);
    }
    assertThat(found).as(filter).isEqualTo(predicate.evaluate(ColumnSource.of(source.batch())));
    return plan.isExact();
  }

  @Test
  void usesIndexOnlyWhenCheaperThanScan() {
    TestTable table =
        new TestTable()
            .key("id", DataType.INT64)
            .nullable("n", DataType.INT32)
            .field("s", DataType.VARCHAR);
    for (int i = 0; i < ROWS; i++) {
      table.row(i, i % 4 == 0 ? null : i % 100, "s" + i % 50);
    }
    // Each value of n has 20 rows, except that multiples of 4 are null. Each value of s has 40.
    assertThat(planOf(table, "n == 5")).isEqualTo("n:20");
    assertThat(planOf(table, "n > 4 and n < 8")).isEqualTo("n:60");
    assertThat(planOf(table, "n > 6 and s == \"s7\"")).isEqualTo("(s:40 and n:1400)");
    assertThat(planOf(table, "n == 5 and n % 5 == 0")).isEqualTo("(n:20), then tested");
    assertThat(planOf(table, "n == 5 or n % 5 == 0")).isEqualTo("null");
    assertThat(planOf(table, "not (s like \"s1%\")")).isEqualTo("not s:440");
  }

  /// Work that is quadratic in the number of conjuncts would not end within the test's timeout.
  @ParameterizedTest
  @ValueSource(strings = {"n >= 3", "array_contains(a, 3)"})
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void leavesOnlyTheUnindexedOperandOfALongConjunction(String conjunct) {
    Rng rng = new Rng(13);
    TestTable table =
        new TestTable()
            .key("id", DataType.INT64)
            .field("n", DataType.INT32)
            .array("a", DataType.INT32);
    for (int i = 0; i < 64; i++) {
      table.row(i, i, array(rng));
    }
    List<Expr> operands = new ArrayList<>(Collections.nCopies(400_000, table.parse(conjunct)));
    operands.add(table.parse("id % 2 == 0"));
    CompiledFilter filter = FilterCompiler.compile(new Expr.And(operands));

    IndexPlan plan = Objects.requireNonNull(filter.planIgnoringCost(indexed(table)));

    assertThat(filter.residual(plan).readFields())
        .extracting(FieldSchema::name)
        .containsExactly("id");
  }

  private static byte[] array(Rng rng) {
    ArrayRows.Writer writer = new ArrayRows.Writer(DataType.INT32);
    for (int n = rng.nextInt(4); n > 0; n--) {
      writer.addInteger(rng.nextInt(6));
    }
    return writer.finish();
  }

  private static @Nullable String randomWkt(Rng rng) {
    int x = rng.nextInt(40) - 20;
    int y = rng.nextInt(40) - 20;
    int size = rng.nextInt(4) == 0 ? 20 : 1;
    return switch (rng.nextInt(8)) {
      case 0 -> null;
      case 1 -> "POINT EMPTY";
      case 2, 3 -> "POINT (%d %d)".formatted(x, y);
      case 4 -> "LINESTRING (%d %d, %d %d)".formatted(x, y, x + size, y + 1);
      default ->
          "POLYGON ((%1$d %2$d, %3$d %2$d, %3$d %4$d, %1$d %4$d, %1$d %2$d))"
              .formatted(x, y, x + size, y + size);
    };
  }

  @Test
  void findsElementsOfArrays() {
    Rng rng = new Rng(11);
    TestTable table = new TestTable().key("id", DataType.INT64).array("a", DataType.INT32);
    for (int i = 0; i < ROWS; i++) {
      table.row(i, array(rng));
    }
    IndexedSource source = indexed(table);
    for (String filter :
        new String[] {
          "array_contains(a, 3)",
          "array_contains_any(a, [0, 5, 9])",
          "array_contains_all(a, [1, 2])",
          "not array_contains_all(a, [1, 2])",
          "not array_contains(a, 7)"
        }) {
      assertThat(assertMatchesScan(table, source, filter)).as(filter).isTrue();
    }
  }

  @Test
  void findsGeometriesThroughGridIndex() {
    Rng rng = new Rng(12);
    TestTable table = new TestTable().key("id", DataType.INT64).nullable("g", DataType.GEOMETRY);
    for (int i = 0; i < ROWS; i++) {
      table.row(i, randomWkt(rng));
    }
    IndexedSource source = indexed(table);
    String[] functions = {
      "st_equals", "st_within", "st_contains", "st_intersects", "st_touches", "st_overlaps"
    };
    for (int i = 0; i < 60; i++) {
      String wkt = randomWkt(rng);
      if (wkt != null && !wkt.contains("EMPTY")) {
        assertMatchesScan(table, source, functions[i % functions.length] + "(g, '" + wkt + "')");
      }
      String near = "POINT (%d %d)".formatted(rng.nextInt(40) - 20, rng.nextInt(40) - 20);
      double meters = rng.nextInt(1_000_000);
      assertMatchesScan(
          table, source, String.format(Locale.ROOT, "st_dwithin(g, '%s', %.1f)", near, meters));
    }
  }

  @Test
  void indexesDoNotChangeNegationsOfMissingValues() {
    TestTable table = new TestTable().key("id", DataType.INT64).field("j", DataType.JSON);
    List<String> values = List.of("[2, 3]", "[4]", "\"abc\"", "\"x\"", "null", "7");
    for (int i = 0; i < values.size(); i++) {
      table.row(i, "{\"a\": " + values.get(i) + "}");
    }
    table.row(values.size(), "{}");
    Map<String, List<Object>> expected =
        Map.of(
            "j['a'] != [2, 3]", List.of(1),
            "not (j['a'] != [2, 3])", List.of(0, 2, 3, 4, 5, 6),
            "j['a'] !~ '^abc$'", List.of(3),
            "not (j['a'] !~ '^abc$')", List.of(2));
    expected.forEach((filter, ids) -> {
      assertThat(table.select(filter)).as(filter).isEqualTo(ids);
      assertMatchesScan(table, indexed(table), "id >= 0 and " + filter);
    });
  }

  @Test
  void findsLinesNearThePoleAndTheAntimeridian() {
    TestTable table = new TestTable().key("id", DataType.INT64).nullable("g", DataType.GEOMETRY);
    for (int i = 0; i < ROWS; i++) {
      int x = i % 50 * 7 - 180;
      int y = i / 50 + 50;
      table.row(i, "LINESTRING (%d %d, %d %d)".formatted(x, y, x + 5, y + 1));
    }
    IndexedSource source = indexed(table);
    for (String center : List.of("0 90", "180 70", "-179 85", "20 49")) {
      assertMatchesScan(table, source, "st_dwithin(g, 'POINT (" + center + ")', 444780)");
    }
  }
}
