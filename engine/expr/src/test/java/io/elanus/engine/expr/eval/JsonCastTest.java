package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CastPath;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.rewrite.FilterRewriter;
import io.elanus.engine.expr.rewrite.JsonCasts;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests that a filter with a cast matches the rows that it would match without one if their
/// strings had been stored as numbers, whichever index serves it.
final class JsonCastTest {
  /// Pairs of a stored value and the value that it counts as. `true` stands for no number.
  private static final String[] VALUES = {
    "'7'",
    "7.0",
    "'-0'",
    "0.0",
    "' \\t+7.5e0 kg'",
    "7.5",
    "'1,5'",
    "1.0",
    "'.5'",
    "0.5",
    "'5.'",
    "5.0",
    "'5e'",
    "5.0",
    "'1E1'",
    "10.0",
    "'0x10'",
    "16.0",
    "'0x.8p1'",
    "1.0",
    "'0xg'",
    "0.0",
    "'007'",
    "7.0",
    "'-Infinity'",
    "-1e999",
    "'inf'",
    "1e999",
    "'0e-999'",
    "0.0",
    "'99999999999999999999'",
    "1e20",
    "'1e999'",
    "true",
    "'1e-999'",
    "true",
    "'nan'",
    "true",
    "''",
    "true",
    "'-'",
    "true",
    "'.'",
    "true",
    "'kg 7'",
    "true",
    "'\u0667'",
    "true",
    "7",
    "7",
    "7.5",
    "7.5",
    "true",
    "true",
    "null",
    "null",
    "['7']",
    "['7']",
    "{'k':'7'}",
    "{'k':'7'}"
  };

  private static final List<String> CONDITIONS =
      List.of(
          "%s == 7",
          "%s != 7",
          "%s == 0",
          "%s > 5",
          "%s >= 5.0",
          "%s < 7.5",
          "7 >= %s",
          "%s > 1e19",
          "0.5 <= %s < 10",
          "16 >= %s > 5",
          "%s in [1, 7.5, false]",
          "%s not in [5, 16]",
          "%s + 1 > 6",
          "%s / 2.0 == 3.5",
          "%s %% 2 != 1",
          "exists %s",
          "%s is null",
          "json_contains(%s, 7)",
          "%s['k'] == 7");

  private static TestTable table(int column) {
    TestTable table = new TestTable().key("id", DataType.INT64).nullable("j", DataType.JSON);
    for (int i = 0; i < VALUES.length; i += 2) {
      table.row(i, "{'a':{'b':%s}}".formatted(VALUES[i + column]).replace('\'', '"'));
    }
    return table.row(-1, null).row(-2, "{}");
  }

  private static FieldSchema field(TestTable table) {
    return Objects.requireNonNull(table.schema().field("j"));
  }

  private static Expr cast(TestTable table, String filter) {
    Expr expr =
        new JsonCasts(List.of(new CastPath(field(table).id(), "/a/b")))
            .applyTo(table.parse(filter));
    assertThat(table.parse(FilterFormatter.of(expr))).isEqualTo(expr);
    return expr;
  }

  private static ColumnSource indexed(TestTable table, String type, boolean casts) {
    FieldSchema field = field(table);
    Column column = Objects.requireNonNull(table.batch().column(field.id()));
    Map<String, String> params =
        casts
            ? Map.of(
                "json_path",
                "/a/b",
                "json_cast_type",
                type,
                "json_cast_function",
                "STRING_TO_DOUBLE")
            : Map.of("json_path", "/a/b", "json_cast_type", type);
    ScalarIndex index = ScalarIndexBuilder.build(field, column, params, Workspace.UNTRACKED);
    return new IndexedSource(table.batch(), Map.of(field.id(), List.of(index)));
  }

  private static long[] evaluate(Expr expr, ColumnSource source) {
    CompiledFilter filter = FilterCompiler.compile(FilterRewriter.rewrite(expr));
    IndexPlan plan = filter.planIgnoringCost(source);
    if (plan == null) {
      return filter.evaluate(source);
    }
    long[] rows = plan.rows();
    if (!plan.isExact()) {
      filter.retainMatching(source, rows);
    }
    return rows;
  }

  private static String filter(Rng rng, int depth) {
    if (depth == 0) {
      return CONDITIONS.get(rng.nextInt(CONDITIONS.size())).formatted("j['a']['b']");
    }
    return List.of("(%s) and (%s)", "(%s) or (%s)", "not ((%s) or (%s))")
        .get(rng.nextInt(3))
        .formatted(filter(rng, depth - 1), filter(rng, rng.nextInt(depth)));
  }

  @Test
  void matchesLikeStoredNumbers() {
    TestTable strings = table(0);
    TestTable numbers = table(1);
    ColumnSource plain = ColumnSource.of(strings.batch());
    List<ColumnSource> sources =
        List.of(
            plain,
            indexed(strings, "DOUBLE", /* casts= */ true),
            indexed(strings, "DOUBLE", /* casts= */ false),
            indexed(strings, "JSON", /* casts= */ false));
    Rng rng = new Rng(1);
    for (int i = 0; i < 600; i++) {
      String filter = filter(rng, i % 3);
      long[] expected =
          FilterCompiler.compile(numbers.parse(filter)).evaluate(ColumnSource.of(numbers.batch()));
      long[] uncast = FilterCompiler.compile(strings.parse(filter)).evaluate(plain);
      for (ColumnSource source : sources) {
        assertThat(evaluate(cast(strings, filter), source)).as("%s", filter).isEqualTo(expected);
        assertThat(evaluate(strings.parse(filter), source)).as("%s", filter).isEqualTo(uncast);
      }
    }
  }

  @Test
  void theIndexServesTheCast() {
    TestTable table = table(0);
    CompiledFilter filter = FilterCompiler.compile(cast(table, "j['a']['b'] > 5"));

    IndexPlan plan = filter.planIgnoringCost(indexed(table, "DOUBLE", /* casts= */ true));
    assertThat(Objects.requireNonNull(plan).isExact()).isTrue();
  }

  @Test
  void leavesStringsOtherPathsAndLargeIntegersIntact() {
    TestTable table =
        new TestTable()
            .key("id", DataType.INT64)
            .field("j", DataType.JSON)
            .row(1, "{\"a\":{\"b\":\"7\",\"c\":\"7\"}}")
            .row(2, "{\"a\":{\"b\":\"9007199254740993\"}}")
            .row(3, "{\"a\":{\"b\":\"x\"}}");

    assertThat(table.select(cast(table, "j['a']['b'] == '7'"))).containsExactly(1);
    assertThat(table.select(cast(table, "j['a']['b'] like '9%'"))).containsExactly(2);
    assertThat(table.select(cast(table, "j['a']['b'] in [7, 'x']"))).containsExactly(1, 3);
    assertThat(table.select(cast(table, "j['a']['b'] == 9007199254740993"))).containsExactly(2);
    assertThat(table.select(cast(table, "j['a']['b'] + 0 == 9007199254740992"))).isEmpty();
    assertThat(table.select(cast(table, "j['a']['b'] % 2 == 1"))).containsExactly(1, 2);
    assertThat(table.select(cast(table, "j['a']['c'] == 7"))).isEmpty();
    assertThatThrownBy(() -> table.parse("string_to_double(id > 1)"))
        .hasMessageContaining("not found");
  }
}
