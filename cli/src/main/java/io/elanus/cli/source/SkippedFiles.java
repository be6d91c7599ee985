package io.elanus.cli.source;

import io.elanus.cli.client.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// The files of a directory that an import does not read, counted by reason and type.
///
/// Not thread-safe.
public final class SkippedFiles {
  static final String UNREADABLE = "unreadable";
  static final String TIMED_OUT = "timed out";
  static final String PRIVATE_KEY = "private key";
  static final String NEEDS_EXTRA = "needs the documents extra";

  private static final int MAX_SHOWN_TYPES = 12;

  private final Map<String, Map<String, Integer>> counts = new TreeMap<>();

  /// Messages about the files and directories that another run could read, by their real paths.
  final Map<Path, String> inaccessible = new TreeMap<>();

  void add(String reason, Path path) {
    String need =
        switch (reason) {
          case NEEDS_EXTRA -> "the extra 'elanus[documents]'";
          case TIMED_OUT -> "more time to parse";
          case UNREADABLE ->
              Files.exists(path) && !Files.isReadable(path) ? "read permission" : null;
          default -> null;
        };
    if (need != null) {
      inaccessible.put(realPath(path), path + " needs " + need);
    }
    String name = String.valueOf(path.getFileName());
    String type =
        Files.isDirectory(path) ? name + "/" : name.substring(Math.max(0, name.lastIndexOf('.')));
    counts.computeIfAbsent(reason, _ -> new TreeMap<>()).merge(type, 1, Integer::sum);
  }

  static Path realPath(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException e) {
      throw CommandException.of(path, e);
    }
  }

  /// Returns a line such as `skipped (binary): 12 .png, 1 .zip` for each reason.
  public List<String> lines() {
    List<String> lines = new ArrayList<>();
    counts.forEach((reason, types) ->
        lines.add(
            types.entrySet().stream()
                .sorted(Map.Entry.comparingByValue(Comparator.reverseOrder()))
                .limit(MAX_SHOWN_TYPES)
                .map(type -> type.getValue() + " " + type.getKey())
                .collect(
                    Collectors.joining(
                        ", ",
                        "skipped (" + reason + "): ",
                        types.size() > MAX_SHOWN_TYPES ? ", and other types" : ""))));
    if (counts.containsKey(NEEDS_EXTRA)) {
      lines.add(
          "to add the extra, install 'elanus[documents]' with pip, from the same source as elanus");
    }
    return lines;
  }

  /// Returns the counts by reason and then by type.
  public JsonNode json() {
    return JsonMapper.shared().valueToTree(counts);
  }
}
