package io.elanus.engine.text.highlight;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;

/// Cuts fragments out of a text, around terms that are put between tags (search contract, section
/// 9). The n-th mark of a fragment gets the n-th tags, in turns.
///
/// Immutable.
public record Highlighter(List<String> before, List<String> after, Cut cut) {
  /// How fragments are cut, in characters: each begins `lead` in front of its first mark, is `size`
  /// long, or longer when a mark reaches over its end, and there are at most `count`.
  public record Cut(int size, int lead, int count) {}

  public Highlighter {
    before = List.copyOf(before);
    after = List.copyOf(after);
  }

  /// From one character to another, in code points.
  private record Span(int from, int to) {}

  /// The fragments of a text, none when it has none of the terms.
  public List<String> fragments(String text, Analyzer analyzer, Set<String> terms) {
    List<Span> marks = marks(text, analyzer, terms);
    int[] characters = text.codePoints().toArray();
    List<String> fragments = new ArrayList<>();
    int first = 0;
    while (first < marks.size() && fragments.size() < cut.count) {
      int start = Math.max(0, marks.get(first).from - cut.lead);
      int end = Math.min(characters.length, Math.max(marks.get(first).to, start + cut.size));
      int last = first + 1;
      while (last < marks.size() && marks.get(last).from <= end) {
        end = Math.max(end, marks.get(last).to);
        last++;
      }
      fragments.add(marked(characters, new Span(start, end), marks.subList(first, last)));
      first = last;
    }
    return fragments;
  }

  /// Where the terms are; those that touch or overlap are one.
  private static List<Span> marks(String text, Analyzer analyzer, Set<String> terms) {
    List<Token> found = new ArrayList<>();
    analyzer.tokenize(
        text,
        token -> {
          if (terms.contains(token.term())) {
            found.add(token);
          }
        });
    found.sort(Comparator.comparingInt(Token::start).thenComparingInt(Token::end));
    List<Span> marks = new ArrayList<>();
    for (Token token : found) {
      WorkScope.checkCancelled();
      int from = text.codePointCount(0, token.start());
      int to = text.codePointCount(0, token.end());
      if (!marks.isEmpty() && from <= marks.getLast().to) {
        Span joined = marks.removeLast();
        marks.add(new Span(joined.from, Math.max(joined.to, to)));
      } else {
        marks.add(new Span(from, to));
      }
    }
    return marks;
  }

  private String marked(int[] characters, Span fragment, List<Span> marks) {
    long length = (long) fragment.to - fragment.from;
    for (int i = 0; i < marks.size(); i++) {
      length += before.get(i % before.size()).length() + after.get(i % after.size()).length();
    }
    WorkScope.reserve(48 + 4 * length); // The builder and the string, in UTF-16.
    StringBuilder out = new StringBuilder();
    int at = fragment.from;
    for (int i = 0; i < marks.size(); i++) {
      Span mark = marks.get(i);
      out.append(new String(characters, at, mark.from - at));
      out.append(before.get(i % before.size()));
      out.append(new String(characters, mark.from, mark.to - mark.from));
      out.append(after.get(i % after.size()));
      at = mark.to;
    }
    return out.append(new String(characters, at, fragment.to - at)).toString();
  }
}
