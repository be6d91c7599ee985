package io.elanus.engine.text.fuzzy;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// How far the words of a query may differ from the terms that they match.
///
/// @param prefix whether the last word may be the start of a term, unless any character follows it
public record Tolerance(Fuzziness fuzziness, boolean prefix) {
  public static final Tolerance NONE = new Tolerance(Fuzziness.ZERO, /* prefix= */ false);

  /// Bounds the work of a query: further distinct words match without edits.
  public static final int MAX_FUZZY_WORDS = 32;

  /// An analyzer may derive several terms from the last word, of which this many are completed.
  private static final int MAX_PREFIXES = 4;

  private static final int TERM_BYTES = 32;

  /// The number of edits that a word may have.
  public enum Fuzziness {
    ZERO("0"),
    ONE("1"),
    TWO("2"),
    /// One edit from three code points on, and two from six, as in Elasticsearch. A number has
    /// none, because its neighbors are other numbers and not its misspellings.
    AUTO("auto");

    /// The valid spellings, for error messages.
    public static final String VALUES = "0, 1, 2 or auto";

    private final String text;

    Fuzziness(String text) {
      this.text = text;
    }

    /// Returns the value that `text` spells in any letter case, or null if there is none.
    public static @Nullable Fuzziness parse(String text) {
      for (Fuzziness each : values()) {
        if (each.text.equals(text.toLowerCase(Locale.ROOT))) {
          return each;
        }
      }
      return null;
    }

    /// Returns the spelling that [#parse] reads.
    public String text() {
      return text;
    }

    int maxEdits(String term) {
      return switch (this) {
        case ZERO -> 0;
        case ONE -> 1;
        case TWO -> 2;
        case AUTO ->
            term.chars().allMatch(Character::isDigit)
                ? 0
                : Math.min(2, term.codePointCount(0, term.length()) / 3);
      };
    }
  }

  /// Returns one term for each token of a query, in their order.
  public List<FuzzyTerm> analyze(Analyzer analyzer, String query) {
    List<FuzzyTerm> terms = new ArrayList<>();
    Set<String> fuzzy = new HashSet<>();
    int prefixes = 0;
    for (Token token : analyzer.forQueries().tokens(query)) {
      WorkScope.reserve(TERM_BYTES);
      int edits = fuzziness.maxEdits(token.term());
      if (edits > 0 && fuzzy.size() < MAX_FUZZY_WORDS) {
        fuzzy.add(token.term());
      }
      boolean isPrefix = prefix && token.end() == query.length() && prefixes++ < MAX_PREFIXES;
      terms.add(new FuzzyTerm(token.term(), fuzzy.contains(token.term()) ? edits : 0, isPrefix));
    }
    return terms;
  }
}
