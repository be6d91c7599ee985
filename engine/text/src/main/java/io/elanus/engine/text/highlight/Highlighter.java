package io.elanus.engine.text.highlight;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/// Extracts fragments around the matching terms of a text and wraps each match in tags. Successive
/// matches within a fragment cycle through the tag lists, which must not be empty.
public record Highlighter(List<String> preTags, List<String> postTags, FragmentOptions options) {
  private static final long SPAN_BYTES = 32;

  /// Fragment boundaries, in code points.
  ///
  /// @param size the fragment length, extended if a match crosses its end
  /// @param offset the length of the context before the first match
  /// @param count the maximum number of fragments
  public record FragmentOptions(int size, int offset, int count) {}

  public Highlighter {
    preTags = List.copyOf(preTags);
    postTags = List.copyOf(postTags);
  }

  /// A half-open range of code points, or of characters until they are converted.
  private record Span(int from, int to) {}

  /// Returns the highlighted fragments in text order, or an empty list if nothing matches.
  ///
  /// @param terms accepts the terms to mark
  public List<String> fragments(String text, Analyzer analyzer, Predicate<String> terms) {
    List<Span> matches;
    try (var _ = WorkScope.temporary()) {
      matches = findMatches(text, analyzer, terms);
    }
    long workingBytes = (long) Integer.BYTES * text.length() + SPAN_BYTES * matches.size();
    WorkScope.reserve(workingBytes);
    int[] codePoints = text.codePoints().toArray();
    List<String> fragments = new ArrayList<>();
    int first = 0;
    while (first < matches.size() && fragments.size() < options.count) {
      int start = Math.max(0, matches.get(first).from - options.offset);
      int end = Math.min(codePoints.length, Math.max(matches.get(first).to, start + options.size));
      int last = first + 1;
      while (last < matches.size() && matches.get(last).from <= end) {
        end = Math.max(end, matches.get(last).to);
        last++;
      }
      fragments.add(format(codePoints, new Span(start, end), matches.subList(first, last)));
      first = last;
    }
    WorkScope.release(workingBytes);
    return fragments;
  }

  /// Returns the ranges of the matching tokens, with adjacent and overlapping ones merged.
  private static List<Span> findMatches(String text, Analyzer analyzer, Predicate<String> terms) {
    List<Span> found = new ArrayList<>();
    analyzer.tokenize(
        text,
        token -> {
          if (terms.test(token.term())) {
            WorkScope.reserve(2 * SPAN_BYTES);
            found.add(new Span(token.start(), token.end()));
          }
        });
    found.sort(Comparator.comparingInt(Span::from).thenComparingInt(Span::to));
    List<Span> matches = new ArrayList<>();
    int countedChars = 0;
    int from = 0;
    for (Span chars : found) {
      WorkScope.checkCancelled();
      from += text.codePointCount(countedChars, chars.from);
      countedChars = chars.from;
      int to = from + text.codePointCount(chars.from, chars.to);
      if (!matches.isEmpty() && from <= matches.getLast().to) {
        Span joined = matches.removeLast();
        matches.add(new Span(joined.from, Math.max(joined.to, to)));
      } else {
        matches.add(new Span(from, to));
      }
    }
    return matches;
  }

  private String format(int[] codePoints, Span fragment, List<Span> matches) {
    long length = (long) fragment.to - fragment.from;
    for (int i = 0; i < matches.size(); i++) {
      length +=
          preTags.get(i % preTags.size()).length() + postTags.get(i % postTags.size()).length();
    }
    // Object overhead, plus 2 bytes per character in both the builder and the string.
    WorkScope.reserve(48 + 4 * length);
    StringBuilder out = new StringBuilder();
    int cursor = fragment.from;
    for (int i = 0; i < matches.size(); i++) {
      Span match = matches.get(i);
      out.append(new String(codePoints, cursor, match.from - cursor));
      out.append(preTags.get(i % preTags.size()));
      out.append(new String(codePoints, match.from, match.to - match.from));
      out.append(postTags.get(i % postTags.size()));
      cursor = match.to;
    }
    return out.append(new String(codePoints, cursor, fragment.to - cursor)).toString();
  }
}
