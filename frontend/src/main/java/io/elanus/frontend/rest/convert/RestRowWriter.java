package io.elanus.frontend.rest.convert;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.StructRows;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Objects;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Converts result columns to JSON rows. The keys of the dynamic field become top-level members.
///
/// Not thread-safe.
public final class RestRowWriter {
  /// Heap expansion of a value: a four-byte number becomes a JSON node and a reference to it.
  private static final int VALUE_EXPANSION = 6;

  /// Heap expansion of the dynamic field, which is parsed and at worst consists of empty objects.
  private static final int DYNAMIC_EXPANSION = 32;

  private final List<NamedColumn> columns;
  private final boolean int64AsNumber;

  /// Creates a writer.
  ///
  /// @param columns must all have the same number of rows
  /// @param int64AsNumber whether INT64 values are JSON numbers instead of strings
  public RestRowWriter(List<NamedColumn> columns, boolean int64AsNumber) {
    this.columns = columns;
    this.int64AsNumber = int64AsNumber;
  }

  public int rows() {
    return columns.isEmpty() ? 0 : columns.getFirst().column().rows();
  }

  /// Returns an upper estimate, in bytes, of the JSON tree of any one row.
  public long largestRowBytes() {
    long bytes = 0;
    for (NamedColumn named : columns) {
      Column column = named.column();
      // The size of a dense vector or, in a variable-width column, of the longest row.
      long widest = (long) Float.BYTES * column.dim();
      for (int row = 0; column.offsets() != null && row < column.rows(); row++) {
        widest = Math.max(widest, column.lengthBytesAt(row));
      }
      bytes += widest * (named.dynamic() ? DYNAMIC_EXPANSION : VALUE_EXPANSION);
    }
    return bytes;
  }

  /// Builds the JSON object for the row at an offset.
  public ObjectNode row(int row) {
    ObjectNode out = NODES.objectNode();
    for (NamedColumn named : columns) {
      Column column = named.column();
      String struct = StructRows.structOf(named.name());
      if (struct != null) {
        addStructField(out, struct, named, row);
      } else if (!named.dynamic()) {
        out.set(named.name(), value(named, row));
      } else if (!column.isNull(row)) {
        JsonNode dynamic = RestJson.JSON.readTree(column.bytesAt(row));
        // A field that was added later shadows a dynamic key of the same name.
        dynamic.properties().forEach(e -> out.putIfAbsent(e.getKey(), e.getValue()));
      }
    }
    return out;
  }

  /// Adds the values of one sub-field to the objects of its struct array.
  private void addStructField(ObjectNode out, String struct, NamedColumn named, int row) {
    if (named.column().isNull(row)) {
      out.putNull(struct);
      return;
    }
    ArrayNode values =
        named.type() == DataType.ARRAY_OF_VECTOR
            ? vectors(named, row)
            : elements(named.column().bytesAt(row), Objects.requireNonNull(named.elementType()));
    ArrayNode objects = out.has(struct) ? (ArrayNode) out.get(struct) : out.putArray(struct);
    for (int i = 0; i < values.size(); i++) {
      ObjectNode object = i < objects.size() ? (ObjectNode) objects.get(i) : objects.addObject();
      object.set(StructRows.memberOf(named.name()), values.get(i));
    }
  }

  private ArrayNode vectors(NamedColumn lists, int row) {
    Column vectors =
        lists.column().elements(Objects.requireNonNull(lists.elementType()), row, row + 1);
    ArrayNode out = NODES.arrayNode();
    for (int i = 0; i < vectors.rows(); i++) {
      out.add(value(new NamedColumn(lists.name(), /* dynamic= */ false, vectors), i));
    }
    return out;
  }

  private JsonNode value(NamedColumn named, int row) {
    Column column = named.column();
    if (column.isNull(row)) {
      return NODES.nullNode();
    }
    if (column.type().isStringEncoded()) {
      throw unsupported(column);
    }
    return switch (column.type().kind()) {
      case BOOLEAN -> NODES.booleanNode(column.boolAt(row));
      case INTEGER ->
          column.type() == DataType.INT64
              ? longNode(column.longAt(row), int64AsNumber)
              : NODES.numberNode(column.integerAt(row));
      case FLOAT -> NODES.numberNode(column.floatAt(row));
      case DOUBLE -> NODES.numberNode(column.doubleAt(row));
      case STRING, JSON -> NODES.stringNode(column.stringAt(row));
      case FLOAT_VECTOR -> {
        ArrayNode vector = NODES.arrayNode();
        for (float element : column.floatVectorAt(row)) {
          vector.add(element);
        }
        yield vector;
      }
      case BYTE_VECTOR -> NODES.binaryNode(column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE));
      case SPARSE_VECTOR -> sparse(column.bytesAt(row));
      case ARRAY -> array(column.bytesAt(row), Objects.requireNonNull(named.elementType()));
      case VECTOR_ARRAY, STRUCT_ARRAY -> throw unsupported(column);
    };
  }

  private static DbException unsupported(Column column) {
    return DbException.withMessageSuffix(
        ErrorCode.UNIMPLEMENTED, "REST output of " + column.type().wireName());
  }

  /// Renders a sparse vector, stored as (uint32 index, float32 value) pairs, as an object such as
  /// `{"3":0.5,"7":1.0}`.
  public static JsonNode sparse(byte[] entries) {
    ObjectNode out = NODES.objectNode();
    ByteBuffer bytes = ByteBuffer.wrap(entries).order(ByteOrder.LITTLE_ENDIAN);
    while (bytes.hasRemaining()) {
      out.put(Integer.toUnsignedString(bytes.getInt()), bytes.getFloat());
    }
    return out;
  }

  /// Renders an array as Milvus renders its protobuf oneof, for example
  /// `{"Data":{"LongData":{"data":[1,2]}}}`. INT64 elements are always numbers.
  private static JsonNode array(byte[] bytes, DataType element) {
    String kind =
        switch (element) {
          case INT8, INT16, INT32 -> "IntData";
          case INT64 -> "LongData";
          case VARCHAR -> "StringData";
          default -> element.wireName() + "Data";
        };
    ObjectNode out = NODES.objectNode();
    out.putObject("Data").putObject(kind).set("data", elements(bytes, element));
    return out;
  }

  private static ArrayNode elements(byte[] bytes, DataType element) {
    ArrayNode data = NODES.arrayNode();
    int length = ArrayRows.length(element, bytes, 0, bytes.length);
    for (int i = 0; i < length; i++) {
      switch (element) {
        case VARCHAR -> data.add(ArrayRows.stringAt(bytes, 0, i));
        case BOOL -> data.add(ArrayRows.integerAt(element, bytes, 0, i) != 0);
        case FLOAT -> data.add((float) ArrayRows.realAt(element, bytes, 0, i));
        case DOUBLE -> data.add(ArrayRows.realAt(element, bytes, 0, i));
        default -> data.add(ArrayRows.integerAt(element, bytes, 0, i));
      }
    }
    return data;
  }

  /// Returns the primary key at `index` as JSON.
  public static JsonNode key(PrimaryKeys keys, int index, boolean int64AsNumber) {
    return switch (keys) {
      case PrimaryKeys.Longs longs -> longNode(longs.values()[index], int64AsNumber);
      case PrimaryKeys.Strings strings -> NODES.stringNode(strings.values()[index]);
    };
  }

  public static JsonNode longNode(long value, boolean asNumber) {
    return asNumber ? NODES.numberNode(value) : NODES.stringNode(Long.toString(value));
  }
}
