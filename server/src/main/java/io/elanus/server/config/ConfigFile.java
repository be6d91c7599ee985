package io.elanus.server.config;

import io.elanus.base.config.Settings;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.api.lowlevel.Parse;
import org.snakeyaml.engine.v2.events.CollectionEndEvent;
import org.snakeyaml.engine.v2.events.CollectionStartEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;

/// Reads a YAML file into flat settings. Both `a: {b: 1}` and `a.b: 1` set the key `a.b`.
///
/// Values keep their text, because only the setting knows its type: a password may look like a
/// number. The library's tree is therefore not converted to Java values.
///
/// An instance is confined to one call of [#read].
public final class ConfigFile {
  private static final int MAX_DEPTH = 32;

  /// Bounds the bytes of the file, and the characters of its settings with all aliases expanded.
  private static final int MAX_SIZE = 3 << 20;

  private static final Set<String> NO_VALUE = Set.of("", "~", "null", "Null", "NULL");

  private final Path file;
  private final Predicate<String> keepsEmpty;
  private final Map<String, String> values = new TreeMap<>();
  private final Set<String> keys = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
  private long expandedChars;

  private ConfigFile(Path file, Predicate<String> keepsEmpty) {
    this.file = file;
    this.keepsEmpty = keepsEmpty;
  }

  /// Returns the settings in `file`. Lists become comma-separated strings.
  ///
  /// @param keepsEmpty selects the keys that get the empty string if they have no value. Others are
  ///   then omitted.
  /// @throws StartupException if the file is unreadable, is not a YAML mapping, sets a key twice or
  ///   exceeds a limit
  public static Settings read(Path file, Predicate<String> keepsEmpty) throws StartupException {
    try (InputStream in = Files.newInputStream(file)) {
      return new ConfigFile(file, keepsEmpty).parse(in.readNBytes(MAX_SIZE + 1));
    } catch (NoSuchFileException e) {
      throw new StartupException("config file " + file + " does not exist", e);
    } catch (IOException e) {
      throw new StartupException("config file " + file + " can't be read: " + e.getMessage(), e);
    } catch (YamlEngineException e) {
      throw new StartupException("config file " + file + " is not YAML: " + problem(e), e);
    }
  }

  private Settings parse(byte[] yaml) throws StartupException {
    if (yaml.length > MAX_SIZE) {
      throw new StartupException("config file " + file + " is larger than 3 MB", null);
    }
    LoadSettings options = LoadSettings.builder().setLabel(file.toString()).build();
    // The library builds its tree recursively and has no limit of its own on the depth.
    int depth = 0;
    for (Event event : new Parse(options).parseInputStream(new ByteArrayInputStream(yaml))) {
      if (event instanceof CollectionStartEvent) {
        checkDepth(++depth, event.getStartMark());
      } else if (event instanceof CollectionEndEvent) {
        depth--;
      }
    }
    Node root =
        new Compose(options).composeInputStream(new ByteArrayInputStream(yaml)).orElse(null);
    if (root instanceof MappingNode mapping) {
      flatten("", mapping, /* depth= */ 1);
    } else if (root != null && !hasNoValue(root)) {
      throw new StartupException(file + " must contain a YAML mapping", null);
    }
    return Settings.of(values);
  }

  private void flatten(String prefix, MappingNode mapping, int depth) throws StartupException {
    checkDepth(depth, mapping.getStartMark()); // An alias can refer to its own ancestor.
    for (NodeTuple entry : mapping.getValue()) {
      String key = prefix + textOf(entry.getKeyNode());
      Node value = entry.getValueNode();
      count(key, entry.getKeyNode());
      // A mapping in place of a value, such as an unexpanded {parameter}, is no value either.
      boolean isEmpty = value instanceof MappingNode || hasNoValue(value);
      if (value instanceof MappingNode nested && !keepsEmpty.test(key)) {
        flatten(key + ".", nested, depth + 1);
      } else if (!keys.add(key)) {
        throw invalid(entry.getKeyNode().getStartMark(), key + " is set twice");
      } else if (!isEmpty || keepsEmpty.test(key)) {
        values.put(key, isEmpty ? "" : valueOf(key, value));
      }
    }
  }

  private String valueOf(String key, Node value) throws StartupException {
    if (!(value instanceof SequenceNode list)) {
      return textOf(value);
    }
    if (key.matches("(?i).*(password|secret|key)") && !list.getValue().isEmpty()) {
      throw invalid(list.getStartMark(), key + " is not a list; quote a value that starts with [");
    }
    List<String> elements = new ArrayList<>();
    for (Node element : list.getValue()) {
      elements.add(hasNoValue(element) ? "" : textOf(element));
    }
    return String.join(",", elements);
  }

  private String textOf(Node node) throws StartupException {
    if (!(node instanceof ScalarNode scalar)) {
      throw invalid(node.getStartMark(), "expected a single value, not a list or a mapping");
    }
    // The library gives an unquoted ${VARIABLE} a tag of its own.
    Tag tag = scalar.getTag();
    if (!tag.getValue().startsWith(Tag.PREFIX) && !tag.equals(Tag.ENV_TAG)) {
      throw invalid(
          node.getStartMark(), "tags are not supported; quote a value that starts with !");
    }
    count(scalar.getValue(), node);
    return scalar.getValue();
  }

  private static boolean hasNoValue(Node node) {
    return node instanceof ScalarNode scalar
        && scalar.isPlain()
        && NO_VALUE.contains(scalar.getValue());
  }

  /// The library limits the number of aliases, but a few that refer to each other are enough for
  /// billions of values.
  private void count(String text, Node origin) throws StartupException {
    expandedChars += text.length() + 1;
    if (expandedChars > MAX_SIZE) {
      throw invalid(origin.getStartMark(), "the settings and their aliases expand to over 3 MB");
    }
  }

  private void checkDepth(int depth, Optional<Mark> position) throws StartupException {
    if (depth > MAX_DEPTH) {
      throw invalid(position, "nested more than " + MAX_DEPTH + " levels deep");
    }
  }

  private StartupException invalid(Optional<Mark> position, String problem) {
    return new StartupException("config file " + file + ", " + at(position) + problem, null);
  }

  private static String problem(YamlEngineException e) {
    return e instanceof MarkedYamlEngineException marked
        ? at(marked.getProblemMark()) + marked.getProblem()
        : String.valueOf(e.getMessage()).lines().findFirst().orElse("");
  }

  private static String at(Optional<Mark> position) {
    return position
        .map(mark -> "line " + (mark.getLine() + 1) + ", column " + (mark.getColumn() + 1) + ": ")
        .orElse("");
  }
}
