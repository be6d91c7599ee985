package io.elanus.engine.documents;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.poi.hssf.eventusermodel.HSSFEventFactory;
import org.apache.poi.hssf.eventusermodel.HSSFListener;
import org.apache.poi.hssf.eventusermodel.HSSFRequest;
import org.apache.poi.hssf.record.FooterRecord;
import org.apache.poi.hssf.record.HeaderFooterBase;
import org.apache.poi.hssf.record.HeaderRecord;
import org.apache.poi.poifs.filesystem.POIFSFileSystem;

/// Removes the fields and formats from the page headers and footers of an `.xls` file, such as `&P`
/// for the page number. Tika reports these lines like comments and text boxes, in which `S&P` is
/// text, so they are identified in the file.
final class PrintCodes {
  private static final Pattern CODE =
      Pattern.compile("&(?:\"[^\"]*\"|\\d+|K[\\p{XDigit}+-]{6}|[A-Z&])");

  /// The fields and the starts of the three sections. A format can change within a word.
  private static final Pattern SEPARATOR = Pattern.compile("&[ACDFGLNPRTZ]");

  private PrintCodes() {}

  static void remove(Path file, List<List<Line>> sheets) {
    List<Line> candidates =
        sheets.stream()
            .flatMap(List::stream)
            .filter(line -> line.kind == Line.TEXT && line.text.contains("&"))
            .toList();
    Set<String> headers = candidates.isEmpty() ? Set.of() : readHeadersAndFooters(file);
    for (Line line : candidates) {
      if (headers.contains(line.text.strip())) {
        line.text =
            Line.onOneLine(CODE.matcher(line.text).replaceAll(code -> textOf(code.group())));
      }
    }
  }

  private static String textOf(String code) {
    if (code.equals("&&")) {
      return "&";
    }
    return SEPARATOR.matcher(code).matches() ? " " : "";
  }

  private static Set<String> readHeadersAndFooters(Path file) {
    Set<String> lines = new HashSet<>();
    HSSFListener listener =
        record ->
            ExtractedText.linesOf(((HeaderFooterBase) record).getText())
                .forEach(line -> lines.add(line.text.strip()));
    HSSFRequest request = new HSSFRequest();
    request.addListener(listener, HeaderRecord.sid);
    request.addListener(listener, FooterRecord.sid);
    try (POIFSFileSystem workbook = new POIFSFileSystem(file.toFile(), /* readOnly= */ true)) {
      new HSSFEventFactory().processWorkbookEvents(request, workbook);
    } catch (IOException | RuntimeException _) {
      // Tika also reads the formats before Excel 97, whose lines then stay as they are.
    }
    return lines;
  }
}
