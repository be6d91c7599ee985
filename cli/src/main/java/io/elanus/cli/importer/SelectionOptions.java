package io.elanus.cli.importer;

import io.elanus.cli.Invocation;
import io.elanus.cli.UsageException;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.source.Selection;
import io.elanus.cli.source.SkippedFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// The options of `elanus import` that select files, rows and columns. A collection stores them, so
/// that a later import does not publish what an earlier one left out.
///
/// Confined to the command's thread. Methods throw [CommandException] or [UsageException].
final class SelectionOptions {
  /// Holds a JSON object with the list of values of each option.
  private static final String PROPERTY = "elanus.import.selection";

  /// Holds the absolute directory to which the stored patterns are relative.
  private static final String ROOT_PROPERTY = "elanus.import.root";

  /// Holds the `exclude` and `omit` of appends in the same form, and the directory of the patterns
  /// as `root`. They are kept apart, because they must not narrow the synchronization of another
  /// input.
  private static final String APPEND_PROPERTY = "elanus.import.appended";

  /// All properties that store a selection.
  static final List<String> PROPERTIES = List.of(PROPERTY, ROOT_PROPERTY, APPEND_PROPERTY);

  private static final List<String> RESTRICTIONS = List.of("include", "exclude", "omit");

  /// These describe one input, so only a synchronization inherits them. Any import of JSON inherits
  /// `rows`, any import of a directory `as`, which skips the files of the other kind, and a
  /// replacement `null`.
  private static final List<String> OTHERS =
      List.of("no-ignore", "allow-secrets", "rows", "null", "as");

  private static final List<String> FLAGS = List.of("no-ignore", "allow-secrets");

  private final Invocation invocation;
  private final RemoteCollection target;
  private final @Nullable CollectionDefinition existing;
  private final boolean syncs;
  private final Path path;
  private final Map<String, List<String>> options = new TreeMap<>();

  SelectionOptions(Invocation invocation, RemoteCollection target, Path path) {
    this.path = path;
    this.invocation = invocation;
    this.target = target;
    this.syncs = invocation.has("sync") && !invocation.has("replace");
    this.existing =
        Stream.of("sync", "append", "replace").anyMatch(invocation::has) && target.exists()
            ? target.describe()
            : null;
    Stream.concat(RESTRICTIONS.stream(), OTHERS.stream())
        .filter(invocation::has)
        .forEach(
            name -> options.put(name, FLAGS.contains(name) ? List.of() : invocation.options(name)));
    if (!invocation.has("reselect")) {
      inherit();
    }
  }

  /// Returns the target at the start of the command, or null if that is to create it.
  @Nullable CollectionDefinition existing() {
    return existing;
  }

  private String stored(String property) {
    return existing == null ? "{}" : existing.properties().getOrDefault(property, "{}");
  }

  private Map<String, List<String>> storedOptions(String property) {
    Map<String, List<String>> stored = new TreeMap<>();
    try {
      for (Map.Entry<String, JsonNode> option :
          JsonMapper.shared().readTree(stored(property)).properties()) {
        stored.put(
            option.getKey(), option.getValue().valueStream().map(JsonNode::stringValue).toList());
      }
    } catch (JacksonException e) {
      throw new CommandException(
          "the collection's property " + property + " is malformed; --reselect replaces it", e);
    }
    return stored;
  }

  private void inherit() {
    Map<String, List<String>> given = Map.copyOf(options);
    boolean mayBeJson =
        Files.isDirectory(path) || path.toString().matches("(?is).*\\.json(\\.\\w+)?");
    storedOptions(PROPERTY)
        .forEach((name, values) -> {
          if (RESTRICTIONS.contains(name)) {
            options.put(name, narrow(name, values, values(name)));
          } else if (name.equals("as")
              ? Files.isDirectory(path)
              : invocation.has("sync")
                  || (name.equals("rows") && mayBeJson)
                  || (name.equals("null") && invocation.has("replace"))) {
            options.putIfAbsent(name, values);
          }
        });
    inheritFromAppends();
    rejectInheritedAccess();
    rejectOtherLevel();
    if (!options.equals(given)) {
      invocation
          .terminal()
          .note(
              "the collection's options apply: "
                  + json()
                  + "; --reselect uses only those of this command");
    }
  }

  private void inheritFromAppends() {
    Map<String, List<String>> stored = storedOptions(APPEND_PROPERTY);
    boolean appends = invocation.has("append");
    boolean isSameDirectory =
        Files.isDirectory(path) && List.of(realPath()).equals(stored.get("root"));
    if (stored.containsKey("exclude") && (appends || isSameDirectory)) {
      add("exclude", stored.get("exclude"));
    }
    if (stored.containsKey("omit") && appends) {
      add("omit", stored.get("omit"));
    }
  }

  private void add(String option, List<String> more) {
    options.put(option, narrow(option, values(option), more));
  }

  /// Whoever can alter the collection controls its property, so only the command line may select
  /// the files that are skipped by default. Dropping such an option silently would remove their
  /// rows.
  private void rejectInheritedAccess() {
    boolean namesHidden =
        values("include").stream().anyMatch(each -> each.matches("(?s)(.*/)?\\.[^/].*"));
    for (String name : options.keySet()) {
      boolean widens = FLAGS.contains(name) || (name.equals("include") && namesHidden);
      if (widens && !invocation.has(name)) {
        throw new CommandException(
            "the collection's --%s selects secret, ignored or hidden files; repeat that option, or add --reselect"
                .formatted(name));
      }
    }
  }

  /// A moved directory is accepted, but above or below the stored one, the patterns match other
  /// files.
  private void rejectOtherLevel() {
    String stored = storedRoot();
    String root = root();
    if (!stored.isEmpty()
        && !root.isEmpty()
        && !root.equals(stored)
        && (root.startsWith(stored) || stored.startsWith(root))) {
      throw new CommandException(
          "the collection's options %s are relative to %s; import that directory, or add --reselect and patterns for this one"
              .formatted(stored(PROPERTY), stored));
    }
  }

  private String storedRoot() {
    return existing == null ? "" : existing.properties().getOrDefault(ROOT_PROPERTY, "");
  }

  /// Returns the real path of the input with a final separator, or an empty string if no patterns
  /// apply. A single file leaves the stored one in force, like the patterns.
  private String root() {
    if (values("include").isEmpty() && values("exclude").isEmpty()) {
      return "";
    } else if (!Files.isDirectory(path)) {
      return storedRoot();
    }
    return realPath();
  }

  private String realPath() {
    return SkippedFiles.realPath(path) + path.getFileSystem().getSeparator();
  }

  /// Combines the values of an option such that they select nothing that `stored` does not.
  static List<String> narrow(String option, List<String> stored, List<String> given) {
    if (given.isEmpty() || given.equals(stored)) {
      return stored;
    }
    List<String> added = given.stream().filter(each -> !stored.contains(each)).toList();
    boolean mayWiden =
        switch (option) {
          case "include" -> !added.isEmpty() || hasNegation(stored);
          case "exclude" -> hasNegation(added);
          default -> false;
        };
    if (mayWiden) {
      throw new CommandException(
          "--%s %s may select more than the collection's %s; if that is intended, add --reselect and repeat the options that still apply"
              .formatted(option, given, stored));
    }
    List<String> all = new ArrayList<>(stored);
    all.addAll(added);
    return option.equals("include") ? given : all;
  }

  private static boolean hasNegation(List<String> patterns) {
    return patterns.stream().anyMatch(each -> each.startsWith("!"));
  }

  private List<String> values(String option) {
    return options.getOrDefault(option, List.of());
  }

  Selection selection() {
    // The stored patterns are for a directory, and a file that the user names is selected.
    boolean isDirectory = Files.isDirectory(path);
    // An omitted column that is gone may only have been renamed.
    boolean acceptsNewColumns =
        invocation.has("replace")
            || (syncs && existing != null && existing.schema().dynamicFieldEnabled());
    return new Selection(
        isDirectory ? values("include") : invocation.options("include"),
        isDirectory ? values("exclude") : invocation.options("exclude"),
        !options.containsKey("no-ignore"),
        asDocuments(isDirectory),
        invocation.has("rows") || values("rows").isEmpty()
            ? invocation.option("rows")
            : values("rows").getFirst(),
        values("null"),
        invocation.has("null") || (syncs && options.containsKey("null")),
        values("omit"),
        acceptsNewColumns ? values("omit") : invocation.options("omit"),
        options.containsKey("allow-secrets"));
  }

  private @Nullable Boolean asDocuments(boolean isDirectory) {
    String chosen = invocation.option("as", String.join("", values("as")));
    if (!chosen.matches("documents|tables|")) {
      throw new UsageException("--as needs documents or tables");
    }
    if (!chosen.isEmpty()) {
      return chosen.equals("documents");
    }
    if (Stream.of("rows", "null", "omit", "delimiter", "primary-key")
        .anyMatch(name -> invocation.has(name) || (syncs && options.containsKey(name)))) {
      return false;
    }
    // New files must not change how the others are read.
    return (syncs && isDirectory && existing != null)
        ? DerivedFields.holdsDocuments(existing.schema()::hasFieldOrStruct)
        : null;
  }

  /// Returns the properties of a collection that is created with these options.
  Map<String, String> properties() {
    Map<String, String> properties = new TreeMap<>();
    if (!options.isEmpty()) {
      properties.putAll(Map.of(PROPERTY, json(), ROOT_PROPERTY, root()));
    }
    if (!invocation.has("reselect") && !stored(APPEND_PROPERTY).equals("{}")) {
      properties.put(APPEND_PROPERTY, stored(APPEND_PROPERTY));
    }
    return properties;
  }

  private String json() {
    return JsonMapper.shared().writeValueAsString(options);
  }

  /// Stores what an append leaves out, for later appends and for later imports of its directory.
  void updateForAppend() {
    boolean reselects = invocation.has("reselect");
    Map<String, List<String>> before = storedOptions(APPEND_PROPERTY);
    Map<String, List<String>> after = new TreeMap<>(reselects ? Map.of() : before);
    for (String name : List.of("exclude", "omit")) {
      List<String> given =
          invocation.options(name).stream().filter(each -> !each.startsWith("!")).toList();
      if (!given.isEmpty()) {
        after.put(name, narrow(name, after.getOrDefault(name, List.of()), given));
      }
    }
    if (invocation.has("exclude")) {
      after.put("root", List.of(realPath()));
    }
    try {
      if (!after.equals(before)) {
        target.setProperties(
            Map.of(APPEND_PROPERTY, JsonMapper.shared().writeValueAsString(after)));
      }
    } catch (CommandException e) {
      // An append needs only the privilege to write.
      invocation
          .terminal()
          .note(
              "warning: cannot store the selection, so repeat it in later imports: "
                  + e.getMessage());
    }
  }

  /// Stores the options in the target, if it existed before the command and has other ones.
  void update() {
    if (invocation.has("reselect") && !stored(APPEND_PROPERTY).equals("{}")) {
      target.setProperties(Map.of(APPEND_PROPERTY, "{}"));
    }
    boolean isChanged = !json().equals(stored(PROPERTY));
    if (existing != null && (isChanged || !root().equals(storedRoot()))) {
      try {
        target.setProperties(Map.of(PROPERTY, json(), ROOT_PROPERTY, root()));
      } catch (CommandException e) {
        if (!isChanged) {
          return; // A user who may only write can still synchronize a moved directory.
        }
        throw new CommandException(
            "cannot store the changed selection in " + target + ": " + e.getMessage(), e);
      }
    }
  }
}
