package io.elanus.cli.source;

import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.cli.terminal.Terminal;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Profiles the columns in the first rows of an input, and reads each CSV cell in the notation of
/// its column. `column-types.json` among the tests has examples, which also bind the console.
///
/// Not thread-safe.
final class ColumnTypes {
  /// Bounds the memory for JSON rows whose keys are data.
  static final int MAX_COLUMNS = 10_000;

  /// Later fractions are still compared with these.
  private static final int MAX_SPELLINGS = 500_000;

  /// Both a fraction and a number of thousands.
  private static final Pattern AMBIGUOUS = Pattern.compile("[-−]?[1-9]\\d{0,2}[.,]\\d{3}");

  final Map<String, ColumnProfile> columns = new LinkedHashMap<>();
  final Input.Sample sample;

  /// Whether rows have columns without a profile.
  boolean hasOtherColumns;

  private final @Nullable DecimalMark chosen;
  private final boolean hasSemicolons;

  /// The marks that columns of numbers show beyond doubt.
  private final Set<DecimalMark> marks = EnumSet.noneOf(DecimalMark.class);

  private final KeySet spellings = new KeySet();
  private int spellingCount;

  ColumnTypes(Input input, @Nullable DecimalMark chosen) {
    this.chosen = chosen;
    this.sample = input.sample(this::add);
    this.hasSemicolons = input.hasSemicolons;
    columns.values().forEach(column -> marks.addAll(column.settleMarks()));
    List<ColumnProfile> commas =
        columns.values().stream()
            .filter(each -> each.settleMarks().contains(DecimalMark.COMMA))
            .toList();
    // Spreadsheets write semicolons where the comma is the decimal mark.
    if (chosen == null
        && (!hasSemicolons || marks.contains(DecimalMark.POINT))
        && commas.stream().allMatch(column -> column.mayBeLists)) {
      marks.remove(DecimalMark.COMMA);
      commas.forEach(ColumnProfile::keepCommas);
    }
    columns.forEach((name, column) ->
        column.ambiguous.forEach((symbol, row) -> {
          DecimalMark mark = markOf(name, symbol);
          if (mark != null && mark.symbol == symbol) {
            column.add(ColumnProfile.Kind.REAL, row);
          }
        }));
  }

  private void add(Row row) {
    for (Map.Entry<String, JsonNode> cell : row.values().properties()) {
      String name = cell.getKey();
      if (name.equals(CollectionSchema.DYNAMIC_FIELD)
          || (columns.size() == MAX_COLUMNS && !columns.containsKey(name))) {
        hasOtherColumns = true;
        continue;
      }
      ColumnProfile column = columns.computeIfAbsent(name, _ -> new ColumnProfile());
      JsonNode raw = cell.getValue();
      JsonNode value = raw;
      if (row.isText() && raw.isString()) {
        String text = raw.stringValue().strip();
        value = ColumnProfile.parse(text, chosen);
        if (value.isNumber() && merges(name, text)) {
          value = raw;
        } else if (chosen == null && isAmbiguous(text)) {
          column.ambiguous.putIfAbsent(text.charAt(text.length() - 4), row.location());
          value = row.values().numberNode(0);
        } else if (value.isNumber()) {
          column.addMark(text, row);
        }
      }
      boolean mayBeKey = name.equalsIgnoreCase(SchemaInference.DEFAULT_KEY);
      column.add(raw, mayBeKey ? RowConverter.withoutZeroFraction(value) : value, row, mayBeKey);
    }
  }

  private static boolean isAmbiguous(String text) {
    return text.length() > 4
        && text.charAt(text.length() - 4) < '0'
        && AMBIGUOUS.matcher(text).matches();
  }

  private @Nullable DecimalMark ownMark(String column) {
    ColumnProfile profile = columns.get(column);
    return profile == null || profile.marks.size() != 1
        ? null
        : profile.marks.keySet().iterator().next();
  }

  /// Returns how a column means `symbol` before three digits, or null if that is in doubt. Other
  /// columns never turn a point into a separator of thousands, because coordinates often keep it.
  private @Nullable DecimalMark markOf(String column, char symbol) {
    DecimalMark own = ownMark(column);
    if (own != null) {
      return own;
    } else if (symbol == ',') {
      return marks.size() == 1 ? marks.iterator().next() : null;
    }
    boolean isInDoubt = marks.contains(DecimalMark.COMMA) || (hasSemicolons && marks.isEmpty());
    return isInDoubt ? null : DecimalMark.POINT;
  }

  /// Returns the value of a cell that is not to be text, or throws `CommandException` if it is
  /// ambiguous.
  JsonNode read(Row row, String column, String cell) {
    String text = cell.strip();
    DecimalMark mark = chosen == null ? ownMark(column) : chosen;
    if (mark == null && isAmbiguous(text)) {
      mark = markOf(column, text.charAt(text.length() - 4));
      if (mark == null) {
        throw row.invalid(
            "%s in the column '%s' may be a fraction or thousands; add --decimal point or --decimal comma"
                .formatted(text, Terminal.cell(column)));
      }
    }
    return ColumnProfile.parse(cell, mark);
  }

  /// Returns whether the column has had the fraction `text` with another number of trailing zeros,
  /// as with the versions `1.1` and `1.10`.
  boolean merges(String column, String text) {
    int end = text.length();
    while (end > 0 && text.charAt(end - 1) == '0') {
      end--;
    }
    int mark = Math.max(text.lastIndexOf('.'), text.lastIndexOf(','));
    if (mark < 0 || end <= mark + 1 || text.contains("e") || text.contains("E")) {
      return false;
    }
    long value =
        Hashing.komihash5_0()
            .hashStream()
            .putString(column)
            .putString(text.substring(0, end))
            .getAsLong();
    long spelling = value + text.length();
    if (spellings.contains(value)) {
      return !spellings.contains(spelling);
    } else if (spellingCount < MAX_SPELLINGS) {
      spellingCount++;
      spellings.add(value);
      spellings.add(spelling);
    }
    return false;
  }
}
