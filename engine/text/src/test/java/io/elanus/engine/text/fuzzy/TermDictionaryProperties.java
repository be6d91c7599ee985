package io.elanus.engine.text.fuzzy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.random.Rng;
import io.elanus.engine.text.analyzer.Analyzers;
import io.elanus.engine.text.fuzzy.FuzzyTerm.Match;
import io.elanus.engine.text.fuzzy.Tolerance.Fuzziness;
import io.elanus.engine.text.token.Token;
import io.elanus.testkit.EditDistance;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Compares the terms that a dictionary and a matcher find with those within the edit distance.
class TermDictionaryProperties {
  /// The last two have the same high surrogate.
  private static final List<String> LETTERS = List.of("a", "b", "é", "😀", "😁");

  private final Rng rng = new Rng(1);

  private String word() {
    return Stream.generate(() -> LETTERS.get(rng.nextInt(LETTERS.size())))
        .limit(1 + rng.nextInt(7))
        .collect(Collectors.joining());
  }

  private static void add(TermDictionary dictionary, List<String> terms) {
    dictionary.addRows(
        terms.size(), (row, out) -> out.accept(new Token(terms.get(row), 0, 0, 0, 1)));
  }

  private static void compare(TermDictionary dictionary, List<String> terms, FuzzyTerm query) {
    Map<String, Match> expected = new TreeMap<>(Map.of(query.term(), Match.EXACT));
    for (String term : terms) {
      int edits = EditDistance.between(query.term(), term);
      if (edits > 0 && query.isPrefix() && term.startsWith(query.term())) {
        expected.put(term, Match.COMPLETION);
      } else if (edits > 0 && edits <= query.maxEdits()) {
        expected.put(term, edits == 1 ? Match.ONE_EDIT : Match.TWO_EDITS);
      }
    }
    Map<String, Match> found = new TreeMap<>();
    dictionary.expand(query, (term, match) -> assertThat(found.put(term, match)).isNull());

    assertThat(found).as("%s", query).isEqualTo(expected);
    assertThat(terms.stream().filter(FuzzyTerm.anyOf(List.of(query))).toList())
        .isEqualTo(terms.stream().filter(expected::containsKey).toList());
  }

  @Test
  void findsTheTermsWithinTheEditsWhileItGrows() {
    TermDictionary dictionary = TermDictionary.onHeap();
    List<String> terms = new ArrayList<>();
    for (int size : new int[] {0, 5, 2000}) {
      Stream.generate(this::word).limit(size).forEach(terms::add);
      add(dictionary, terms);
      for (int i = 0; i < 120; i++) {
        compare(dictionary, terms, new FuzzyTerm(word(), i % 3, /* isPrefix= */ i % 4 == 0));
      }
    }
  }

  @Test
  void editsWordsUpToTheLimitOfTheirLength() {
    String longest = "😀".repeat(FuzzyTerm.MAX_EDITED_LENGTH);
    List<String> terms =
        IntStream.rangeClosed(60, 67)
            .mapToObj("😀"::repeat)
            .flatMap(term -> Stream.of(term, "a" + term, term + "a"))
            .toList();
    TermDictionary dictionary = TermDictionary.onHeap();
    add(dictionary, terms);

    compare(dictionary, terms, new FuzzyTerm(longest, 2, /* isPrefix= */ false));
    assertThat(new FuzzyTerm(longest + "a", 2, /* isPrefix= */ false).isExact()).isTrue();
  }

  @Test
  void continuesAfterRunningOutOfMemory() {
    int[] allocations = {0};
    TermDictionary dictionary =
        new TermDictionary(() ->
            (previous, bytes) -> {
              if (++allocations[0] == 7 || allocations[0] == 11) {
                throw new IllegalStateException("full");
              }
              return MemorySegment.ofArray(new long[(int) bytes / 8]).copyFrom(previous);
            });
    List<String> terms = Stream.generate(this::word).limit(300).toList();

    assertThatThrownBy(() -> add(dictionary, terms)).hasMessage("full");
    assertThatThrownBy(() -> add(dictionary, terms)).hasMessage("full");
    add(dictionary, terms);

    for (String term : terms.subList(0, 100)) {
      compare(dictionary, terms, new FuzzyTerm("a" + term, 1, /* isPrefix= */ false));
    }
  }

  @Test
  void toleranceDependsOnLengthAndPosition() {
    Tolerance tolerance = new Tolerance(Fuzziness.AUTO, /* prefix= */ true);
    String many = IntStream.range(100, 200).mapToObj(i -> "w" + i).collect(Collectors.joining(" "));

    assertThat(tolerance.analyze(Analyzers.of(""), "An old 2024 image Editor"))
        .extracting(term -> term.term() + term.maxEdits() + (term.isPrefix() ? "*" : ""))
        .containsExactly("an0", "old1", "20240", "image1", "editor2*");
    assertThat(tolerance.analyze(Analyzers.of(""), many + "."))
        .filteredOn(term -> !term.isExact())
        .hasSize(Tolerance.MAX_FUZZY_WORDS);
  }
}
