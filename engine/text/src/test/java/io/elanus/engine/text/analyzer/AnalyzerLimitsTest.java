package io.elanus.engine.text.analyzer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that hostile analyzer parameters cannot exhaust the heap or the stack.
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class AnalyzerLimitsTest {
  private static Analyzer withFilters(int count, String filter) {
    return Analyzers.of(
        ("{'tokenizer':'standard','filter':" + Collections.nCopies(count, filter) + "}")
            .replace('\'', '"'));
  }

  @Test
  void chainedSynonymsCannotMultiplyWithoutBound() {
    Analyzer analyzer = withFilters(40, "{'type':'synonym','synonyms':['a,b,c,d']}");
    List<Token> stored = new ArrayList<>();

    assertThatThrownBy(() -> analyzer.tokens("a")).hasMessageContaining("expands");
    analyzer.tokenizeStored("a", stored::add);
    assertThat(stored).hasSizeBetween(1, 100_000);
  }

  @Test
  void largeSynonymGroupUsesLinearMemory() {
    String group =
        IntStream.range(0, 100_000).mapToObj(i -> "w" + i).collect(Collectors.joining(","));

    assertThat(withFilters(1, "{'type':'synonym','synonyms':['" + group + "']}").tokens("other"))
        .hasSize(1);
  }

  @Test
  void rejectsTooManyFiltersAndPatterns() {
    assertThatThrownBy(() -> withFilters(50_000, "'lowercase'")).hasMessageContaining("filters");
    assertThatThrownBy(() -> withFilters(60, "{'type':'regex','expr':'(a{1000}){15}'}"))
        .hasMessageContaining("regular expressions");
    assertThatThrownBy(() -> withFilters(17, "{'type':'regex','expr':'(?=a)'}"))
        .hasMessageContaining("backtracking steps");
  }

  @Test
  void manyDelimitersDoNotOverflowTheStack() {
    String params =
        "{'tokenizer':{'type':'char_group','delimiters':"
            + Collections.nCopies(100_000, "'-'")
            + "}}";

    assertThat(Analyzers.of(params.replace('\'', '"')).tokens("a-b")).hasSize(2);
  }

  @Test
  void boundsTheTotalOfSubAnalyzers() {
    assertThatThrownBy(() -> withSubAnalyzers("{'type':'standard','stop_words':['_german_']}"))
        .hasMessageContaining("stop words");
    assertThatThrownBy(() -> withSubAnalyzers("{'tokenizer':'standard','filter':['lowercase']}"))
        .hasMessageContaining("filters");
  }

  /// Builds 600 copies of a sub-analyzer, enough to exceed the totals of 512 filters and 50,000
  /// stop words.
  private static Analyzer withSubAnalyzers(String each) {
    String named =
        IntStream.range(0, 600)
            .mapToObj(i -> ",'a" + i + "':" + each)
            .collect(Collectors.joining());
    return Analyzers.of(
        ("{'tokenizer':{'type':'language_identifier','analyzers':{'default':{}" + named + "}}}")
            .replace('\'', '"'));
  }
}
