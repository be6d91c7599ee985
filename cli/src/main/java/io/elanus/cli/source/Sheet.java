package io.elanus.cli.source;

import java.util.ArrayList;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Finds the header rows of a sheet, and formats its rows. No file format says which rows those
/// are, so rows are held back until their widths tell the titles from the table. After an empty
/// row, another table may begin.
///
/// Not thread-safe.
final class Sheet {
  private static final int SAMPLE_ROWS = 50;
  private static final int MAX_NAME_CHARS = 80;
  private static final Pattern NUMBER = Pattern.compile("(?=.*\\d)\\P{L}++");

  /// A row that has a value.
  ///
  /// @param names the header of its table, or empty if the row is not below one
  record Row(long line, List<String> cells, List<String> names) {
    boolean isData() {
      return !names.isEmpty();
    }

    String text() {
      return format(cells);
    }

    String header() {
      return format(names);
    }

    private static String format(List<String> cells) {
      return "| " + String.join(" | ", cells) + " |";
    }

    /// Returns the values, each after the name of its column.
    List<String> labeledValues() {
      return IntStream.range(0, cells.size())
          .filter(column -> !cells.get(column).isEmpty())
          .mapToObj(column -> labelOf(column) + cells.get(column))
          .toList();
    }

    private String labelOf(int column) {
      return (column < names.size() && !names.get(column).isEmpty())
          ? shorten(names.get(column)) + ": "
          : "";
    }

    /// The column with the names of the rows often has no name itself.
    private long width() {
      return 1 + cells.stream().skip(1).filter(cell -> !cell.isEmpty()).count();
    }
  }

  private final List<Row> sample = new ArrayList<>();
  private List<String> names = List.of();
  private long lastLine;

  /// Adds a row of cells that are separated by tabs, and returns the rows that are ready.
  List<Row> add(long line, String cells) {
    if (!cells.isBlank()) {
      sample.add(new Row(line, List.of(cells.stripTrailing().split("\t", -1)), List.of()));
    }
    return take(/* held= */ SAMPLE_ROWS - 1);
  }

  /// Returns the rows that were held back.
  List<Row> flush() {
    return take(/* held= */ 0);
  }

  private List<Row> take(int held) {
    List<Row> rows = new ArrayList<>();
    while (sample.size() > held) {
      int index = (names.isEmpty() || sample.getFirst().line > lastLine + 1) ? indexOfHeader() : -1;
      if (index >= 0 && (names.isEmpty() || startsAnotherTable(index))) {
        names = sample.get(index).cells;
        rows.addAll(sample.subList(0, index + 1));
        sample.subList(0, index + 1).clear();
        lastLine = rows.getLast().line;
      } else {
        lastLine = sample.getFirst().line;
        rows.add(new Row(lastLine, sample.removeFirst().cells, names));
      }
    }
    return rows;
  }

  /// In doubt it does, because a row that is repeated as a header states no wrong fact.
  private boolean startsAnotherTable(int index) {
    if (index + 1 == sample.size() || precedesEmptyRow(index) || sample.get(index).width() < 2) {
      return false;
    }
    List<String> cells = sample.get(index).cells;
    return hasNumber(index)
        ? cells.size() > names.size() || (hasOnlyYears(index) && !hasOnlyYears(index + 1))
        : cells.size() != names.size() || hasNumber(index + 1) || !repeatsAValue(index);
  }

  private boolean hasOnlyYears(int index) {
    return sample.get(index).cells.stream()
        .filter(NUMBER.asMatchPredicate())
        .allMatch(CsvHeader.YEAR);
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
    while (index + 2 < sample.size() && isProperty(index)) {
      index++;
    }
    return index;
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

  /// A row such as `Author: | Ann` or `Report | 2024` can be as wide as the table below it. A
  /// header has a colon after every name, or none.
  private boolean isProperty(int index) {
    List<String> cells = sample.get(index).cells;
    return cells.getFirst().endsWith(":")
        ? cells.size() < 2 || !cells.get(1).endsWith(":")
        : cells.size() == 2 && hasNumber(index) && !hasNumber(index + 1) && hasNumber(index + 2);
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

  /// Returns as much of `text` as may be repeated.
  static String shorten(String text) {
    return text.length() <= MAX_NAME_CHARS
        ? text
        : text.substring(0, text.offsetByCodePoints(MAX_NAME_CHARS, -1)) + "…";
  }
}
