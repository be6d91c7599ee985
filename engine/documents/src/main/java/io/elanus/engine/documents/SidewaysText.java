package io.elanus.engine.documents;

import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import org.apache.pdfbox.pdmodel.PDDocument;
import org.apache.pdfbox.text.PDFTextStripper;
import org.apache.pdfbox.text.TextPosition;

/// Restores the text that a PDF file prints at a right angle, such as a wide table or the label of
/// an axis, which Tika returns as fragments of its lines. Tika's own detection of angles would
/// ignore the tags of every file, and reorder the slightly tilted lines of a scan.
final class SidewaysText {
  /// Only a page with such a line is worth another pass.
  private static final Pattern FRAGMENT = Pattern.compile("\\s*\\p{L}\\S?\\s*");

  private static final Pattern SPACE = Pattern.compile("\\s+");

  private SidewaysText() {}

  static void restore(PDDocument document, List<List<Line>> pages) {
    for (int i = 0; i < pages.size(); i++) {
      List<Line> page = pages.get(i);
      if (page.stream().noneMatch(line -> FRAGMENT.matcher(line.text).matches())) {
        continue;
      }
      try {
        ExtractedText.linesOf(read(document, i + 1)).stream()
            .filter(line -> !line.text.isBlank())
            .forEach(line -> join(line, page));
      } catch (IOException | RuntimeException _) {
        // Tika recovers some text from a damaged page, which then stays as it is.
      }
    }
  }

  /// Replaces the fragments that spell `line`. If they are out of order, they remain beside it.
  private static void join(Line line, List<Line> page) {
    String wanted = withoutSpaces(line.text);
    List<String> texts = page.stream().map(each -> withoutSpaces(each.text)).toList();
    for (int start = 0; start < texts.size(); start++) {
      int end = start;
      int length = 0;
      while (end < texts.size()
          && length < wanted.length()
          && page.get(end).kind == Line.TEXT
          && wanted.startsWith(texts.get(end), length)) {
        length += texts.get(end++).length();
      }
      if (length == wanted.length() && !texts.get(start).isEmpty() && end > start + 1) {
        page.subList(start, end).clear();
        page.add(start, line);
        return;
      }
    }
    if (texts.stream().noneMatch(text -> text.contains(wanted))) {
      page.add(line);
    }
  }

  private static String withoutSpaces(String text) {
    return SPACE.matcher(text).replaceAll("");
  }

  private static String read(PDDocument document, int pageNumber) throws IOException {
    PDFTextStripper stripper =
        new PDFTextStripper() {
          @Override
          protected void processTextPosition(TextPosition character) {
            if (Math.round(character.getDir() - character.getRotation()) % 180 != 0) {
              super.processTextPosition(character);
            }
          }
        };
    // PDFBox follows the direction of the text only when it sorts.
    stripper.setSortByPosition(true);
    stripper.setStartPage(pageNumber);
    stripper.setEndPage(pageNumber);
    return stripper.getText(document);
  }
}
