package io.elanus.engine.expr.tree;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the static analysis and formatting of expression trees.
final class ExprAnalysisTest {
  /// The field ids are 100 for `id`, 101 for `a`, 102 for `s` and 103 for the dynamic field, which
  /// holds other names such as `k`.
  private final TestTable table =
      new TestTable()
          .key("id", DataType.INT64)
          .field("a", DataType.INT32)
          .field("s", DataType.VARCHAR)
          .dynamic();

  private PrimaryKeyLookup lookup(String filter) {
    return Objects.requireNonNull(ExprAnalysis.primaryKeyLookup(table.parse(filter)), filter);
  }

  @Test
  void extractsKeysFromKeyOnlyFilter() {
    assertThat(lookup("id == 7").keys()).isEqualTo(PrimaryKeys.of(7));
    assertThat(lookup("7 == id").isExact()).isTrue();
    assertThat(lookup("id in [3, 1, 3]").keys()).isEqualTo(PrimaryKeys.of(3, 1));
    assertThat(lookup("(id in [3] or id == 1)").keys()).isEqualTo(PrimaryKeys.of(3, 1));
    assertThat(lookup("id in []").keys().size()).isZero();
  }

  @Test
  void extractsKeysFromConjunction() {
    PrimaryKeyLookup lookup = lookup("a > 1 and id in [1, 2, 3] and id in [1] and s == \"x\"");

    assertThat(lookup.keys()).isEqualTo(PrimaryKeys.of(1));
    assertThat(lookup.residual())
        .isEqualTo(table.parse("a > 1 and id in [1, 2, 3] and s == \"x\""));
  }

  @Test
  void extractsNoKeysFromOtherFilters() {
    for (String filter :
        new String[] {"id > 7", "id == 7 or a == 1", "id not in [7]", "a in [7]", ""}) {
      assertThat(ExprAnalysis.primaryKeyLookup(table.parse(filter))).as(filter).isNull();
    }
  }

  @Test
  void findsVarcharKeys() {
    TestTable stringKeyed = new TestTable().key("name", DataType.VARCHAR);

    Expr filter = stringKeyed.parse("name in ['b', 'a']");
    assertThat(ExprAnalysis.primaryKeyLookup(filter))
        .isEqualTo(new PrimaryKeyLookup(PrimaryKeys.of("b", "a"), filter, null));
  }

  @Test
  void listsReferencedFields() {
    assertThat(ExprAnalysis.referencedFields(table.parse("k > 1 and (a == 2 or not (id < a))")))
        .containsExactly(new FieldId(100), new FieldId(101), new FieldId(103));
    assertThat(ExprAnalysis.referencedFields(table.parse(""))).isEmpty();
  }

  @Test
  void canonicalTextDependsOnMeaningOnly() {
    String canonical = CanonicalFormatter.format(table.parse("a>1   and s like 'x%'"));
    String same = CanonicalFormatter.format(table.parse("(1 < a) && (s LIKE \"x%%\")"));
    String other = CanonicalFormatter.format(table.parse("a > 1 and s like 'x_'"));

    assertThat(canonical).isEqualTo(same).isNotEqualTo(other);
    assertThat(CanonicalFormatter.format(table.parse("a > 1")))
        .isEqualTo(CanonicalFormatter.format(table.parse("1 < a")));
    assertThat(CanonicalFormatter.format(table.parse("s in ['a', 'b']")))
        .isNotEqualTo(CanonicalFormatter.format(table.parse("s in ['a 1:b']")));
    assertThat(CanonicalFormatter.format(table.parse("a == 1"))).isEqualTo("(== f101 1)");
  }

  private @Nullable List<Value> allowedValues(String filter) {
    return ExprAnalysis.allowedValues(table.parse(filter), new FieldId(101));
  }

  @Test
  void derivesAllowedValuesOfField() {
    assertThat(allowedValues("a == 1")).containsExactly(Value.of(1));
    assertThat(allowedValues("a in [2, 1, 2] and id > 1"))
        .containsExactly(Value.of(2), Value.of(1));
    assertThat(allowedValues("(a == 1 and id > 5) or a == 2"))
        .containsExactly(Value.of(1), Value.of(2));
    assertThat(allowedValues("a in [1, 2] and a == 3")).containsExactly(Value.of(3));
    assertThat(allowedValues("a in []")).isEmpty();
    assertThat(allowedValues("a == 1 or id == 2")).isNull();
    assertThat(allowedValues("a != 1")).isNull();
    assertThat(allowedValues("not (a == 1)")).isNull();
    assertThat(allowedValues("id == 1")).isNull();
  }

  @Test
  void formattedFilterRoundTrips() {
    String[] filters = {
      "starts_with(s, 'a\\\\%_')",
      "s == 'quote \\\" and \\n line'",
      "k['a\"b'] like '\\\\%'",
      "a == -9223372036854775808",
      "$meta['0'][1] == 1",
      "true",
      "json_contains(k, [1, 'x'])"
    };
    for (String filter : filters) {
      Expr expr = table.parse(filter);
      assertThat(table.parse(FilterFormatter.of(expr))).as(filter).isEqualTo(expr);
    }
    Map<String, Value> values = Map.of("x", Value.of("it's {x}"));
    assertThat(FilterFormatter.of(table.parse("s == {x}", values))).isEqualTo("s == \"it's {x}\"");
  }

  @Test
  void emptyFiltersAreAlwaysTrue() {
    assertThat(ExprAnalysis.isAlwaysTrue(table.parse(" \t\n"))).isTrue();
    assertThat(ExprAnalysis.isAlwaysTrue(table.parse("1 == 1"))).isTrue();
    assertThat(ExprAnalysis.isAlwaysTrue(table.parse("a == 1 or true"))).isTrue();
    assertThat(ExprAnalysis.isAlwaysTrue(table.parse("a == 1"))).isFalse();
  }
}
