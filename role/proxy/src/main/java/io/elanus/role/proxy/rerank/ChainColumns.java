package io.elanus.role.proxy.rerank;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.parse.FieldNames;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Resolves the names of columns while a function chain is parsed, operator by operator. A name is
/// the score, the primary key, the output of an earlier operator, a field or a JSON path.
///
/// Not thread-safe. Methods throw QUERY_PLAN for an unknown name, and otherwise PARAMETER_INVALID.
final class ChainColumns {
  private static final String DYNAMIC = "$meta";
  private static final Set<DataType> JSON_TYPES =
      Set.of(DataType.BOOL, DataType.INT64, DataType.DOUBLE, DataType.VARCHAR);

  private final CollectionSchema schema;
  private final Map<String, Chain.Input> inputs = new HashMap<>();
  private final Set<String> outputs = new HashSet<>(Set.of(Chain.SCORE));

  ChainColumns(CollectionSchema schema) {
    this.schema = schema;
    inputs.put(Chain.ID, Chain.Input.of(schema.primaryKey()));
  }

  /// Returns the stored columns that have been read.
  Map<String, Chain.Input> inputs() {
    return inputs;
  }

  /// Resolves the inputs of an operator with these parameters, and returns their types.
  List<DataType> read(List<String> names, Map<String, JsonNode> params) {
    JsonNode hints = params.get(ChainParams.INPUT_TYPES);
    if (hints != null && !hints.isArray()) {
      throw DbException.invalid(ChainParams.INPUT_TYPES + " must be an array of data types");
    }
    if (hints != null && hints.size() != names.size()) {
      throw DbException.invalid(
          "%s count %d does not match input count %d"
              .formatted(ChainParams.INPUT_TYPES, hints.size(), names.size()));
    }
    List<DataType> types = new ArrayList<>();
    for (int i = 0; i < names.size(); i++) {
      types.add(read(names.get(i), hints == null ? null : hint(hints.get(i), i)));
    }
    return types;
  }

  private static @Nullable DataType hint(JsonNode value, int index) {
    String subject = ChainParams.INPUT_TYPES + "[" + index + "]";
    if (!value.isIntegralNumber() || !value.canConvertToInt()) {
      throw DbException.invalid(subject + " must be an int64 data type enum value");
    }
    try {
      return value.intValue() == 0 ? null : DataType.ofNumber(value.intValue());
    } catch (DbException e) {
      throw DbException.invalid(subject + " has unknown data type value " + value).causedBy(e);
    }
  }

  /// Resolves one input, and returns its type. `hint` is the type that the client has declared.
  DataType read(String name, @Nullable DataType hint) {
    if (hint != null && (name.equals(Chain.SCORE) || name.equals(Chain.ID))) {
      throw DbException.invalid("system input does not accept data type hint " + hint.wireName());
    }
    if (outputs.contains(name)) {
      return DataType.FLOAT;
    }
    Chain.Input input =
        name.equals(Chain.ID) ? Chain.Input.of(schema.primaryKey()) : resolve(name, hint);
    Chain.Input earlier = inputs.putIfAbsent(name, input);
    if (earlier != null && earlier.type() != input.type()) {
      throw DbException.invalid(
          "conflicting data type hints %s and %s for the same JSON path"
              .formatted(earlier.type().wireName(), input.type().wireName()));
    }
    return input.type();
  }

  private Chain.Input resolve(String name, @Nullable DataType hint) {
    if (name.startsWith("$") && !isDynamic(name)) {
      throw DbException.invalid("unsupported function chain system input \"" + name + "\"");
    }
    FieldRef source;
    try {
      source = FieldNames.resolve(name, schema);
    } catch (DbException e) {
      throw DbException.withMessagePrefix(ErrorCode.QUERY_PLAN, String.valueOf(e.getMessage()))
          .causedBy(e);
    }
    if (source.field().isDynamic() && !isDynamic(name)) {
      throw DbException.invalid(
          "\"" + name + "\" is not a field, and a dynamic key must use explicit $meta[...] syntax");
    }
    if (source.isJson()) {
      return new Chain.Input(source, jsonType(name, source, hint));
    }
    DataType type = source.type();
    if (!type.isOrderable() && !type.isString()) {
      throw DbException.invalid(
          "function chain input \"%s\" has unsupported field type %s"
              .formatted(name, type.wireName()));
    }
    if (hint != null && hint != type) {
      throw DbException.invalid(
          "data type hint %s is incompatible with schema field type %s"
              .formatted(hint.wireName(), type.wireName()));
    }
    return new Chain.Input(source, type);
  }

  private static DataType jsonType(String name, FieldRef source, @Nullable DataType hint) {
    if (source.path().isEmpty()) {
      throw DbException.invalid(
          "complete JSON root input is not supported; name a path in " + name);
    }
    if (hint == null) {
      throw DbException.invalid(
          "%s: JSON path input requires an explicit data_type in the operator's parameter %s"
              .formatted(name, ChainParams.INPUT_TYPES));
    }
    if (!JSON_TYPES.contains(hint)) {
      throw DbException.invalid(
          "unsupported JSON path data type hint "
              + hint.wireName()
              + "; expected Bool, Int64, Double or VarChar");
    }
    return hint;
  }

  private static boolean isDynamic(String name) {
    return name.equals(DYNAMIC) || name.startsWith(DYNAMIC + "[");
  }

  /// Declares the output of an operator, a float column that hides any field of the same name.
  void write(String name) {
    FieldSchema field = schema.field(name);
    if (isDynamic(name) || name.contains("[") || (field != null && field.type() == DataType.JSON)) {
      throw DbException.invalid("JSON root or path cannot be used as a function chain output");
    }
    if (name.startsWith("$") && !name.equals(Chain.SCORE)) {
      throw DbException.invalid("system output \"" + name + "\" is not writable");
    }
    if (name.isBlank()) {
      throw DbException.invalid("output name is empty");
    }
    outputs.add(name);
  }
}
