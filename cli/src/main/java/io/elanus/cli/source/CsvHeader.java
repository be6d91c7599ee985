package io.elanus.cli.source;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Tells the header of a CSV file from data, and derives distinct column names.
final class CsvHeader {
  private static final Pattern DATE =
      Pattern.compile("\\d{1,4}[-/.]\\d{1,2}[-/.]\\d{1,4}([ T].*)?");
  static final Predicate<String> YEAR = Pattern.compile("(1[5-9]|20)\\d\\d").asMatchPredicate();

  private CsvHeader() {}

  /// Guesses whether `first` names the columns of `rows`. It does if it has a word above a column
  /// of numbers or dates, as in DuckDB. A guess with less clear evidence is passed to `notes`.
  static boolean isHeader(List<String> first, List<List<String>> rows, Consumer<String> notes) {
    List<String> typed = new ArrayList<>();
    boolean recurs = false;
    boolean hasWordAboveValues = wordsAboveValues(first, rows) > 0;
    boolean hasYearAboveValues = false;
    for (int i = 0; i < first.size(); i++) {
      String cell = first.get(i);
      List<String> column = column(rows, i, first);
      if (isMissing(cell) || column.isEmpty()) {
        continue;
      }
      if (isTyped(cell) && column.stream().allMatch(CsvHeader::isTyped)) {
        typed.add(cell);
        hasYearAboveValues |=
            YEAR.test(cell) && 2 * column.stream().filter(YEAR).count() < column.size();
      }
      recurs |= column.stream().filter(cell::equals).count() >= 2;
    }
    if (hasWordAboveValues && typed.isEmpty()) {
      return true;
    }
    // pandas and R leave the name of their index column empty.
    boolean isHeader =
        hasWordAboveValues
            || (!recurs
                && (typed.isEmpty()
                    || first.getFirst().isEmpty()
                    || areLabels(typed, hasYearAboveValues)));
    notes.accept(
        isHeader
            ? "the first row is taken for the header; if it is data, add --header=no, and if it is a title, --skip-lines"
            : "the first row is taken for data, and the columns are numbered; if it is a header, add --header=yes");
    return isHeader;
  }

  /// Returns whether `second`, the row below `header`, rather has units, further names or the
  /// dashes of an underline than data.
  static boolean continuesHeader(
      List<String> header, List<String> second, List<List<String>> rows) {
    boolean hasGapOrUnit =
        header.contains("") || second.stream().anyMatch(cell -> cell.matches("|[(\\[].*[)\\]]"));
    return String.join("", second).matches("(?=.*--)[-+: ]++")
        || (rows.size() > 1
            && second.stream().noneMatch(CsvHeader::isTyped)
            && wordsAboveValues(second, rows) > (hasGapOrUnit ? 0 : 1));
  }

  /// Returns the number of words that `first` has above columns of numbers or dates.
  static long wordsAboveValues(List<String> first, List<List<String>> rows) {
    return IntStream.range(0, first.size())
        .filter(i -> !isMissing(first.get(i)) && !isTyped(first.get(i)))
        .mapToObj(i -> column(rows, i, first))
        .filter(column -> !column.isEmpty() && column.stream().allMatch(CsvHeader::isTyped))
        .count();
  }

  private static List<String> column(List<List<String>> rows, int index, List<String> first) {
    return rows.stream()
        .filter(row -> index < row.size() && !isMissing(row.get(index)) && !row.equals(first))
        .map(row -> row.get(index))
        .toList();
  }

  private static boolean isMissing(String cell) {
    return ColumnProfile.isNullMarker(cell) || cell.equals("?");
  }

  static boolean isTyped(String cell) {
    return !ColumnProfile.parse(cell, /* mark= */ null).isString() || DATE.matcher(cell).matches();
  }

  /// Returns whether the cells are the distinct years or dates that head a wide table, or the
  /// numbers that pandas gives to columns without names.
  private static boolean areLabels(List<String> cells, boolean hasYearAboveValues) {
    return Set.copyOf(cells).size() == cells.size()
        && ((hasYearAboveValues && cells.stream().allMatch(YEAR))
            || (cells.size() > 2
                && IntStream.range(0, cells.size()).allMatch(i -> cells.get(i).equals("" + i)))
            || (cells.size() > 2 && cells.stream().allMatch(DATE.asMatchPredicate())));
  }

  /// Returns `count` names that become distinct fields. Those that `header` lacks are numbered.
  static List<String> names(List<String> header, int count, Consumer<String> notes) {
    Set<String> given = new HashSet<>();
    header.forEach(name -> given.add(RowConverter.fieldName(name)));
    Set<String> taken = new HashSet<>();
    List<String> names = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      String original = i < header.size() ? header.get(i) : "";
      String stem = original.isBlank() ? "column" + (i + 1) : original;
      String name =
          IntStream.iterate(1, n -> n + 1)
              .mapToObj(n -> n == 1 ? stem : stem + "_" + n)
              .filter(
                  each -> each.equals(original) || !given.contains(RowConverter.fieldName(each)))
              .filter(each -> taken.add(RowConverter.fieldName(each)))
              .findFirst()
              .orElseThrow();
      if (!original.isBlank() && !name.equals(original)) {
        notes.accept(
            "column %d is named '%s', because another column has its field name"
                .formatted(i + 1, name));
      }
      names.add(name);
    }
    return names;
  }
}
