package io.elanus.engine.expr.rewrite;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests which predicates are merged. `FilterProperties` tests that the results stay the same.
final class FilterRewriterTest {
  private final TestTable table =
      new TestTable()
          .key("id", DataType.INT64)
          .nullable("n", DataType.INT32)
          .field("f", DataType.FLOAT)
          .field("j", DataType.JSON)
          .array("a", DataType.INT64)
          .array("s[m]", DataType.INT64)
          .textMatchField("t")
          .dynamic();

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          id == 1 or n > 0 or (2 == id or id in [3, 4])      | id in [1, 2, 3, 4] or n > 0
          j['k'] == 'x' or j['l'] == 1 or j['k'] == {two}    | j['k'] in ['x', 2] or j['l'] == 1
          k == 1 or $meta['k'] == [2]                        | k in [1, [2]]
          a[0] == 1 or a[1] == 1 or a[0] == 2                | a[0] in [1, 2] or a[1] == 1
          k != 1 and not (k == 2 or n == 3) and k not in [4] | k not in [1, 2, 4] and not (n == 3)
          not (id != 1 and id != 2)                          | id in [1, 2]
          a[0] != 1 and a[0] != 2 and a[0] != 3              | a[0] != 1 and a[0] not in [1, 2, 3]
          array_contains(a, 1) or array_contains_any(a, [2, 3]) | array_contains_any(a, [1, 2, 3])
          json_contains(k, 1) and json_contains(k, 'x')      | json_contains_all(k, [1, 'x'])
          not json_contains(k, 1) and not json_contains(k, 2) | not json_contains_any(k, [1, 2])
          k > 1 and k >= 1.5 and k > 'a' and k < 9           | 1.5 <= k < 9 and k > 'a'
          (n >= 5 and n < 7) or 1 < n < 5 or n > 9 or n > 8  | 1 < n < 7 or n > 8
          f > 0.1 and f >= 0.1000000001                      | f > 0.1
          not (n > 5 and n < 3)                              | n not in []
          f < 2 or f > 1                                     | f < 2 or f > 1
          text_match(t, 'x y') or text_match(t, 'z')         | text_match(t, 'x y z')
          match_any(s, $[m] == 1 or $[m] == 2)               | match_any(s, $[m] in [1, 2])
          (n == 1 or n == 2) and random_sample(0.5)          | n in [1, 2] and random_sample(0.5)
          """)
  void mergesPredicatesOfOneOperand(String filter, String expected) {
    assertThat(FilterRewriter.rewrite(table.parse(filter, Map.of("two", Value.of(2)))))
        .isEqualTo(table.parse(expected));
  }

  @Test
  void keepsTextMatchesWhoseTermsWouldChange() {
    FieldRef field =
        new FieldRef(
            FieldSchema.of(100, "t", DataType.VARCHAR)
                .withTypeParams(
                    Map.of(
                        "enable_analyzer",
                        "true",
                        "analyzer_params",
                        "{\"tokenizer\":{\"type\":\"char_group\",\"delimiters\":[\",\"]}}")));
    Expr chain =
        new Expr.Or(List.of(new Expr.TextMatch(field, "x", 1), new Expr.TextMatch(field, "y", 1)));
    assertThat(FilterRewriter.rewrite(chain)).isEqualTo(chain);
  }

  @Test
  void mergedListsMayDifferOnlyInTheTypeOfANumber() {
    TestTable rows = new TestTable().key("id", DataType.INT64).field("j", DataType.JSON);
    rows.row(1L, "[[1]]").row(2L, "[[2]]");
    assertThat(rows.select("json_contains(j, [1]) and json_contains(j, [1.0])"))
        .containsExactly(1L);
  }

  @Test
  void mergesLongChains() {
    int terms = 10_000;
    String chain =
        IntStream.range(0, terms)
            .mapToObj(i -> "k == " + i + " or " + i + " <= n < " + (i + 1))
            .collect(Collectors.joining(" or "));
    String list = IntStream.range(0, terms).boxed().toList().toString();
    assertThat(FilterRewriter.rewrite(table.parse(chain)))
        .isEqualTo(table.parse("k in " + list + " or 0 <= n < " + terms));
  }
}
