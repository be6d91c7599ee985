package io.elanus.engine.expr.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.testkit.EditDistance;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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

  /// The dictionary takes words of up to 63 code points.
  @ParameterizedTest
  @ValueSource(ints = {63, 64, 90})
  void fuzzyMatchEditsWordsOfAnyLength(int length) {
    Rng rng = new Rng(length);
    String word = "abcab".repeat(20).substring(0, length);
    TestTable table = new TestTable().key("id", DataType.INT64).textMatchField("m");
    List<String> terms = new ArrayList<>();
    for (int id = 0; id < 300; id++) {
      StringBuilder term = new StringBuilder(word);
      for (int edit = 0; edit < id % 4; edit++) {
        // Edits at either end are likely to touch each other.
        int at = rng.nextInt(3) + (id % 3) * (term.length() - 3) / 2;
        char letter = term.charAt(at);
        term.deleteCharAt(at);
        switch (rng.nextInt(4)) {
          case 0 -> term.insert(at, 'x');
          case 1 -> term.insert(at, "b" + letter);
          case 2 -> term.insert(Math.max(0, at - 1), letter);
          default -> {}
        }
      }
      terms.add(term.toString());
      table.row(id, "a " + term);
    }
    table.row(300, "fix").row(301, null);

    for (int edits : List.of(1, 2)) {
      String filter =
          "not text_match_fuzzy(m, 'fox %s', max_edit_distance=%d)".formatted(word, edits);
      List<Integer> distant =
          IntStream.range(0, terms.size())
              .filter(id -> EditDistance.between(word, terms.get(id)) > edits)
              .boxed()
              .toList();
      assertThat(table.select(table.parse(filter))).hasToString(distant.toString());
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      textBlock =
          """
          id > 0 and not TEXT_MATCH(m, 'a', Prefix = true);     true
          text_match(m, 'a', fuzziness=0);                      true
          text_match(m, 'prefix=true', minimum_should_match=1); false
          text_match(m, 'a') and prefix == 1;                   false
          text_match_fuzzy(m, 'a', max_edit_distance=1);        false
          """)
  void findsToleranceOptions(String filter, boolean expected) {
    assertThat(FilterExpressions.hasToleranceOption(filter)).isEqualTo(expected);
  }
}
