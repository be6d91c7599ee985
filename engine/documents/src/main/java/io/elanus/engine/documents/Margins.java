package io.elanus.engine.documents;

import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/// Recognizes the page numbers and the running headers and footers of a PDF file: lines at the top
/// or bottom of a page that, but for their numbers, are also there on another page.
final class Margins {
  private static final int EDGE_LINES = 2;
  private static final Pattern ROMAN_NUMBER =
      Pattern.compile("(?iU)\\b(?=[ivxl])(?:xl|l?x{0,3})(?:ix|iv|v?i{0,3})\\b");

  private Margins() {}

  static void mark(List<List<Line>> pages) {
    List<List<Line>> edges = pages.stream().map(Margins::edgesOf).toList();
    Map<String, Long> counts =
        edges.stream()
            .flatMap(page -> page.stream().map(Margins::keyOf).distinct())
            .collect(Collectors.groupingBy(key -> key, Collectors.counting()));
    for (Line line : edges.stream().flatMap(List::stream).toList()) {
      String key = keyOf(line);
      line.isMarginal = key.isEmpty() || counts.getOrDefault(key, 0L) > 1;
    }
  }

  private static List<Line> edgesOf(List<Line> page) {
    List<Line> lines =
        page.stream()
            .filter(line -> line.kind == Line.TEXT && !line.isMarginal && !line.text.isEmpty())
            .toList();
    return IntStream.range(0, lines.size())
        .filter(i -> i < EDGE_LINES || i >= lines.size() - EDGE_LINES)
        .mapToObj(lines::get)
        .toList();
  }

  static boolean isPageNumber(Line line) {
    return line.isMarginal && keyOf(line).isEmpty();
  }

  private static String keyOf(Line line) {
    return Line.keyOf(ROMAN_NUMBER.matcher(line.text).replaceAll("")).replaceAll("\\d", "");
  }
}
