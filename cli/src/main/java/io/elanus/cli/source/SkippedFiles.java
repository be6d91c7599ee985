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
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// The files of a directory that an import does not read, counted by reason and type.
///
/// Not thread-safe.
public final class SkippedFiles {
  static final String UNREADABLE = "unreadable";
  static final String TIMED_OUT = "timed out";
  static final String PRIVATE_KEY = "private key";
  static final String SECRET_FILE = "secret file";
  static final String BINARY = "binary";
  static final String TOO_LARGE = "larger than 32 MB";
  static final String NEEDS_EXTRA = "needs the documents extra";

  private static final int MAX_SHOWN_TYPES = 12;

  private final Map<String, Map<String, Integer>> counts = new TreeMap<>();

  /// Messages about the files and directories that are selected but cannot be read, by their real
  /// paths. An earlier run may have read them.
  final Map<Path, String> inaccessible = new TreeMap<>();

  /// The message about one of those that is a directory, a table or a broken link to one, or null.
  @Nullable String inaccessibleDirectory;

  void add(String reason, Path path) {
    String fault =
        switch (reason) {
          case NEEDS_EXTRA -> "needs the extra 'elanus[documents]'";
          case TIMED_OUT -> "needs more time to parse";
          case UNREADABLE ->
              Files.isRegularFile(path) && Files.isReadable(path)
                  ? "cannot be parsed"
                  : "needs read permission";
          case BINARY, TOO_LARGE -> "is " + reason;
          default -> null;
        };
    if (fault != null && Files.exists(path)) {
      inaccessible.put(realPath(path), path + " " + fault);
      if (Files.isDirectory(path)) {
        inaccessibleDirectory = path + " " + fault;
      }
    }
    String name = String.valueOf(path.getFileName());
    String type =
        Files.isDirectory(path) ? name + "/" : name.substring(Math.max(0, name.lastIndexOf('.')));
    counts.computeIfAbsent(reason, _ -> new TreeMap<>()).merge(type, 1, Integer::sum);
  }

  /// Adds a link or a special file of `directory`, which may have taken the place of an imported
  /// file.
  void addSpecial(Path directory, Path path) {
    add("link or special file", path);
    String fault = path + " is a link or a special file";
    inaccessible.put(realPath(directory).resolve(directory.relativize(path)), fault);
    // An intact link such as latest.csv must not keep all removed rows for good.
    if (Format.of(path) != null && !Files.exists(path)) {
      inaccessibleDirectory = fault;
    }
  }

  /// Resolves links, or throws [CommandException].
  public static Path realPath(Path path) {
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
