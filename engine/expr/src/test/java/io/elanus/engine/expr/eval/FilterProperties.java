package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.rewrite.FilterRewriter;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.CanonicalFormatter;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Checks scans and index plans against [NaiveEvaluator] on random filters and rows.
/// `-Delanus.seed=<seed>` replays one seed, and `-Delanus.rounds=<n>` sets the number of seeds.
final class FilterProperties {
  private static final int ROUNDS = 50;

  @Test
  void agreesWithTheNaiveEvaluator() {
    Seeds.forEach("FilterProperties", ROUNDS, FilterProperties::run);
  }

  /// Comparing the negations too distinguishes false from unknown.
  @Test
  void rewritingPreservesResults() {
    Seeds.forEach(
        "FilterProperties",
        ROUNDS,
        rng -> {
          RandomFilters filters = new RandomFilters(rng);
          TestTable table = filters.table(/* rows= */ 150);
          ColumnSource source = ColumnSource.of(table.batch());
          ColumnSource indexed = IndexedSource.of(table.schema(), table.batch(), rng);
          for (int f = 0; f < 40; f++) {
            String text = f % 8 == 0 ? filters.filter(/* depth= */ 3) : filters.chains();
            Expr parsed = table.parse(text, RandomFilters.TEMPLATES);
            for (Expr expr : List.of(parsed, new Expr.Not(parsed))) {
              String description = "filter " + (expr.equals(parsed) ? "" : "not ") + text;
              long[] expected = FilterCompiler.compile(expr).evaluate(source);
              Expr rewritten = FilterRewriter.rewrite(expr);
              assertThat(FilterCompiler.compile(rewritten).evaluate(source))
                  .as("%s", description)
                  .isEqualTo(expected);
              compareIndexed(rewritten, indexed, expected, description);
            }
          }
        });
  }

  private static void run(Rng rng) {
    RandomFilters filters = new RandomFilters(rng);
    // One table in four ends near the boundary of the first 4096-row chunk.
    int rows = rng.nextInt(4) == 0 ? 4000 + rng.nextInt(300) : rng.nextInt(150);
    TestTable table = filters.table(rows);
    ColumnSource source = ColumnSource.of(table.batch());
    ColumnSource indexed = IndexedSource.of(table.schema(), table.batch(), rng);
    for (int f = 0; f < 12; f++) {
      String text = filters.filter(/* depth= */ 3);
      Expr expr = table.parse(text);
      long[] bits = FilterCompiler.compile(expr).evaluate(source);
      compareIndexed(expr, indexed, bits, "filter " + text);
      NaiveEvaluator naive = new NaiveEvaluator(table.schema());
      List<Integer> actual = new ArrayList<>();
      List<Integer> expected = new ArrayList<>();
      for (int r = 0; r < rows; r++) {
        if ((bits[r >> 6] >>> (r & 63) & 1) != 0) {
          actual.add(r);
        }
        if (Boolean.TRUE.equals(naive.eval(expr, table.rows().get(r)))) {
          expected.add(r);
        }
      }
      assertThat(actual).as("filter %s", text).isEqualTo(expected);
      if ((rows & 63) != 0) {
        assertThat(bits[bits.length - 1] >>> (rows & 63)).as("bits past the end").isZero();
      }
      assertThat(CanonicalFormatter.format(table.parse("(" + text + ")")))
          .isEqualTo(CanonicalFormatter.format(expr));
      assertThat(table.parse(FilterFormatter.of(expr)))
          .as("filter %s written as %s", text, FilterFormatter.of(expr))
          .isEqualTo(expr);
    }
  }

  private static void compareIndexed(
      Expr expr, ColumnSource indexed, long[] expected, String description) {
    CompiledFilter predicate = FilterCompiler.compile(expr);
    IndexPlan plan = predicate.planIgnoringCost(indexed);
    if (plan == null) {
      return;
    }
    long[] found = plan.rows();
    if (!plan.isExact()) {
      predicate.retainMatching(indexed, found);
    }
    assertThat(found).as("%s, by %s", description, plan).isEqualTo(expected);
  }

  @Test
  void modelReadsTheEscapedBackslashesOfJsonStrings() {
    TestTable table = new TestTable().field("j", DataType.JSON).row("\"a\\\\\"");
    String filter = "j == \"a\\\\\"";

    assertThat(table.select(filter)).hasSize(1);
    assertThat(
            new NaiveEvaluator(table.schema()).eval(table.parse(filter), table.rows().getFirst()))
        .isTrue();
  }

  @Test
  void generatorCoversAllTypesAndOperators() {
    RandomFilters filters = new RandomFilters(new Rng(1));
    StringBuilder all = new StringBuilder();
    for (int i = 0; i < 500; i++) {
      all.append(filters.filter(/* depth= */ 2)).append('\n');
    }
    for (DataType type : RandomFilters.TYPES) {
      assertThat(all).contains(RandomFilters.name(type, 0));
    }
    assertThat(all)
        .contains(
            " like ",
            " in [",
            " not in [",
            " is null",
            " exists ",
            "json_contains",
            " % ",
            "not (",
            " and ",
            " or ",
            "array_length",
            "array_contains(s[i32_0]",
            "match_all(s, ",
            "match_exact(s, ",
            "$[text_0] ",
            "s[1][f64_0] ",
            "<= i64_0 <");
  }
}
