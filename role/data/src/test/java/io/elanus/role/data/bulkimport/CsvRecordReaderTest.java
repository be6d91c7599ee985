package io.elanus.role.data.bulkimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/// Pins the CSV dialect of imports, including the cases in which Commons CSV alone would differ.
class CsvRecordReaderTest {
  private static final CollectionSchema SCHEMA =
      new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, /* version= */ 1, List.of());

  /// Renders each record as `<value|value>`, followed by the error message, if any.
  private static String read(String csv, char separator, Workspace workspace) {
    BatchMemory memory = new BatchMemory(workspace, SCHEMA);
    InputStream in = new ByteArrayInputStream(csv.getBytes(StandardCharsets.UTF_8));
    StringBuilder result = new StringBuilder();
    try (CsvRecordReader reader =
        new CsvRecordReader(ReservingInputStream.reader(in, memory), separator, memory)) {
      for (List<String> values = reader.next(); values != null; values = reader.next()) {
        result.append('<').append(String.join("|", values)).append('>');
      }
    } catch (MalformedFileException e) {
      result.append(e.getOriginalMessage());
    }
    return result.toString();
  }

  /// Single quotes represent double quotes.
  static List<Arguments> recordedCases() {
    return List.of(
        arguments("", ""),
        arguments("a,b\r\nc,d", "<a|b><c|d>"),
        arguments("\n\r\na\n\n\r\nb\n\n", "<a><b>"),
        arguments(",\n''\na,", "<|><><a|>"),
        arguments("''", "<>"),
        arguments("\uFEFF'a'\n\uFEFFb", "<a><\uFEFFb>"),
        arguments("'a\r\n\nb','c'',d'\r\n", "<a\r\n\nb|c',d>"),
        arguments("a\rb\r\r\n\r", "<a\rb\r><\r>"),
        arguments("#a\\n,\0n,'\0',\0", "<#a\\n|\0n|\0|\0>"),
        arguments("a\nb'c", "<a>an unquoted value contains a quote"),
        arguments("a\n'b'c", "<a>unexpected character after a closing quote"),
        arguments("'a'\f,b", "unexpected character after a closing quote"),
        arguments("'a'\rb", "unexpected character after a closing quote"),
        arguments("a\n'b\n", "<a>a quoted value is not terminated"));
  }

  @ParameterizedTest(name = "case {index}")
  @MethodSource("recordedCases")
  void readsEachCaseWithAnySeparator(String csv, String expected) {
    for (char separator : new char[] {',', ';', '\t', ' ', '§'}) {
      assertThat(
              read(csv.replace('\'', '"').replace(',', separator), separator, Workspace.UNTRACKED))
          .isEqualTo(expected.replace('\'', '"').replace(',', separator));
    }
  }

  /// The reader replaces its parser every 64 Ki characters, and this input has 200,000.
  @Test
  void losesNoRecordWhenParserIsReplaced() {
    assertThat(read(" a ,\"b\n\"\r\n".repeat(20_000), ',', Workspace.UNTRACKED))
        .isEqualTo("< a |b\n>".repeat(20_000));
  }

  @Test
  void reservesMemoryForEachValueOfWideRow() {
    try (Workspace workspace =
        Workspace.open(
            new MemoryBudget(/* heapBytes= */ 24 << 20, /* offHeapBytes= */ 0),
            "the import",
            Cancellation.NONE)) {
      assertThatThrownBy(() -> read(";".repeat(200_000), ';', workspace))
          .hasMessageContaining(MemoryBudget.SETTING);
    }
  }
}
