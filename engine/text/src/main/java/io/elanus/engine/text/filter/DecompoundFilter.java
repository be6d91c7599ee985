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

/// Splits compound terms into dictionary words by greedy longest match. A term that cannot be split
/// completely is left unchanged.
///
/// Immutable.
public final class DecompoundFilter implements TokenFilter {
  private final NavigableSet<String> words;
  private final int maxWordLength;

  public DecompoundFilter(Collection<String> words) {
    this.words = new TreeSet<>(words);
    this.maxWordLength = words.stream().mapToInt(String::length).max().orElse(0);
  }

  @Override
  public Consumer<Token> wrap(Consumer<Token> next) {
    return token -> {
      List<String> parts = decompose(token.term());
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
    // If the closest word at or before `text` is not its prefix, any word that is must be a prefix
    // of what the two have in common.
    String candidate = words.floor(text);
    while (candidate != null && !text.startsWith(candidate)) {
      int common = Arrays.mismatch(text.toCharArray(), candidate.toCharArray());
      candidate = words.floor(text.substring(0, common));
    }
    return candidate == null ? 0 : candidate.length();
  }

  /// Returns the words that make up `term`, or an empty list if it cannot be split completely.
  private List<String> decompose(String term) {
    List<String> parts = new ArrayList<>();
    int offset = 0;
    while (offset < term.length()) {
      int end =
          offset
              + longestWordAtStart(
                  term.substring(offset, Math.min(term.length(), offset + maxWordLength)));
      if (end == offset) {
        return List.of();
      }
      parts.add(term.substring(offset, end));
      offset = end;
    }
    return parts;
  }
}
