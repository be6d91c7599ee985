package io.elanus.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigFileTest {
  @TempDir Path directory;

  private Settings read(String yaml) throws IOException, StartupException {
    return ConfigFile.read(Files.writeString(directory.resolve("elanus.yaml"), yaml), _ -> false);
  }

  private void assertRejected(String yaml, String message) {
    assertThatThrownBy(() -> read(yaml))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "12345e678",
        "31415.9260",
        "1e3",
        "007",
        "0x1F",
        "-0",
        ".inf",
        "True",
        "${NAME}",
        "Grüße"
      })
  void keepsTheTextOfAValue(String text) throws Exception {
    Settings settings = read("a:\n  b: %s\n  c:\n    - %1$s\n    - x\n".formatted(text));

    assertThat(settings.get("a.b")).isEqualTo(text);
    assertThat(settings.get("a.c")).isEqualTo(text + ",x");
  }

  @Test
  void onlyAnUnquotedNullIsNoValue() throws Exception {
    assertThat(read("{a: null, b: ~, c: , d: 'null'}").withPrefixRemoved("")).containsOnlyKeys("d");
    assertThat(read("---\n# nothing\n").withPrefixRemoved("")).isEmpty();
  }

  @Test
  void expandsAliases() throws Exception {
    assertThat(read("a: &shared {b: 1}\nc: *shared").get("c.b")).isEqualTo("1");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          {a.b: 1, a: {b: 2}}       | a.b is set twice
          {a: {b: 1}, A: {B: 2}}    | A.B is set twice
          {a: 1, a: }               | a is set twice
          password: !Secret 1       | starts with !
          password: [Secret1]       | starts with [
          a: &self {b: *self}       | levels deep
          a: &self [*self]          | expected a single value
          {[a]: b}                  | scalar key
          a: *Secret1               | line 1
          """)
  void rejectsWhatCannotBeTakenAsWritten(String yaml, String message) {
    assertRejected(yaml, message);
  }

  @Test
  void rejectsDeepNesting() {
    assertRejected("a: " + "[".repeat(20_000) + "]".repeat(20_000), "levels deep");
    assertRejected("{a: ".repeat(20_000) + "}".repeat(20_000), "levels deep");
  }

  @Test
  void rejectsAliasesThatMultiply() {
    StringBuilder yaml = new StringBuilder("a0: &a0 {}\n");
    for (int i = 1; i <= 24; i++) {
      yaml.append("a%d: &a%1$d {x: *a%2$d, y: *a%2$d}\n".formatted(i, i - 1));
    }

    assertRejected(yaml.toString(), "expand to");
    assertRejected(
        "a: &a " + "x".repeat(10_000) + "\nb: [" + "*a, ".repeat(1000) + "]", "expand to");
  }
}
