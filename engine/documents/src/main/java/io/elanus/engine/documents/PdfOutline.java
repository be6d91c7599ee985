package io.elanus.engine.documents;

import java.awt.geom.Rectangle2D;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.pdfbox.cos.COSDictionary;
import org.apache.pdfbox.pdmodel.PDDocument;
import org.apache.pdfbox.pdmodel.PDPage;
import org.apache.pdfbox.pdmodel.common.PDRectangle;
import org.apache.pdfbox.pdmodel.interactive.action.PDActionGoTo;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.destination.PDDestination;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.destination.PDNamedDestination;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.destination.PDPageDestination;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.destination.PDPageFitWidthDestination;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.destination.PDPageXYZDestination;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.outline.PDOutlineItem;
import org.apache.pdfbox.pdmodel.interactive.documentnavigation.outline.PDOutlineNode;
import org.apache.pdfbox.text.PDFTextStripperByArea;
import org.jspecify.annotations.Nullable;

/// Turns the bookmarks of a PDF file into headings. Each replaces the lines of its page that print
/// its title, or else is inserted at the position that it points to.
final class PdfOutline {
  private static final int MAX_BOOKMARKS = 20_000;
  private static final int MAX_TITLE_CHARS = 200;
  private static final int MAX_TITLE_LINES = 3;

  /// A position costs another pass over its page.
  private static final int MAX_POSITIONS = 300;

  /// Bounds the search for titles on a page with very many lines and bookmarks.
  private static final int MAX_COMPARED_LINES = 2_000_000;

  /// Such as `1.2`, `A.1`, `IV.` or `Chapter 3:`, which often only the page or the bookmark has.
  private static final Pattern NUMBER =
      Pattern.compile(
          "(?:\\p{L}{1,12} ?(?=\\d))?(?:\\d+|[IVX]+|[A-Z])(?:\\.\\d+){0,9}[.:)]? ?[章节節]? ");

  /// A bookmark with the index of its `page`.
  ///
  /// @param top the distance of its position from the bottom of the page in points, or -1
  private record Bookmark(int level, String title, int page, int top) {}

  /// The lines from `start` to before `end`, and the heading that replaces them.
  private record Match(int start, int end, String title) {}

  private final PDDocument document;
  private final List<Bookmark> bookmarks = new ArrayList<>();
  private final Set<COSDictionary> visited = new HashSet<>();
  private final Map<COSDictionary, Integer> pageIndexes = new HashMap<>();
  private final Set<Line> unprinted = new HashSet<>();
  private int positions;
  private int comparedLines;

  private PdfOutline(PDDocument document) {
    this.document = document;
  }

  /// Leaves `pages` as they are if they have no text, or at least as many headings from tags.
  static void addHeadings(PDDocument document, List<List<Line>> pages) throws IOException {
    List<Line> lines = pages.stream().flatMap(List::stream).toList();
    long tagged = lines.stream().filter(line -> line.kind > Line.TEXT).count();
    PdfOutline outline = new PdfOutline(document);
    document
        .getPages()
        .forEach(page -> outline.pageIndexes.put(page.getCOSObject(), outline.pageIndexes.size()));
    outline.collect(document.getDocumentCatalog().getDocumentOutline(), /* level= */ 1);
    if (outline.bookmarks.size() > tagged
        && lines.stream().anyMatch(line -> !line.text.isEmpty())) {
      outline.place(pages);
    }
  }

  private void collect(@Nullable PDOutlineNode parent, int level) {
    PDOutlineItem item = (parent == null || level > Line.MAX_LEVEL) ? null : parent.getFirstChild();
    while (item != null && visited.size() < MAX_BOOKMARKS && visited.add(item.getCOSObject())) {
      String title = item.getTitle() == null ? "" : Line.onOneLine(item.getTitle());
      PDPageDestination target = destinationOf(item);
      int first = bookmarks.size();
      collect(item, level + 1);
      int page = -1;
      if (target != null) {
        PDPage named = target.getPage();
        page =
            named == null
                ? target.getPageNumber()
                : pageIndexes.getOrDefault(named.getCOSObject(), -1);
      } else if (first < bookmarks.size()) {
        // A bookmark that only groups others starts with the first of them.
        page = bookmarks.get(first).page;
      }
      if (page >= 0 && !title.isEmpty() && title.length() <= MAX_TITLE_CHARS) {
        bookmarks.add(first, new Bookmark(level, title, page, topOf(target)));
      }
      item = item.getNextSibling();
    }
  }

  private @Nullable PDPageDestination destinationOf(PDOutlineItem item) {
    try {
      PDDestination target =
          item.getAction() instanceof PDActionGoTo jump
              ? jump.getDestination()
              : item.getDestination();
      if (target instanceof PDNamedDestination name) {
        return document.getDocumentCatalog().findNamedDestinationPage(name);
      }
      return target instanceof PDPageDestination page ? page : null;
    } catch (IOException | RuntimeException | StackOverflowError e) {
      // A damaged bookmark, or a cycle among the names, must not cost the text.
      return null;
    }
  }

  private static int topOf(@Nullable PDPageDestination target) {
    return switch (target) {
      case PDPageXYZDestination point -> point.getTop();
      case PDPageFitWidthDestination edge -> edge.getTop();
      case null, default -> -1;
    };
  }

  private void place(List<List<Line>> pages) throws IOException {
    // For each page, the index of the line after its last heading.
    int[] starts = new int[pages.size()];
    for (Bookmark bookmark : bookmarks) {
      if (bookmark.page >= Math.min(pages.size(), pageIndexes.size())) {
        continue;
      }
      List<Line> page = pages.get(bookmark.page);
      int from = starts[bookmark.page];
      List<Match> matches = matches(bookmark.title, page, from);
      int position = matches.size() == 1 ? from : Math.max(from, lineAt(bookmark, page));
      Match match =
          matches.stream()
              .min(Comparator.comparingInt(each -> Math.abs(each.start - position)))
              .orElse(new Match(position, position, bookmark.title));
      page.subList(match.start, match.end).clear();
      // A running header would otherwise be a passage of the previous section.
      boolean isAtTop =
          page.subList(0, match.start).stream()
              .allMatch(line -> line.isMarginal || line.text.isEmpty());
      Line heading = new Line(bookmark.level, match.title);
      page.add(isAtTop ? 0 : match.start, heading);
      if (match.start == match.end) {
        unprinted.add(heading);
      }
      starts[bookmark.page] = match.start + 1;
    }
  }

  private List<Match> matches(String title, List<Line> page, int from) {
    String bare = title.substring(numberOf(title).length());
    List<String> keys = List.of(Line.keyOf(title), Line.keyOf(bare));
    List<Match> matches = new ArrayList<>();
    for (int start = from; start < page.size() && comparedLines++ < MAX_COMPARED_LINES; start++) {
      String first = page.get(start).text.strip();
      if (first.isEmpty()
          || page.get(start).text.length() > 2 * MAX_TITLE_CHARS
          || !startsLike(title, first)) {
        continue;
      }
      String number = numberOf(first);
      String numberKey = Line.keyOf(number);
      String key = "";
      for (int end = start; end < Math.min(page.size(), start + 2 * MAX_TITLE_LINES - 1); end++) {
        String text = page.get(end).text;
        key = key.concat(text.length() > 2 * MAX_TITLE_CHARS ? "?" : Line.keyOf(text));
        String rest = key.substring(numberKey.length());
        if (!key.isEmpty() && (keys.contains(key) || keys.contains(rest))) {
          boolean addsNumber = rest.equals(keys.getFirst());
          matches.add(new Match(start, end + 1, addsNumber ? number + title : title));
          break;
        } else if (!keys.getFirst().contains(rest)) {
          break;
        }
      }
    }
    return matches;
  }

  /// Keys ignore punctuation, case and numbers. But neither `# reboot`, nor the end of a sentence
  /// in `reboot.`, nor `Table 4 Reboot` is the title `1 Reboot`, which would replace that line.
  private static boolean startsLike(String title, String line) {
    String titleNumber = numberOf(title);
    String lineNumber = numberOf(line);
    String titleDigits = titleNumber.replaceAll("\\D", "");
    String lineDigits = lineNumber.replaceAll("\\D", "");
    return (Character.isLetterOrDigit(line.charAt(0))
            || !Character.isLetterOrDigit(title.charAt(0)))
        && (Character.isLowerCase(title.charAt(titleNumber.length()))
            || !Character.isLowerCase(line.charAt(lineNumber.length())))
        && (titleDigits.isEmpty() || lineDigits.isEmpty() || titleDigits.equals(lineDigits));
  }

  private static String numberOf(String text) {
    Matcher number = NUMBER.matcher(text);
    return number.lookingAt() ? number.group() : "";
  }

  /// Returns the index of the first line below the position of `bookmark`, or 0 if it has none.
  private int lineAt(Bookmark bookmark, List<Line> lines) throws IOException {
    if (bookmark.top <= 0 || ++positions > MAX_POSITIONS) {
      return 0;
    }
    PDPage page = document.getPage(bookmark.page);
    PDRectangle box = page.getCropBox();
    // Some bookmarks point at the baseline of their title.
    float height = box.getUpperRightY() - bookmark.top - 2;
    PDFTextStripperByArea area = new PDFTextStripperByArea();
    area.addRegion("above", new Rectangle2D.Float(0, 0, box.getWidth(), height));
    try {
      area.extractRegions(page);
    } catch (IOException | RuntimeException e) {
      // Tika recovers the text of a damaged page.
      return 0;
    }
    int charsAbove = Line.keyOf(area.getTextForRegion("above")).length();
    int index = 0;
    for (; index < lines.size(); index++) {
      Line line = lines.get(index);
      int chars = unprinted.contains(line) ? 0 : Line.keyOf(line.text).length();
      if (chars > 2 * charsAbove) {
        break;
      }
      charsAbove -= chars;
    }
    return index;
  }
}
