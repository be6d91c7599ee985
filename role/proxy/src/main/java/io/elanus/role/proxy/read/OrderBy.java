package io.elanus.role.proxy.read;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.parse.FieldNames;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// One element of `order_by_fields`.
///
/// @param name a field, a JSON path or an aggregate, not yet resolved against the schema
public record OrderBy(String name, boolean descending, boolean nullsFirst) {
  /// Parses `order_by_fields`, a comma-separated list of `field[:direction[:nulls]]`. By default,
  /// nulls sort as the largest value.
  ///
  /// @param errorVerb precedes the valid directions in the error message, which Milvus words
  ///   differently for searches and queries
  /// @return an empty list if the parameter is absent
  public static List<OrderBy> parseAll(Map<String, String> params, String errorVerb) {
    return RequestParams.getList(params, "order_by_fields").stream()
        .map(text -> parse(text, errorVerb))
        .toList();
  }

  /// Resolves the name as a field, a JSON path or a dynamic key. Does not check its type.
  public FieldRef resolve(CollectionSchema schema) {
    FieldRef fieldRef;
    try {
      fieldRef = FieldNames.resolve(name, schema);
    } catch (DbException e) {
      throw DbException.invalid("order_by field '" + name + "' does not exist in collection schema")
          .causedBy(e);
    }
    if (!fieldRef.path().isEmpty() && !fieldRef.isJson()) {
      throw DbException.invalid(
          "order_by field '" + name + "' has brackets but is not a JSON type");
    }
    return fieldRef;
  }

  private static OrderBy parse(String text, String errorVerb) {
    int pathEnd = text.lastIndexOf(']') + 1; // Keys in a JSON path may contain colons.
    String[] parts = text.substring(pathEnd).split(":", -1);
    parts[0] = text.substring(0, pathEnd) + parts[0];
    String name = parts[0].strip();
    String direction = parts.length < 2 ? "" : parts[1].strip().toLowerCase(Locale.ROOT);
    boolean descending =
        switch (direction) {
          case "", "asc", "ascending" -> false;
          case "desc", "descending" -> true;
          default ->
              throw DbException.invalid(
                  "invalid order direction '"
                      + direction
                      + "' for field '"
                      + name
                      + "', "
                      + errorVerb
                      + " 'asc' or 'desc'");
        };
    String nulls = parts.length < 3 ? "" : parts[2].strip().toLowerCase(Locale.ROOT);
    return switch (nulls) {
      case "" -> new OrderBy(name, descending, /* nullsFirst= */ descending);
      case "nulls_first" -> new OrderBy(name, descending, /* nullsFirst= */ true);
      case "nulls_last" -> new OrderBy(name, descending, /* nullsFirst= */ false);
      default ->
          throw DbException.invalid(
              "invalid null ordering '" + nulls + "', must be 'nulls_first' or 'nulls_last'");
    };
  }
}
