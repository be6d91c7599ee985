package io.elanus.engine.documents;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Joins the words that the lines of a PDF file break, by moving their ends to the first line.
///
/// A hyphen at the end of a line may belong to the word, as in `well-known`. The spelling that the
/// document uses elsewhere decides. Without one, the likelier spelling goes into the text and the
/// other into [Line#spelling], so that a search finds both.
final class BrokenWords {
  /// Bounds the work for a file in which every line continues the same word.
  private static final int MAX_LINE_CHARS = 2000;

  /// How far a word continues beyond empty lines, page numbers and the links of a page.
  private static final int MAX_SKIPPED_LINES = 1000;

  /// How far the end of a word is sought beyond footnotes and captions.
  private static final int MAX_INTERRUPTING_LINES = 40;

  /// A shorter line before a gap is a title or a cell, and has not reached the margin.
  private static final int MIN_FULL_LINE_CHARS = 20;

  private static final int MAX_WORD_CHARS = 60;

  /// Chinese and Japanese have no spaces, so a line can end anywhere.
  private static final String UNSPACED = "[\\p{IsHan}\\p{IsHiragana}\\p{IsKatakana}ー]";

  private static final String LETTER = "[\\p{L}\\p{M}&&[^" + UNSPACED + "]]";
  private static final String LETTERS = LETTER + "{1," + MAX_WORD_CHARS + "}+";
  private static final Pattern HEAD =
      Pattern.compile("(-?)(?<!" + LETTER + ")(" + LETTERS + ")([-\u00ad\u2010\u2011])$");
  private static final Pattern TAIL = Pattern.compile("\\h*+((" + LETTERS + ")(-\\S)?\\S*+)\\h*+");
  private static final Pattern UNSPACED_HEAD = Pattern.compile(UNSPACED + "$");
  private static final Pattern UNSPACED_TAIL =
      Pattern.compile("\\h*+(" + UNSPACED + "++\\p{P}*+\\h*+)");
  private static final Pattern CONTINUATION =
      Pattern.compile("\\h*+(?!https?:|www\\.)(?:\\p{Ll}|" + UNSPACED + ")");
  private static final Pattern CAPITALS = Pattern.compile("\\h*+\\p{Lu}{2,}+(?!\\p{L})");
  private static final Pattern NUMBERED = Pattern.compile("\\h*+\\d++\\h.*\\p{L}|.*\\h\\d++");
  private static final Pattern WORD = Pattern.compile("(" + LETTERS + ")(?=(-" + LETTERS + ")?)");

  /// These follow a hyphen that stands for a part of the next word: `pre- and postwar`.
  private static final Set<String> CONJUNCTIONS =
      Set.of("and", "or", "und", "oder", "bzw", "sowie");

  private static final int MAX_VOCABULARY = 500_000;

  private final List<Line> lines;
  private final Set<Line> emptied = new HashSet<>();

  /// How often each word, and each pair with a hyphen, occurs unbroken, in lower case.
  private final Map<String, Integer> vocabulary = new HashMap<>();

  private BrokenWords(List<Line> lines) {
    this.lines = lines;
  }

  static void join(List<List<Line>> pages) {
    pages.forEach(BrokenWords::markHeader);
    pages.forEach(page -> page.add(new Line(Line.TEXT, "")));
    BrokenWords words = new BrokenWords(pages.stream().flatMap(List::stream).toList());
    for (int i = 0; i < words.lines.size(); i++) {
      words.count(i);
    }
    for (int i = 0; i < words.lines.size(); i++) {
      words.complete(i);
    }
    pages.forEach(page -> page.removeIf(words.emptied::contains));
  }

  /// [Margins] misses a header that names the current section. It has the page number at one end,
  /// and a gap below it.
  private static void markHeader(List<Line> page) {
    List<Line> top = page.stream().dropWhile(line -> line.text.isEmpty()).limit(2).toList();
    if (top.size() == 2 && top.getLast().text.isEmpty()) {
      Line first = top.getFirst();
      first.isMarginal |=
          NUMBERED.matcher(first.text).matches()
              && !CONTINUATION.matcher(first.text).lookingAt()
              && !CAPITALS.matcher(first.text).lookingAt();
    }
  }

  private void count(int index) {
    String text = lines.get(index).text;
    for (Matcher word = WORD.matcher(text); word.find() && vocabulary.size() < MAX_VOCABULARY; ) {
      count(word.group(1), 1);
      if (word.group(2) != null) {
        count(word.group(1) + word.group(2), 1);
      }
    }
    Matcher head = atEnd(HEAD, text);
    int next = head.find() ? continuationOf(index) : -1;
    Matcher tail = TAIL.matcher(next < 0 ? "" : lines.get(next).text);
    if (tail.lookingAt()) {
      count(head.group(2), -1);
      count(tail.group(2), -1);
    }
  }

  private void count(String word, int change) {
    vocabulary.merge(word.toLowerCase(Locale.ROOT), change, Integer::sum);
  }

  private boolean isKnown(String word) {
    return vocabulary.getOrDefault(word.toLowerCase(Locale.ROOT), 0) > 0;
  }

  private static Matcher atEnd(Pattern pattern, String text) {
    return pattern.matcher(text).region(Math.max(0, text.length() - MAX_WORD_CHARS), text.length());
  }

  /// Returns the index of the line on which the text goes on after the one at `index`, or -1.
  private int continuationOf(int index) {
    for (int next = index + 1; next < Math.min(lines.size(), index + MAX_SKIPPED_LINES); next++) {
      Line line = lines.get(next);
      if (line.kind != Line.TEXT) {
        break;
      } else if ((!line.text.isEmpty() && !line.isMarginal)
          || (next == index + 1
              && !Margins.isPageNumber(line)
              && CONTINUATION.matcher(line.text).lookingAt())) {
        return next;
      } else if (lines.get(index).isMarginal) {
        break;
      }
    }
    return -1;
  }

  /// A line that is used up may itself have ended within a word.
  private void complete(int index) {
    Line line = lines.get(index);
    int last = index;
    while (line.kind == Line.TEXT && line.text.length() < MAX_LINE_CHARS) {
      Matcher head = atEnd(HEAD, line.text);
      boolean isHyphenated = head.find();
      int next =
          (isHyphenated || atEnd(UNSPACED_HEAD, line.text).find()) ? continuationOf(last) : -1;
      if (next < 0) {
        return;
      }
      Line rest = lines.get(next);
      Matcher tail = (isHyphenated ? TAIL : UNSPACED_TAIL).matcher(rest.text);
      // After a gap, the next line may be unrelated.
      boolean bridgesGap =
          isHyphenated
              ? (CONTINUATION.matcher(rest.text).lookingAt()
                  || (CAPITALS.matcher(head.group(2)).matches()
                      && CAPITALS.matcher(rest.text).lookingAt()))
              : line.text.length() >= MIN_FULL_LINE_CHARS;
      boolean isInterrupted = next > last + 1 && !bridgesGap;
      if (isInterrupted && isHyphenated) {
        guessWord(line, head.group(2), next);
      }
      if (isInterrupted || !tail.lookingAt()) {
        return;
      }
      line.text =
          isHyphenated
              ? line.text.substring(0, head.start(3)) + separator(line, head, tail) + tail.group(1)
              : line.text + tail.group(1).stripTrailing();
      rest.text = rest.text.substring(tail.end());
      if (!rest.text.isEmpty()) {
        return;
      }
      emptied.add(rest);
      last = next;
    }
  }

  /// A footnote or a caption can stand between the parts of a word. Its end is then probably in the
  /// next paragraph that starts in lower case, which is too uncertain to change the text.
  private void guessWord(Line line, String head, int from) {
    int end = Math.min(lines.size(), from + MAX_INTERRUPTING_LINES);
    for (int i = from; i < end && lines.get(i).kind == Line.TEXT; i++) {
      Line previous = lines.get(i - 1);
      Matcher tail = TAIL.matcher(lines.get(i).text);
      if ((previous.text.isEmpty() || previous.isMarginal)
          && CONTINUATION.matcher(lines.get(i).text).lookingAt()
          && tail.lookingAt()) {
        line.spelling = head + tail.group(2);
        return;
      }
    }
  }

  /// Returns what replaces the hyphen and the line break, and notes another possible spelling.
  private String separator(Line line, Matcher head, Matcher tail) {
    String first = head.group(2);
    String second = tail.group(2);
    String whole = first + second;
    String compound = first + "-" + second;
    boolean changesCase =
        Character.isLowerCase(first.charAt(first.length() - 1))
            && Character.isUpperCase(second.charAt(0));
    if (isKnown(whole) != isKnown(compound)) {
      return isKnown(whole) ? "" : "-";
    } else if (head.group(3).equals(ExtractedText.SOFT_HYPHEN) && !changesCase) {
      return "";
    } else if (changesCase && isKnown(first) && isKnown(second)) {
      return "-";
    }
    boolean isSuspended = CONJUNCTIONS.contains(second);
    boolean keepsHyphen =
        isSuspended || changesCase || !head.group(1).isEmpty() || tail.group(3) != null;
    line.spelling = keepsHyphen ? whole : compound;
    return isSuspended ? "- " : keepsHyphen ? "-" : "";
  }
}
