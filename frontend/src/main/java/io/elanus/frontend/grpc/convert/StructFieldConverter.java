package io.elanus.frontend.grpc.convert;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.StructRows;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.StructArrayField;
import io.elanus.wire.proto.schema.VectorArray;
import io.elanus.wire.proto.schema.VectorField;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Converts struct arrays between protobuf, which nests the sub-fields in one `FieldData`, and the
/// domain model, which has a top-level column per sub-field.
///
/// Thread-safe.
final class StructFieldConverter {
  private StructFieldConverter() {}

  /// Returns one column per sub-field, named `struct[field]`.
  static List<NamedColumn> read(FieldData struct) {
    List<NamedColumn> columns = new ArrayList<>();
    for (FieldData member : struct.getStructArrays().getFieldsList()) {
      String name = struct.getFieldName() + "[" + member.getFieldName() + "]";
      boolean isNull = member.getValidDataCount() > 0 && !member.getValidDataList().contains(true);
      if (member.getVectors().hasVectorArray()
          || (isNull && member.getTypeValue() == DataType.ARRAY_OF_VECTOR.number())) {
        DataType element = elementOf(member.getVectors().getVectorArray());
        columns.add(
            new NamedColumn(
                name,
                /* dynamic= */ false,
                DataType.ARRAY_OF_VECTOR,
                readVectorArrays(name, element, member),
                element));
      } else if (member.getScalars().hasArrayData() || isNull) {
        NamedColumn arrays = ArrayFieldConverter.read(member);
        columns.add(
            new NamedColumn(
                name, /* dynamic= */ false, arrays.type(), arrays.column(), arrays.elementType()));
      } else {
        throw DbException.invalid(
            "array data is nil in struct field '%s', sub-field '%s'"
                .formatted(struct.getFieldName(), member.getFieldName()));
      }
    }
    return columns;
  }

  /// Returns the vector type of the payload, falling back to `element_type`, which clients may
  /// omit.
  private static DataType elementOf(VectorArray lists) {
    for (VectorField list : lists.getDataList()) {
      DataType type = VectorFieldConverter.typeOf(list);
      if (type != null && type != DataType.SPARSE_FLOAT_VECTOR) {
        return type;
      }
    }
    int element = lists.getElementTypeValue();
    // 0 is the data type None.
    return element == 0 ? DataType.FLOAT_VECTOR : DataType.ofNumber(element);
  }

  private static Column readVectorArrays(String name, DataType element, FieldData member) {
    VectorArray lists = member.getVectors().getVectorArray();
    // Clamping keeps an oversized dimension from overflowing; the first non-null row rejects it.
    int dim = (int) Math.clamp(lists.getDim(), 0, Short.MAX_VALUE + 1L);
    int width = element.isVariableWidth() ? 0 : element.widthBytes(dim);
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, dim, lists.getDataCount());
    FieldDataReader.expand(
        member,
        lists.getDataCount(),
        out,
        i -> {
          byte[] bytes = toBytes(lists.getData(i), element);
          if (bytes == null || width == 0 || dim > Short.MAX_VALUE || bytes.length % width != 0) {
            throw DbException.invalid(
                "the data of field %s must be arrays of %s with dim %d"
                    .formatted(name, element.wireName(), lists.getDim()));
          }
          out.addBytes(bytes);
        });
    return out.build();
  }

  /// Returns the vectors of one row in column layout, or null if they are not of type `element`.
  private static byte @Nullable [] toBytes(VectorField list, DataType element) {
    boolean isEmpty = list.getDataCase() == VectorField.DataCase.DATA_NOT_SET;
    return isEmpty || VectorFieldConverter.typeOf(list) == element
        ? VectorFieldConverter.denseBytes(list)
        : null;
  }

  /// Converts all result columns, nesting the sub-fields of each struct array in one `FieldData`.
  static List<FieldData> write(List<NamedColumn> columns) {
    Map<String, StructArrayField.Builder> structs = new LinkedHashMap<>();
    List<FieldData> fields = new ArrayList<>();
    for (NamedColumn column : columns) {
      String struct = StructRows.structOf(column.name());
      if (struct == null) {
        fields.add(FieldDataWriter.write(column));
      } else {
        structs
            .computeIfAbsent(struct, name -> StructArrayField.newBuilder())
            .addFields(
                FieldDataWriter.write(column).toBuilder()
                    .setFieldName(StructRows.memberOf(column.name())));
      }
    }
    structs.forEach((name, members) ->
        fields.add(
            FieldData.newBuilder()
                .setTypeValue(DataType.ARRAY_OF_STRUCT.number())
                .setFieldName(name)
                .setStructArrays(members)
                .build()));
    return fields;
  }

  /// Writes an ARRAY_OF_VECTOR column whose vectors are of type `element`.
  static VectorField writeVectorArrays(Column column, DataType element) {
    VectorArray.Builder out =
        VectorArray.newBuilder().setDim(column.dim()).setElementTypeValue(element.number());
    for (int row = 0; row < column.rows(); row++) {
      out.addData(FieldDataWriter.writeVectors(column.elements(element, row, row + 1)));
    }
    return VectorField.newBuilder().setDim(column.dim()).setVectorArray(out).build();
  }
}
