package io.elanus.engine.documents;

import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.apache.poi.hssf.usermodel.HSSFTextbox;
import org.apache.poi.hssf.usermodel.HSSFWorkbook;
import org.apache.poi.openxml4j.exceptions.OpenXML4JException;
import org.apache.poi.openxml4j.opc.OPCPackage;
import org.apache.poi.openxml4j.opc.PackageAccess;
import org.apache.poi.openxml4j.opc.PackagePart;
import org.apache.poi.openxml4j.opc.PackageRelationship;
import org.apache.poi.poifs.filesystem.FileMagic;
import org.apache.poi.poifs.filesystem.POIFSFileSystem;
import org.apache.poi.ss.usermodel.BuiltinFormats;
import org.apache.poi.ss.usermodel.Cell;
import org.apache.poi.ss.usermodel.CellType;
import org.apache.poi.ss.usermodel.FormulaError;
import org.apache.poi.ss.usermodel.Row;
import org.apache.poi.ss.usermodel.Sheet;
import org.apache.poi.ss.usermodel.SheetVisibility;
import org.apache.poi.ss.util.CellReference;
import org.apache.poi.xssf.eventusermodel.XSSFReader;
import org.apache.tika.exception.TikaException;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.utils.XMLReaderUtils;
import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/// Reads the visible sheets of an Excel file. Tika reports hidden sheets too, and only the
/// formatted text of a cell. POI's object model of `.xlsx` files would not fit the worker's heap.
///
/// Not thread-safe.
final class Workbooks extends DefaultHandler {
  private static final Pattern ESCAPE = Pattern.compile("_x00[01]\\p{XDigit}_");

  /// A sheet with the `id` of its relationship.
  private record SheetEntry(String name, String id, boolean isVisible) {}

  private final ExtractedText text;
  private final CellText numbers = new CellText();
  private final List<SheetEntry> sheets = new ArrayList<>();
  private final Map<Integer, String> formats = new HashMap<>();

  /// The id of the format of each style.
  private final List<Integer> styles = new ArrayList<>();

  private final StringBuilder value = new StringBuilder();
  private final List<String> strings = new ArrayList<>();
  private boolean countsFrom1904;
  private boolean isInStyles;
  private boolean isInValue;
  private boolean isPhonetic;
  private String cellType = "";
  private int style;
  private int row;
  private int column;

  /// The values of the row by their column. A formatted row has thousands of empty cells, which are
  /// omitted.
  private final Map<Integer, String> cells = new HashMap<>();

  private Workbooks(ExtractedText text) {
    this.text = text;
  }

  static boolean canRead(Path file) throws IOException {
    return file.toString().matches("(?is).*\\.xls[xm]?")
        && List.of(FileMagic.OLE2, FileMagic.OOXML).contains(FileMagic.valueOf(file.toFile()));
  }

  static void read(Path file, ExtractedText text) throws IOException, SAXException, TikaException {
    if (FileMagic.valueOf(file.toFile()) == FileMagic.OLE2) {
      new Workbooks(text).readXls(file);
      return;
    }
    try (OPCPackage archive = OPCPackage.open(file.toFile(), PackageAccess.READ)) {
      new Workbooks(text).readXlsx(archive);
    } catch (OpenXML4JException e) {
      throw new IOException(e);
    }
  }

  private void readXls(Path file) throws IOException {
    try (POIFSFileSystem container = new POIFSFileSystem(file.toFile(), /* readOnly= */ true);
        HSSFWorkbook book = new HSSFWorkbook(container, /* preserveNodes= */ false)) {
      countsFrom1904 = book.getInternalWorkbook().isUsing1904DateWindowing();
      for (Sheet sheet : book) {
        boolean isVisible =
            book.getSheetVisibility(book.getSheetIndex(sheet)) == SheetVisibility.VISIBLE;
        text.startSheet(isVisible ? sheet.getSheetName() : "");
        if (isVisible) {
          readXls(sheet);
        }
      }
    }
  }

  private void readXls(Sheet sheet) {
    for (Row each : sheet) {
      startRow(each.getRowNum() + 1);
      each.forEach(cell -> addCell(cell.getColumnIndex(), textOf(cell)));
      text.addRow(cells);
    }
    for (Object shape : Objects.requireNonNullElse(sheet.getDrawingPatriarch(), List.of())) {
      // Comments are text boxes too.
      if (shape instanceof HSSFTextbox box && box.getString() != null) {
        text.append(box.getString().getString() + "\n");
      }
    }
  }

  private String textOf(Cell cell) {
    CellType type = cell.getCellType();
    return switch (type == CellType.FORMULA ? cell.getCachedFormulaResultType() : type) {
      case NUMERIC ->
          numbers.of(
              BigDecimal.valueOf(cell.getNumericCellValue()).toPlainString(),
              cell.getCellStyle().getDataFormat(),
              cell.getCellStyle().getDataFormatString(),
              countsFrom1904);
      case BOOLEAN -> cell.getBooleanCellValue() ? "TRUE" : "FALSE";
      case ERROR -> FormulaError.forInt(cell.getErrorCellValue()).getString();
      default -> cell.getStringCellValue();
    };
  }

  private void readXlsx(OPCPackage archive)
      throws IOException, OpenXML4JException, SAXException, TikaException {
    XSSFReader book = new XSSFReader(archive, /* allowStrictOoxmlFiles= */ true);
    parse(book.getWorkbookData());
    for (PackagePart part :
        archive.getPartsByName(Pattern.compile("(?i).*/(styles|sharedStrings)\\d*\\.xml"))) {
      parse(part.getInputStream());
    }
    for (SheetEntry sheet : List.copyOf(sheets)) {
      text.startSheet(sheet.isVisible ? sheet.name : "");
      if (sheet.isVisible) {
        PackagePart part = book.getSheetPart(sheet.id);
        parse(part.getInputStream());
        for (PackageRelationship link : part.getRelationships()) {
          if (link.getRelationshipType().matches(".*/(comments|drawing)")) {
            parse(part.getRelatedPart(link).getInputStream());
          }
        }
      }
    }
  }

  private void parse(InputStream part) throws IOException, SAXException, TikaException {
    try (part) {
      XMLReaderUtils.parseSAX(part, this, new ParseContext());
    }
  }

  /// Handles all parts of an `.xlsx` file, whose elements have distinct names.
  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes) {
    Map<String, String> given = new HashMap<>();
    for (int i = 0; i < attributes.getLength(); i++) {
      given.put(attributes.getLocalName(i), attributes.getValue(i));
    }
    int formatId = Integer.parseInt(given.getOrDefault("numFmtId", "0"));
    String place = given.get("r");
    switch (name) {
      case "workbookPr" -> countsFrom1904 |= given.getOrDefault("date1904", "").matches("1|true");
      case "sheet" ->
          sheets.add(
              new SheetEntry(
                  given.getOrDefault("name", ""),
                  given.getOrDefault("id", ""),
                  given.getOrDefault("state", "visible").equals("visible")));
      case "numFmt" -> formats.putIfAbsent(formatId, given.getOrDefault("formatCode", "General"));
      case "cellXfs" -> isInStyles = true;
      case "xf" -> styles.addAll(isInStyles ? List.of(formatId) : List.of());
      case "sheetData" -> row = 0;
      case "row" -> startRow(place == null ? row + 1 : Integer.parseInt(place));
      case "c" -> {
        cellType = given.getOrDefault("t", "n");
        style = Integer.parseInt(given.getOrDefault("s", "0"));
        column = place == null ? column : new CellReference(place).getCol();
      }
      case "rPh" -> isPhonetic = true;
      default -> {}
    }
    isInValue = !isPhonetic && (name.equals("v") || name.equals("t"));
  }

  @Override
  public void characters(char[] characters, int start, int length) {
    if (isInValue) {
      ExtractedText.checkLength((long) value.length() + length);
      value.append(characters, start, length);
    }
  }

  @Override
  public void endElement(String uri, String name, String qualifiedName) {
    isInValue = false;
    switch (name) {
      case "si" -> strings.add(takeValue());
      case "c" -> addCell(column, value.isEmpty() ? "" : textOfCell(takeValue()));
      case "comment", "p" -> text.append(takeValue() + "\n");
      // A drawing has such an element too, which only makes an empty row.
      case "row" -> text.addRow(cells);
      case "cellXfs" -> isInStyles = false;
      case "rPh" -> isPhonetic = false;
      default -> {}
    }
  }

  /// The format writes a control character as an escape such as `_x000D_`.
  private String takeValue() {
    String taken = ESCAPE.matcher(value).replaceAll(" ");
    value.setLength(0);
    return taken;
  }

  private String textOfCell(String content) {
    int formatId = style < styles.size() ? styles.get(style) : 0;
    String format = formats.getOrDefault(formatId, BuiltinFormats.getBuiltinFormat(formatId));
    return switch (cellType) {
      case "n" -> numbers.of(content.strip(), formatId, format, countsFrom1904);
      case "s" -> strings.get(Integer.parseInt(content.strip()));
      case "b" -> content.matches("1|true") ? "TRUE" : "FALSE";
      default -> content;
    };
  }

  private void startRow(int number) {
    if (number > row + 1) {
      text.addRow(Map.of());
    }
    row = number;
    column = 0;
    cells.clear();
  }

  private void addCell(int index, String content) {
    if (!content.isEmpty()) {
      cells.put(index, content);
    }
    column = index + 1;
  }
}
