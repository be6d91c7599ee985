package io.elanus.cli.source;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonPointer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.JsonNodeType;
import tools.jackson.databind.node.ObjectNode;

/// Finds the rows in a JSON document that is one object. It rejects a document with several unlike
/// tables, because a wrong guess would look like a success.
///
/// @param rows an array of the rows
/// @param pointers the locations of the rows in the document
record JsonLayout(JsonNode rows, List<JsonPointer> pointers) {
  /// Fewer scalars are more likely the fields or tags of one record than rows.
  private static final int MIN_SCALAR_ROWS = 20;

  /// From this length on, lists are not equally long by chance.
  private static final int MIN_COLUMN_ROWS = 5;

  /// A list beside one that is this many times larger is metadata.
  private static final int DOMINANCE = 10;

  private static final int MAX_TABLES = 100;

  /// Returns the layout of `document`, or null if it is one row. Throws if it is ambiguous.
  static @Nullable JsonLayout detect(JsonNode document) throws IOException {
    List<JsonLayout> found = new ArrayList<>();
    collect(document, JsonPointer.empty(), found);
    if (found.size() > 1
        && found.size() <= MAX_TABLES
        && found.stream().allMatch(found.getFirst()::isLike)) {
      return concatenate(found);
    }
    long largest = found.stream().mapToLong(each -> weight(each.rows)).max().orElse(0);
    found.removeIf(each -> DOMINANCE * weight(each.rows) < largest);
    if (found.size() > 1) {
      throw new IOException(
          "it has several tables, %s; choose one with --rows, or make one row of the file with --rows none"
              .formatted(
                  found.stream()
                      .limit(MIN_SCALAR_ROWS)
                      .flatMap(each -> each.pointers.stream())
                      .toList()));
    }
    return found.isEmpty() ? null : found.getFirst();
  }

  /// Returns the rows of tables with the same columns, each with the location of its table.
  private static JsonLayout concatenate(List<JsonLayout> tables) {
    ArrayNode rows = JsonNodeFactory.instance.arrayNode();
    for (JsonLayout table : tables) {
      JsonNode key = rows.stringNode(table.pointers.getFirst().toString().substring(1));
      table.rows.forEach(row -> rows.add(withKey(key, asRow(row))));
    }
    return new JsonLayout(rows, tables.stream().flatMap(each -> each.pointers.stream()).toList());
  }

  private static ObjectNode asRow(JsonNode value) {
    return value instanceof ObjectNode row
        ? row
        : JsonNodeFactory.instance.objectNode().set("value", value);
  }

  /// Returns the locations below `at` that are no part of the rows.
  Stream<String> omitted(JsonNode document, JsonPointer at) {
    if (pointers.contains(at)) {
      return Stream.empty();
    }
    return pointers.stream().anyMatch(each -> each.toString().startsWith(at + "/"))
        ? document.at(at).propertyNames().stream()
            .flatMap(name -> omitted(document, at.appendProperty(name)))
        : Stream.of(at.toString());
  }

  private boolean isLike(JsonLayout other) {
    JsonNode mine = rows.path(0);
    JsonNode theirs = other.rows.path(0);
    return mine.getNodeType() == theirs.getNodeType()
        && (!mine.isObject()
            || 2 * mine.propertyNames().stream().filter(theirs::has).count()
                >= Math.max(mine.size(), theirs.size()));
  }

  /// Returns whether `value` is a string other than a link, as to the next page of a response.
  static boolean isText(JsonNode value) {
    return value.isString() && !value.stringValue().startsWith("http");
  }

  /// Returns whether `object` has an identifier, as a row does.
  static boolean hasKey(JsonNode object) {
    return object.propertyNames().stream()
        .anyMatch(name -> name.matches("(?!request|trace|correlation)(.*(_id|Id)|(uu)?id)"));
  }

  /// Returns the name of a list that may have the rows of `object` although [#detect] found none:
  /// its only container, which is empty or long and is not named like a vector.
  static @Nullable String possibleRows(JsonNode object) {
    return hasKey(object) || object.valueStream().filter(JsonNode::isContainer).count() != 1
        ? null
        : object
            .propertyStream()
            .filter(each ->
                each.getValue().isArray()
                    && (each.getValue().isEmpty() || each.getValue().size() >= MIN_SCALAR_ROWS))
            .map(Map.Entry::getKey)
            .filter(SchemaInference.VECTOR_NAME.asMatchPredicate().negate())
            .findAny()
            .orElse(null);
  }

  private static void collect(JsonNode object, JsonPointer at, List<JsonLayout> found) {
    JsonLayout table = tableOf(object, at);
    if (table != null) {
      found.add(table);
      return;
    }
    for (Map.Entry<String, JsonNode> member : object.properties()) {
      JsonNode value = member.getValue();
      if (value.isArray() && holdsRows(value, object)) {
        found.add(new JsonLayout(value, List.of(at.appendProperty(member.getKey()))));
      } else if (value.isObject() && !member.getKey().equals("schema")) {
        collect(value, at.appendProperty(member.getKey()), found);
      }
    }
  }

  /// Beside other members, a list of numbers is a vector.
  private static boolean holdsRows(JsonNode list, JsonNode owner) {
    boolean isEnvelope = !hasKey(owner) && owner.size() <= 3;
    if (list.isEmpty()) {
      return !hasKey(owner)
          && owner.valueStream().allMatch(each -> each.isEmpty() && !isText(each));
    }
    return owner.size() == 1
        || list.path(0).isContainer()
        || (list.path(0).isString()
            && (list.size() >= MIN_SCALAR_ROWS || (isEnvelope && list.size() > 3)));
  }

  private static long weight(JsonNode value) {
    return 1 + value.valueStream().mapToLong(JsonLayout::weight).sum();
  }

  /// Returns the rows of an object that the user has chosen.
  static JsonNode rowsOf(JsonNode object) {
    JsonLayout table = tableOf(object, JsonPointer.empty());
    return table == null ? byKey(object) : table.rows;
  }

  /// Returns null unless `object` is a table by columns or by key, as pandas writes them.
  private static @Nullable JsonLayout tableOf(JsonNode object, JsonPointer at) {
    String data = object.has("data") ? "data" : "rows";
    if (object.path("columns").path(0).isString() && object.path(data).path(0).isArray()) {
      ArrayNode rows = JsonNodeFactory.instance.arrayNode();
      for (JsonNode values : object.path(data)) {
        rows.add(
            withKey(object.path("index").get(rows.size()), named(values, object.path("columns"))));
      }
      return new JsonLayout(
          rows,
          Stream.of(data, "columns", "index").filter(object::has).map(at::appendProperty).toList());
    }
    // A list that is much shorter than the others is metadata.
    int longest =
        object.valueStream().filter(JsonNode::isArray).mapToInt(JsonNode::size).max().orElse(0);
    ObjectNode lists =
        JsonNodeFactory.instance
            .objectNode()
            .setAll((ObjectNode) object)
            .removeIf(each ->
                !each.isArray() || (each.size() < MIN_COLUMN_ROWS && longest >= MIN_COLUMN_ROWS));
    if (areColumnLists(lists, lists.size() == object.size())) {
      return new JsonLayout(
          byColumn(lists), lists.propertyNames().stream().map(at::appendProperty).toList());
    }
    List<JsonNode> members = object.valueStream().filter(each -> !each.isNull()).toList();
    boolean areMostlyObjects =
        members.stream().filter(JsonNode::isObject).count() >= 0.95 * members.size();
    if (members.size() < 2 || (typesOf(members).size() > 1 && !areMostlyObjects)) {
      return null;
    }
    if (areColumnMaps(object.values())) {
      return new JsonLayout(byColumn(object), List.of(at));
    }
    boolean areMany = members.size() >= (hasKey(object) ? 3 : 1) * MIN_SCALAR_ROWS;
    return areMany || areRecords(members) ? new JsonLayout(byKey(object), List.of(at)) : null;
  }

  private static Set<JsonNodeType> typesOf(Collection<JsonNode> values) {
    return values.stream()
        .filter(each -> !each.isNull())
        .map(JsonNode::getNodeType)
        .collect(Collectors.toSet());
  }

  private static boolean areColumnLists(JsonNode lists, boolean areAllMembers) {
    int length = lists.valueStream().mapToInt(JsonNode::size).max().orElse(0);
    return lists.size() > 1
        && length >= (areAllMembers ? 2 : MIN_COLUMN_ROWS)
        && lists.valueStream().allMatch(each -> each.size() == length)
        && lists
            .valueStream()
            .anyMatch(each -> areAllMembers ? each.path(0).isValueNode() : each.path(0).isString());
  }

  /// Unlike a row, a column has values of one type, and usually more than there are columns.
  private static boolean areColumnMaps(Collection<JsonNode> members) {
    Collection<String> index = members.iterator().next().propertyNames();
    if (index.size() < 2
        || !members.stream()
            .allMatch(each -> each.size() == index.size() && index.stream().allMatch(each::has))) {
      return false;
    }
    Set<Set<JsonNodeType>> types =
        members.stream()
            .map(each -> typesOf(each.values()))
            .filter(each -> !each.isEmpty())
            .collect(Collectors.toSet());
    return index.stream().allMatch(key -> key.matches("-?\\d+"))
        || (types.stream().allMatch(each -> each.size() == 1)
            && (types.size() > 1 || index.size() > 3 * members.size()));
  }

  /// Returns whether `members` share their fields, and are more than envelopes of lists of rows.
  private static boolean areRecords(List<JsonNode> members) {
    long fields =
        members.stream().flatMap(each -> each.propertyNames().stream()).distinct().count();
    return fields > 0
        && 3 * fields <= 2 * members.stream().mapToLong(JsonNode::size).sum()
        && (fields > 3
            || members.stream()
                .flatMap(JsonNode::valueStream)
                .noneMatch(each -> each.path(0).isObject()));
  }

  private static JsonNode byColumn(JsonNode columns) {
    JsonNode first = columns.iterator().next();
    ArrayNode rows = JsonNodeFactory.instance.arrayNode();
    List<String> keys = List.copyOf(first.propertyNames());
    for (int i = 0; i < first.size(); i++) {
      ObjectNode row = rows.objectNode();
      for (Map.Entry<String, JsonNode> column : columns.properties()) {
        row.set(
            column.getKey(),
            keys.isEmpty() ? column.getValue().get(i) : column.getValue().get(keys.get(i)));
      }
      rows.add(withKey(keys.isEmpty() ? null : rows.stringNode(keys.get(i)), row));
    }
    return rows;
  }

  private static JsonNode byKey(JsonNode object) {
    ArrayNode rows = JsonNodeFactory.instance.arrayNode();
    String name = object.valueStream().anyMatch(each -> each.has("key")) ? "_key" : "key";
    object.forEachEntry((key, value) -> rows.addObject().put(name, key).setAll(asRow(value)));
    return rows;
  }

  private static ObjectNode withKey(@Nullable JsonNode key, ObjectNode row) {
    return key == null
        ? row
        : row.objectNode().set(row.has("key") ? "_key" : "key", key).setAll(row);
  }

  /// Returns a row of `values`. Columns that `names` lacks or repeats are numbered.
  static ObjectNode named(JsonNode values, JsonNode names) {
    ObjectNode row = JsonNodeFactory.instance.objectNode();
    for (int i = 0; i < values.size(); i++) {
      String name = names.path(i).asString("");
      row.set(name.isEmpty() || row.has(name) ? "column" + (i + 1) : name, values.get(i));
    }
    return row;
  }
}
