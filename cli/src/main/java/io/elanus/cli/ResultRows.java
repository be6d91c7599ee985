package io.elanus.cli;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.ExactJson;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads and prints the rows of `elanus search` and `elanus query`. A *hit* is an object with the
/// member `fields`, and with `score` in a search.
///
/// Confined to the command's thread.
final class ResultRows {
  static final int MAX_LIMIT = 16_384;

  /// An equals sign that is neither part of an operator nor of a string.
  private static final Pattern SINGLE_EQUALS =
      Pattern.compile("(?:[^'\"=!<>]++|[=!<>][=~]|[!<>]|'[^']*+'|\"[^\"]*+\")*+=");

  private static final int TABLE_WIDTH = 120;
  private static final int MIN_TEXT_WIDTH = 50;
  private static final int MAX_VALUE_WIDTH = 24;

  private static final int EXCERPT_LINES = 4;
  private static final Pattern WRAPPED_LINE = Pattern.compile(".{1,116}(?: |$)|.{116}");
  private static final Pattern NOT_IN_WORD =
      Pattern.compile("[^\\p{L}\\p{N}]+|(?<=\\p{IsIdeographic})");

  /// A line that is wrapped anyway, and whose sentence continues in the next one.
  private static final Pattern BROKEN_SENTENCE =
      Pattern.compile("(?m)^(.{117,})\n *(?=[\\p{Ll}`])");

  /// A link, whose label is group 1, or a line that is a comment.
  private static final Pattern MARKDOWN_MARKUP =
      Pattern.compile("(?m)!?\\[([^\\[\\]]*)]\\([^()\\s]*\\)|^<!--[^>\\n]*-->$");

  private final Invocation invocation;
  private final RemoteCollection collection;
  private final JsonNode described;
  private final List<JsonNode> fields;
  private boolean hasNotedRelease;

  /// Takes the response of `collections/describe`.
  ResultRows(Invocation invocation, RemoteCollection collection, JsonNode described) {
    this.invocation = invocation;
    this.collection = collection;
    this.described = described;
    this.fields = described.path("fields").valueStream().toList();
  }

  /// Returns whether reads of the `described` collection succeed, but omit released partitions.
  static boolean isPartlyLoaded(JsonNode described) {
    return described.path("partlyLoaded").asBoolean(false);
  }

  List<String> outputs() {
    String chosen = invocation.option("output");
    if (chosen != null) {
      return Stream.of(chosen.split(",")).map(String::strip).toList();
    }
    return Stream.concat(
            names(field ->
                !SearchCommand.isVector(field) && !DerivedFields.isRedundant(descriptionOf(field)))
                .stream(),
            described.path("enableDynamicField").asBoolean()
                ? Stream.of(CollectionSchema.DYNAMIC_FIELD)
                : Stream.empty())
        .toList();
  }

  private List<String> names(Predicate<JsonNode> test) {
    return fields.stream().filter(test).map(field -> field.path("name").asString()).toList();
  }

  private static String descriptionOf(JsonNode field) {
    return field.path("description").asString("");
  }

  /// Sends a Strong read, for the [#outputs] unless it names others, and adds advice to its errors.
  /// It does not count a part of the collection.
  JsonNode read(String route, ObjectNode request, String filter) {
    if (!request.has("outputFields")) {
      outputs().forEach(request.putArray("outputFields")::add);
    }
    if (isPartlyLoaded(described)) {
      String problem =
          "some partitions of %s are released; run '%s' to include their rows"
              .formatted(collection, LoadCommand.lineFor(collection));
      if (request.path("outputFields").path(0).asString("").equalsIgnoreCase("count(*)")) {
        throw new CommandException(problem);
      }
      if (!hasNotedRelease) {
        invocation.terminal().note(problem);
        hasNotedRelease = true;
      }
    }
    try {
      return collection.client().rest(route, request.put("consistencyLevel", "Strong"));
    } catch (CommandException e) {
      throw withAdvice(e, collection, filter);
    }
  }

  /// Adds the remedy to the common errors of a request with a filter.
  static CommandException withAdvice(
      CommandException e, RemoteCollection collection, String filter) {
    if (e.is(ErrorCode.COLLECTION_NOT_LOADED)) {
      return new CommandException(
          "collection %s is not loaded; run '%s'"
              .formatted(collection, LoadCommand.lineFor(collection)),
          e);
    }
    return SINGLE_EQUALS.matcher(filter).lookingAt()
            && String.valueOf(e.getMessage()).contains("expression")
        ? new CommandException(e.getMessage() + "; to compare, write == instead of =", e)
        : e;
  }

  /// Returns the fields of a hit in schema order, with plain arrays and JSON values.
  ObjectNode simplify(JsonNode hit) {
    ObjectNode values = JsonNodeFactory.instance.objectNode();
    for (JsonNode field : fields) {
      String name = field.path("name").asString();
      JsonNode value = hit.get(name);
      if (value != null) {
        values.set(
            name,
            value.isNull()
                ? value
                : switch (field.path("type").asString()) {
                  case "JSON" -> ExactJson.VERBATIM.read(value.stringValue());
                  case "Array" -> value.findPath("data");
                  default -> value;
                });
      }
    }
    hit.properties().forEach(member -> values.putIfAbsent(member.getKey(), member.getValue()));
    return values;
  }

  /// Prints `json`, or else the `hits` of `query`.
  void print(JsonNode json, ArrayNode hits, String query) {
    boolean arePassages =
        !invocation.has("output") && DerivedFields.holdsDocuments(outputs()::contains);
    Terminal terminal = invocation.terminal();
    terminal.result(
        json,
        hits.isEmpty() || terminal.json()
            ? "No row matches."
            : arePassages
                ? hits.valueStream()
                    .map(hit -> passage(hit, query))
                    .collect(Collectors.joining("\n\n"))
                : table(hits));
  }

  private static String withoutMarkup(String markdown) {
    String[] parts = markdown.split("(?m)^ *```[\\w-]*$");
    // Every other part is code.
    for (int i = 0; i < parts.length; i += 2) {
      String plain = MARKDOWN_MARKUP.matcher(parts[i]).replaceAll("$1");
      parts[i] = BROKEN_SENTENCE.matcher(plain).replaceAll("$1 ");
    }
    return String.join("", parts);
  }

  /// Formats the location of a passage as editors read it, and the lines that fit `query` best.
  private static String passage(JsonNode hit, String query) {
    JsonNode row = hit.path("fields");
    String path = row.path("path").asString("");
    String location =
        row.hasNonNull("page")
            ? (path.endsWith(".ipynb") ? ", cell " : ", page ") + row.path("page")
            : ":" + row.path("line");
    String heading = row.path("heading").asString("");
    String stored = row.path("text").asString("");
    String text = stored.startsWith(heading + "\n") ? stored.substring(heading.length()) : stored;
    List<String> lines =
        (path.matches("(?i).*\\.(mdx?|markdown)") ? withoutMarkup(text) : text)
            .lines()
            .filter(line -> !wordsOf(line).isEmpty())
            .flatMap(line ->
                WRAPPED_LINE.matcher(Terminal.cell(line.strip(), Integer.MAX_VALUE)).results())
            .map(line -> "\n    " + line.group().strip())
            .toList();
    Set<String> words = wordsOf(query);
    int best =
        IntStream.range(0, lines.size())
            .boxed()
            .max(
                Comparator.comparingInt(i ->
                    wordsOf(lines.get(i)).stream()
                        .filter(words::contains)
                        .mapToInt(String::length)
                        .sum()))
            .orElse(0);
    int from = Math.max(0, Math.min(best - 1, lines.size() - EXCERPT_LINES));
    return Stream.of(
                Terminal.cell(path + location, Integer.MAX_VALUE),
                Terminal.cell(heading),
                hit.has("score") ? "(score " + scoreOf(hit) + ")" : "")
            .filter(part -> !part.isEmpty())
            .collect(Collectors.joining("  "))
        + lines.stream().skip(from).limit(EXCERPT_LINES).collect(Collectors.joining());
  }

  private static Set<String> wordsOf(String text) {
    return NOT_IN_WORD
        .splitAsStream(text.toLowerCase(Locale.ROOT))
        .filter(word -> !word.isEmpty())
        .collect(Collectors.toSet());
  }

  private static String scoreOf(JsonNode hit) {
    return String.format(Locale.ROOT, "%.4f", hit.path("score").asDouble());
  }

  /// The longest text is the last column, where it has the most room. Unless the user has chosen
  /// the fields, a generated key and those that would not fit a terminal are omitted.
  private String table(ArrayNode hits) {
    Set<String> names = new LinkedHashSet<>();
    hits.forEach(hit -> names.addAll(hit.path("fields").propertyNames()));
    boolean isChosen = invocation.has("output");
    names(field ->
            field.path("autoId").asBoolean(false) || DerivedFields.isKey(descriptionOf(field)))
        .stream()
        .filter(key -> names.size() > 1 && !(isChosen && outputs().contains(key)))
        .forEach(names::remove);
    Optional<String> text =
        names.stream()
            .filter(name -> widthOf(column(hits, name, TABLE_WIDTH)) > MAX_VALUE_WIDTH + 2)
            .max(
                Comparator.comparingInt(name ->
                    hits.valueStream()
                        .mapToInt(hit -> hit.path("fields").path(name).asString("").length())
                        .sum()));
    text.ifPresent(names::remove);
    List<List<String>> columns = new ArrayList<>();
    if (hits.path(0).has("score")) {
      columns.add(
          Stream.concat(Stream.of("score"), hits.valueStream().map(ResultRows::scoreOf)).toList());
    }
    int room = TABLE_WIDTH - columns.stream().mapToInt(ResultRows::widthOf).sum();
    List<String> omitted = new ArrayList<>();
    for (String name : names) {
      List<String> column = column(hits, name, isChosen ? TABLE_WIDTH : MAX_VALUE_WIDTH);
      if (isChosen || room - widthOf(column) >= (text.isPresent() ? MIN_TEXT_WIDTH : 0)) {
        columns.add(column);
        room -= widthOf(column);
      } else {
        omitted.add(name);
      }
    }
    if (text.isPresent()) {
      columns.add(column(hits, text.get(), isChosen ? TABLE_WIDTH : room));
    }
    if (!omitted.isEmpty()) {
      invocation.terminal().note("no room for " + omitted + "; use --output or --json");
    }
    List<List<String>> lines =
        IntStream.rangeClosed(0, hits.size())
            .mapToObj(line -> columns.stream().map(column -> column.get(line)).toList())
            .toList();
    return Terminal.table(lines.getFirst(), lines.subList(1, lines.size()));
  }

  /// Returns the name of a field and its values, each shortened to `width`.
  private static List<String> column(ArrayNode hits, String name, int width) {
    return Stream.concat(
            Stream.of(name),
            hits.valueStream()
                .map(hit -> hit.path("fields").path(name))
                .map(value ->
                    value.isContainer()
                        ? value.toString()
                        : value.isNull() ? "" : value.asString("")))
        .map(value -> Terminal.cell(value, width))
        .toList();
  }

  /// Returns the width of a column with the gap that follows it.
  private static int widthOf(List<String> column) {
    return 2 + column.stream().mapToInt(String::length).max().orElseThrow();
  }
}
