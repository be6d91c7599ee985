package io.elanus.frontend.grpc.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.testkit.Seeds;
import io.elanus.wire.proto.schema.ArrayArray;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.IntArray;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.StringArray;
import io.elanus.wire.proto.schema.VectorField;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the conversion of columns to and from protobuf.
class FieldDataTest {
  /// Returns fewer than 20 rows. About a quarter of the scalars are null; vectors never are.
  private static Column randomColumn(DataType type, Rng rng) {
    int dim = type == DataType.FLOAT_VECTOR ? 3 : type.isVector() ? 16 : 0;
    int rows = rng.nextInt(20);
    ColumnBuilder out = new ColumnBuilder(type, type.isVariableWidth() ? 0 : dim, rows);
    for (int i = 0; i < rows; i++) {
      if (dim == 0 && rng.nextInt(4) == 0) {
        out.addNull();
        continue;
      }
      switch (type) {
        case BOOL -> out.addBool(rng.nextInt(2) == 0);
        case INT8 -> out.addInteger((byte) rng.nextLong());
        case INT16 -> out.addInteger((short) rng.nextLong());
        case INT32 -> out.addInteger(rng.nextInt(1 << 30));
        case INT64 -> out.addInteger(rng.nextLong());
        case FLOAT -> out.addFloat((float) rng.nextDouble());
        case DOUBLE -> out.addDouble(rng.nextDouble());
        case VARCHAR -> out.addString("ä" + rng.nextLong());
        case JSON -> out.addString("{\"a\":" + rng.nextInt(100) + "}");
        case FLOAT_VECTOR ->
            out.addFloatVector(
                new float[] {(float) rng.nextDouble(), rng.nextInt(9), -rng.nextInt(9)}, 0);
        // Up to two (index, value) pairs of eight bytes.
        case SPARSE_FLOAT_VECTOR -> out.addBytes(new byte[8 * rng.nextInt(3)]);
        case FLOAT16_VECTOR, BFLOAT16_VECTOR, INT8_VECTOR, BINARY_VECTOR -> {
          byte[] bytes = new byte[type.widthBytes(dim)];
          for (int b = 0; b < bytes.length; b++) {
            bytes[b] = (byte) rng.nextInt(256);
          }
          out.addBytes(bytes);
        }
        default -> throw new AssertionError(type);
      }
    }
    return out.build();
  }

  private static Column roundTrip(Column column) {
    FieldData sent = FieldDataWriter.write(new NamedColumn("f", /* dynamic= */ false, column));
    NamedColumn read = FieldDataReader.read(List.of(sent), List.of()).get(0);
    assertThat(read.name()).isEqualTo("f");
    return read.column();
  }

  @ParameterizedTest
  @EnumSource(
      value = DataType.class,
      names = {
        "BOOL",
        "INT8",
        "INT16",
        "INT32",
        "INT64",
        "FLOAT",
        "DOUBLE",
        "VARCHAR",
        "JSON",
        "FLOAT_VECTOR",
        "FLOAT16_VECTOR",
        "BFLOAT16_VECTOR",
        "INT8_VECTOR",
        "BINARY_VECTOR",
        "SPARSE_FLOAT_VECTOR"
      })
  void roundTripsColumns(DataType type) {
    Seeds.forEach(
        "fieldData" + type,
        30,
        rng -> {
          Column column = randomColumn(type, rng);

          Column decoded = roundTrip(column);

          assertThat(decoded.type()).isEqualTo(type);
          assertThat(decoded.rows()).isEqualTo(column.rows());
          assertThat(decoded.data().mismatch(column.data())).isEqualTo(-1);
          for (int i = 0; i < column.rows(); i++) {
            assertThat(decoded.isNull(i)).isEqualTo(column.isNull(i));
          }
        });
  }

  @ParameterizedTest
  @EnumSource(
      value = DataType.class,
      names = {"BOOL", "INT32", "INT64", "FLOAT", "DOUBLE", "VARCHAR"})
  void roundTripsArrays(DataType element) {
    Seeds.forEach(
        "arrays" + element,
        30,
        rng -> {
          Column column = randomArrays(element, rng);
          boolean anyArray = false;
          for (int i = 0; i < column.rows(); i++) {
            anyArray |= !column.isNull(i);
          }

          FieldData sent =
              FieldDataWriter.write(
                  new NamedColumn("f", /* dynamic= */ false, column.type(), column, element));
          NamedColumn decoded = FieldDataReader.read(List.of(sent), List.of()).get(0);

          assertThat(sent.getScalars().getArrayData().getElementTypeValue())
              .isEqualTo(element.number());
          assertThat(decoded.column().rows()).isEqualTo(column.rows());
          for (int i = 0; i < column.rows(); i++) {
            assertThat(decoded.column().isNull(i)).isEqualTo(column.isNull(i));
            assertThat(decoded.column().bytesAt(i)).isEqualTo(column.bytesAt(i));
          }
          if (anyArray) {
            assertThat(decoded.elementType()).isEqualTo(element);
          }
        });
  }

  private static Column randomArrays(DataType element, Rng rng) {
    ArrayRows.Writer writer = new ArrayRows.Writer(element);
    int rows = rng.nextInt(20);
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, rows);
    for (int row = 0; row < rows; row++) {
      if (rng.nextInt(4) == 0) {
        out.addNull();
        continue;
      }
      for (int i = rng.nextInt(4); i > 0; i--) {
        switch (element) {
          case BOOL -> writer.addBool(rng.nextInt(2) == 0);
          case FLOAT, DOUBLE -> writer.addReal(rng.nextDouble());
          case VARCHAR -> writer.addString("ä".repeat(rng.nextInt(3)));
          default -> writer.addInteger(rng.nextLong());
        }
      }
      out.addBytes(writer.finish());
    }
    return out.build();
  }

  private static FieldData arrays(ScalarField... rows) {
    return FieldData.newBuilder()
        .setTypeValue(DataType.ARRAY.number())
        .setFieldName("a")
        .setScalars(
            ScalarField.newBuilder()
                .setArrayData(ArrayArray.newBuilder().addAllData(List.of(rows))))
        .build();
  }

  @Test
  void rejectsUntypedAndMixedArrays() {
    ScalarField longs = ScalarField.newBuilder().setLongData(LongArray.newBuilder()).build();
    ScalarField ints = ScalarField.newBuilder().setIntData(IntArray.newBuilder()).build();
    ScalarField nil = ScalarField.getDefaultInstance();

    for (FieldData bad : List.of(arrays(nil), arrays(longs, nil), arrays(longs, ints))) {
      assertThatThrownBy(() -> FieldDataReader.read(List.of(bad), List.of()))
          .isInstanceOf(DbException.class)
          .hasMessageContaining("insert data does not match");
    }
    FieldData typed = arrays(longs, longs);
    assertThat(FieldDataReader.read(List.of(typed), List.of()).get(0).column().rows()).isEqualTo(2);
  }

  @Test
  void expandsTheCompactValuesOfNullableColumns() {
    FieldData compact =
        FieldData.newBuilder()
            .setType(io.elanus.wire.proto.schema.DataType.Int64)
            .setFieldName("n")
            .setScalars(
                ScalarField.newBuilder().setLongData(LongArray.newBuilder().addData(7).addData(8)))
            .addAllValidData(List.of(false, true, false, true))
            .build();

    Column column = FieldDataReader.read(List.of(compact), List.of()).get(0).column();

    assertThat(column.rows()).isEqualTo(4);
    assertThat(column.isNull(0)).isTrue();
    assertThat(column.longAt(1)).isEqualTo(7);
    assertThat(column.isNull(2)).isTrue();
    assertThat(column.longAt(3)).isEqualTo(8);
  }

  @Test
  void rejectsValueCountThatContradictsValidData() {
    FieldData bad =
        FieldData.newBuilder()
            .setType(io.elanus.wire.proto.schema.DataType.VarChar)
            .setFieldName("t")
            .setScalars(
                ScalarField.newBuilder().setStringData(StringArray.newBuilder().addData("x")))
            .addAllValidData(List.of(false, true, true))
            .build();

    assertThatThrownBy(() -> FieldDataReader.read(List.of(bad), List.of()))
        .hasMessageContaining("the length of valid_data of field(t) is wrong");
  }

  @Test
  void rejectsIntegerOverflow() {
    FieldData bad =
        FieldData.newBuilder()
            .setType(io.elanus.wire.proto.schema.DataType.Int8)
            .setFieldName("i")
            .setScalars(
                ScalarField.newBuilder().setIntData(IntArray.newBuilder().addData(1).addData(200)))
            .build();

    assertThatThrownBy(() -> FieldDataReader.read(List.of(bad), List.of()))
        .hasMessageContaining("the 1th element (200) out of range: [-128, 127]");
  }

  @Test
  void rejectsVectorDataNotMultipleOfDimension() {
    FieldData bad =
        FieldData.newBuilder()
            .setType(io.elanus.wire.proto.schema.DataType.FloatVector)
            .setFieldName("v")
            .setVectors(
                VectorField.newBuilder()
                    .setDim(2)
                    .setFloatVector(FloatArray.newBuilder().addData(1).addData(2).addData(3)))
            .build();

    assertThatThrownBy(() -> FieldDataReader.read(List.of(bad), List.of()))
        .hasMessageContaining("the length(3) of float data should divide the dim(2)");
  }

  @Test
  void rejectsPayloadsThatNoFieldAccepts() {
    ScalarField.Builder bytes = ScalarField.newBuilder();
    bytes.getBytesDataBuilder().addData(ByteString.copyFromUtf8("1"));

    for (DataType type : List.of(DataType.VARCHAR, DataType.JSON, DataType.INT64, DataType.ARRAY)) {
      assertRejected(type, bytes.build());
    }
  }

  private static void assertRejected(DataType type, ScalarField values) {
    FieldData bad =
        FieldData.newBuilder()
            .setTypeValue(type.number())
            .setFieldName("f")
            .setScalars(values)
            .build();

    assertThatThrownBy(() -> FieldDataReader.read(List.of(bad), List.of()))
        .isInstanceOf(DbException.class)
        .hasMessageContaining("the data of field f does not match its type");
  }

  @Test
  void rejectsOversizedDimension() {
    FieldData bad =
        FieldData.newBuilder()
            .setType(io.elanus.wire.proto.schema.DataType.FloatVector)
            .setFieldName("v")
            .setVectors(VectorField.newBuilder().setDim(1L << 40))
            .build();

    assertThatThrownBy(() -> FieldDataReader.read(List.of(bad), List.of()))
        .isInstanceOf(DbException.class);
  }

  @Test
  void writesIntegerAndStringKeys() {
    assertThat(FieldDataWriter.writeIds(PrimaryKeys.of(3L, -1L)).getIntId().getDataList())
        .containsExactly(3L, -1L);
    assertThat(FieldDataWriter.writeIds(PrimaryKeys.of("a", "b")).getStrId().getDataList())
        .containsExactly("a", "b");
  }

  @Test
  void roundTripsSchemaWithoutDynamicField() {
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "a description",
            /* dynamicFieldEnabled= */ true,
            /* version= */ 0,
            List.of(
                FieldSchema.of(100, "id", DataType.INT64)
                    .withFlags(FieldSchema.Flags.AUTO_ID_PRIMARY_KEY),
                FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "8")),
                FieldSchema.of(102, "t", DataType.VARCHAR)
                    .withTypeParams(Map.of("max_length", "9"))
                    .withFlags(FieldSchema.Flags.PARTITION_KEY.nullable(true))));
    CollectionSchema withDynamic =
        new CollectionSchema(
            "c",
            "a description",
            /* dynamicFieldEnabled= */ true,
            /* version= */ 0,
            Stream.concat(
                    schema.fields().stream(),
                    Stream.of(
                        FieldSchema.of(103, "$meta", DataType.JSON)
                            .withFlags(FieldSchema.Flags.DYNAMIC)))
                .toList());

    ByteString wire = SchemaConverter.toProto(withDynamic, ZoneOffset.UTC).toByteString();

    assertThat(SchemaConverter.readSchema(wire, "c")).isEqualTo(schema);
    assertThatThrownBy(() -> SchemaConverter.readSchema(wire, "other"))
        .hasMessageContaining("collection name other is not the schema's name c");
  }
}
