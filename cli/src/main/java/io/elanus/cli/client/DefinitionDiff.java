package io.elanus.cli.client;

import com.google.protobuf.Message;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.TimestampText;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.schema.DataType;
import io.elanus.wire.proto.schema.FieldSchema;
import io.elanus.wire.proto.schema.ValueField;
import java.time.DateTimeException;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/// Names the differences between two definitions of a collection. It compares every member of the
/// server's messages that is not known to be irrelevant, so a new member cannot go unnoticed.
public final class DefinitionDiff {
  /// The members that identify a collection, describe its state, or follow from other members.
  private static final Set<String> IGNORED =
      Set.of(
          "status",
          "name",
          "collection_name",
          "collectionID",
          "db_name",
          "db_id",
          "aliases",
          "virtual_channel_names",
          "physical_channel_names",
          "created_timestamp",
          "created_utc_timestamp",
          "update_timestamp",
          "update_timestamp_str",
          "version",
          "fieldID",
          "is_function_output",
          "id",
          "input_field_ids",
          "output_field_ids",
          "index_name",
          "indexID",
          "indexed_rows",
          "total_rows",
          "pending_index_rows",
          "state",
          "index_state_fail_reason");

  private static final int MAX_VALUE_LENGTH = 500;

  private DefinitionDiff() {}

  /// Returns a line for each part that `after` lacks or adds, and for each value that it changes.
  public static List<String> between(CollectionDefinition before, CollectionDefinition after) {
    Map<String, Map<String, String>> from = parts(before);
    Map<String, Map<String, String>> to = parts(after);
    List<String> lines = new ArrayList<>();
    for (String part : keys(from, to)) {
      Map<String, String> old = from.get(part);
      Map<String, String> current = to.get(part);
      if (old == null || current == null) {
        lines.add(part + (old == null ? ": added" : ": removed"));
        continue;
      }
      for (String key : keys(old, current)) {
        if (!Objects.equals(old.get(key), current.get(key))) {
          lines.add(
              "%s: %s changes from %s to %s"
                  .formatted(part, key, value(old, key), value(current, key)));
        }
      }
    }
    return lines;
  }

  private static List<String> keys(Map<String, ?> first, Map<String, ?> second) {
    return Stream.concat(first.keySet().stream(), second.keySet().stream()).distinct().toList();
  }

  private static String value(Map<String, String> values, String key) {
    return Terminal.cell(values.getOrDefault(key, "unset"), MAX_VALUE_LENGTH);
  }

  /// Returns the values of the collection and of each of its fields, functions, indexes and
  /// partitions.
  public static Map<String, Map<String, String>> parts(CollectionDefinition definition) {
    Map<String, Map<String, String>> parts = new LinkedHashMap<>();
    // This leaves out the properties that a copy does not get.
    DescribeCollectionResponse.Builder description =
        definition.withoutProperties(Set.of()).description().toBuilder();
    if (!definition.partitions().isEmpty()) {
      description.clearNumPartitions();
    }
    var schema = description.getSchema();
    Map<String, String> collection = values(description.clearSchema().build());
    collection.remove(PropertyKeys.MAX_FIELD_ID);
    collection.computeIfPresent(
        WritePolicy.ON_CONFLICT, (_, rule) -> rule.toLowerCase(Locale.ROOT));
    collection.putAll(
        values(schema.toBuilder().clearFields().clearStructArrayFields().clearFunctions().build()));
    parts.put("collection", collection);
    schema
        .getFieldsList()
        .forEach(field -> parts.put("field " + field.getName(), values(inUtc(field))));
    for (var struct : schema.getStructArrayFieldsList()) {
      parts.put("field " + struct.getName(), values(struct.toBuilder().clearFields().build()));
      for (var member : struct.getFieldsList()) {
        parts.put("field %s[%s]".formatted(struct.getName(), member.getName()), values(member));
      }
    }
    schema
        .getFunctionsList()
        .forEach(function -> parts.put("function " + function.getName(), values(function)));
    definition
        .indexes()
        .forEach(index ->
            parts.put(
                "index %s on %s".formatted(index.getIndexName(), index.getFieldName()),
                values(index)));
    definition.partitions().forEach(partition -> parts.put("partition " + partition, Map.of()));
    return parts;
  }

  /// A server describes the default of a TIMESTAMPTZ field in the collection's current time zone.
  private static FieldSchema inUtc(FieldSchema field) {
    if (field.getDataType() != DataType.Timestamptz || !field.hasDefaultValue()) {
      return field;
    }
    ValueField value = field.getDefaultValue();
    try {
      long micros =
          value.hasStringData()
              ? TimestampText.parseMicros(value.getStringData(), ZoneOffset.UTC)
              : value.getTimestamptzData();
      return field.toBuilder()
          .setDefaultValue(
              ValueField.newBuilder().setStringData(TimestampText.format(micros, ZoneOffset.UTC)))
          .build();
    } catch (DateTimeException _) {
      return field; // Its text is compared instead.
    }
  }

  private static Map<String, String> values(Message message) {
    Map<String, String> values = new TreeMap<>();
    message
        .getAllFields()
        .forEach((member, value) -> {
          if (value instanceof List<?> list && list.getFirst() instanceof KeyValuePair) {
            list.stream()
                .map(KeyValuePair.class::cast)
                .forEach(pair -> values.put(pair.getKey(), pair.getValue()));
          } else if (!IGNORED.contains(member.getName())) {
            values.put(member.getName(), value.toString().strip());
          }
        });
    values
        .keySet()
        .removeAll(Set.of(IndexMeta.REPLACING, IndexMeta.SERVED_BY)); // An index's state.
    // Members that are newer than the generated classes, such as whether a struct is nullable.
    if (!message.getUnknownFields().asMap().isEmpty()) {
      values.put("newer options", message.getUnknownFields().toString().strip());
    }
    return values;
  }
}
