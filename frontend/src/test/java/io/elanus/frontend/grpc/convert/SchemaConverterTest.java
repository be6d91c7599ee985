package io.elanus.frontend.grpc.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.schema.StructSchema;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.DataType;
import io.elanus.wire.proto.schema.FieldSchema;
import io.elanus.wire.proto.schema.StructArrayFieldSchema;
import io.elanus.wire.proto.schema.ValueField;
import java.time.ZoneOffset;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests schema conversion, including the options added after Milvus 2.6.
class SchemaConverterTest {
  private static final int STRUCT_NULLABLE_FIELD_NUMBER = 6;
  private static final int ELEMENT_NULLABLE_FIELD_NUMBER = 19;

  /// Converts a schema with the struct array `s`. Its `nullable` flag, 0 or 1, is an unknown field
  /// in the 2.6 message.
  private static io.elanus.base.schema.CollectionSchema read(int nullable) {
    UnknownFieldSet extension =
        UnknownFieldSet.newBuilder()
            .addField(
                STRUCT_NULLABLE_FIELD_NUMBER,
                UnknownFieldSet.Field.newBuilder().addVarint(nullable).build())
            .build();
    return SchemaConverter.readSchema(
        CollectionSchema.newBuilder()
            .addStructArrayFields(
                StructArrayFieldSchema.newBuilder()
                    .setName("s")
                    .addFields(
                        FieldSchema.newBuilder()
                            .setName("n")
                            .setDataType(DataType.Array)
                            .setElementType(DataType.Int64))
                    .setUnknownFields(extension))
            .build()
            .toByteString(),
        "c");
  }

  private static void assertRejected(String message, FieldSchema.Builder... fields) {
    CollectionSchema.Builder schema = CollectionSchema.newBuilder();
    List.of(fields).forEach(schema::addFields);
    assertThatThrownBy(() -> SchemaConverter.readSchema(schema.build().toByteString(), "c"))
        .hasMessageContaining(message);
  }

  @Test
  void reportsPrimaryKeyErrorBeforeUnknownType() {
    FieldSchema.Builder untyped = FieldSchema.newBuilder().setName("f");

    FieldSchema.Builder key = untyped.clone().setIsPrimaryKey(true);

    assertRejected("primary key is not specified", untyped);
    assertRejected("the data type of primary key should be Int64 or VarChar", key);
    assertRejected("data type None is not valid", key.setDataType(DataType.Int64), untyped);
  }

  @Test
  void acceptsIntegerDefaultOfAnyWidth() {
    FieldSchema.Builder small = FieldSchema.newBuilder().setName("n").setDataType(DataType.Int32);
    ValueField wide = ValueField.newBuilder().setLongData(2).build();

    assertThat(
            SchemaConverter.readSchema(
                    CollectionSchema.newBuilder()
                        .addFields(small.setDefaultValue(wide))
                        .build()
                        .toByteString(),
                    "c")
                .fields())
        .hasSize(1);
  }

  @Test
  void rejectsUnsupportedFieldOptions() {
    UnknownFieldSet nullableElements =
        UnknownFieldSet.newBuilder()
            .addField(
                ELEMENT_NULLABLE_FIELD_NUMBER,
                UnknownFieldSet.Field.newBuilder().addVarint(1).build())
            .build();

    assertRejected(
        "element_nullable of field a is not supported yet",
        FieldSchema.newBuilder()
            .setName("a")
            .setDataType(DataType.Array)
            .setUnknownFields(nullableElements));
  }

  @Test
  void roundTripsStructNullability() {
    for (int flag : new int[] {0, 1}) {
      var schema = read(flag);
      assertThat(schema.structs()).extracting(StructSchema::name).containsExactly("s");
      assertThat(schema.isNullable(schema.structs().getFirst())).isEqualTo(flag == 1);
      var described = SchemaConverter.toProto(schema, ZoneOffset.UTC).toByteString();
      assertThat(SchemaConverter.readSchema(described, "c")).isEqualTo(schema);
    }
  }
}
