package io.elanus.engine.text.filter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the parsing and application of synonym rules.
class SynonymFilterTest {
  /// Filters one token and returns the terms. Checks that its arbitrary offsets and position are
  /// preserved.
  private static List<String> apply(String term, boolean expand, String... rules) {
    List<Token> tokens = new ArrayList<>();
    new SynonymFilter(List.of(rules), expand).wrap(tokens::add).accept(new Token(term, 3, 9, 7, 1));
    assertThat(tokens).allSatisfy(t -> assertThat(t).isEqualTo(new Token(t.term(), 3, 9, 7, 1)));
    return tokens.stream().map(Token::term).toList();
  }

  @Test
  void expandsEquivalentTerms() {
    assertThat(apply("b", /* expand= */ true, "a, b , c")).containsExactly("a", "b", "c");
    assertThat(apply("b", /* expand= */ false, "a, b , c")).containsExactly("a");
    assertThat(apply("a", /* expand= */ true, "a,b", "a,c")).containsExactly("a", "b", "c");
    assertThat(apply("x", /* expand= */ true, "a, b", "")).containsExactly("x");
  }

  @Test
  void explicitMappingsAreOneWay() {
    assertThat(apply("a", /* expand= */ true, "a, b => c, d")).containsExactly("a", "c", "d");
    assertThat(apply("a", /* expand= */ false, "a, b => c, d")).containsExactly("c", "d");
    assertThat(apply("c", /* expand= */ false, "a, b => c, d")).containsExactly("c");
    assertThat(apply("a", /* expand= */ false, "a =>")).containsExactly("a");
  }

  @Test
  void unescapesSpecialCharacters() {
    assertThat(apply("x", /* expand= */ false, "new\\ york\\,\\\\\\=>, x"))
        .containsExactly("new york,\\=>");
  }

  @Test
  void rejectsAmbiguousRules() {
    assertThatThrownBy(() -> apply("a", /* expand= */ true, "new york, a"))
        .hasMessageContaining("unescaped space");
    assertThatThrownBy(() -> apply("a", /* expand= */ true, "a => b => c"))
        .hasMessageContaining("more than one");
    assertThatThrownBy(() -> apply("a", /* expand= */ true, "a\\b"))
        .hasMessageContaining("invalid escape");
    assertThatThrownBy(() -> apply("a", /* expand= */ true, "a\\"))
        .hasMessageContaining("invalid escape");
  }
}
