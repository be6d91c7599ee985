package io.elanus.engine.expr.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests `text_match`, `phrase_match` and `text_match_fuzzy`.
final class TextMatchTest {
  private static TestTable table() {
    return new TestTable()
        .key("id", DataType.INT64)
        .textMatchField("m")
        .row(1, "The quick brown fox")
        .row(2, "brown and quick")
        .row(3, "a fox, quick as ever")
        .row(4, null)
        .row(5, "");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "text_match(m, 'QUICK');                                 [1, 2, 3]",
        "text_match(m, 'brown ever');                            [1, 2, 3]",
        "text_match(m, 'brown fox', minimum_should_match=2);     [1]",
        "text_match(m, '');                                      []",
        "not text_match(m, 'fox');                               [2, 5]",
        "text_match(m, 'fox') and id > 1;                        [3]",
        "id in [1, 2] and text_match(m, 'fox');                  [1]",
        "phrase_match(m, 'quick brown');                         [1]",
        "phrase_match(m, 'brown quick');                         []",
        "phrase_match(m, 'brown quick', 1);                      [2]",
        "phrase_match(m, 'quick brown', 3);                      [1, 2]",
        "phrase_match(m, 'fox') or m is null;                    [1, 3, 4]",
        "text_match(m, 'evre', fuzziness=1);                     [3]",
        "text_match(m, 'evre', fuzziness=0);                     []",
        "text_match(m, 'brwon ax', fuzziness=auto);              [1, 2]",
        "not text_match(m, 'brwon', FUZZINESS='Auto');           [3, 5]",
        "text_match(m, 'br ev', prefix=true);                    [3]",
        "text_match(m, 'ev ', prefix=true);                      []",
        "text_match(m, 'th', prefix=true) or text_match(m, 'ev', prefix=true); [1, 3]",
        "text_match(m, 'brwon a', prefix=true, minimum_should_match=2, fuzziness=auto); [2]",
        "text_match_fuzzy(m, 'evre', max_edit_distance=1);       [3]",
        "text_match_fuzzy(m, 'Brwn tha', max_edit_distance=1);   [1, 2]",
        "text_match_fuzzy(m, 'foxes', max_edit_distance=1);      []",
        "not text_match_fuzzy(m, 'foxes', max_edit_distance=2);  [2, 5]",
        "TEXT_MATCH_FUZZY(m, 'quikc', max_edit_distance=0);      []",
        "text_match_fuzzy(m, 'QUICK', max_edit_distance=0);      [1, 2, 3]"
      })
  void findsTerms(String filter, String expected) {
    Expr expr = table().parse(filter);

    assertThat(table().select(expr)).hasToString(expected);
    assertThat(table().parse(FilterFormatter.of(expr))).isEqualTo(expr);
  }
}
