package io.elanus.engine.documents;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.apache.poi.hslf.usermodel.HSLFSlide;
import org.apache.poi.hslf.usermodel.HSLFSlideShow;
import org.apache.poi.hssf.usermodel.HSSFSheet;
import org.apache.poi.hssf.usermodel.HSSFWorkbook;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// `test_folders.py` covers PDF and the XML formats of Microsoft Office.
final class DocumentWorkerTest {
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
      out.putNextEntry(new ZipEntry("content.xml"));
      out.write(content.getBytes(StandardCharsets.UTF_8));
    }
    return file;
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
