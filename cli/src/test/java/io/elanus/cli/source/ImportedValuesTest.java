package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.source.SchemaInference.Choices;
import io.elanus.common.ingest.NamedColumn;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Checks that an import with an inferred schema either keeps a value or rejects its row.
class ImportedValuesTest {
  private static final String STRAY_QUOTES =
      "vec\tx\n[1,2]\t\"Hello\n[1,2]\tmiddle\n[1,2]\tsize 5\"\n";

  @TempDir Path directory;

  private record Imported(CollectionSchema schema, List<NamedColumn> columns) {
    DataType type(String name) {
      return Objects.requireNonNull(schema.field(name)).type();
    }

    Column column(String name) {
      return columns.stream()
          .filter(column -> column.name().equals(name))
          .findFirst()
          .orElseThrow()
          .column();
    }
  }

  private Imported read(
      String name, String content, CsvDialect dialect, Map<String, DataType> types)
      throws IOException {
    Input input = Input.of(Files.writeString(directory.resolve(name), content), dialect);
    CollectionSchema schema =
        new SchemaInference(
                input, new Choices(/* key= */ null, /* embed= */ null, "{}", types), _ -> {})
            .schema("c", /* model= */ null);
    List<Row> rows = new ArrayList<>();
    try (Input.Cursor cursor = input.open()) {
      for (Row row = cursor.next(); row != null; row = cursor.next()) {
        rows.add(row);
      }
    }
    return new Imported(schema, RowConverter.forInferred(schema, types.keySet()).convert(rows));
  }

  private Imported read(String name, String content) throws IOException {
    return read(name, content, CsvDialect.DETECTED, Map.of());
  }

  private static String csv(Stream<String> values) {
    return values.map(value -> "[1,2];" + value).collect(Collectors.joining("\n", "vec;x\n", "\n"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
              1                | 2.5    | DOUBLE
              1e-300           | 2.5    | DOUBLE
              1e-400           | 2.5    | VARCHAR
          0e-400           | 2.5    | DOUBLE
          12e345            | 1      | VARCHAR
              007              | 8      | VARCHAR
              9007199254740993 | 1      | INT64
              9007199254740992 | 0.5    | DOUBLE
              9007199254740993 | 0.5    | VARCHAR
              [9007199254740993] | [0.5] | JSON
          """)
  void infersATypeThatHoldsEverySampledValue(String first, String second, DataType type)
      throws IOException {
    assertThat(read("a.csv", csv(Stream.of(first, second))).type("x")).isEqualTo(type);
  }

  @Test
  void keepsALargeIntegerAmongFractionsInJson() throws IOException {
    Imported imported =
        read(
            "a.jsonl", "{\"vec\": [1, 2], \"x\": 9007199254740993}\n{\"vec\": [1, 2], \"x\": 0.5}");

    assertThat(imported.column("x").stringAt(0)).isEqualTo("9007199254740993");
  }

  @ParameterizedTest
  @CsvSource({"1, 01234", "1, +49", "0.5, 007.5", "0.5, 9007199254740993"})
  void rejectsALaterValueThatTheInferredTypeWouldChange(String sampled, String later) {
    String content =
        csv(Stream.concat(Collections.nCopies(20_000, sampled).stream(), Stream.of(later)));

    assertThatThrownBy(() -> read("a.csv", content))
        .isInstanceOf(CommandException.class)
        .hasMessageContainingAll("line 20002", later, "--type 'x=TYPE'");
  }

  @ParameterizedTest
  @CsvSource({
    "vec, 1, FLOAT_VECTOR",
    "docEmb, 1, FLOAT_VECTOR",
    "myvectors, 1, FLOAT_VECTOR",
    "docvec, 1, FLOAT_VECTOR",
    "MEMBER_IDS, 1, ARRAY",
    "emb_1, 1, FLOAT_VECTOR",
    "member_ids, 1, ARRAY",
    "embargo, 1, ARRAY",
    "vector_ids, 16777217, ARRAY"
  })
  void recognizesVectorsByName(String name, long element, DataType type) throws IOException {
    Imported imported = read("a.csv", "embedding;%s\n[0.5,1];[1,%d]".formatted(name, element));

    assertThat(imported.type(name)).isEqualTo(type);
  }

  @Test
  void convertsToADeclaredType() throws IOException {
    Imported imported =
        read("a.csv", csv(Stream.of("007")), CsvDialect.DETECTED, Map.of("x", DataType.INT64));

    assertThat(imported.column("x").longAt(0)).isEqualTo(7);
  }

  @Test
  void keepsTheDigitsOfANumberDeclaredAsText() throws IOException {
    Imported imported =
        read(
            "a.jsonl",
            "{\"vec\": [1, 2], \"x\": 18446744073709551615}",
            CsvDialect.DETECTED,
            Map.of("x", DataType.VARCHAR));

    assertThat(imported.column("x").stringAt(0)).isEqualTo("18446744073709551615");
  }

  @Test
  void readsTheDynamicFieldFromItsColumn() throws IOException {
    Imported imported = read("a.csv", "vec;$meta\n[1,2];{\"color\": \"red\"}");

    assertThat(imported.schema().dynamicFieldEnabled()).isTrue();
    assertThat(imported.column("$meta").stringAt(0)).isEqualTo("{\"color\":\"red\"}");
  }

  @Test
  void detectsTheDelimiterAfterAStrayQuote() throws IOException {
    assertThat(read("a.csv", "x\";vec\n\"a\";[1,2,3,4]").column("x_").stringAt(0)).isEqualTo("a");
  }

  @Test
  void rejectsRowsThatAStrayQuoteJoins() {
    assertThatThrownBy(() -> read("a.tsv", STRAY_QUOTES))
        .hasMessageContainingAll("line 2", "--quotes=no");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void followsTheChosenQuoting(boolean quoted) throws IOException {
    Imported imported =
        read("a.tsv", STRAY_QUOTES, new CsvDialect(/* delimiter= */ null, quoted), Map.of());

    assertThat(imported.column("x").rows()).isEqualTo(quoted ? 1 : 3);
  }

  @Test
  void followsTheChosenDelimiter() throws IOException {
    Imported imported =
        read("a.csv", "vec|x\n[1,2]|a,b;c\n", new CsvDialect('|', /* quoted= */ null), Map.of());

    assertThat(imported.column("x").stringAt(0)).isEqualTo("a,b;c");
  }

  @Test
  void givesEveryColumnAValidNameOfItsOwn() throws IOException {
    Imported imported =
        read("a.csv", "vec,\"a;b;c;d;e;f;g;h\",名前,住所,café,Timestamp\n\"[1,2]\",1,2,3,4,5\n");

    assertThat(imported.schema().fields())
        .map(FieldSchema::name)
        .containsExactly(
            "id", "vec", "a_b_c_d_e_f_g_h", "u540du524d", "u4f4fu6240", "cafe", "_Timestamp");
    assertThat(imported.column("u4f4fu6240").longAt(0)).isEqualTo(3);
  }
}
