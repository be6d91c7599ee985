package io.elanus.engine.documents;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.apache.poi.poifs.filesystem.FileMagic;
import org.apache.tika.exception.TikaException;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.utils.XMLReaderUtils;
import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/// Reads the visible sheets of an `.ods` file or the slides of an `.odp` file. Tika's events have
/// neither their bounds nor their names, and omit the cells that a merged one covers.
final class OpenDocumentPages extends DefaultHandler {
  private static final String NAMESPACE = "urn:oasis:names:tc:opendocument:xmlns:";
  private static final String TABLE = NAMESPACE + "table:1.0";
  private static final String TEXT = NAMESPACE + "text:1.0";
  private static final String DRAWING = NAMESPACE + "drawing:1.0";
  private static final String OFFICE = NAMESPACE + "office:1.0";
  private static final int MAX_COLUMNS = 16_384;

  private final ExtractedText text;
  private final StringBuilder content = new StringBuilder();
  private final Set<String> hiddenStyles = new HashSet<>();
  private String style = "";
  private UnaryOperator<String> cellText = shown -> shown;
  private boolean isHidden;
  private boolean isWorkbook;
  private boolean isInRow;
  private boolean isTitle;
  private int tables;
  private int paragraphs;
  private int rowRepeats;
  private int cellRepeats;
  private int column;

  /// The values of the row by their column. It ends with thousands of empty cells, which are
  /// omitted.
  private final Map<Integer, String> cells = new HashMap<>();

  private OpenDocumentPages(ExtractedText text) {
    this.text = text;
  }

  static boolean canRead(Path file) throws IOException {
    return file.toString().matches("(?is).*\\.od[sp]")
        && FileMagic.valueOf(file.toFile()) == FileMagic.OOXML;
  }

  static void read(Path file, ExtractedText text) throws IOException, SAXException, TikaException {
    try (ZipFile archive = new ZipFile(file.toFile())) {
      ZipEntry entry = archive.getEntry("content.xml");
      if (entry == null) {
        throw new IOException("it has no content.xml");
      }
      try (InputStream in = archive.getInputStream(entry)) {
        XMLReaderUtils.parseSAX(in, new OpenDocumentPages(text), new ParseContext());
      }
    }
  }

  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes) {
    isWorkbook |= name.equals("spreadsheet");
    if (name.equals("style")) {
      style = String.valueOf(attributes.getValue(uri, "name"));
    } else if (name.equals("table-properties")
        && "false".equals(attributes.getValue(TABLE, "display"))) {
      hiddenStyles.add(style);
    } else if (uri.equals(TEXT)) {
      paragraphs += name.matches("[ph]") ? 1 : 0;
      content.append(name.matches("s|tab") ? " " : name.equals("line-break") ? "\n" : "");
    } else if (uri.equals(DRAWING) && name.equals("page")) {
      text.startPage();
      Slides.setTitle(text.pages().getLast(), "");
    } else if (uri.equals(DRAWING) && name.equals("frame") && !isWorkbook) {
      isTitle = "title".equals(attributes.getValue(NAMESPACE + "presentation:1.0", "class"));
    } else if (uri.equals(TABLE) && name.equals("table") && ++tables == 1 && isWorkbook) {
      isHidden = hiddenStyles.contains(attributes.getValue(TABLE, "style-name"));
      text.startSheet(
          isHidden ? "" : Objects.requireNonNullElse(attributes.getValue(TABLE, "name"), ""));
    } else if (isOfSheet(uri) && name.equals("table-row")) {
      isInRow = true;
      rowRepeats = repeats(attributes, "rows");
    } else if (isOfSheet(uri) && name.endsWith("table-cell")) {
      cellRepeats = Math.min(MAX_COLUMNS, repeats(attributes, "columns"));
      String date = attributes.getValue(OFFICE, "date-value");
      String number = attributes.getValue(OFFICE, "value");
      boolean isPercent = "percentage".equals(attributes.getValue(OFFICE, "value-type"));
      cellText =
          shown ->
              number == null
                  ? Objects.requireNonNullElse(date, shown)
                  : CellText.exact(number, shown.strip(), isPercent);
    }
  }

  @Override
  public void endElement(String uri, String name, String qualifiedName) {
    if (uri.equals(TEXT) && name.matches("[ph]")) {
      paragraphs--;
      content.append('\n');
      if (!isInRow && !isTitle) {
        text.append(takeContent());
      }
    } else if (isTitle && name.equals("frame")) {
      isTitle = false;
      text.startLine(1);
      text.append(takeContent());
      text.startLine(Line.TEXT);
      // The title replaces the empty heading, wherever its frame is among those of the slide.
      List<Line> slide = text.pages().getLast();
      if (slide.size() > 1 && slide.getFirst().text.isEmpty() && slide.getLast().kind == 1) {
        slide.set(0, slide.removeLast());
      }
    } else if (uri.equals(TABLE) && name.equals("table")) {
      tables--;
    } else if (isOfSheet(uri) && name.equals("table-row")) {
      endRow();
    } else if (isOfSheet(uri) && name.endsWith("table-cell")) {
      String shown = takeContent();
      endCell(isHidden ? "" : Line.onOneLine(cellText.apply(shown)));
    }
  }

  @Override
  public void characters(char[] characters, int start, int length) {
    if (paragraphs > 0 && !isHidden) {
      ExtractedText.checkLength((long) content.length() + length);
      content.append(characters, start, length);
    }
  }

  private boolean isOfSheet(String uri) {
    return isWorkbook && tables == 1 && uri.equals(TABLE);
  }

  private static int repeats(Attributes attributes, String what) {
    String count = attributes.getValue(TABLE, "number-" + what + "-repeated");
    return count == null ? 1 : Math.max(1, Integer.parseInt(count));
  }

  private String takeContent() {
    String taken = content.toString();
    content.setLength(0);
    return taken;
  }

  private void endCell(String value) {
    for (int i = 0; i < cellRepeats && !value.isEmpty(); i++) {
      if (column + i >= MAX_COLUMNS) {
        throw new IllegalStateException("it has more than " + MAX_COLUMNS + " columns");
      }
      cells.put(column + i, value);
    }
    column = Math.min(MAX_COLUMNS, column + cellRepeats);
  }

  private void endRow() {
    for (int i = 0; i < (cells.isEmpty() ? 1 : rowRepeats); i++) {
      text.addRow(cells);
    }
    cells.clear();
    column = 0;
    isInRow = false;
  }
}
