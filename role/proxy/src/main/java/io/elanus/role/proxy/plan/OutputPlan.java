package io.elanus.role.proxy.plan;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// The output fields of a request, resolved against the schema.
///
/// @param fields the fields to fetch, in schema order and without the primary key
/// @param names the distinct output names, with `*` expanded
/// @param dynamicKeys the keys to return from `$meta`; empty for the whole object
/// @param primaryKey whether the primary key is an output
public record OutputPlan(
    List<FieldSchema> fields, List<String> names, Set<String> dynamicKeys, boolean primaryKey) {

  /// Returns the ids of the fields to fetch in a new, modifiable list.
  public List<FieldId> fieldIds() {
    List<FieldId> ids = new ArrayList<>(fields.size());
    for (FieldSchema field : fields) {
      ids.add(field.id());
    }
    return ids;
  }

  /// Resolves output names. Throws PARAMETER_INVALID for a field that does not exist or cannot be
  /// retrieved.
  public static OutputPlan of(List<String> requested, CollectionSchema schema) {
    Set<String> names = new LinkedHashSet<>();
    Set<String> fetched = new TreeSet<>();
    Set<String> dynamicKeys = new TreeSet<>();
    boolean wholeDynamic = false;
    // Without repeats, only the names of dynamic keys can be many, and those take no pass per
    // struct.
    for (String name : requested.stream().map(String::strip).distinct().toList()) {
      FieldSchema named = schema.field(name);
      StructSchema struct = schema.struct(name);
      if (name.equals("*")) {
        for (FieldSchema field : schema.fields()) {
          if (!isHidden(field)) {
            names.add(outputName(field, schema));
            fetched.add(field.name());
          }
        }
        wholeDynamic = true;
      } else if (named != null && isHidden(named)) {
        throw DbException.invalid("not allowed to retrieve raw data of field " + name);
      } else if (named != null) {
        names.add(outputName(named, schema));
        fetched.add(name);
        wholeDynamic |= name.equals(CollectionSchema.DYNAMIC_FIELD);
      } else if (struct != null) {
        names.add(name);
        schema.fields().stream()
            .filter(struct::hasMember)
            .forEach(field -> fetched.add(field.name()));
      } else if (schema.dynamicField() != null) {
        names.add(name);
        fetched.add(CollectionSchema.DYNAMIC_FIELD);
        dynamicKeys.add(dynamicKey(name, schema));
      } else {
        throw DbException.invalid("field " + name + " not exist");
      }
    }
    List<FieldSchema> fields = new ArrayList<>();
    boolean primaryKey = false;
    for (FieldSchema field : schema.fields()) {
      if (fetched.contains(field.name())) {
        if (field.isPrimaryKey()) {
          primaryKey = true;
        } else {
          fields.add(field);
        }
      }
    }
    return new OutputPlan(
        List.copyOf(fields), List.copyOf(names), wholeDynamic ? Set.of() : dynamicKeys, primaryKey);
  }

  /// The sub-fields of a struct array are returned under the name of the struct.
  private static String outputName(FieldSchema field, CollectionSchema schema) {
    StructSchema struct = schema.structOf(field);
    return struct == null ? field.name() : struct.name();
  }

  /// The term frequencies produced by a BM25 function cannot be retrieved. Other function outputs
  /// can.
  private static boolean isHidden(FieldSchema field) {
    return field.flags().functionOutput() && field.type() == DataType.SPARSE_FLOAT_VECTOR;
  }

  /// Extracts the key from `key` or `$meta["key"]`, and rejects nested paths.
  private static String dynamicKey(String name, CollectionSchema schema) {
    int bracket = name.indexOf('[');
    String root = bracket < 0 ? name : name.substring(0, bracket);
    if (bracket < 0) {
      if (!isIdentifier(name)) {
        throw parseError(name);
      }
      return name;
    }
    String inner = name.substring(bracket);
    boolean oneKey =
        root.equals(CollectionSchema.DYNAMIC_FIELD)
            && schema.field(root) != null
            && inner.indexOf('[', 1) < 0
            && inner.length() > "['']".length()
            && ((inner.startsWith("[\"") && inner.endsWith("\"]"))
                || (inner.startsWith("['") && inner.endsWith("']")));
    if (!oneKey) {
      throw parseError(name);
    }
    // Removes the bracket and the quote at each end.
    return inner.substring(2, inner.length() - 2);
  }

  private static boolean isIdentifier(String name) {
    if (name.isEmpty() || Character.isDigit(name.charAt(0))) {
      return false;
    }
    return name.chars().allMatch(c -> c == '_' || Character.isLetterOrDigit(c));
  }

  private static DbException parseError(String name) {
    return DbException.invalid("parse output field name failed: " + name);
  }
}
