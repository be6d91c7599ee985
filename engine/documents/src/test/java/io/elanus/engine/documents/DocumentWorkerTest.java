package io.elanus.engine.documents;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.apache.poi.hslf.usermodel.HSLFSlide;
import org.apache.poi.hslf.usermodel.HSLFSlideShow;
import org.apache.poi.hssf.record.DateWindow1904Record;
import org.apache.poi.hssf.usermodel.HSSFCell;
import org.apache.poi.hssf.usermodel.HSSFClientAnchor;
import org.apache.poi.hssf.usermodel.HSSFRichTextString;
import org.apache.poi.hssf.usermodel.HSSFSheet;
import org.apache.poi.hssf.usermodel.HSSFWorkbook;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.xml.sax.helpers.AttributesImpl;

/// `test_folders.py` covers more of PDF and of the XML formats of Microsoft Office.
final class DocumentWorkerTest {
  private static final String RELATIONSHIPS =
      "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
  private static final String UNKNOWN_TYPE = "application/octet-stream";

  /// The body of a `.docx` file that inserts a document between two paragraphs.
  private static final String REPORT =
      "<w:p><w:r><w:t>Report</w:t></w:r></w:p>"
          + "<w:altChunk xmlns:r='%s' r:id='a'/>".formatted(RELATIONSHIPS)
          + "<w:p><w:r><w:t>End</w:t></w:r></w:p>";

  @TempDir Path directory;

  /// Returns the lines that are not empty, with `@` for the character of a mark.
  private static List<String> linesOf(Path file) throws Exception {
    return DocumentWorker.extract(DocumentWorker.newParser(), file, "UTF-8")
        .replace(ExtractedText.MARK, '@')
        .lines()
        .filter(line -> !line.isEmpty())
        .toList();
  }

  private Path openDocument(String name, String body) throws IOException {
    Path file = directory.resolve(name);
    String content =
        """
        <document-content xmlns="urn:oasis:names:tc:opendocument:xmlns:office:1.0"
            xmlns:t="urn:oasis:names:tc:opendocument:xmlns:table:1.0"
            xmlns:x="urn:oasis:names:tc:opendocument:xmlns:text:1.0"
            xmlns:d="urn:oasis:names:tc:opendocument:xmlns:drawing:1.0"
            xmlns:p="urn:oasis:names:tc:opendocument:xmlns:presentation:1.0">
          <body>%s</body>
        </document-content>
        """
            .formatted(body);
    try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
      if (name.endsWith(".odt")) {
        out.putNextEntry(new ZipEntry("mimetype"));
        out.write("application/vnd.oasis.opendocument.text".getBytes(StandardCharsets.UTF_8));
      }
      out.putNextEntry(new ZipEntry("content.xml"));
      out.write(content.getBytes(StandardCharsets.UTF_8));
    }
    return file;
  }

  /// Each paragraph is its text, a colon and its properties.
  private Path docx(String styles, String... paragraphs) throws IOException {
    String body =
        String.join("\n", paragraphs)
            .replaceAll("(\\w+):(.*)", "<w:p><w:pPr>$2</w:pPr><w:r><w:t>$1</w:t></w:r></w:p>");
    return docxOf(styles, body);
  }

  private Path docxOf(String styles, String body) throws IOException {
    return docxOf(styles, body, UNKNOWN_TYPE, /* inserted= */ null);
  }

  private Path report(String declaredType, String inserted) throws IOException {
    return docxOf("", REPORT, declaredType, inserted);
  }

  private Path docxOf(String styles, String body, String declaredType, @Nullable String inserted)
      throws IOException {
    String schemas = "http://schemas.openxmlformats.org/";
    String root = "<w:%1$s xmlns:w='" + schemas + "wordprocessingml/2006/main'>%2$s</w:%1$s>";
    String link =
        """
        <Relationships xmlns="%1$spackage/2006/relationships">
          <Relationship Id="a" Type="%1$sofficeDocument/2006/relationships/%2$s" Target="%3$s"/>
        </Relationships>
        """;
    String types =
        """
        <Types xmlns="%spackage/2006/content-types">
          <Default Extension="xml" ContentType="application/xml"/>
          <Default Extension="dat" ContentType="%s"/>
          <Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
          <Override PartName="/word/document.xml"
              ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/>
        </Types>
        """
            .formatted(schemas, declaredType);
    Map<String, String> parts = new LinkedHashMap<>();
    parts.put("[Content_Types].xml", types);
    parts.put("_rels/.rels", link.formatted(schemas, "officeDocument", "word/document.xml"));
    parts.put("word/document.xml", root.formatted("document", "<w:body>" + body + "</w:body>"));
    if (!styles.isEmpty()) {
      parts.put("word/_rels/document.xml.rels", link.formatted(schemas, "styles", "styles.xml"));
      parts.put("word/styles.xml", root.formatted("styles", styles));
    } else if (inserted != null) {
      parts.put("word/_rels/document.xml.rels", link.formatted(schemas, "aFChunk", "chunk.dat"));
      parts.put("word/chunk.dat", inserted);
    }
    return zip("a.docx", parts);
  }

  /// Each character of a part is one byte.
  private Path zip(String name, Map<String, String> parts) throws IOException {
    Path file = directory.resolve(name);
    try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
      for (Map.Entry<String, String> part : parts.entrySet()) {
        out.putNextEntry(new ZipEntry(part.getKey()));
        out.write(part.getValue().getBytes(StandardCharsets.ISO_8859_1));
      }
    }
    return file;
  }

  @Test
  void headingsOfADocxFileAreTheParagraphsWithAnOutlineLevel() throws Exception {
    String styles =
        """
        <w:style w:styleId="a"><w:name w:val="heading 1"/></w:style>
        <w:style w:styleId="b"><w:name w:val="Chapter"/><w:basedOn w:val="a"/></w:style>
        <w:style w:styleId="c"><w:name w:val="&#220;berschrift 2"/><w:pPr><w:outlineLvl w:val="1"/></w:pPr></w:style>
        <w:style w:styleId="d"><w:name w:val="Heading Note"/><w:basedOn w:val="d"/></w:style>
        <w:style w:styleId="e"><w:basedOn w:val="a"/><w:pPr><w:outlineLvl w:val="9"/></w:pPr></w:style>
        """;
    Path file =
        docx(
            styles,
            "Based:<w:pStyle w:val='b'/>",
            "German:<w:pStyle w:val='c'/>",
            "Note:<w:pStyle w:val='d'/>",
            "Contents:<w:pStyle w:val='e'/>",
            "Direct:<w:outlineLvl w:val='2'/>",
            "Former:<w:pPrChange><w:pPr><w:outlineLvl w:val='0'/></w:pPr></w:pPrChange>");

    assertThat(linesOf(file))
        .containsExactly("@1@Based", "@2@German", "Note", "Contents", "@3@Direct", "Former");
    assertThat(linesOf(docx("", "Kites:<w:pStyle w:val='Heading1'/>", "Hover:")))
        .containsExactly("@1@Kites", "Hover");
  }

  @Test
  void textBoxesOfADocxFileAreNoPartOfTheirParagraph() throws Exception {
    String box =
        "<w:r><w:pict><w:txbxContent><w:p><w:r><w:t>Box</w:t></w:r></w:p></w:txbxContent></w:pict></w:r>";
    String content = box + "<w:r><w:t>Redstart</w:t></w:r></w:p>";
    String heading = "<w:p><w:pPr><w:outlineLvl w:val='0'/></w:pPr>";

    assertThat(linesOf(docxOf("", heading + content + "<w:p>" + content)))
        .containsExactly("Box", "@1@Redstart", "Box", "Redstart");
  }

  @Test
  void deletedTextBoxOfADocxFileIsOmitted() throws Exception {
    String box =
        "<w:r><w:pict><w:txbxContent><w:p><w:r><w:t>Box</w:t></w:r></w:p></w:txbxContent></w:pict></w:r>";
    String body = "<w:p><w:del>" + box + "</w:del><w:r><w:t>Kites</w:t></w:r></w:p>";

    assertThat(linesOf(docxOf("", body))).containsExactly("Kites");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "<details><summary>Red</summary>kites</details>",
        "<fieldset><legend>Red</legend>kites</fieldset>",
        "<button>Red</button><button>kites</button>",
        "<textarea>Red</textarea>kites",
        "<head><title/><script src='a.js'/><style/></head><body>Red kites</body>",
        "<h2/>Red kites",
        "<!--[if gte mso 9]><xml><w:WordDocument></w:WordDocument></xml><![endif]-->Red kites"
      })
  void htmlHasTheWordsThatABrowserShows(String html) throws Exception {
    List<String> file = linesOf(Files.writeString(directory.resolve("a.xhtml"), html));

    assertThat(String.join(" ", file).replaceAll(".*@[1-6]@@0@|@0@", "").strip())
        .isEqualTo("Red kites");
  }

  @Test
  void blocksOfAnEpubFileAreSeparate() throws Exception {
    Map<String, String> parts = new LinkedHashMap<>();
    parts.put("mimetype", "application/epub+zip");
    parts.put("META-INF/container.xml", "<container><rootfile full-path='a.opf'/></container>");
    parts.put(
        "a.opf",
        """
        <package><manifest><item id="a" href="a.xhtml" media-type="application/xhtml+xml"/></manifest>
        <spine><itemref idref="a"/></spine></package>
        """);
    parts.put(
        "a.xhtml",
        """
        <html xmlns="http://www.w3.org/1999/xhtml"><body>\
        <section><p>Kites</p></section><p>Owls</p>\
        Wrens<div>Jays</div></body></html>
        """);

    assertThat(linesOf(zip("a.epub", parts))).containsExactly("Kites", "Owls", "Wrens", "Jays");
  }

  @Test
  void textBoxesOfAnXlsFileFollowItsCells() throws Exception {
    Path file = directory.resolve("a.xls");
    try (HSSFWorkbook book = new HSSFWorkbook()) {
      HSSFSheet sheet = book.createSheet("Birds");
      sheet.createRow(0).createCell(0).setCellValue("&Kite");
      sheet
          .createDrawingPatriarch()
          .createTextbox(new HSSFClientAnchor())
          .setString(new HSSFRichTextString("AT&T trails the S&P 500"));
      book.write(file.toFile());
    }

    assertThat(linesOf(file))
        .containsExactly("\f", "@1@Birds", "@r@&Kite", "AT&T trails the S&P 500");
  }

  @Test
  void aFootnoteIsNoPartOfAHeading() {
    ExtractedText text = new ExtractedText();
    AttributesImpl footnote = new AttributesImpl();
    footnote.addAttribute("", "class", "class", "CDATA", "footnote");
    text.startLine(1);
    text.append("Red kites");
    text.startElement("", "div", "div", footnote);
    text.append("See Smith.\n");
    text.endElement("", "div", "div");

    assertThat(text.finish()).isEqualTo("\u001f1\u001fRed kites\nSee Smith.\n");
  }

  @Test
  void notesOfAnOdtFileAreSeparateWordsAndDeletedTextIsOmitted() throws Exception {
    String note =
        "<x:note><x:note-citation>1</x:note-citation><x:note-body><x:p>Smith</x:p></x:note-body></x:note>";
    String body =
        "<text><x:tracked-changes><x:deletion><x:h>Owls</x:h></x:deletion></x:tracked-changes>"
            + ("<x:h x:outline-level='1'>Red" + note + " kites</x:h>")
            + "<x:p>They<annotation><x:p>Reword</x:p></annotation> hover</x:p></text>";

    assertThat(String.join(" ", linesOf(openDocument("a.odt", body))))
        .isEqualToNormalizingWhitespace("@1@Red Smith kites They Reword hover");
  }

  @Test
  void headingOfAnHtmlFileEndsWithItsElement() throws Exception {
    Path file = Files.writeString(directory.resolve("a.html"), "<a><h2>Kites</h2></a>Monday");

    assertThat(linesOf(file).getFirst()).endsWith("@2@Kites@0@Monday");
  }

  @Test
  void emptyRowsOfASheetBecomeOne() throws Exception {
    Path file = directory.resolve("a.xls");
    try (HSSFWorkbook book = new HSSFWorkbook()) {
      HSSFSheet sheet = book.createSheet("Birds");
      sheet.createRow(1).createCell(0).setCellValue("Census");
      sheet.createRow(5).createCell(0).setCellValue("Bird");
      sheet.createRow(6).createCell(0).setCellValue("Kite");
      book.write(file.toFile());
    }

    assertThat(linesOf(file)).endsWith("@1@Birds", "@r@Census", "@r@", "@r@Bird", "@r@Kite");
  }

  @Test
  void cellsOfAnXlsFileKeepTheirColumns() throws Exception {
    Path file = directory.resolve("a.xls");
    try (HSSFWorkbook book = new HSSFWorkbook()) {
      HSSFSheet sheet = book.createSheet("Birds");
      sheet.createRow(2).createCell(1).setCellValue("Red\n\tkite");
      sheet.getRow(2).createCell(3).setCellValue(85);
      book.write(file.toFile());
    }

    assertThat(linesOf(file)).containsExactly("\f", "@1@Birds", "@r@\tRed kite\t\t85");
  }

  @Test
  void slidesOfAPptFileHaveTheirTitles() throws Exception {
    Path file = directory.resolve("a.ppt");
    try (HSLFSlideShow show = new HSLFSlideShow()) {
      HSLFSlide slide = show.createSlide();
      slide.createTextBox().setText("# hover");
      slide.addTitle().setText("Kites");
      show.createSlide().createTextBox().setText("Owls");
      show.write(file.toFile());
    }

    assertThat(linesOf(file)).containsExactly("\f", "@1@Kites", "# hover", "\f", "@1@", "Owls");
  }

  @Test
  void repeatedAndMergedCellsOfAnOdsFileKeepTheirColumns() throws Exception {
    String sheets =
        """
        <spreadsheet><t:table t:name="Empty"/><t:table t:name="Birds">
          <t:table-row t:number-rows-repeated="2">
            <t:table-cell t:number-columns-spanned="2"><x:p>Red</x:p><x:p>kite</x:p></t:table-cell>
            <t:covered-table-cell/><t:table-cell t:number-columns-repeated="2"/>
            <t:table-cell t:number-columns-repeated="2"><x:p>85</x:p></t:table-cell>
            <t:table-cell t:number-columns-repeated="16000"/>
          </t:table-row>
          <t:table-row t:number-rows-repeated="2000000000"><t:table-cell/></t:table-row>
        </t:table></spreadsheet>
        """;
    String row = "@r@Red kite\t\t\t\t85\t85";

    assertThat(linesOf(openDocument("a.ods", sheets)))
        .containsExactly("\f", "@1@Empty", "\f", "@1@Birds", row, row);
  }

  @Test
  void repetitionsCountTowardsTheLimit() throws Exception {
    String sheet =
        """
        <spreadsheet><t:table><t:table-row t:number-rows-repeated="2000000000">
          <t:table-cell t:number-columns-repeated="2000000000"><x:p>%s</x:p></t:table-cell>
        </t:table-row></t:table></spreadsheet>
        """
            .formatted("a".repeat(500));
    Path file = openDocument("a.ods", sheet);

    assertThatThrownBy(() -> linesOf(file)).hasStackTraceContaining("16000000 characters");
  }

  @Test
  void slidesOfAnOdpFileHaveTheirTitles() throws Exception {
    String slides =
        """
        <presentation><d:page>
          <d:frame p:class="outline"><x:p># hover</x:p></d:frame>
          <d:frame p:class="title"><x:p>Red<x:line-break/>kites</x:p></d:frame>
        </d:page><d:page><d:frame><x:p>Owls</x:p></d:frame></d:page></presentation>
        """;

    assertThat(linesOf(openDocument("a.odp", slides)))
        .containsExactly("\f", "@1@Red kites", "# hover", "\f", "@1@", "Owls");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          text/html       | <html><body><p>Kites hover</p></body></html>
          text/plain      | Kites hover
          application/rtf | {\\rtf1\\pard Kites hover}
          """)
  void documentInsertedIntoADocxFileFollowsItsBody(String type, String content) throws Exception {
    assertThat(linesOf(report(type, content))).containsSubsequence("Report", "End", "Kites hover");
  }

  /// Returns a workbook with a hidden sheet, and one with a comment and the cell `B1`.
  private Path xlsx(String number, String format, boolean countsFrom1904) throws IOException {
    String main = "xmlns='http://schemas.openxmlformats.org/spreadsheetml/2006/main'";
    String links =
        "<Relationships xmlns='http://schemas.openxmlformats.org/package/2006/relationships'>%s</Relationships>";
    String link = "<Relationship Id='%1$s' Type='" + RELATIONSHIPS + "/%2$s' Target='%1$s.xml'/>";
    String sheet = "<worksheet %s><sheetData><row>%s</row></sheetData></worksheet>";
    return zip(
        "a.xlsx",
        Map.of(
            "[Content_Types].xml",
            """
            <Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">
              <Default Extension="xml" ContentType="application/xml"/>
              <Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
            </Types>
            """,
            "_rels/.rels",
            links.formatted(link.formatted("book", "officeDocument")),
            "_rels/book.xml.rels",
            links.formatted(
                link.formatted("pay", "worksheet") + link.formatted("birds", "worksheet")),
            "_rels/birds.xml.rels",
            links.formatted(link.formatted("notes", "comments")),
            "book.xml",
            """
            <workbook %s xmlns:r="%s"><workbookPr date1904="%s"/><sheets>
              <sheet name="Pay" r:id="pay" state="veryHidden"/><sheet name="Birds" r:id="birds"/>
            </sheets></workbook>
            """
                .formatted(main, RELATIONSHIPS, countsFrom1904),
            "styles.xml",
            """
            <styleSheet %s><numFmts><numFmt numFmtId="164" formatCode="%s"/></numFmts>
            <cellStyleXfs><xf/></cellStyleXfs><cellXfs><xf/><xf numFmtId="164"/></cellXfs></styleSheet>
            """
                .formatted(main, format),
            "notes.xml",
            "<comments><comment><text><r><t>Guess</t></r><r><t>ed</t></r></text></comment></comments>",
            "pay.xml",
            sheet.formatted(main, "<c><v>98765</v></c>"),
            "sharedStrings.xml",
            "<sst><si><t>Salary</t></si><si><r><t>Ki</t></r><r><t>te</t></r><rPh><t>kait</t></rPh></si></sst>",
            "birds.xml",
            sheet.formatted(
                main, "<c r='B1' s='1'><f>A1</f><v>" + number + "</v></c><c t='s'><v>1</v></c>")));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          10000               | m/d/yy    | false | 1927-05-18
          46525.75            | m/d/yy    | false | 2027-05-18T18:00:00
          43893               | d-mmm-yy  | true  | 2024-03-04
          0.3125              | h:mm      | true  | 07:30:00
          1.5                 | [h]:mm    | false | 36:00:00
          1234567890123456    | General   | false | 1234567890123456
          0.30000000000000004 | General   | false | 0.3
          2.675               | 0.0       | false | 2.675
          0.004               | 0.0       | false | 0.004
          1500000             | #,##0,    | false | 1500000
          1200                | 0.00E+00  | false | 1200
          -5                  | 0;[Red]0  | false | -5
          0.125               | 0%        | false | 12.5%
          2134                | 00000     | false | 02134
          1299                | $#,##0.00 | false | $1,299.00
          """)
  void workbooksHaveTheTrueValuesOfTheirVisibleSheets(
      String number, String format, boolean countsFrom1904, String text) throws Exception {
    Path xls = directory.resolve("a.xls");
    try (HSSFWorkbook book = new HSSFWorkbook()) {
      book.createSheet("Pay").createRow(0).createCell(0).setCellValue(98765);
      HSSFCell cell = book.createSheet("Birds").createRow(0).createCell(1);
      cell.setCellValue(Double.parseDouble(number));
      cell.setCellStyle(book.createCellStyle());
      cell.getCellStyle().setDataFormat(book.createDataFormat().getFormat(format));
      book.setSheetHidden(0, true);
      ((DateWindow1904Record)
              book.getInternalWorkbook().findFirstRecordBySid(DateWindow1904Record.sid))
          .setWindowing((short) (countsFrom1904 ? 1 : 0));
      book.write(xls.toFile());
    }

    assertThat(linesOf(xls)).containsExactly("\f", "\f", "@1@Birds", "@r@\t" + text);
    assertThat(linesOf(xlsx(number, format, countsFrom1904)))
        .containsExactly("\f", "\f", "@1@Birds", "@r@\t" + text + "\tKite", "Guessed");
  }

  @Test
  void cellsOfAnXlsxFileKeepTheirColumnsInAnyOrder() throws Exception {
    // Ends the cell B1, and puts A1 and D1 after it.
    String cells = "2</v></c><c r='A1'><v>1</v></c><c r='D1'><v>4";

    assertThat(linesOf(xlsx(cells, "General", /* countsFrom1904= */ false)))
        .contains("@r@1\t2\t\t4\tKite");
  }

  @ParameterizedTest
  @CsvSource({
    "46525, 31, reserved-0x1F, 2027-05-18",
    "46525, 58, , 2027-05-18",
    "0.3125, 32, reserved-0x20, 07:30:00",
    "46525, 58, General, 46525"
  })
  void theBuiltInDatesOfEastAsianWorkbooksAreNoNumbers(
      String number, int formatId, @Nullable String format, String text) {
    assertThat(new CellText().of(number, formatId, format, /* countsFrom1904= */ false))
        .isEqualTo(text);
  }

  @Test
  void anOdsFileHasTheTrueValuesOfItsVisibleSheets() throws Exception {
    String sheets =
        """
        <s:style xmlns:s="s" s:name="h"><s:table-properties t:display="false"/></s:style>
        <spreadsheet xmlns:o="urn:oasis:names:tc:opendocument:xmlns:office:1.0">
          <t:table t:name="Pay" t:style-name="h">
            <t:table-row><t:table-cell o:value="9"><x:p>9</x:p></t:table-cell></t:table-row>
          </t:table>
          <t:table t:name="Birds"><t:table-row>
            <t:table-cell o:date-value="1927-05-18"><x:p>5/18/27</x:p></t:table-cell>
            <t:table-cell o:value="2.675"><x:p>2,7</x:p></t:table-cell>
            <t:table-cell o:value="2.5"><x:p>2,50 kg</x:p></t:table-cell>
          </t:table-row></t:table>
        </spreadsheet>
        """;

    assertThat(linesOf(openDocument("a.ods", sheets)))
        .containsExactly("\f", "\f", "@1@Birds", "@r@1927-05-18\t2.675\t2,50 kg");
  }
}
