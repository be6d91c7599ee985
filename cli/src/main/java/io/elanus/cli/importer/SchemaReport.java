package io.elanus.cli.importer;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.cli.terminal.Terminal;
import java.util.List;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Describes a schema for the user.
final class SchemaReport {
  private SchemaReport() {}

  static String table(CollectionSchema schema) {
    return Terminal.table(
        List.of("FIELD", "TYPE", "NOTE"),
        schema.fields().stream()
            .map(field -> List.of(field.name(), type(field), note(schema, field)))
            .toList());
  }

  static ArrayNode json(CollectionSchema schema) {
    ArrayNode json = JsonNodeFactory.instance.arrayNode();
    schema.fields().stream()
        .filter(field -> !field.isDynamic())
        .forEach(field ->
            json.addObject()
                .put("name", field.name())
                .put("type", type(field))
                .put("primaryKey", field.isPrimaryKey())
                .put("nullable", field.isNullable()));
    return json;
  }

  private static String type(FieldSchema field) {
    DataType element = field.elementType();
    return field.type().wireName()
        + (element == null ? "" : "<" + element.wireName() + ">")
        + (field.dim() > 0 ? "(" + field.dim() + ")" : "");
  }

  private static String note(CollectionSchema schema, FieldSchema field) {
    if (field.isDynamic()) {
      return "dynamic field, for all other keys";
    }
    FunctionSchema function = schema.functionOf(field);
    if (function != null) {
      return function.params().getOrDefault("model_name", function.type().wireName())
          + " of "
          + function.inputs().getFirst();
    }
    if (!field.description().isEmpty()) {
      return (field.isPrimaryKey() ? "primary key, " : "") + field.description();
    }
    return field.isPrimaryKey()
        ? (field.isAutoId() ? "primary key, generated" : "primary key")
        : field.isNullable() ? "nullable" : "";
  }
}
