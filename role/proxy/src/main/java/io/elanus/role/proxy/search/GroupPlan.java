package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.expr.parse.FieldNames;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The validated group-by options of a search. Groups are always filled as far as possible, so
/// `strict_group_size` has no effect.
///
/// @param size the maximum number of hits per group
record GroupPlan(GroupKey key, int size) {
  /// The heap for a string in a list, without its characters.
  private static final int STEP_BYTES = 56;

  /// Returns the fields that define the groups.
  List<FieldId> fieldIds() {
    return key.fields().stream().map(FieldSchema::id).toList();
  }

  /// Returns the heap of the JSON path, whose length the client chooses.
  long heapBytes() {
    return key.path().stream().mapToLong(step -> STEP_BYTES + 2L * step.length()).sum();
  }

  /// Returns the plan, or null if the search is not grouped. `group_by_field` takes precedence over
  /// `group_by_fields`.
  static @Nullable GroupPlan parse(
      Map<String, String> params, CollectionSchema schema, long maxSize) {
    String name = RequestParams.getString(params, "group_by_field").strip();
    int size = size(params, maxSize);
    List<String> names =
        name.isEmpty() ? RequestParams.getList(params, "group_by_fields") : List.of(name);
    if (names.size() > 1) {
      return ofFields(names, size, schema);
    }
    if (names.isEmpty()) {
      return null;
    }
    name = names.getFirst();
    FieldSchema field = schema.field(name);
    if (field != null && field.type() != DataType.JSON) {
      return new GroupPlan(
          new GroupKey(field, List.of(), /* jsonType= */ null, /* strict= */ false), size);
    }
    FieldRef fieldRef =
        resolveJsonPath(
            name, RequestParams.getString(params, IndexParamKeys.JSON_PATH).strip(), schema);
    return new GroupPlan(
        new GroupKey(
            fieldRef.field(),
            fieldRef.path(),
            jsonType(RequestParams.getString(params, "json_type")),
            RequestParams.getBoolean(params, "strict_cast")),
        size);
  }

  private static GroupPlan ofFields(List<String> names, int size, CollectionSchema schema) {
    List<FieldSchema> fields = new ArrayList<>();
    for (String name : names) {
      FieldSchema field = schema.field(name);
      if (field == null || field.type() == DataType.JSON) {
        if (field == null && schema.dynamicField() == null) {
          throw fieldNotFound(name);
        }
        throw DbException.invalid(
            "group_by with json path is not supported for multi-field group_by, field:" + name);
      }
      fields.add(field);
    }
    return new GroupPlan(keyOf(fields), size);
  }

  /// Returns a composite key of scalar fields.
  static GroupKey keyOf(List<FieldSchema> fields) {
    return new GroupKey(
        fields.getFirst(),
        List.of(),
        /* jsonType= */ null,
        /* strict= */ false,
        fields.subList(1, fields.size()));
  }

  private static DbException fieldNotFound(String name) {
    return DbException.withExactMessage(
            ErrorCode.FIELD_NOT_FOUND,
            "groupBy field not found in schema: field not found[field=" + name + "]")
        .asInput();
  }

  private static int size(Map<String, String> params, long maxSize) {
    String text = params.get("group_size");
    if (text == null) {
      return 1;
    }
    Long size = RequestParams.tryParseLong(text);
    if (size == null) {
      throw DbException.invalid("failed to parse input group size:" + text);
    }
    if (size <= 0) {
      throw DbException.invalid(
          "input group size:" + size + " is negative, failed to do search_groupby");
    }
    if (size > maxSize) {
      throw DbException.invalid(
          "input group size:" + size + " exceeds configured max group size:" + maxSize);
    }
    return size.intValue();
  }

  /// Resolves a JSON field, a path within one, or a dynamic key. A `json_path` must start with the
  /// same field as `name`.
  private static FieldRef resolveJsonPath(String name, String jsonPath, CollectionSchema schema) {
    String head = name.split("\\[", 2)[0].strip();
    if (schema.field(head) == null && schema.dynamicField() == null) {
      throw fieldNotFound(name);
    }
    if (jsonPath.isEmpty()) {
      return FieldNames.resolve(name, schema);
    }
    FieldRef fieldRef = FieldNames.resolve(jsonPath, schema);
    FieldSchema field = schema.field(head);
    if (field == null ? !fieldRef.field().isDynamic() : !field.id().equals(fieldRef.id())) {
      throw DbException.invalid("fieldID not match with field name");
    }
    return fieldRef;
  }

  private static @Nullable DataType jsonType(String name) {
    for (DataType type : DataType.values()) {
      if (type.wireName().equals(name)) {
        checkType(type);
        return type;
      }
    }
    if (name.isEmpty() || name.equals("None")) {
      return null;
    }
    throw DbException.invalid("json_type", "Bool, Int8, Int16, Int32, Int64 or VarChar", name);
  }

  /// Throws SEGCORE, as Milvus does, if a field's type does not support grouping.
  void checkTypes() {
    for (FieldSchema field : key.fields()) {
      if (field.type() != DataType.JSON) {
        checkType(field.type());
      }
    }
  }

  static void checkType(DataType type) {
    if (!type.isGroupable()) {
      // Milvus's message spells FLOAT_VECTOR as VECTOR_FLOAT.
      String name = type.name();
      String displayName =
          name.endsWith("_VECTOR")
              ? "VECTOR_" + name.substring(0, name.length() - "_VECTOR".length())
              : name;
      throw DbException.withExactMessage(
              ErrorCode.SEGCORE, "unsupported data type " + displayName + " for group by operator")
          .asInput();
    }
  }

  /// Returns the shard request for the first round, which finds the best hit of each group.
  ReadRequest.Grouping bestHitPerGroup() {
    return grouping(/* groups= */ null);
  }

  /// Returns the shard request for the second round, which finds the hits of the selected groups.
  ReadRequest.Grouping hitsOfGroups(ReadRequest.Groups groups) {
    return grouping(groups);
  }

  private ReadRequest.Grouping grouping(ReadRequest.@Nullable Groups groups) {
    return new ReadRequest.Grouping(
        key.field(),
        key.path(),
        key.jsonType(),
        key.strict(),
        key.others(),
        groups == null ? 1 : size,
        groups);
  }
}
