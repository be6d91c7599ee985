package io.elanus.cli.access;

import io.elanus.cli.terminal.Terminal;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// The result of an [AccessMigration]: the copied entries, and how the target differs from the
/// source. It contains no password hashes.
///
/// Not thread-safe.
public final class AccessReport {
  enum Kind {
    USER,
    ROLE,
    GRANT,
    PRIVILEGE_GROUP,
    DATABASE_PROPERTY,
    SERVER;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  enum Result {
    /// The target has it, from this run or an earlier one.
    COPIED,
    /// The target differs, as expected of this source or these options.
    WARNING,
    /// The target differs until somebody acts.
    FAILED
  }

  record Entry(Kind kind, String name, Result result, String message) {}

  private final List<Entry> entries = new ArrayList<>();

  /// Creates an empty report.
  public AccessReport() {}

  void copied(Kind kind, String name) {
    entries.add(new Entry(kind, name, Result.COPIED, ""));
  }

  void warn(Kind kind, String name, String message) {
    entries.add(new Entry(kind, name, Result.WARNING, message));
  }

  void fail(Kind kind, String name, String message) {
    entries.add(new Entry(kind, name, Result.FAILED, message));
  }

  List<Entry> entries(Result result) {
    return entries.stream().filter(entry -> entry.result() == result).toList();
  }

  /// Returns whether nothing has failed. There may be warnings.
  public boolean isComplete() {
    return entries(Result.FAILED).isEmpty();
  }

  /// Returns the entries for `--json`.
  public List<ObjectNode> json() {
    return entries.stream().map(AccessReport::json).toList();
  }

  private static ObjectNode json(Entry entry) {
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("kind", entry.kind().toString())
            .put("name", entry.name())
            .put("result", entry.result().name().toLowerCase(Locale.ROOT));
    return entry.message().isEmpty() ? json : json.put("message", entry.message());
  }

  /// Returns the lines that follow the table of collections, each preceded by a line separator.
  /// They are not part of the table, because that shortens long cells.
  public String text() {
    List<String> counts = new ArrayList<>();
    for (Kind kind : Kind.values()) {
      long count = entries(Result.COPIED).stream().filter(entry -> entry.kind() == kind).count();
      if (count > 0) {
        counts.add(Terminal.count(count, kind.toString()).replace("propertys", "properties"));
      }
    }
    List<String> lines = new ArrayList<>();
    if (!counts.isEmpty()) {
      lines.add("Copied " + String.join(", ", counts) + ".");
    }
    entries(Result.WARNING).forEach(entry -> lines.add(line("warning", entry)));
    entries(Result.FAILED).forEach(entry -> lines.add(line("FAILED", entry)));
    return lines.isEmpty()
        ? ""
        : Stream.concat(Stream.of("", ""), lines.stream())
            .collect(Collectors.joining(System.lineSeparator()));
  }

  private static String line(String label, Entry entry) {
    return Terminal.printable(
        "%s: %s %s: %s".formatted(label, entry.kind(), entry.name(), entry.message()));
  }
}
