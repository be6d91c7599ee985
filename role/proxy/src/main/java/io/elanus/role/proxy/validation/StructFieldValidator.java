package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.schema.TypeParamKeys;
import java.util.List;

/// Validates the struct array fields of a schema.
///
/// A struct array is stored as one array field per sub-field (*member*), named `struct[member]`.
///
/// Immutable.
public final class StructFieldValidator {
  private final FieldValidator fieldValidator;
  private final CollectionSchema schema;

  StructFieldValidator(FieldValidator fieldValidator, CollectionSchema schema) {
    this.fieldValidator = fieldValidator;
    this.schema = schema;
  }

  /// Returns the flattened field under which a sub-field is stored. It inherits the struct's
  /// nullability, because a row has either all sub-fields or none.
  ///
  /// @throws DbException PARAMETER_INVALID if the sub-field is nullable but the struct is not
  public static FieldSchema fieldOf(StructSchema struct, FieldSchema member, boolean nullable) {
    if (member.isNullable() && !nullable) {
      throw DbException.invalid(
          "nullable is not supported for fields in struct array now, fieldName = " + member.name());
    }
    return member
        .withName(struct.fieldName(member.name()))
        .withFlags(member.flags().nullable(nullable));
  }

  void check() {
    schema.structs().forEach(this::check);
  }

  void check(StructSchema struct) {
    NameValidator.checkField(struct.name());
    List<FieldSchema> members = schema.membersOf(struct);
    if (members.isEmpty()) {
      throw DbException.invalid("struct array field " + struct.name() + " has no sub-fields");
    }
    if (schema.field(struct.name()) != null) {
      throw DbException.invalid("duplicated field name " + struct.name() + " found");
    }
    for (FieldSchema member : members) {
      checkFlags(struct.memberName(member), member);
      checkMember(struct.memberName(member), member);
    }
    checkCapacities(struct, members);
  }

  private static void checkFlags(String name, FieldSchema member) {
    if (member.isPrimaryKey()) {
      throw DbException.invalid(
          "primary key is not supported for struct field, field name = " + name);
    }
    if (member.isAutoId()) {
      throw DbException.invalid("autoID is not supported for struct field, field name = " + name);
    }
    if (member.flags().partitionKey() || member.flags().clusteringKey()) {
      String key = member.flags().partitionKey() ? "partition" : "clustering";
      throw DbException.invalid(
          key + " key is not supported for struct field, field name = " + name);
    }
    if (member.defaultValue() != null) {
      throw DbException.invalid(
          "fields in struct array field not support default_value, name:" + name);
    }
  }

  private void checkMember(String name, FieldSchema member) {
    NameValidator.checkField(name);
    DataType element = member.elementType();
    if (member.type() != DataType.ARRAY && member.type() != DataType.ARRAY_OF_VECTOR) {
      throw DbException.invalid(
          "fields in StructArrayField must be Array or ArrayOfVector, field name = "
              + name
              + ", field type = "
              + member.type().wireName());
    }
    if (element == DataType.ARRAY
        || element == DataType.ARRAY_OF_VECTOR
        || element == DataType.ARRAY_OF_STRUCT) {
      throw DbException.invalid("nested array is not supported " + name);
    }
    if (member.type() == DataType.ARRAY_OF_VECTOR) {
      if (element == null || !element.isVector() || element.isVariableWidth()) {
        throw DbException.invalid(
            "unsupported element type of array field "
                + name
                + ", only fixed dimension vector types are supported");
      }
      fieldValidator.checkDimension(member.element());
    } else if (element == DataType.VARCHAR) {
      fieldValidator.checkMaxLength(member, schema.name());
    }
  }

  private static void checkCapacities(StructSchema struct, List<FieldSchema> members) {
    for (FieldSchema member : members) {
      String text = member.typeParams().get(TypeParamKeys.MAX_CAPACITY);
      if (text == null) {
        throw DbException.missing(
            "type param(max_capacity) should be specified for field "
                + struct.memberName(member)
                + " in struct array field "
                + struct.name());
      }
      FieldValidator.checkCapacity(member, text);
    }
    int expected = members.getFirst().maxCapacity();
    for (FieldSchema member : members) {
      if (member.maxCapacity() != expected) {
        throw DbException.invalid(
            ("all sub-fields in struct array field must have the same max_capacity: structName=%s,"
                    + " subFieldName=%s, max_capacity=%d, expected=%d")
                .formatted(
                    struct.name(), struct.memberName(member), member.maxCapacity(), expected));
      }
    }
  }
}
