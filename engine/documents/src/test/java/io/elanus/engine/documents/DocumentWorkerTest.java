package io.elanus.engine.documents;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.apache.poi.hslf.usermodel.HSLFSlide;
import org.apache.poi.hslf.usermodel.HSLFSlideShow;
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
  private static final String UNKNOWN_TYPE = "application/octet-stream";

  /// The body of a `.docx` file that inserts a document between two paragraphs.
  private static final String REPORT =
      "<w:p><w:r><w:t>Report</w:t></w:r></w:p>"
          + "<w:altChunk xmlns:r='%s' r:id='a'/>".formatted(Slides.RELATIONSHIPS)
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

  /// Returns a page with sideways lines in 10-point Courier, which has the letters of Hebrew at the
  /// codes of `a` to `d`, and at `e` one glyph for a letter with its vowel point.
  private Path sidewaysPdf(String... lines) throws IOException {
    String text =
        "BT /F 10 Tf 12 TL 0 1 -1 0 300 100 Tm (%s) Tj ET"
            .formatted(String.join(") Tj T* (", lines));
    String content =
        """
        %%PDF-1.4
        1 0 obj << /Type /Catalog /Pages 2 0 R >> endobj
        2 0 obj << /Type /Pages /Kids [3 0 R] /Count 1 >> endobj
        3 0 obj << /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Contents 5 0 R
          /Resources << /Font << /F 4 0 R >> >> >> endobj
        4 0 obj << /Type /Font /Subtype /Type1 /BaseFont /Courier /FirstChar 32 /LastChar 101 /Widths [%s]
          /Encoding << /Differences [97 /uni05E9 /uni05DC /uni05D5 /uni05DD /lamedholam] >> >> endobj
        5 0 obj << /Length %d >> stream
        %s
        endstream endobj
        trailer << /Root 1 0 R >>
        %%%%EOF
        """
            .formatted("600 ".repeat(70), text.length(), text);
    return Files.writeString(directory.resolve("a.pdf"), content);
  }

  @Test
  void shortSidewaysLinesInAMonospacedFontStaySeparate() throws Exception {
    assertThat(linesOf(sidewaysPdf("EAST", "LEEDS STORE", "100", "250")))
        .containsExactly("\f", "EAST", "LEEDS STORE", "100", "250");
  }

  @Test
  void sidewaysTextIsReadFromRightToLeftIfItsScriptIs() throws Exception {
    assertThat(linesOf(sidewaysPdf("120 dcba"))).contains("שלום 120").doesNotContain("120 םולש");
  }

  @Test
  void sidewaysGlyphKeepsTheOrderOfItsCharacters() throws Exception {
    assertThat(linesOf(sidewaysPdf("120 dcea"))).contains("של\u05b9ום 120");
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
  void textBoxesOfADocxFileFollowTheirParagraph() throws Exception {
    String box =
        "<w:r><w:pict><w:txbxContent><w:p><w:r><w:t>Box</w:t></w:r></w:p></w:txbxContent></w:pict></w:r>";
    String content = "<w:r><w:t>Red</w:t></w:r>" + box + "<w:r><w:t>start</w:t></w:r></w:p>";
    String heading = "<w:p><w:pPr><w:outlineLvl w:val='0'/></w:pPr>";

    assertThat(linesOf(docxOf("", heading + content + "<w:p>" + content)))
        .containsExactly("@1@Redstart", "Box", "Redstart", "Box");
  }

  @Test
  void deletedTextBoxOfADocxFileIsOmitted() throws Exception {
    String box =
        "<w:r><w:pict><w:txbxContent><w:p><w:r><w:t>Box</w:t></w:r></w:p></w:txbxContent></w:pict></w:r>";
    String body = "<w:p><w:del>" + box + "</w:del><w:r><w:t>Kites</w:t></w:r></w:p>";

    assertThat(linesOf(docxOf("", body))).containsExactly("Kites");
  }

  @Test
  void shapesAndAlternativeTextsOfAnOdtFileAreNotAPartOfAHeading() throws Exception {
    String image =
        "<d:frame><desc xmlns='urn:oasis:names:tc:opendocument:xmlns:svg-compatible:1.0'>Photo</desc></d:frame>";
    String shape = "<d:custom-shape><x:p>New</x:p></d:custom-shape>";
    String body = "<text><x:h x:outline-level='1'>Red" + image + " kites" + shape + "</x:h></text>";

    assertThat(linesOf(openDocument("a.odt", body)))
        .containsExactly("@1@Red kites", "Photo", "New");
  }

  @Test
  void documentInsertedIntoADocxFileIsReadOrRejected() throws Exception {
    String html =
        "<html><head><title>Draft</title></head><body><h1>Kites</h1><p>They hover</p></body></html>";
    String archive =
        "MIME-Version: 1.0\nContent-Type: multipart/related; boundary=b\n\n--b\n\nKites";

    assertThat(linesOf(report(UNKNOWN_TYPE, html)))
        .containsExactly("Report", "@1@Kites", "They hover", "End");
    assertThat(linesOf(report(UNKNOWN_TYPE, "Plain words")))
        .containsExactly("Report", "Plain words", "End");
    assertThat(linesOf(report(UNKNOWN_TYPE, ""))).containsExactly("Report", "End");
    assertThatThrownBy(() -> linesOf(report(UNKNOWN_TYPE, archive)))
        .hasStackTraceContaining("save it again in Word");
    assertThatThrownBy(() -> linesOf(report("text/html", archive)))
        .hasStackTraceContaining("save it again in Word");
    assertThatThrownBy(() -> linesOf(report("application/xml", "<?xml version='1.0'?><package/>")))
        .hasStackTraceContaining("save it again in Word");
  }

  @ParameterizedTest
  @CsvSource({
    "text/plain, P1 incident on Monday",
    "text/plain, MZ Holdings",
    "text/plain, Use <html> tags",
    "text/html, Received: two pumps"
  })
  void insertedTextHasItsDeclaredTypeWhateverItStartsWith(String type, String text)
      throws Exception {
    assertThat(linesOf(report(type, text))).containsExactly("Report", text, "End");
  }

  @Test
  void blocksOfInsertedHtmlAreSeparate() throws Exception {
    String html =
        "Kites<div class='page'>O<b>w</b>l<script>a</script>s</div><section>Wrens</section><main>Jays</main>Rooks<p>Crows";

    assertThat(linesOf(report("text/html", html)))
        .containsExactly("Report", "Kites", "Owls", "Wrens", "Jays", "Rooks", "Crows", "End");
    assertThat(linesOf(report("text/html", "<h1>Red<div>kites</div></h1>")))
        .containsExactly("Report", "@1@Red kites", "End");
  }

  @Test
  void insertedHtmlCanLeaveItsBlocksOpen() throws Exception {
    assertThat(linesOf(report("text/html", "<div>Kites".repeat(150))))
        .filteredOn("Kites"::equals)
        .hasSize(150);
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
  void htmlHasTheSameWordsInAFileAndInADocxFile(String html) throws Exception {
    List<String> file = linesOf(Files.writeString(directory.resolve("a.xhtml"), html));
    List<String> inserted = linesOf(report("application/xhtml+xml", html));

    assertThat(String.join(" ", file).replaceAll(".*@[1-6]@@0@|@0@", "").strip())
        .isEqualTo("Red kites");
    assertThat(String.join(" ", inserted)).isEqualTo("Report Red kites End");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Content-Type: text/html\nMIME-Version: 1.0\nContent-Transfer-Encoding: base64\n\nS2l0ZXM=",
        "From: <Ann>\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n<p>Ki=\r\ntes</p>",
        "<?xml version='1.0'?><pkg:package><w:p>Red</w:p><w:p>kites</w:p></pkg:package>",
        "<?xml version='1.0'?><w:wordDocument xmlns:w='w'><w:p>Red</w:p><w:p>kites</w:p></w:wordDocument>"
      })
  void otherFormatThatIsDeclaredAsHtmlIsRejected(String content) {
    assertThatThrownBy(() -> linesOf(report("text/html", content)))
        .hasStackTraceContaining("save it again in Word");
  }

  @Test
  void insertedDocxFileCanReuseTheIdsOfTheOuterOne() throws Exception {
    String inner = Files.readString(report("text/plain", "Kites"), StandardCharsets.ISO_8859_1);

    assertThat(linesOf(docxOf("", REPORT.replace("End", "Last"), UNKNOWN_TYPE, inner)))
        .containsExactly("Report", "Report", "Kites", "End", "Last");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\\rtf1 Red {\\b kites} hover}",
        "{\\rtf1\\ansi{\\fonttbl{\\f0 Arial;}}{\\info{\\title Draft}}\\u82?ed {\\b kites} hover}",
        "{\\rtf1{\\stylesheet{{\\*\\key}Normal;}}{\\info{\\title Draft}}{\\b Red} kites \\pard hover}",
        "{\\rtf1{\\mmathPr}{\\info{\\title Draft}}\\plain Red kites hover}",
        "{\\rtf1{\\fonttbl}{\\revtbl{Ann;}}{\\pgdsctbl{Standard;}}{\\author Ann}\\pard Red kites hover}"
      })
  void rtfFileKeepsItsFirstWords(String content) throws Exception {
    assertRtfText(content, "Red kites hover");
  }

  /// A footnote gets a space on each side, also where the file has one.
  @ParameterizedTest
  @CsvSource({
    "{\\rtf1\\pard Red{\\*\\footnote kites} hover}, Red kites  hover",
    "{\\rtf1\\pard Red{{\\*\\footnote kites}} hover}, Red kites  hover",
    "{\\rtf1\\pard Red{\\footnote kites} hover}, Red kites  hover",
    "{\\rtf1\\pard Red {\\footnote\\pard {\\b kit}es}hover}, Red  kites hover",
    "{\\rtf1\\pard Red {\\super{\\*\\footnote kites}}hover}, Red  kites hover"
  })
  void rtfFootnoteIsSeparateFromTheWordsAroundIt(String content, String text) throws Exception {
    assertRtfText(content, text);
  }

  private void assertRtfText(String content, String text) throws Exception {
    assertThat(linesOf(Files.writeString(directory.resolve("a.rtf"), content)))
        .containsExactly(text);
    assertThat(linesOf(Files.writeString(directory.resolve("a.doc"), content)))
        .containsExactly(text);
    assertThat(linesOf(report("application/rtf", content))).containsExactly("Report", text, "End");
  }

  /// With 65,520 bytes, the first block of the file ends within the start of the second table.
  @ParameterizedTest
  @ValueSource(ints = {40_000, 65_520, 300_000})
  void rtfFileWithALongHeaderKeepsItsFirstWords(int tableBytes) throws Exception {
    String colors = "{\\colortbl" + ";".repeat(tableBytes - 11) + "}";
    String content = "{\\rtf1\\ansi" + colors + "{\\info{\\title Draft}}Red {\\b kites} hover}";

    assertRtfText(content, "Red kites hover");
  }

  @Test
  void rtfFileIsReadInBlocks() throws Exception {
    AtomicInteger reads = new AtomicInteger();
    InputStream file =
        new ByteArrayInputStream(new byte[200_000]) {
          @Override
          public synchronized int read() {
            reads.incrementAndGet();
            return super.read();
          }

          @Override
          public synchronized int read(byte[] buffer, int offset, int length) {
            reads.incrementAndGet();
            return super.read(buffer, offset, length);
          }
        };

    assertThat(RtfInput.of(file).transferTo(OutputStream.nullOutputStream())).isEqualTo(200_000);
    assertThat(reads).hasValueLessThan(100);
  }

  @Test
  void sectionsOfAnEpubFileAreSeparateAndItsScriptsAreOmitted() throws Exception {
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
        <html xmlns="http://www.w3.org/1999/xhtml"><body><style>p {}</style>\
        <section>Kites</section><section>Owls<script>fly()</script></section>\
        Wrens<div>Jays</div></body></html>
        """);

    assertThat(linesOf(zip("a.epub", parts))).containsExactly("Kites", "Owls", "Wrens", "Jays");
  }

  @Test
  void onlyThePageHeadersOfAnXlsFileHaveCodes() throws Exception {
    Path file = directory.resolve("a.xls");
    try (HSSFWorkbook book = new HSSFWorkbook()) {
      HSSFSheet sheet = book.createSheet("Birds");
      sheet.createRow(0).createCell(0).setCellValue("&Kite");
      sheet.getHeader().setCenter("&\"Arial,Bold\"&12R&&D");
      sheet.getFooter().setRight("&P");
      sheet.getFooter().setLeft("&BC&Bensus\nof Leeds&D");
      sheet
          .createDrawingPatriarch()
          .createTextbox(new HSSFClientAnchor())
          .setString(new HSSFRichTextString("AT&T trails the S&P 500"));
      book.write(file.toFile());
    }

    assertThat(linesOf(file))
        .containsExactlyInAnyOrder(
            "\f", "@1@Birds", "@r@&Kite", "R&D", "Census", "of Leeds", "AT&T trails the S&P 500");
  }

  @Test
  void footnotesFollowTheirLine() {
    ExtractedText text = new ExtractedText(() -> false);
    AttributesImpl footnote = new AttributesImpl();
    footnote.addAttribute("", "class", "class", "CDATA", "footnote");
    text.append("Red");
    text.startElement("", "div", "div", footnote);
    text.append("See Smith.\n");
    text.endElement("", "div", "div");
    text.append("\n kites");

    assertThat(text.finish()).isEqualTo("Red kites\nSee Smith.\n");
  }

  @Test
  void notesOfAnOdtFileFollowTheirParagraphAndDeletedTextIsOmitted() throws Exception {
    String note =
        "<x:note><x:note-citation>1</x:note-citation><x:note-body><x:p>Smith</x:p></x:note-body></x:note>";
    String body =
        "<text><x:tracked-changes><x:deletion><x:h>Owls</x:h></x:deletion></x:tracked-changes>"
            + ("<x:h x:outline-level='1'>Red" + note + " kites</x:h>")
            + "<x:p>They<annotation><x:p>Reword</x:p></annotation> hover</x:p></text>";

    assertThat(linesOf(openDocument("a.odt", body)))
        .containsExactly("@1@Red kites", "Smith", "They hover", "Reword");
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
}
