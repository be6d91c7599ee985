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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Splits a document at its headings, and a long section where that separates the least. The first
/// line of a passage names the headings above it, as in `Indexes > Memory`, because a paragraph
/// rarely repeats its subject.
///
/// Not thread-safe.
public final class Sections {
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
    HTML,
    /// The text of a PDF or Office file, in which only a [#MARK] has a meaning.
    EXTRACTED
  }

  /// The mark of `ExtractedText` and `HtmlText`, with the level of a heading or 0, `r` for a row of
  /// a sheet, or `s` for other spellings of the words of its line.
  static final Pattern MARK = Pattern.compile("\u001f([\\drs])\u001f");

  private static final String SPELLINGS = "\u001fs\u001f";
  private static final String ROW = "\u001fr\u001f";

  /// About 250 tokens of English, for the input of a small embedding model.
  private static final int MAX_CHARS = 1000;

  /// A shorter part of a section says too little on its own.
  private static final int MIN_CHARS = 150;

  private static final int MAX_HEADING_CHARS = 200;

  /// Further headings are ordinary text, so that one file cannot make millions of rows.
  private static final int MAX_SECTIONS = 50_000;

  /// The room that a header must leave: a piece of 100 code points, and its line breaks.
  private static final int MIN_ROOM_CHARS = 210;

  /// Further values lack the names of their columns, which multiply the size of a file.
  private static final int MAX_LABELED_CHARS = 32_000_000;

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
    PARAGRAPH,
    /// The start of a row of a sheet, whose cells only match the header if it stays whole.
    ROW
  }

  /// A line or a part of one, with the line breaks before it.
  ///
  /// @param lead the header of its table or the fence of its code, which a cut before it repeats
  /// @param spellings empty, or a line that is added to the end of its passage
  private record Piece(Gap gap, long line, String lead, String text, String spellings) {
    int chars() {
      return text.length() + spellings.length();
    }
  }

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
  private Sheet sheet = new Sheet();
  private boolean followsData;
  private int labeledChars;

  Sections(Syntax syntax) {
    this.syntax = syntax;
  }

  /// Splits the text of a table like a plain document.
  static List<String> split(String text) {
    Sections sections = new Sections(Syntax.PLAIN);
    text.lines().forEach(sections::add);
    sections.endPassage();
    return Stream.generate(sections::poll).takeWhile(Objects::nonNull).map(Passage::text).toList();
  }

  /// Returns whether `text` is longer than a passage.
  public static boolean isLong(String text) {
    return text.length() > maxCharsOf(text);
  }

  /// An ideograph is a token of its own, and a model reads at most 512.
  private static int maxCharsOf(String text) {
    return text.codePoints().anyMatch(Character::isIdeographic) ? MAX_CHARS / 2 : MAX_CHARS;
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
    sheet = new Sheet();
    followsData = false;
    lead = "";
  }

  void add(String rawLine) {
    lineNumber++;
    int limit = Math.min(maxChars, maxCharsOf(rawLine));
    // The header of the pending rows may not fit the lower limit.
    while (syntax == Syntax.EXTRACTED && limit < maxChars && !lead.isEmpty() && !pieces.isEmpty()) {
      cut();
    }
    maxChars = limit;
    String line = rawLine.stripTrailing();
    if (syntax == Syntax.HTML) {
      addMarked(rawLine);
    } else if (syntax == Syntax.EXTRACTED) {
      addExtracted(rawLine);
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
      markedLevel = Character.digit(mark.group(1).charAt(0), 10);
      startsBlock = true;
    }
    append(line.substring(from).strip());
  }

  private void addExtracted(String line) {
    if (line.startsWith(ROW)) {
      sheet.add(lineNumber, line.substring(ROW.length())).forEach(this::addRow);
      return;
    }
    sheet.flush().forEach(this::addRow);
    lead = roomBelow(lead) < MIN_ROOM_CHARS ? "" : lead;
    Matcher mark = MARK.matcher(line);
    if (mark.lookingAt() && !line.startsWith(SPELLINGS)) {
      addHeading(Integer.parseInt(mark.group(1)), line.substring(mark.end()).strip());
    } else if (line.isBlank()) {
      startsBlock = true;
    } else {
      String[] parts = line.split(SPELLINGS, 2);
      append(parts[0].stripTrailing(), parts.length > 1 ? "\n(" + parts[1] + ")" : "");
    }
  }

  /// A heading without a usable title, as on an untitled slide, still ends the previous section.
  private void addHeading(int level, String title) {
    boolean isUsable = !title.isEmpty() && title.length() <= MAX_HEADING_CHARS;
    if (!isUsable && !headings.tailMap(level).isEmpty()) {
      endPassage();
      headings.tailMap(level).clear();
      heading = path();
    }
    startsBlock = true;
    append(title);
    if (isUsable) {
      startSection(level);
    }
  }

  /// Repeats the header in each passage. If that leaves no room for the row, each value gets a line
  /// with the name of its column. If it leaves none at all, the first value is repeated instead.
  private void addRow(Sheet.Row row) {
    // The rows of the next table must not follow the header of the previous one.
    while (!row.isData() && followsData && !pieces.isEmpty()) {
      cut();
    }
    followsData = row.isData();
    String header = row.header();
    String text = row.text();
    boolean repeatsHeader = roomBelow(header) >= MIN_ROOM_CHARS;
    lead = (repeatsHeader && row.isData()) ? header : "";
    if (!row.isData()
        || (repeatsHeader && text.length() <= roomBelow(header))
        || labeledChars > MAX_LABELED_CHARS) {
      append(row.isData() ? Gap.ROW : Gap.LINE, row.line(), "\n", text, "");
    } else {
      List<String> values = row.labeledValues();
      for (int i = 0; i < values.size(); i++) {
        append(i == 0 ? Gap.ROW : Gap.LINE, row.line(), "\n", values.get(i), "");
        lead = repeatsHeader ? header : Sheet.shorten(values.getFirst());
        labeledChars += values.get(i).length();
      }
    }
    lead = (repeatsHeader && row.isData()) ? header : "";
  }

  private int roomBelow(String header) {
    return maxChars - (heading + "\n" + header + "\n\n").length();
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
    String path = path();
    // The previous section needs no passage of its own if the next one repeats all that it says.
    boolean repeatsHeading = heading.isEmpty() || (path + " > ").startsWith(heading + " > ");
    boolean isShortPreamble = sections == 1 && pendingChars < MIN_CHARS;
    if (!repeatsHeading || !(pieces.isEmpty() || isShortPreamble)) {
      endPassage();
    }
    heading = path;
    headingLine = line;
  }

  /// Returns the innermost headings that fit.
  private String path() {
    String path = pathFrom(0);
    for (int outermost = 1; path.length() > MAX_HEADING_CHARS; outermost++) {
      path = pathFrom(outermost);
    }
    return path;
  }

  /// The title of front matter has level 0, and is often also the first heading.
  private String pathFrom(int level) {
    boolean repeatsTitle = Objects.equals(headings.get(0), headings.get(1));
    return String.join(" > ", headings.tailMap(level == 0 && repeatsTitle ? 1 : level).values());
  }

  private void append(String line) {
    append(line, /* spellings= */ "");
  }

  private void append(String line, String spellings) {
    Gap gap;
    if (startsBlock) {
      gap = ATTACHED.matcher(line).lookingAt() ? Gap.BLOCK : Gap.PARAGRAPH;
    } else {
      gap = previous.isEmpty() || previous.endsWith(".") ? Gap.SENTENCE : Gap.LINE;
    }
    boolean isSpaced = syntax == Syntax.HTML ? startsBlock : startsBlock || previous.isEmpty();
    append(gap, lineNumber, isSpaced ? "\n\n" : "\n", line, spellings);
  }

  private void append(Gap gap, long number, String breaks, String line, String spellings) {
    for (Matcher words = WORDS.matcher(line); words.find(); gap = Gap.WORD, breaks = "") {
      boolean isLast = words.end() == line.length();
      pieces.add(new Piece(gap, number, lead, breaks + words.group(), isLast ? spellings : ""));
      pendingChars += pieces.getLast().chars();
      startsBlock = false;
      // The last block stays, because it may turn out to be a heading.
      while (pendingChars > maxChars + MAX_HEADING_CHARS) {
        cut();
      }
    }
  }

  /// Completes the current passage, as at the end of the text.
  void endPassage() {
    sheet.flush().forEach(this::addRow);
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
    boolean hasLead =
        !first.lead.isEmpty() && (syntax == Syntax.EXTRACTED || first.lead.length() < maxChars / 5);
    String start = heading + "\n" + (hasLead ? first.lead + "\n" : "");
    List<Piece> taken = pieces.subList(0, countToTake(maxChars - start.length()));
    String spellings = taken.stream().map(Piece::spellings).collect(Collectors.joining());
    String text = (start + join(taken) + spellings).strip();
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
    int chars = pieces.getFirst().chars();
    for (int count = 1; chars <= roomChars; chars += pieces.get(count++).chars()) {
      if (count == pieces.size()) {
        return count;
      }
      Gap gap = pieces.get(count).gap;
      if (chars < MIN_CHARS && gap != Gap.ROW) {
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
    pendingChars -= range.stream().mapToInt(Piece::chars).sum();
    range.clear();
  }

  private static String join(List<Piece> range) {
    return range.stream().map(Piece::text).collect(Collectors.joining()).strip();
  }
}
