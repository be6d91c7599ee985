package io.elanus.server.config;

import io.elanus.base.config.Settings;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;

/// Reads a YAML file into flat settings. Both `a: {b: 1}` and `a.b: 1` set the key `a.b`.
public final class ConfigFile {
  private ConfigFile() {}

  /// Returns the settings in `file`. Lists become comma-separated strings.
  ///
  /// @param keepsEmpty selects the keys that get the empty string if they have no value. Others are
  ///   then omitted.
  /// @throws StartupException if the file is unreadable or is not a YAML mapping
  public static Settings read(Path file, Predicate<String> keepsEmpty) throws StartupException {
    Map<String, String> flat = new TreeMap<>();
    try (InputStream in = Files.newInputStream(file)) {
      Object root =
          new Load(LoadSettings.builder().setLabel(file.toString()).build())
              .loadFromInputStream(in);
      if (root != null) {
        if (!(root instanceof Map<?, ?> map)) {
          throw new StartupException(file + " must contain a YAML mapping", null);
        }
        flatten("", map, keepsEmpty, flat);
      }
    } catch (NoSuchFileException e) {
      throw new StartupException("config file " + file + " does not exist", e);
    } catch (IOException e) {
      throw new StartupException("config file " + file + " can't be read: " + e.getMessage(), e);
    } catch (YamlEngineException e) {
      throw new StartupException("config file " + file + " is not YAML: " + problem(e), e);
    }
    return Settings.of(flat);
  }

  private static String problem(YamlEngineException e) {
    if (e instanceof MarkedYamlEngineException marked && marked.getProblemMark().isPresent()) {
      Mark mark = marked.getProblemMark().get();
      return "line "
          + (mark.getLine() + 1)
          + ", column "
          + (mark.getColumn() + 1)
          + ": "
          + marked.getProblem();
    }
    return String.valueOf(e.getMessage()).lines().findFirst().orElse("");
  }

  private static void flatten(
      String prefix, Map<?, ?> map, Predicate<String> keepsEmpty, Map<String, String> out) {
    map.forEach((key, value) -> {
      String name = prefix.isEmpty() ? String.valueOf(key) : prefix + "." + key;
      put(name, value, keepsEmpty, out);
    });
  }

  private static void put(
      String name, @Nullable Object value, Predicate<String> keepsEmpty, Map<String, String> out) {
    // A mapping in place of a value, such as an unexpanded {parameter}, is no value either.
    if ((value == null || value instanceof Map) && keepsEmpty.test(name)) {
      out.put(name, "");
      return;
    }
    switch (value) {
      case null -> {}
      case Map<?, ?> nested -> flatten(name, nested, keepsEmpty, out);
      case Collection<?> list ->
          out.put(name, String.join(",", list.stream().map(String::valueOf).toList()));
      default -> out.put(name, value.toString());
    }
  }
}
