package io.elanus.role.proxy.validation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the validation of struct array fields.
class StructFieldValidatorTest {
  private static final StructSchema STRUCT =
      new StructSchema(new FieldId(0), "s", "", Map.of("max_capacity", "9"));
  private static final FieldSchema.Flags KEY = FieldSchema.Flags.PRIMARY_KEY;
  private static final FieldSchema.Flags NULLABLE = FieldSchema.Flags.NULLABLE;

  private static FieldSchema member(
      String name, DataType type, DataType element, Map<String, String> params) {
    return new FieldSchema(
        new FieldId(0),
        "s[" + name + "]",
        "",
        type,
        element,
        FieldSchema.Flags.NONE,
        params,
        /* defaultValue= */ null);
  }

  private static FieldSchema vectors(String dim) {
    Map<String, String> params = Map.of("dim", dim, "max_capacity", "9");
    return member("v", DataType.ARRAY_OF_VECTOR, DataType.FLOAT_VECTOR, params);
  }

  private static FieldSchema numbers(String capacity) {
    return member("n", DataType.ARRAY, DataType.INT64, Map.of("max_capacity", capacity));
  }

  /// Validates a collection with a primary key, a vector and the struct array `s`, whose sub-fields
  /// are `members`.
  private static void check(FieldSchema... members) {
    List<FieldSchema> fields =
        new ArrayList<>(List.of(FieldSchema.of(0, "id", DataType.INT64).withFlags(KEY)));
    fields.add(FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2")));
    fields.addAll(List.of(members));
    new SchemaValidator(
            new SchemaValidator.Limits(
                /* maxFields= */ 9,
                /* maxVectorFields= */ 4,
                /* maxDimension= */ 32768,
                /* maxVarCharLength= */ 65535,
                /* maxShards= */ 16,
                /* maxPartitions= */ 1024))
        .checkCollection(
            new CollectionSchema(
                "c",
                "",
                /* dynamicFieldEnabled= */ false,
                /* version= */ 0,
                fields,
                List.of(STRUCT)),
            /* shards= */ 1,
            /* partitions= */ 0,
            Map.of());
  }

  private static void assertRejected(String message, FieldSchema... members) {
    assertThatThrownBy(() -> check(members)).hasMessageContaining(message);
  }

  @Test
  void validatesSubFieldTypesAndCapacities() {
    assertThatCode(() -> check(vectors("4"), numbers("9"))).doesNotThrowAnyException();
    assertRejected("struct array field s has no sub-fields");
    assertRejected("must have the same max_capacity", vectors("4"), numbers("8"));
    assertRejected("should be in (0, 4096]", numbers("5000"));
    assertRejected("invalid dimension: 1", vectors("1"));
    assertRejected(
        "type param(max_length) should be specified",
        member("t", DataType.ARRAY, DataType.VARCHAR, Map.of("max_capacity", "9")));
    assertRejected(
        "nested array is not supported n",
        member("n", DataType.ARRAY, DataType.ARRAY, Map.of("max_capacity", "9")));
    assertRejected(
        "only fixed dimension vector types are supported",
        member("v", DataType.ARRAY_OF_VECTOR, DataType.SPARSE_FLOAT_VECTOR, Map.of()));
  }

  @Test
  void subFieldsInheritNullabilityAndCannotBeKeys() {
    assertRejected("primary key is not supported for struct field", numbers("9").withFlags(KEY));
    FieldSchema member = numbers("9").withName("n");
    FieldSchema nullable = member.withFlags(NULLABLE);
    assertThatThrownBy(() -> StructFieldValidator.fieldOf(STRUCT, nullable, /* nullable= */ false))
        .hasMessageContaining("nullable is not supported for fields in struct");
    assertThat(StructFieldValidator.fieldOf(STRUCT, member, /* nullable= */ true))
        .isEqualTo(nullable.withName("s[n]"));
  }

  @Test
  void rejectsVectorArrayOutsideStruct() {
    assertRejected(
        "array of vector can only be in the struct array field, field name: w",
        numbers("9"),
        FieldSchema.of(0, "w", DataType.ARRAY_OF_VECTOR));
  }
}
