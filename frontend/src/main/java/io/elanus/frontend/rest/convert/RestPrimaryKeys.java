package io.elanus.frontend.rest.convert;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RestValues;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

/// Converts the primary keys in a REST request.
///
/// Thread-safe.
public final class RestPrimaryKeys {
  private RestPrimaryKeys() {}

  /// Returns the filter `pk in [...]` for a single ID or an array of IDs.
  ///
  /// @throws DbException CHECK_PRIMARY_KEY if the key is INT64 and an ID is not an integer
  public static String keyFilter(FieldSchema key, JsonNode ids) {
    ArrayNode list = NODES.arrayNode();
    if (ids.isArray()) {
      ids.forEach(id -> list.add(keyNode(key, id)));
    } else {
      list.add(keyNode(key, ids));
    }
    return key.name() + " in " + list;
  }

  /// Converts the `ids` of a search. Stricter than [#keyFilter]: a VARCHAR key must not be empty or
  /// a boolean.
  ///
  /// @throws DbException PARAMETER_INVALID with the index of the first invalid ID
  public static PrimaryKeys keys(FieldSchema key, JsonNode ids) {
    boolean isString = key.type() == DataType.VARCHAR;
    List<JsonNode> nodes = new ArrayList<>();
    for (JsonNode id : ids) {
      try {
        JsonNode node = keyNode(key, id);
        if (isString && (id.isBoolean() || node.stringValue().isEmpty())) {
          throw invalidKey(key, nodes.size(), id);
        }
        nodes.add(node);
      } catch (DbException e) {
        throw invalidKey(key, nodes.size(), id).causedBy(e);
      }
    }
    return isString
        ? PrimaryKeys.of(nodes.stream().map(JsonNode::stringValue).toArray(String[]::new))
        : PrimaryKeys.of(nodes.stream().mapToLong(JsonNode::longValue).toArray());
  }

  private static DbException invalidKey(FieldSchema key, int index, JsonNode id) {
    return DbException.invalid("invalid id at index " + index, key.type().wireName(), id);
  }

  /// Converts an ID to the key's type. An INT64 key also accepts forms such as `"7"` and `7.0`.
  private static JsonNode keyNode(FieldSchema key, JsonNode id) {
    if (key.type() == DataType.VARCHAR) {
      return NODES.stringNode(JsonMembers.asString(id));
    }
    try {
      return NODES.numberNode(Long.parseLong(JsonMembers.asString(RestValues.integral(id))));
    } catch (NumberFormatException e) {
      throw JsonMembers.error(ErrorCode.CHECK_PRIMARY_KEY, id + " is not an integer").causedBy(e);
    }
  }
}
