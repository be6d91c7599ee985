package io.elanus.cli.source;

import java.util.ArrayList;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Finds the header row of a sheet, and formats its rows. No file format says which row that is, so
/// the first rows are held back until their widths tell the titles from the table.
///
/// Not thread-safe.
final class Sheet {
  private static final int SAMPLE_ROWS = 50;
  private static final int MAX_NAME_CHARS = 80;
  private static final Pattern NUMBER = Pattern.compile("(?=.*\\d)\\P{L}++");
  private static final Pattern NO_VALUE =
      Pattern.compile("(?i)\\P{L}*+|#?n/?a|none|null|tbd|unknown");
  private static final int MAX_PROPERTY_ROWS = 5;

  /// A row that has a value.
  ///
  /// @param isData whether the row is below the header
  record Row(long line, List<String> cells, boolean isData) {
    String text() {
      return "| " + String.join(" | ", cells) + " |";
    }

    /// The column with the names of the rows often has no name itself.
    private long width() {
      return 1 + cells.stream().skip(1).filter(cell -> !cell.isEmpty()).count();
    }
  }

  private final List<Row> sample = new ArrayList<>();
  private List<String> names = List.of();
  private String header = "";

  /// Adds a row of cells that are separated by tabs, and returns the rows that are ready.
  List<Row> add(long line, String cells) {
    if (!cells.isBlank()) {
      List<String> values = List.of(cells.stripTrailing().split("\t", -1));
      sample.add(new Row(line, values, /* isData= */ !names.isEmpty()));
    }
    return (names.isEmpty() && sample.size() < SAMPLE_ROWS) ? List.of() : flush();
  }

  /// Returns the rows that were held back.
  List<Row> flush() {
    if (names.isEmpty() && !sample.isEmpty()) {
      int index = indexOfHeader();
      names = sample.get(index).cells;
      header = sample.get(index).text();
      sample
          .subList(index + 1, sample.size())
          .replaceAll(row -> new Row(row.line, row.cells, /* isData= */ true));
    }
    List<Row> rows = List.copyOf(sample);
    sample.clear();
    return rows;
  }

  /// The header is the first row of the usual width, or a nearly as wide one above numbers.
  private int indexOfHeader() {
    long usual = sample.stream().mapToLong(Row::width).sorted().toArray()[3 * sample.size() / 4];
    int index = 0;
    while (sample.get(index).width() < usual
        && !lacksOneName(index, usual)
        && !(3 * sample.get(index).width() > 2 * usual && hasNumber(index + 1))) {
      index++;
    }
    // Above sparse rows, a title or the names of groups of columns can have that width too.
    while (index + 2 < sample.size()
        && !lacksOneName(index, usual)
        && sample.get(index + 1).width() > sample.get(index).width()
        && !hasNumber(index + 1)
        && (hasNumber(index + 2) || sample.get(index).cells.contains(""))) {
      index++;
    }
    return skipProperties(index);
  }

  /// Whether a row is one cell short, and the next is like the data in its values, its length and
  /// its numbers.
  private boolean lacksOneName(int index, long usual) {
    Row row = sample.get(index);
    if (usual < 3 || row.width() != usual - 1 || index + 2 >= sample.size() || hasNumber(index)) {
      return false;
    }
    boolean isTitle =
        precedesEmptyRow(index)
            || row.cells.stream().filter(cell -> !cell.isEmpty()).count() == 1
            || row.cells.size() > sample.get(index + 1).cells.size();
    if (isTitle || (!repeatsAValue(index + 1) && repeatsAValue(index + 2))) {
      return false;
    }
    IntSummaryStatistics lengths =
        sample.stream().skip(index + 2L).mapToInt(each -> each.text().length()).summaryStatistics();
    int length = sample.get(index + 1).text().length();
    return length >= lengths.getMin()
        && length <= lengths.getMax()
        && (hasNumber(index + 1) ? row.cells.contains("") : !hasNumber(index + 2));
  }

  /// Properties like `Author | Ann` can be as wide as the table. Its header is then the last row
  /// without a number, if that is near the top and has a name for the last column. Such a row can
  /// also be data, as `Widget | on request`, so the properties must be recognizable: by an empty
  /// row below them, a colon, or a number where a header of two columns would have a name.
  private int skipProperties(int first) {
    int last = sample.size() - 1;
    while (last > first && hasNumber(last)) {
      last--;
    }
    List<String> cells = sample.get(last).cells;
    boolean isHeader =
        last > first
            && last - first <= MAX_PROPERTY_ROWS
            && !startsWideTable(first)
            && (precedesEmptyRow(last - 1)
                || isLabeled(sample.get(last - 1).cells)
                || (last == first + 1 && cells.size() == 2 && hasNumber(first)))
            && 2 * last < sample.size()
            && cells.size() == sample.getLast().cells.size()
            && !cells.getFirst().isEmpty()
            && !NO_VALUE.matcher(cells.getLast()).matches();
    return isHeader ? last : first;
  }

  /// Whether names are directly above a row with numbers that is too wide for a property.
  private boolean startsWideTable(int index) {
    return !hasNumber(index)
        && hasNumber(index + 1)
        && sample.get(index + 1).width() > 2
        && !isLabeled(sample.get(index).cells);
  }

  /// Whether a value follows a label with a colon. A header has a colon after every name, or none.
  private static boolean isLabeled(List<String> cells) {
    return cells.getFirst().endsWith(":") && (cells.size() <= 2 || !cells.get(1).endsWith(":"));
  }

  private boolean precedesEmptyRow(int index) {
    return sample.get(index + 1).line > sample.get(index).line + 1;
  }

  /// Whether a later row has one of the values of this row, which is then not a name.
  private boolean repeatsAValue(int index) {
    Set<String> cells = Set.copyOf(sample.get(index).cells);
    return sample.stream()
        .skip(index + 1L)
        .flatMap(row -> row.cells.stream())
        .anyMatch(cell -> !cell.isEmpty() && cells.contains(cell));
  }

  private boolean hasNumber(int index) {
    return sample.get(index).cells.stream().anyMatch(NUMBER.asMatchPredicate());
  }

  /// Returns the text of the header row, once a row is ready.
  String header() {
    return header;
  }

  /// Returns the values of a row, each after the name of its column.
  List<String> labeledValues(Row row) {
    return IntStream.range(0, row.cells.size())
        .filter(column -> !row.cells.get(column).isEmpty())
        .mapToObj(column -> labelOf(column) + row.cells.get(column))
        .toList();
  }

  private String labelOf(int column) {
    return (column < names.size() && !names.get(column).isEmpty())
        ? shorten(names.get(column)) + ": "
        : "";
  }

  /// Returns as much of `text` as may be repeated.
  static String shorten(String text) {
    return text.length() <= MAX_NAME_CHARS
        ? text
        : text.substring(0, text.offsetByCodePoints(MAX_NAME_CHARS, -1)) + "…";
  }
}
