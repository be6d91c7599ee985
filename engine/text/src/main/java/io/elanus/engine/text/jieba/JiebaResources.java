package io.elanus.engine.text.jieba;

import io.elanus.base.error.Invariant;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.function.Consumer;

/// Reads the data files of the jieba-analysis library from the class path.
///
/// Thread-safe.
final class JiebaResources {
  private JiebaResources() {}

  static void forEachLine(String name, Consumer<String> action) {
    InputStream in = JiebaResources.class.getResourceAsStream(name);
    Invariant.check(in != null, "%s is not on the class path", name);
    try (BufferedReader reader =
        new BufferedReader(
            new InputStreamReader(Objects.requireNonNull(in), StandardCharsets.UTF_8))) {
      for (String next = reader.readLine(); next != null; next = reader.readLine()) {
        action.accept(next);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
