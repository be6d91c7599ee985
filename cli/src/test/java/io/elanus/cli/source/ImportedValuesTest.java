package io.elanus.cli.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.luben.zstd.Zstd;
import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.source.SchemaInference.Choices;
import io.elanus.common.ingest.NamedColumn;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Checks that an import with an inferred schema either keeps a value or rejects its row.
class ImportedValuesTest {
  private static final ReadOptions DETECTED =
      new ReadOptions(null, null, null, null, null, null, null, /* fillsShortRows= */ false);

  private static final String STRAY_QUOTES =
      "vec\tx\n[1,2]\t\"Hello\n[1,2]\tmiddle\n[1,2]\tsize 5\"\n";

  @TempDir Path directory;

  private final List<String> notes = new ArrayList<>();

  private Selection selection = selecting(/* rows= */ null, List.of(), List.of());

  private static Selection selecting(
      @Nullable String rows, List<String> nulls, List<String> omitted) {
    return new Selection(
        List.of(),
        List.of(),
        /* honorsGitignore= */ true,
        /* asDocuments= */ null,
        rows,
        nulls,
        /* requiresNulls= */ !nulls.isEmpty(),
        omitted,
        /* expected= */ omitted,
        /* allowsSecrets= */ false);
  }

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
      String name, String content, ReadOptions options, Map<String, DataType> types)
      throws IOException {
    return read(Files.writeString(directory.resolve(name), content), options, types);
  }

  private Imported read(String name, byte[] content) throws IOException {
    return read(Files.write(directory.resolve(name), content), DETECTED, Map.of());
  }

  private SchemaInference infer(Input input, Map<String, DataType> types) {
    return new SchemaInference(
        input,
        new Choices(
            /* key= */ null,
            /* embed= */ List.of(),
            /* analyzer= */ null,
            types,
            /* splits= */ false,
            /* syncs= */ false),
        /* old= */ null,
        notes::add);
  }

  private Imported read(Path file, ReadOptions options, Map<String, DataType> types) {
    Input input = new Input(file, options, selection, notes::add);
    CollectionSchema schema = infer(input, types).schema("c", /* model= */ null);
    RowConverter converter = new RowConverter(input, schema, types.keySet());
    // Only the passages of documents need their derived keys.
    try (Input.Cursor cursor = input.open()) {
      DerivedFields passages = new DerivedFields(cursor, converter, /* marksRows= */ false);
      List<Row> rows =
          Stream.generate(input.passageColumn() == null ? cursor::next : passages::next)
              .takeWhile(Objects::nonNull)
              .toList();
      return new Imported(schema, converter.convert(rows));
    }
  }

  private Imported read(String name, String content) throws IOException {
    return read(name, content, DETECTED, Map.of());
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
  @CsvSource({
    "1, 01234",
    "1, +49",
    "0.5, 007.5",
    "0.5, 9007199254740993",
    "1.1, 1.10",
    "0.5, '1,2'"
  })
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
  void keepsANullInTheSearchableColumnAfterTheSample() throws IOException {
    Imported imported = read("a.csv", "n,text\n" + "1,A kite\n".repeat(20_000) + "2,\n");

    assertThat(imported.column("text").isNull(20_000)).isTrue();
  }

  @Test
  void namesTheOptionThatKeepsALongTextAfterTheSample() throws IOException {
    String content = "a,b\n" + "kite,owl\n".repeat(20_000) + "é".repeat(40_000) + ",owl";

    assertThatThrownBy(() -> read("a.csv", content)).hasMessageContaining("--type 'a=Text'");
    assertThat(
            read("a.csv", content, DETECTED, Map.of("a", DataType.TEXT, "all_text", DataType.TEXT))
                .type("all_text"))
        .isEqualTo(DataType.TEXT);
  }

  @Test
  void convertsToADeclaredType() throws IOException {
    Imported imported = read("a.csv", csv(Stream.of("007")), DETECTED, Map.of("x", DataType.INT64));

    assertThat(imported.column("x").longAt(0)).isEqualTo(7);
  }

  @Test
  void keepsTheDigitsOfANumberDeclaredAsText() throws IOException {
    Imported imported =
        read(
            "a.jsonl",
            "{\"vec\": [1, 2], \"x\": 18446744073709551615}",
            DETECTED,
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

  @ParameterizedTest
  @ValueSource(strings = {"\tname\n0\tKite", "\"n\"\t\"name\"\n\"a, b, c\"\t\"Kite\"\n"})
  void detectsTabsBetweenEmptyOrQuotedNames(String content) throws IOException {
    assertThat(read("a.csv", content).column("name").stringAt(0)).isEqualTo("Kite");
  }

  @Test
  void namesTheOptionThatKeepsTheOnlyLine() {
    assertThatThrownBy(() -> read("a.csv", "Kite")).hasMessageContaining("--header=no");
  }

  @Test
  void namesTheOptionThatKeepsAFractionAfterIntegers() {
    String content = csv(Stream.concat(Stream.generate(() -> "1").limit(20_000), Stream.of("3.5")));

    assertThatThrownBy(() -> read("a.csv", content)).hasMessageContaining("--type 'x=TYPE'");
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
        read(
            "a.tsv",
            STRAY_QUOTES,
            new ReadOptions(
                /* delimiter= */ null,
                quoted,
                /* hasHeader= */ null,
                /* encoding= */ null,
                /* skippedLines= */ null,
                /* skippedFooter= */ null,
                /* decimalMark= */ null,
                /* fillsShortRows= */ false),
            Map.of());

    assertThat(imported.column("x").rows()).isEqualTo(quoted ? 1 : 3);
  }

  @Test
  void followsTheChosenDelimiter() throws IOException {
    Imported imported =
        read(
            "a.csv",
            "vec!x\n[1,2]!a,b;c\n",
            new ReadOptions(
                '!',
                /* quoted= */ null,
                /* hasHeader= */ null,
                /* encoding= */ null,
                /* skippedLines= */ null,
                /* skippedFooter= */ null,
                /* decimalMark= */ null,
                /* fillsShortRows= */ false),
            Map.of());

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

  @ParameterizedTest
  @CsvSource({
    "windows-1252, A café by the river — it’s cheap",
    "windows-1250, Łódź",
    "x-MacRoman, Peña",
    "Shift_JIS, 成人の日"
  })
  void readsALegacyEncodingOnlyIfItIsNamed(String encoding, String text) throws IOException {
    Charset charset = Charset.forName(encoding);
    ReadOptions named = new ReadOptions(null, null, null, charset, null, null, null, false);
    Map<String, String> files =
        Map.of("a.csv", "n,text\n1,%s\n", "a.jsonl", "{\"text\": \"%s\"}", "a.txt", "%s");

    for (Map.Entry<String, String> each : files.entrySet()) {
      Path file =
          Files.writeString(
              directory.resolve(each.getKey()), each.getValue().formatted(text), charset);

      assertThatThrownBy(() -> read(file, DETECTED, Map.of())).hasMessageContaining("--encoding");
      assertThat(read(file, named, Map.of()).column("text").stringAt(0)).isEqualTo(text);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.csv  | UTF-16         | text/Łódź
          a.csv  | x-UTF-16LE-BOM | text/Łódź
          a.txt  | x-UTF-32LE-BOM | Łódź
          a.xml  | ISO-8859-2     | <?xml version="1.0" encoding="ISO-8859-2"?><a>Łódź
          a.html | windows-1250   | <meta charset=windows-1250>Łódź
          a.py   | windows-1250   | '# coding: cp1250/# Łódź'
          a.mdx  | UTF-8          | <meta charset=windows-1250>Łódź
          """)
  void readsTheEncodingThatAFileDeclares(String name, String encoding, String content)
      throws IOException {
    Imported imported = read(name, content.replace('/', '\n').getBytes(Charset.forName(encoding)));

    assertThat(imported.column("text").stringAt(0)).endsWith("Łódź");
  }

  @ParameterizedTest
  @ValueSource(strings = {"csv", "txt"})
  void namesAndSkipsAFileOfADirectoryInAnotherEncoding(String extension) throws IOException {
    Files.writeString(directory.resolve("a." + extension), "text\nKite\n");
    Files.writeString(directory.resolve("b." + extension), "text\nPeña\n", ISO_8859_1);
    Input input = new Input(directory, DETECTED, selection, notes::add);

    assertThat(input.fileCount()).isEqualTo(1);
    assertThat(notes).anyMatch(note -> note.matches("skipping .*b\\..*--encoding.*"));
    assertThat(input.inaccessibleSourceOf(extension.equals("csv") ? null : "b.txt")).contains("b.");
  }

  @ParameterizedTest
  @CsvSource({
    "csv, UTF-8, ''",
    "txt, UTF-8, ''",
    "xml, ISO-8859-2, <?xml version=\"1.0\" encoding=\"ISO-8859-2\"?>"
  })
  void skipsAFileOfADirectoryThatTheNamedEncodingWouldGarble(
      String extension, String encoding, String declaration) throws IOException {
    Charset legacy = Charset.forName("windows-1252");
    ReadOptions named = new ReadOptions(null, null, null, legacy, null, null, null, false);
    Files.writeString(directory.resolve("a." + extension), "text\nPeña\n", legacy);
    Files.writeString(directory.resolve("b." + extension), declaration + "text\nKite\n");
    Path other = directory.resolve("c." + extension);
    Files.writeString(other, declaration + "text\nłąka\n", Charset.forName(encoding));
    Input input = new Input(directory, named, selection, notes::add);

    assertThat(input.fileCount()).isEqualTo(2);
    assertThat(notes).anyMatch(note -> note.matches("skipping .*c\\..*valid " + encoding + ".*"));
    assertThat(input.inaccessibleSourceOf(extension.equals("csv") ? null : "c." + extension))
        .contains("c." + extension);
    assertThat(new Input(other, named, selection, notes::add).fileCount()).isEqualTo(1);
    assertThat(notes).anyMatch(note -> note.matches("warning: .*would garble.*"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          id,name/--,----/1,Kite/2,Owl/       ; line 2: ; --skip-invalid
          id|name/--+----/1|Kite/2|Owl/       ; line 2: ; underline
          name/Kite/Owl/(2 rows)/             ; line 4: ; --skip-footer
          """)
  void rejectsWhatTheClientOfADatabasePrintsAroundATable(String lines, String line, String option) {
    assertThatThrownBy(() -> read("a.csv", lines.replace('/', '\n')))
        .hasMessageContainingAll(line, option);
  }

  @Test
  void rejectsAColumnNamedLikeTheDynamicFieldUnlessItHasObjects() {
    assertThatThrownBy(() -> read("a.csv", "vec;$meta\n[1,2];red\n"))
        .hasMessageContainingAll("line 2: ", "$meta", "--omit");
  }

  @Test
  void takesTheColumnNumbersOfPandasForAHeader() throws IOException {
    Imported imported = read("a.csv", "0,1,2\n1.5,2.5,3.5\n4.5,5.5,6.5\n");

    assertThat(imported.column("_2").rows()).isEqualTo(2);
  }

  @Test
  void rejectsOnlyTheRowWithAStrayByteInUtf8() throws IOException {
    byte[] content = "n,text\n1,café crème\n2,a?b\n".getBytes(UTF_8);
    content[content.length - 3] = (byte) 0xe9;

    assertThatThrownBy(() -> read("a.csv", content))
        .hasMessageContainingAll("line 3", "--encoding", "--skip-invalid");
  }

  @Test
  void readsCompressedFilesAndRejectsTruncatedOnes() throws IOException {
    byte[] json = "{\"text\": \"kite\"}\n".repeat(1000).getBytes(UTF_8);
    ByteArrayOutputStream gzip = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(gzip)) {
      out.write(json);
    }
    Map<String, byte[]> files =
        Map.of("a.jsonl.gz", gzip.toByteArray(), "a.JSONL.zst", Zstd.compress(json));

    for (Map.Entry<String, byte[]> file : files.entrySet()) {
      assertThat(read(file.getKey(), file.getValue()).column("text").rows()).isEqualTo(1000);
      byte[] truncated = Arrays.copyOf(file.getValue(), file.getValue().length - 4);
      assertThatThrownBy(() -> read(file.getKey(), truncated)).isInstanceOf(CommandException.class);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          name,age/Ann,3/Bob,4                  | name age                | 2
          Ann,3/Bob,4/Cy,5                      | column1 column2         | 3
          Ann,2020-01-31/Bob,2021-02-01         | column1 column2         | 2
          ham,Hi/spam,Win/ham,Bye/ham,Ok        | column1 column2         | 4
          label,text/spam,Win/ham,Bye           | label text              | 2
          country,1990,1991/Peru,3,4            | country _1990 _1991     | 1
          country,2008/Peru,5068/Chad,47        | country _2008           | 2
          Peru,2008/Chad,2009/Cuba,2010         | column1 column2         | 3
          ,,/name,age,/,,/Ann,3,/,,             | name age                | 1
          1,NA,one/2,5,two/3,6,six              | column1 column2 column3 | 3
          text/one/""//two                      | text                    | 3
          n,text/1,one/\uFEFFn,text/2,two       | n text                  | 2
          ,0,name/0,7,Ann/1,8,Bob               | column1 _0 name         | 2
          a,a,,,a_2/x,y,,,z                     | a a_3 a_2               | 1
          a b,a-b/x,y                           | a_b a_b_2               | 1
          name,age/Ann,3/name,age/Bob,4         | name age                | 2
          name,age/Ann,3,/Bob,4,/,5,            | name age                | 3
          """)
  void findsTheHeaderAndKeepsEveryRow(String lines, String fields, int rows) throws IOException {
    Imported imported = read("a.csv", lines.replace('/', '\n'));

    assertThat(imported.columns()).map(NamedColumn::name).isSubsetOf(fields.split(" "));
    assertThat(imported.schema().fields()).map(FieldSchema::name).contains(fields.split(" "));
    assertThat(imported.columns().getFirst().column().rows()).isEqualTo(rows);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          '# Birds/#/name,call/Kite,mew'              | 2 | name    | 1
          '# Birds; all; 2025/name,n/Kite,3/Owl,4'    | 1 | name    | 2
          '# Birds/# Ann, Bob/# "raw/name,n/Kite,3'   | 3 | name    | 1
          '# Birds/#,name,n/1,Kite,3'                 | 1 | name    | 1
          '# Birds/Kite,3/Owl,4'                      | 1 | column1 | 2
          sep=;/name;call;x/Kite;mew;y                | 1 | name    | 1
          Birds,,/,,/name,call,x/Kite,mew,y           | 2 | name    | 1
          Birds,,/name,call,x/Kite,mew,y              | 1 | name    | 1
          Birds,/Ann,/name,n/Kite,3                   | 2 | name    | 1
          Birds, 2025/name;n;year/Kite;3;2025         | 1 | name    | 1
          Source,Ann//name,a,b,1990,1991/Kite,x,y,3,4 | 2 | name    | 1
          """)
  void skipsATitleOrCommentsAndSaysSo(String lines, int skipped, String field, int rows)
      throws IOException {
    Imported imported = read("a.csv", lines.replace("/", "\r\n"));

    assertThat(imported.column(field).rows()).isEqualTo(rows);
    assertThat(notes).anyMatch(note -> note.matches(".*skipping " + skipped + " .*-lines 0.*"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "#,name,x/1,Kite,3/2,Owl,4",
        "# of cases,year/3,2024/4,2025",
        "#,name,note/a,Kite/b,Owl",
        "#,name/a,Kite,/b,Owl,",
        "Ann,,/Bob,1,y/Cy,2,w",
        ",name/a,Kite/b,Owl",
        "name,n,,,/Kite,3,,,/,,,,/Owl,4,,,",
        "name,n,x/Kite,,/,,/Owl,4,5",
        "#,name,note//a,Kite//b,Owl",
        "#f00,red/#0f0/#00f,blue/none,black",
        "#birds/#owls/kites",
        "Ann/Bob,4,5/Cy,6,7",
        "address/Main St,Salem,OR/Elm St,Troy,NY",
        "name,n//Kite,3,,,/Owl,4,,,",
        "name,n,x/Kite/Owl,many,4/Swift,5,6",
        "\"long/name\",n,x/Kite,3,4/Owl,5,6"
      })
  void skipsNoLineThatMayBeAHeaderOrARow(String lines) throws IOException {
    Path file = Files.writeString(directory.resolve("a.csv"), lines.replace('/', '\n') + "\n");
    try (Input.Cursor cursor = new Input(file, DETECTED, selection, notes::add).open()) {
      assertThat(cursor.next()).isNotNull();
    }

    assertThat(notes).noneMatch(note -> note.contains("skipping"));
  }

  @Test
  void findsTheTextAtTheEndOfAWideTable() throws IOException {
    String header =
        IntStream.range(0, 100)
            .mapToObj(i -> "n" + i)
            .collect(Collectors.joining(",", "", ",text"));
    Imported imported = read("a.csv", header + "\n" + "7,".repeat(100) + "A kite");

    assertThat(imported.schema().fields()).hasSizeLessThan(64);
    assertThat(imported.column("text").stringAt(0)).isEqualTo("A kite");
    assertThat(imported.column("$meta").stringAt(0)).contains("\"n99\":7");
  }

  @Test
  void rejectsARowWithMoreValuesThanColumns() {
    assertThatThrownBy(() -> read("a.csv", "name,age\nAnn,3\nBob,4,tall\n"))
        .hasMessageContainingAll("line 3", "3 values", "--skip-invalid");
  }

  @ParameterizedTest
  @CsvSource({
    "How to cook eggs, _english_",
    "Elanus 西红柿炒鸡蛋怎么做, multilingual\"}",
    "Eier kochen ist nicht schwer, multilingual\"}",
    "วิธีทำไข่เจียว, dictionary"
  })
  void searchesAllTextWithAnAnalyzerForItsLanguage(String text, String analyzer)
      throws IOException {
    CollectionSchema schema =
        read(
                "a.csv",
                "n,link,text\n1,https://example.com/a/very/long/path/to/a/recipe,"
                    + text
                    + " "
                    + text)
            .schema();

    assertThat(schema.functions()).flatMap(FunctionSchema::inputs).containsExactly("all_text");
    assertThat(Objects.requireNonNull(schema.field("all_text")).typeParams().get("analyzer_params"))
        .contains(analyzer);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", ",tag"})
  void findsAnotherLanguageBeyondTheSample(String secondColumn) throws IOException {
    String english = "text" + secondColumn + ("\nA kite" + secondColumn).repeat(20_000);

    assertThat(isEnglish(english)).isTrue();
    assertThat(isEnglish(english + ("\n天上有一只风筝" + secondColumn).repeat(5000))).isFalse();
  }

  private boolean isEnglish(String csv) throws IOException {
    Path file = Files.writeString(directory.resolve("a.csv"), csv);
    Input input = new Input(file, DETECTED, selection, notes::add);
    return infer(input, Map.of()).isEnglish(input);
  }

  private String rowsOf(String name, String json) throws IOException {
    Path file = Files.writeString(directory.resolve(name), json.replace('`', '"'));
    try (Input.Cursor cursor = new Input(file, DETECTED, selection, notes::add).open()) {
      return Stream.generate(cursor::next)
          .takeWhile(Objects::nonNull)
          .map(row -> row.values().toString().replace("\"", ""))
          .collect(Collectors.joining());
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          {`about`:`x`,`cities`:[{`n`:1},{`n`:2}]}        |      | {n:1}{n:2}
          {`data`:{`total`:1,`items`:[{`n`:1}]}}          |      | {n:1}
          {`fruits`:[`fig`,`plum`]}                       |      | {fruits:fig}{fruits:plum}
          {`a`:{`n`:1},`b`:{`n`:2}}                       |      | {key:a,n:1}{key:b,n:2}
          {`n`:[1,2],`s`:[`a`,`b`]}                       |      | {n:1,s:a}{n:2,s:b}
          {`n`:{`0`:1,`1`:2},`s`:{`0`:`a`,`1`:`b`}}       |      | {key:0,n:1,s:a}{key:1,n:2,s:b}
          {`columns`:[`n`,`s`],`data`:[[1,`a`],[2,`b`]]}  |      | {n:1,s:a}{n:2,s:b}
          {`a`:[{`n`:1}],`b`:[{`n`:2}]}                   |      | {key:a,n:1}{key:b,n:2}
          {`n`:{`x`:1,`y`:2},`s`:{`x`:`a`,`y`:`b`}}       |      | {key:x,n:1,s:a}{key:y,n:2,s:b}
          {`data`:{`n`:1,`list`:[{`m`:2}]},`meta`:{`n`:1}} |      | {m:2}
          {`a`:[{`n`:1,`m`:0}],`b`:[{`n`:2}]}             |      | {key:a,n:1,m:0}{key:b,n:2}
          {`total`:0,`items`:[]}                          |      | ''
          [[1,`a`]]                                       |      | {column1:1,column2:a}
          {`id`:1,`tags`:[`a`],`vector`:[1,2],`x`:NaN}    |      | {id:1,tags:[a],vector:[1,2],x:null}
          {`a`:[{`n`:1}]} {`a`:[]}                        |      | {a:[{n:1}]}{a:[]}
          {`a`:[{`n`:1}]} {`b`:[7],`a`:[{`n`:2}],`c`:[8]} | a    | {n:1}{n:2}
          [{`page`:1},[{`n`:1}]]                          | /1   | {n:1}
          {`a`:1,`b`:2}                                   | /    | {key:a,value:1}{key:b,value:2}
          {`a`:[{`n`:1}]}                                 | none | {a:[{n:1}]}
          """)
  void findsTheRowsOfAJsonDocument(String json, @Nullable String chosen, String rows)
      throws IOException {
    selection = selecting(chosen, List.of(), List.of());

    assertThat(rowsOf("a.json", json)).isEqualTo(rows);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.json  | {`nodes`:[{`n`:1},{`n`:2}],`links`:[{`m`:1},{`m`:2}]} | /nodes, /links
          a.json  | {`id`:7,`items`:[{`n`:1}]}                            | --rows none
          a.json  | [{`page`:1},[{`n`:1}]]                                | --rows
          a.json  | {`status`:`ok`,`items`:[]}                            | --rows /items
          a.json  | {`of`:`pi`,`n`:[3,1,4,1,5,9,2,6,5,3,5,8,9,7,9,3,2,3,8,4]} | --rows /n
          a.json  | [1,2] [3,4]                                           | expected a value like
          a.csv   | <!DOCTYPE html>                                       | expected CSV
          a.csv   | {`a`: 1, `b`: 2}                                      | expected CSV
          """)
  void rejectsAFileThatItMightMisread(String name, String content, String advice) {
    assertThatThrownBy(() -> rowsOf(name, content)).hasMessageContaining(advice);
  }

  @Test
  void nullMarkersApplyOnlyToColumnsWithoutOtherStrings() throws IOException {
    Imported imported = read("a.csv", "code,mass\nNA,NA\nPE, 3\n");

    assertThat(imported.column("code").stringAt(0)).isEqualTo("NA");
    assertThat(imported.column("mass").isNull(0)).isTrue();
    assertThat(imported.column("mass").longAt(1)).isEqualTo(3);
  }

  @Test
  void followsTheChosenNullsAndOmissions() throws IOException {
    selection = selecting(/* rows= */ null, List.of("?"), List.of("b"));

    assertThat(rowsOf("a.csv", "a,b\n?,1\n2,3\n")).isEqualTo("{a:null}{a:2}");
    assertThatThrownBy(() -> rowsOf("a.csv", "a,c\n1,2\n")).hasMessageContaining("[b] of --omit");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          id,name,price/1,Kite,1,50/2,Owl,2,75/        | 2 | 4 values
          id,name,price,note/1,Kite,1,50,/2,Owl,2,/    | 2 | 5 values
          id,name,price/1,Red/kite,5/2,Owl,7/          | 2 | --fill-short-rows
          id,name,price/1,Kite,5/2,Ow                  | 3 | cut off
          1,Kite,5/2,Owl,7,50/3,Jay,8/                 | 2 | 4 values
          name,span/,cm/Kite,85/Owl,90/                | 2 | --header yes
          name,size,size/bird,span,mass/Kite,8,1/Owl,9,2/ | 2 | --header yes
          name,n/Kite,3/Owl,4/Total,7/                 | 4 | --skip-footer
          id,name,n/1,Kite,3/2,Owl,4/,,/Source: Ann,,/ | 5 | --skip-footer
          """)
  void namesTheLineThatBreaksTheShapeOfATable(String lines, int line, String advice) {
    assertThatThrownBy(() -> read("a.csv", lines.replace('/', '\n')))
        .hasMessageContainingAll("line " + line + ":", advice);
  }

  @Test
  void fillsShortRowsAndSkipsAFooterOnRequest() throws IOException {
    ReadOptions options = new ReadOptions(null, null, null, null, null, 1, null, true);
    Imported imported = read("a.csv", "name,n\nKite\nOwl,4\nTotal,4\n", options, Map.of());

    assertThat(imported.column("n").rows()).isEqualTo(2);
    assertThat(imported.column("n").isNull(0)).isTrue();
  }

  @Test
  void dropsTheSpacesThatFollowEveryDelimiter() throws IOException {
    assertThat(rowsOf("a.csv", "id, city\n1, `Boston, MA`\n")).isEqualTo("{id:1,city:Boston, MA}");
    assertThat(rowsOf("a.csv", "id,code\n1,  pass\n2,if\n"))
        .isEqualTo("{id:1,code:  pass}{id:2,code:if}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {"a.csv|a,b/|,", "a.jsonl|{\"a\": [|{},"})
  void rejectsARowOfMillionsOfValues(String name, String start, String value) {
    assertThatThrownBy(() -> read(name, start.replace('/', '\n') + value.repeat(5_000_000)))
        .hasMessageContaining("4000000 separators");
  }

  @Test
  void keepsTheDigitsOfAJsonNumber() throws IOException {
    Imported imported = read("a.jsonl", "{\"vec\": [1, 2], \"x\": 12345678901234567.89}");

    assertThat(imported.column("x").stringAt(0)).isEqualTo("12345678901234567.89");
  }
}
