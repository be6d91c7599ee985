package io.elanus.engine.text.fuzzy;

import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// A query term that also matches similar terms. An *edit* inserts, deletes or substitutes a code
/// point, or transposes two adjacent ones. No code point is edited twice.
///
/// @param maxEdits from 0 to [#MAX_EDITS]; 0 for a term of more than [#MAX_EDITED_LENGTH] code
///   points
/// @param isPrefix whether it also matches the terms that start with it, without edits
public record FuzzyTerm(String term, int maxEdits, boolean isPrefix) {
  public static final int MAX_EDITS = 2;

  /// The positions in a term of this many code points are the bits of a `long`.
  public static final int MAX_EDITED_LENGTH = 63;

  /// A stored term with more characters matches only exactly.
  static final int MAX_COMPLETED_LENGTH = 255;

  /// How a term matches, from best to worst.
  public enum Match {
    EXACT(0),
    COMPLETION(1),
    ONE_EDIT(2),
    TWO_EDITS(3);

    private static final List<Match> BY_CODE = List.of(values());

    private final int code;

    Match(int code) {
      this.code = code;
    }

    public static Match ofCode(int code) {
      return BY_CODE.get(code);
    }

    /// Returns the number that internal calls carry.
    public int code() {
      return code;
    }

    public int edits() {
      return Math.max(0, code - COMPLETION.code);
    }
  }

  public FuzzyTerm {
    int length = term.codePointCount(0, term.length());
    maxEdits = length == 0 || length > MAX_EDITED_LENGTH ? 0 : maxEdits;
    isPrefix = isPrefix && length > 0;
  }

  /// Returns whether only the term itself matches.
  public boolean isExact() {
    return maxEdits == 0 && !isPrefix;
  }

  /// Returns a test of whether any of `terms` matches a stored term. It is not thread-safe.
  public static Predicate<String> anyOf(Collection<FuzzyTerm> terms) {
    Set<String> exact = terms.stream().map(FuzzyTerm::term).collect(Collectors.toSet());
    List<Predicate<String>> others =
        terms.stream().filter(each -> !each.isExact()).map(FuzzyTerm::matcher).toList();
    return term -> exact.contains(term) || others.stream().anyMatch(each -> each.test(term));
  }

  private Predicate<String> matcher() {
    Predicate<String> unedited = this::isCompletedBy;
    return maxEdits == 0 ? unedited : unedited.or(LevenshteinNfa.of(this)::accepts);
  }

  boolean isCompletedBy(String other) {
    return isPrefix && other.length() <= MAX_COMPLETED_LENGTH && other.startsWith(term);
  }
}
