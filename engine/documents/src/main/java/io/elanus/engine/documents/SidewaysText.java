package io.elanus.engine.documents;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.text.Bidi;
import java.text.Normalizer;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.pdfbox.pdmodel.PDDocument;
import org.apache.pdfbox.text.PDFTextStripper;
import org.apache.pdfbox.text.TextPosition;

/// Restores the text that a PDF file prints at a right angle, such as a wide table or the label of
/// an axis, which Tika returns as fragments of its lines. Tika's own detection of angles would
/// ignore the tags of every file, and reorder the slightly tilted lines of a scan.
///
/// Not thread-safe.
final class SidewaysText {
  /// Only a page with such a line is worth another pass.
  private static final Pattern FRAGMENT = Pattern.compile("\\s*\\p{L}\\S?\\s*");

  // Distances between two characters of a line, in widths of a space: across it, and along it.
  private static final float MAX_SHIFT = 2;
  private static final float MAX_GAP = 4;
  private static final float MIN_WORD_GAP = 0.4f;

  /// In font sizes. Two spaces of a monospaced font are as wide as the distance between its lines.
  private static final float MIN_LINE_DISTANCE = 0.75f;

  private static final Pattern SPACE = Pattern.compile("\\s+");

  private final List<Line> page;

  /// The index of the line with the previous piece, which the next one usually follows.
  private int previous;

  private SidewaysText(List<Line> page) {
    this.page = page;
  }

  static void restore(PDDocument document, List<List<Line>> pages) {
    for (int i = 0; i < pages.size(); i++) {
      List<Line> page = pages.get(i);
      if (page.stream().noneMatch(line -> FRAGMENT.matcher(line.text).matches())) {
        continue;
      }
      try {
        ExtractedText.linesOf(read(document, i + 1)).stream()
            .map(line -> inReadingOrder(Line.onOneLine(line.text)))
            .filter(piece -> !piece.isEmpty())
            .forEach(new SidewaysText(page)::add);
      } catch (IOException | RuntimeException _) {
        // Tika recovers some text from a damaged page, which then stays as it is.
      }
    }
  }

  /// Replaces the fragments that spell `piece`, which begin and end with a line or a table cell. If
  /// they are out of order, they remain beside it.
  private void add(String piece) {
    String letters = withoutSpaces(piece);
    Pattern spelling =
        Pattern.compile(
            letters
                .codePoints()
                .mapToObj(c -> Pattern.quote(Character.toString(c)))
                .collect(joining("[ \n]*+", "(?<![^\n\t]) *+", " *+(?![^\n\t])")));
    // Each character can have a line of its own, followed by an empty one.
    int near = Math.min(page.size(), previous + 2 * (piece.length() + 2));
    if (!join(piece, spelling, previous, near)
        && !join(piece, spelling, 0, page.size())
        && page.stream().noneMatch(line -> withoutSpaces(line.text).contains(letters))) {
      page.add(new Line(Line.TEXT, piece));
    }
  }

  /// Returns whether the lines from `start` to before `end` have `piece` afterwards.
  private boolean join(String piece, Pattern spelling, int start, int end) {
    String text = page.subList(start, end).stream().map(line -> line.text).collect(joining("\n"));
    boolean isIntact = false;
    for (Matcher fragments = spelling.matcher(text); fragments.find(); ) {
      int first = start + countLineFeeds(text, fragments.start());
      List<Line> rest = page.subList(first + 1, start + countLineFeeds(text, fragments.end()) + 1);
      if (fragments.group().strip().equals(piece)) {
        isIntact = true;
      } else if (rest.stream().allMatch(line -> line.kind == Line.TEXT)) {
        String before =
            text.substring(text.lastIndexOf('\n', fragments.start() - 1) + 1, fragments.start());
        page.get(first).text = before + piece + text.substring(fragments.end()).split("\n", 2)[0];
        rest.clear();
        previous = first;
        return true;
      }
    }
    return isIntact;
  }

  private static int countLineFeeds(String text, int end) {
    return (int) text.chars().limit(end).filter(c -> c == '\n').count();
  }

  private static String withoutSpaces(String text) {
    return SPACE.matcher(text).replaceAll("");
  }

  /// Returns a line for each run of sideways characters, in the order in which they are drawn.
  private static String read(PDDocument document, int pageNumber) throws IOException {
    PDFTextStripper stripper =
        new PDFTextStripper() {
          @Override
          protected void processTextPosition(TextPosition character) {
            if (Math.round(character.getDir() - character.getRotation()) % 180 != 0) {
              super.processTextPosition(character);
            }
          }

          // PDFBox follows the direction of the text only when it sorts, which merges columns.
          @Override
          protected void writePage() throws IOException {
            for (List<TextPosition> characters : getCharactersByArticle()) {
              for (int i = 0; i < characters.size(); i++) {
                writeString(i == 0 ? "\n" : separator(characters.get(i - 1), characters.get(i)));
                // The letters of a ligature are in reading order, and its line is reversed later.
                writeString(characters.get(i).getVisuallyOrderedUnicode());
              }
            }
          }
        };
    stripper.setStartPage(pageNumber);
    stripper.setEndPage(pageNumber);
    return stripper.getText(document);
  }

  /// A PDF file draws Arabic and Hebrew from left to right, and with the shapes of their letters.
  private static String inReadingOrder(String drawn) {
    Bidi bidi = new Bidi(drawn, Bidi.DIRECTION_DEFAULT_LEFT_TO_RIGHT);
    if (bidi.isLeftToRight()) {
      return drawn;
    }
    byte[] levels = new byte[bidi.getRunCount()];
    String[] runs = new String[levels.length];
    for (int i = 0; i < runs.length; i++) {
      levels[i] = (byte) bidi.getRunLevel(i);
      StringBuilder run =
          new StringBuilder().append(drawn, bidi.getRunStart(i), bidi.getRunLimit(i));
      runs[i] =
          levels[i] % 2 == 0
              ? run.toString()
              : Normalizer.normalize(run.reverse(), Normalizer.Form.NFKC);
    }
    Bidi.reorderVisually(levels, 0, runs, 0, runs.length);
    return String.join("", runs);
  }

  private static String separator(TextPosition last, TextPosition next) {
    float space = Math.abs(last.getWidthOfSpace());
    float gap = next.getXDirAdj() - last.getXDirAdj() - last.getWidthDirAdj();
    float shift = next.getYDirAdj() - last.getYDirAdj();
    if (next.getDir() != last.getDir()
        || Math.abs(shift)
            > Math.min(MAX_SHIFT * space, MIN_LINE_DISTANCE * Math.abs(last.getYScale()))
        || Math.abs(gap) > MAX_GAP * space) {
      return "\n";
    }
    return gap > MIN_WORD_GAP * space ? " " : "";
  }
}
