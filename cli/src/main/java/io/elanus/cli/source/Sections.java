package io.elanus.cli.source;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Splits a document at its headings, and a long section where that separates the least. The first
/// line of a passage names the headings above it, as in `Indexes > Memory`, because a paragraph
/// rarely repeats its subject.
///
/// Not thread-safe.
final class Sections {
  /// A passage with the 1-based number of its first `line`, and the `heading` of its section. The
  /// `page` is 0 in a text without pages.
  record Passage(int page, long line, String heading, String text) {}

  /// How a document marks its headings and blocks.
  enum Syntax {
    PLAIN,
    MARKDOWN,
    /// Text with underlined headings, such as reStructuredText.
    UNDERLINED,
    /// Text with a [#MARK] before each block.
    HTML
  }

  /// The mark of `ExtractedText`, with the level of a heading or 0.
  static final Pattern MARK = Pattern.compile("\u001f(\\d)\u001f");

  /// A shorter part of a section says too little on its own.
  private static final int MIN_CHARS = 150;

  private static final int MAX_HEADING_CHARS = 200;

  /// Further headings are ordinary text, so that one file cannot make millions of rows.
  private static final int MAX_SECTIONS = 50_000;

  private static final Pattern HEADING = Pattern.compile("(#{1,6}) +(.*?)(?: #+)?");
  private static final Pattern YAML = Pattern.compile("[\\s#-]|[^:]+:(?: |$)");
  private static final Pattern TITLE = Pattern.compile("title: +(?![>|])([\"']?)(.+)\\1");
  private static final Pattern RULE = Pattern.compile("([-=~^*#+\"'`_])\\1{2,}+");
  private static final Pattern FENCE =
      Pattern.compile("\\s*+(?:[-*+] +|\\d+[.)] +)?(`{3,}+(?!.*`)|~{3,}+)");
  private static final Pattern TABLE_RULE = Pattern.compile("(?=.*\\|)(?=.*-)[-:| ]++");
  private static final Pattern ATTACHED = Pattern.compile("[\\s|]|```|~~~|\\.\\. code|::");
  private static final Pattern WORDS = Pattern.compile("(?s).{1,100}(?: |\\z)|.{1,100}");

  /// What precedes a [Piece], from the worst place for a cut to the best.
  private enum Gap {
    WORD,
    LINE,
    /// The end of a sentence and its line, or an empty line in code.
    SENTENCE,
    /// The start of code, a table or an indented block, which the previous paragraph introduces.
    BLOCK,
    PARAGRAPH
  }

  /// A line or a part of one, with the line breaks before it.
  ///
  /// @param lead the header of its table or the fence of its code, which a cut before it repeats
  private record Piece(Gap gap, long line, String lead, String text) {}

  private final Syntax syntax;
  private final Queue<Passage> ready = new ArrayDeque<>();
  private final List<Piece> pieces = new ArrayList<>();
  private final NavigableMap<Integer, String> headings = new TreeMap<>();

  /// The styles of underlines, whose order of appearance gives their levels.
  private final List<String> underlines = new ArrayList<>();

  private int maxChars = Integer.MAX_VALUE;
  private int pendingChars;
  private int sections;
  private int page;
  private long lineNumber;
  private String heading = "";

  /// The line of the last heading until a passage has named it, and otherwise 0.
  private long headingLine;

  private String previous = "";
  private String fence = "";
  private String lead = "";

  /// The indentation of the list item that starts with the fence, and whose end closes it, or 0.
  private int itemIndent;

  private boolean isFrontMatter;
  private boolean hasOverline;
  private boolean startsBlock = true;
  private int markedLevel;

  Sections(Syntax syntax) {
    this.syntax = syntax;
  }

  /// Removes and returns the next complete passage, or returns null if there is none yet.
  @Nullable Passage poll() {
    return ready.poll();
  }

  void startPage() {
    endPassage();
    page++;
    lineNumber = 0;
    startsBlock = true;
  }

  void add(String rawLine) {
    lineNumber++;
    maxChars = Math.min(maxChars, Passages.maxCharsOf(rawLine));
    String line = rawLine.stripTrailing();
    if (syntax == Syntax.HTML) {
      addMarked(rawLine);
    } else if (line.isEmpty()) {
      startsBlock |= fence.isEmpty();
      lead = fence.isEmpty() ? "" : lead;
      hasOverline = false;
    } else if (isFrontMatter) {
      addFrontMatter(line);
    } else if (!fence.isEmpty()) {
      addFenced(line);
    } else if (syntax == Syntax.MARKDOWN) {
      addMarkdown(line);
    } else if (syntax == Syntax.UNDERLINED && RULE.matcher(line).matches()) {
      addRule(line);
    } else {
      append(line);
    }
    previous = syntax == Syntax.HTML ? "" : line;
  }

  private void addMarked(String line) {
    Matcher mark = MARK.matcher(line);
    int from = 0;
    for (; mark.find(); from = mark.end()) {
      append(line.substring(from, mark.start()).strip());
      if (markedLevel > 0 && !startsBlock) {
        startSection(markedLevel);
      }
      markedLevel = Integer.parseInt(mark.group(1));
      startsBlock = true;
    }
    append(line.substring(from).strip());
  }

  private void addMarkdown(String line) {
    Matcher opening = FENCE.matcher(line);
    Matcher title = HEADING.matcher(line);
    if (lineNumber == 1 && line.equals("---")) {
      isFrontMatter = true;
    } else if (opening.lookingAt()) {
      startsBlock = true;
      append(line);
      fence = opening.group(1);
      itemIndent = line.substring(0, opening.start(1)).isBlank() ? 0 : opening.start(1);
      lead = line;
    } else if (line.length() <= MAX_HEADING_CHARS && title.matches()) {
      startsBlock = true;
      append(title.group(2));
      startSection(title.group(1).length());
    } else if (RULE.matcher(line).matches()) {
      if (!startsBlock && "=-".indexOf(line.charAt(0)) >= 0 && followsSingleLine()) {
        startSection(line.startsWith("=") ? 1 : 2);
      }
      startsBlock = true;
    } else {
      append(line);
      lead = TABLE_RULE.matcher(line).matches() ? previous + "\n" + line : lead;
    }
  }

  /// Front matter also ends at a line that is not YAML, in case its first line was only a rule.
  private void addFrontMatter(String line) {
    Matcher title = TITLE.matcher(line);
    boolean closes = line.equals("---") || line.equals("...");
    if (closes || !YAML.matcher(line).lookingAt()) {
      isFrontMatter = false;
      startsBlock = true;
      if (!closes) {
        addMarkdown(line);
      }
    } else if (heading.isEmpty() && line.length() <= MAX_HEADING_CHARS && title.matches()) {
      heading = title.group(2);
      headings.put(0, heading);
      headingLine = lineNumber;
    } else {
      append(line);
    }
  }

  private void addFenced(String line) {
    boolean closes = line.strip().startsWith(fence) && RULE.matcher(line.strip()).matches();
    if (!closes && line.length() - line.stripLeading().length() < itemIndent) {
      endFence();
      addMarkdown(line);
      return;
    }
    append(line);
    if (closes) {
      endFence();
    }
  }

  private void endFence() {
    fence = "";
    lead = "";
    startsBlock = true;
  }

  private void addRule(String line) {
    boolean underlinesTitle = !startsBlock && followsSingleLine();
    if (underlinesTitle) {
      String style = line.substring(0, hasOverline ? 2 : 1);
      if (!underlines.contains(style)) {
        underlines.add(style);
      }
      startSection(underlines.indexOf(style) + 1);
    }
    hasOverline = !underlinesTitle;
    startsBlock = true;
  }

  private boolean followsSingleLine() {
    return lastBlock() >= 0 && pieces.get(lastBlock()).line == lineNumber - 1;
  }

  /// Returns the index of the first piece of the last block, or -1 if a passage has taken it.
  private int lastBlock() {
    int start = pieces.size() - 1;
    while (start >= 0 && pieces.get(start).gap.compareTo(Gap.BLOCK) < 0) {
      start--;
    }
    return start;
  }

  /// Makes the last block a heading, unless it is too long for one.
  private void startSection(int level) {
    startsBlock = true;
    List<Piece> block = pieces.subList(Math.max(0, lastBlock()), pieces.size());
    String title = join(block).replace('\n', ' ');
    if (lastBlock() < 0 || title.length() > MAX_HEADING_CHARS || ++sections > MAX_SECTIONS) {
      return;
    }
    long line = block.getFirst().line;
    remove(block);
    headings.tailMap(level).clear();
    headings.put(level, title);
    String path = pathFrom(0);
    for (int outermost = 1; path.length() > MAX_HEADING_CHARS; outermost++) {
      path = pathFrom(outermost);
    }
    // The previous section needs no passage of its own if the next one repeats all that it says.
    boolean repeatsHeading = heading.isEmpty() || (path + " > ").startsWith(heading + " > ");
    boolean isShortPreamble = sections == 1 && pendingChars < MIN_CHARS;
    if (!repeatsHeading || !(pieces.isEmpty() || isShortPreamble)) {
      endPassage();
    }
    heading = path;
    headingLine = line;
  }

  /// The title of front matter has level 0, and is often also the first heading.
  private String pathFrom(int level) {
    boolean repeatsTitle = Objects.equals(headings.get(0), headings.get(1));
    return String.join(" > ", headings.tailMap(level == 0 && repeatsTitle ? 1 : level).values());
  }

  private void append(String line) {
    Gap gap;
    if (startsBlock) {
      gap = ATTACHED.matcher(line).lookingAt() ? Gap.BLOCK : Gap.PARAGRAPH;
    } else {
      gap = previous.isEmpty() || previous.endsWith(".") ? Gap.SENTENCE : Gap.LINE;
    }
    boolean isSpaced = syntax == Syntax.HTML ? startsBlock : startsBlock || previous.isEmpty();
    String breaks = isSpaced ? "\n\n" : "\n";
    for (Matcher words = WORDS.matcher(line); words.find(); gap = Gap.WORD, breaks = "") {
      pieces.add(new Piece(gap, lineNumber, lead, breaks + words.group()));
      pendingChars += pieces.getLast().text.length();
      startsBlock = false;
      // The last block stays, because it may turn out to be a heading.
      while (pendingChars > maxChars + MAX_HEADING_CHARS) {
        cut();
      }
    }
  }

  /// Completes the current passage, as at the end of the text.
  void endPassage() {
    while (!pieces.isEmpty()) {
      cut();
    }
    if (headingLine > 0) {
      ready.add(new Passage(page, headingLine, heading, heading));
      headingLine = 0;
    }
  }

  /// Makes a passage of the first pieces.
  private void cut() {
    Piece first = pieces.getFirst();
    boolean hasLead = !first.lead.isEmpty() && first.lead.length() < maxChars / 5;
    String start = heading + "\n" + (hasLead ? first.lead + "\n" : "");
    List<Piece> taken = pieces.subList(0, countToTake(maxChars - start.length()));
    String text = (start + join(taken)).strip();
    if (!text.isEmpty()) {
      ready.add(
          new Passage(
              page,
              headingLine > 0 ? Math.min(headingLine, first.line) : first.line,
              heading,
              text));
    }
    headingLine = 0;
    remove(taken);
  }

  /// Returns the number of pieces before the best gap within `roomChars`, or the last of equals.
  private int countToTake(int roomChars) {
    int best = 1;
    Gap bestGap = Gap.WORD;
    int chars = pieces.getFirst().text.length();
    for (int count = 1; chars <= roomChars; chars += pieces.get(count++).text.length()) {
      if (count == pieces.size()) {
        return count;
      }
      Gap gap = pieces.get(count).gap;
      if (chars < MIN_CHARS) {
        gap = Gap.WORD;
      } else if (gap == Gap.PARAGRAPH && pendingChars - chars < MIN_CHARS) {
        gap = Gap.BLOCK;
      }
      if (gap.compareTo(bestGap) >= 0) {
        best = count;
        bestGap = gap;
      }
    }
    return best;
  }

  private void remove(List<Piece> range) {
    pendingChars -= range.stream().mapToInt(piece -> piece.text.length()).sum();
    range.clear();
  }

  private static String join(List<Piece> range) {
    return range.stream().map(Piece::text).collect(Collectors.joining()).strip();
  }
}
