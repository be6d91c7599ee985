package io.elanus.engine.text.filter;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Consumer;

/// Replaces terms that consist of words of a list, one after the other, by these words. Always the
/// longest word that fits is taken.
///
/// Immutable.
public final class Compounds implements TokenFilter {
  private final NavigableSet<String> words;
  private final int longest;

  public Compounds(Collection<String> words) {
    this.words = new TreeSet<>(words);
    this.longest = words.stream().mapToInt(String::length).max().orElse(0);
  }

  @Override
  public Consumer<Token> before(Consumer<Token> next) {
    return token -> {
      List<String> parts = partsOf(token.term());
      if (parts.isEmpty()) {
        next.accept(token);
      }
      for (String part : parts) {
        next.accept(token.withTerm(part));
      }
    };
  }

  /// Returns the length of the longest word that `text` starts with, 0 if there is none.
  private int longestWordAtStart(String text) {
    WorkScope.checkCancelled();
    String candidate = words.floor(text);
    while (candidate != null && !text.startsWith(candidate)) {
      int common = Arrays.mismatch(text.toCharArray(), candidate.toCharArray());
      candidate = words.floor(text.substring(0, common));
    }
    return candidate == null ? 0 : candidate.length();
  }

  private List<String> partsOf(String term) {
    List<String> parts = new ArrayList<>();
    int at = 0;
    while (at < term.length()) {
      int end = at + longestWordAtStart(term.substring(at, Math.min(term.length(), at + longest)));
      if (end == at) {
        return List.of();
      }
      parts.add(term.substring(at, end));
      at = end;
    }
    return parts;
  }
}
