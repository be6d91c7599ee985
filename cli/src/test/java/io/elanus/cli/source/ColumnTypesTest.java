package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.JsonRows;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.ValueLayout;
import java.math.BigDecimal;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.text.DecimalFormat;
import java.text.DecimalFormatSymbols;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Checks the rule for types against the examples that it shares with the console, and against
/// random tables.
class ColumnTypesTest {
  private static final ReadOptions DETECTED =
      new ReadOptions(null, null, null, null, null, null, null, /* fillsShortRows= */ false);
  private static final Selection ALL =
      new Selection(
          List.of(), List.of(), true, null, null, List.of(), false, List.of(), List.of(), false);
  private static final List<String> WORDS =
      List.of("Kite", "Łódź", "a, b; c", "say \"hi\"", "two\nlines", "鸢", "tab\there", "=1+1");

  @TempDir Path directory;

  private record Imported(CollectionSchema schema, Page rows) {
    FieldSchema field(String name) {
      return Objects.requireNonNull(schema.field(name));
    }

    /// Asserts that a field has the JSON `values`.
    void assertValues(String name, Iterable<JsonNode> values) {
      List<JsonNode> expected = new ArrayList<>();
      values.forEach(
          value -> expected.add(JsonMapper.shared().createObjectNode().set(name, value)));
      FieldSchema field = field(name);
      Column wanted =
          JsonRows.read(
                  schema.withFields(List.of(schema.primaryKey(), field)),
                  expected,
                  JsonRows.Mode.IMPORT)
              .columns()
              .getLast()
              .column();
      assertThat(cellsOf(rows.column(name))).as(name).isEqualTo(cellsOf(wanted));
    }

    private static List<String> cellsOf(Column column) {
      return IntStream.range(0, column.rows())
          .mapToObj(row ->
              column.isNull(row)
                  ? "null"
                  : HexFormat.of()
                      .formatHex(
                          column.type().isVariableWidth()
                              ? column.bytesAt(row)
                              : column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE)))
          .toList();
    }
  }

  private Imported read(byte[] csv, @Nullable CollectionSchema existing) throws IOException {
    Input input = new Input(Files.write(directory.resolve("a.csv"), csv), DETECTED, ALL, _ -> {});
    var choices = new SchemaInference.Choices(null, List.of(), null, Map.of(), false, false);
    CollectionSchema schema =
        existing == null
            ? new SchemaInference(input, choices, null, _ -> {}).schema("c", null)
            : existing;
    try (Input.Cursor cursor = input.open()) {
      List<Row> rows = Stream.generate(cursor::next).takeWhile(Objects::nonNull).toList();
      var columns = new RowConverter(input, schema, Set.of()).convert(rows);
      return new Imported(schema, new Page(columns, columns.getFirst().column()));
    }
  }

  private static String line(Stream<String> cells, String delimiter) {
    return cells
        .map(cell ->
            cell.matches("(?s).*[\"\n" + delimiter + "].*")
                ? '"' + cell.replace("\"", "\"\"") + '"'
                : cell)
        .collect(Collectors.joining(delimiter));
  }

  static Stream<Named<JsonNode>> examples() throws IOException {
    try (InputStream in = ColumnTypesTest.class.getResourceAsStream("/column-types.json")) {
      return JsonMapper.shared()
          .readTree(in)
          .path("examples")
          .valueStream()
          .map(example -> Named.of(example.path("why").stringValue(), example));
    }
  }

  private static byte[] csvOf(JsonNode example, JsonNode cells) {
    String delimiter = example.path("delimiter").asString(",");
    StringBuilder csv =
        new StringBuilder(
            line(Stream.of("vector", example.path("name").asString("x"), "y"), delimiter));
    for (int i = 0; i < cells.size(); i++) {
      String beside = example.path("beside").path(i).asString("1");
      csv.append('\n')
          .append(line(Stream.of("[1,2]", cells.get(i).stringValue(), beside), delimiter));
    }
    return csv.toString().getBytes(StandardCharsets.UTF_8);
  }

  @ParameterizedTest
  @MethodSource("examples")
  void followsTheSharedExamples(JsonNode example) throws IOException {
    CollectionSchema existing =
        example.has("earlier")
            ? read(csvOf(example, example.path("earlier")), null).schema()
            : null;
    byte[] csv = csvOf(example, example.path("cells"));
    if (example.has("refused")) {
      assertThatThrownBy(() -> read(csv, existing))
          .isInstanceOf(CommandException.class)
          .hasMessageContainingAll("line " + (example.path("refused").intValue() + 1) + ":", "--");
      return;
    }
    Imported imported = read(csv, existing);
    String name = example.path("name").asString("x");

    assertThat(imported.field(name).type().wireName())
        .isEqualTo(example.path("type").stringValue());
    imported.assertValues(name, example.path("values"));
  }

  /// A value, and how a program writes it.
  private record Cell(String text, JsonNode value) {
    static Cell of(String text) {
      return new Cell(text, JsonMapper.shared().getNodeFactory().stringNode(text));
    }

    static Cell of(String text, Object json) {
      return new Cell(text, ExactJson.DOUBLE.read(json.toString()));
    }
  }

  private static <T> T pick(SplittableRandom random, List<T> values) {
    return values.get(random.nextInt(values.size()));
  }

  /// Returns a cell of a column of the given `kind`. The first two rows show the kind.
  private static Cell cell(
      SplittableRandom random, int kind, int row, Locale locale, String grouping) {
    DecimalFormatSymbols symbols = DecimalFormatSymbols.getInstance(locale);
    long integer =
        random.nextLong(-99_999_999, 99_999_999) / (long) Math.pow(10, random.nextInt(8));
    BigDecimal fraction = BigDecimal.valueOf(integer, kind == 1 ? 2 : 3);
    double real = random.nextGaussian() * Math.pow(10, random.nextInt(-9, 20));
    boolean flag = random.nextBoolean();
    if (row > 1 && random.nextInt(6) == 0) {
      return Cell.of(kind < 5 ? pick(random, List.of("", "N/A", "NaN", "#N/A")) : "", "null");
    }
    return switch (kind) {
      case 0 -> Cell.of(new DecimalFormat(grouping, symbols).format(integer), integer);
      case 1, 2 ->
          Cell.of(
              new DecimalFormat(grouping + (kind == 1 ? ".00" : ".000"), symbols).format(fraction),
              fraction);
      case 3 -> Cell.of(Double.toString(real).replace('.', symbols.getDecimalSeparator()), real);
      case 4 ->
          Cell.of(
              locale.equals(Locale.US) ? (flag ? "True" : "False") : (flag ? "TRUE" : "FALSE"),
              flag);
      case 5 -> Cell.of("%05d".formatted(row == 0 ? 1067 : random.nextInt(100_000)));
      case 6 -> Cell.of(row < 2 ? List.of("1.10", "1.1").get(row) : "2." + random.nextInt(30));
      case 7 -> Cell.of("20%02d-03-%02d".formatted(random.nextInt(100), random.nextInt(1, 29)));
      default -> Cell.of(pick(random, WORDS));
    };
  }

  @Test
  void aTableAsSpreadsheetsAndPandasWriteItKeepsItsValuesOrIsRejectedWithItsCause()
      throws IOException {
    long seed = Long.getLong("elanus.seed", 1);
    SplittableRandom random = new SplittableRandom(seed);
    int rounds = 200;
    int accepted = 0;
    for (int round = 0; round < rounds; round++) {
      Locale locale =
          pick(
              random,
              List.of(Locale.US, Locale.US, Locale.GERMANY, Locale.FRANCE, Locale.of("de", "CH")));
      String delimiter =
          locale.equals(Locale.US) ? pick(random, List.of(",", ",", "\t", "|")) : ";";
      String grouping = pick(random, List.of("0", "#,##0"));
      int[] kinds = random.ints(random.nextInt(1, 7), 0, 9).toArray();
      List<List<Cell>> table =
          IntStream.range(0, random.nextInt(2, 12))
              .mapToObj(row ->
                  IntStream.of(kinds)
                      .mapToObj(kind -> cell(random, kind, row, locale, grouping))
                      .toList())
              .toList();
      String csv = save(random, table, delimiter);
      String encoding = pick(random, List.of("UTF-8", "UTF-8", "x-UTF-16LE-BOM"));
      String description = "seed %d, round %d:%n%s".formatted(seed, round, csv);
      try {
        Imported imported = read(csv.getBytes(Charset.forName(encoding)), /* existing= */ null);
        for (int i = 0; i < kinds.length; i++) {
          int column = i;
          assertThat(imported.field("c" + i).type().isString()).isEqualTo(kinds[i] > 4);
          imported.assertValues("c" + i, table.stream().map(row -> row.get(column).value).toList());
        }
        accepted++;
      } catch (CommandException e) {
        assertThat(e).as(description).hasMessageMatching("(?s).*line \\d+: .*--(decimal|quotes).*");
      } catch (AssertionError e) {
        throw new AssertionError(description, e);
      }
    }
    assertThat(accepted).isGreaterThan(rounds * 9 / 10);
  }

  /// Returns the table with a key, and perhaps with a title, empty rows and an empty column.
  private static String save(SplittableRandom random, List<List<Cell>> table, String delimiter) {
    int width = table.getFirst().size();
    String padding = random.nextInt(4) == 0 ? delimiter : "";
    String empty = delimiter.repeat(width);
    List<String> lines =
        new ArrayList<>(
            pick(
                random,
                List.of(
                    List.of(),
                    List.of(),
                    List.of("Report" + empty),
                    List.of("Report" + empty, empty))));
    lines.add(
        line(
            Stream.concat(Stream.of("id"), IntStream.range(0, width).mapToObj(i -> "c" + i)),
            delimiter));
    for (int row = 0; row < table.size(); row++) {
      lines.add(
          line(
              Stream.concat(Stream.of("" + row), table.get(row).stream().map(Cell::text)),
              delimiter));
      lines.addAll(random.nextInt(8) == 0 ? List.of(empty) : List.of());
    }
    String end = pick(random, List.of("\n", "\r\n", "\r"));
    return String.join(padding + end, lines) + padding + (random.nextBoolean() ? end : "");
  }
}
