package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Reads a NumPy array file as the values of one field.
///
/// Not thread-safe.
final class NpyColumn {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  private final ImportFiles files;
  private final String path;
  private final FieldSchema field;
  private final NpyHeader header;
  private final int rowBytes;
  private final BatchMemory memory;

  /// Reads the header. Throws [MalformedFileException] if the type or shape does not match the
  /// field.
  NpyColumn(ImportFiles files, String path, FieldSchema field, BatchMemory memory) {
    this.memory = memory;
    this.files = files;
    this.path = path;
    this.field = field;
    long size = files.sizeBytes(path);
    byte[] prefix = files.range(path, 0, (int) Math.min(size, NpyHeader.MAX_BYTES));
    try {
      this.header = NpyHeader.read(prefix);
      checkTypeAndShape();
      this.rowBytes = Math.toIntExact(Math.multiplyExact(header.width(), header.itemBytes()));
      long needed = Math.addExact(header.dataOffset(), Math.multiplyExact(header.rows(), rowBytes));
      if (size < needed) {
        throw new MalformedFileException("has " + size + " bytes, expected " + needed);
      }
    } catch (MalformedFileException e) {
      throw malformed(e.getOriginalMessage(), e);
    } catch (ArithmeticException | NumberFormatException e) {
      throw malformed("has a shape out of range", e);
    }
  }

  private MalformedFileException malformed(String reason, RuntimeException cause) {
    return new MalformedFileException("file " + path + ": " + reason, cause);
  }

  private void checkTypeAndShape() {
    DataType type = field.type();
    int expectedRank = type.isVector() ? 2 : 1;
    if (!accepts(type)) {
      throw new MalformedFileException(
          "expected element type '%s' for field '%s', got type '%s'"
              .formatted(type.wireName(), field.name(), header.elementType()));
    }
    if (header.shape().size() != expectedRank) {
      throw new MalformedFileException(
          "expected shape '%d' for %s field '%s', got shape '%d'"
              .formatted(expectedRank, type.wireName(), field.name(), header.shape().size()));
    }
    long dim = dim();
    if (type.isVector() && dim != field.dim()) {
      throw new MalformedFileException(
          "expected dim '%d' for %s field '%s', got dim '%d'"
              .formatted(field.dim(), type.wireName(), field.name(), dim));
    }
  }

  /// Returns whether the file's elements can supply a field of `type`. NumPy's kinds are `b`
  /// (boolean), `i` (signed), `u` (unsigned), `f` (float), and `U` or `S` (string).
  private boolean accepts(DataType type) {
    char kind = header.kind();
    int bytes = header.itemBytes();
    return switch (type.kind()) {
      case BOOLEAN -> kind == 'b' && bytes == 1;
      case INTEGER -> kind == 'i' && bytes <= 8 && Integer.bitCount(bytes) == 1;
      case FLOAT, DOUBLE, FLOAT_VECTOR -> kind == 'f' && (bytes == 4 || bytes == 8);
      case STRING, JSON -> kind == 'U' || kind == 'S';
      case BYTE_VECTOR -> kind == (type == DataType.INT8_VECTOR ? 'i' : 'u') && bytes == 1;
      case ARRAY, SPARSE_VECTOR, VECTOR_ARRAY, STRUCT_ARRAY ->
          throw new MalformedFileException(
              "unsupported importing numpy files for collection with data type: "
                  + type.wireName());
    };
  }

  /// Returns the vector dimension. Binary and 16-bit float vectors are stored as arrays of bytes.
  private long dim() {
    return switch (field.type()) {
      case BINARY_VECTOR -> header.width() * 8;
      case FLOAT16_VECTOR, BFLOAT16_VECTOR -> header.width() / 2;
      default -> header.width();
    };
  }

  String name() {
    return field.name();
  }

  long rows() {
    return header.rows();
  }

  int rowBytes() {
    return rowBytes;
  }

  /// Returns the bytes of `count` rows in row-major order, starting at row `from`.
  ByteBuffer read(long from, int count) {
    memory.add(2L * count * rowBytes); // The raw bytes and the decoded values.
    byte[] rows =
        header.columnMajor()
            ? transpose(from, count)
            : files.range(path, header.dataOffset() + from * rowBytes, count * rowBytes);
    return ByteBuffer.wrap(rows).order(header.order());
  }

  /// Reads rows from a file in Fortran order, with one ranged read per vector component.
  private byte[] transpose(long from, int count) {
    int itemBytes = header.itemBytes();
    byte[] rows = new byte[count * rowBytes];
    for (int element = 0; element < rowBytes / itemBytes; element++) {
      memory.workspace().checkCancelled();
      long offset = header.dataOffset() + (element * header.rows() + from) * itemBytes;
      byte[] items = files.range(path, offset, count * itemBytes);
      for (int row = 0; row < count; row++) {
        System.arraycopy(
            items, row * itemBytes, rows, row * rowBytes + element * itemBytes, itemBytes);
      }
    }
    return rows;
  }

  /// Decodes row `i` of a buffer returned by [#read].
  JsonNode value(ByteBuffer rows, int i) {
    int offset = i * rowBytes;
    return switch (field.type()) {
      case FLOAT_VECTOR -> NODES.binaryNode(floats(rows, offset));
      case BINARY_VECTOR, FLOAT16_VECTOR, BFLOAT16_VECTOR, INT8_VECTOR -> {
        byte[] vector = new byte[rowBytes];
        rows.get(offset, vector);
        yield NODES.binaryNode(vector);
      }
      default -> scalar(rows, offset);
    };
  }

  /// Converts a row of 32- or 64-bit floats to a little-endian float32 vector.
  private byte[] floats(ByteBuffer rows, int offset) {
    int dim = (int) header.width();
    ByteBuffer vector = ByteBuffer.allocate(4 * dim).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < dim; i++) {
      vector.putFloat((float) floatingPoint(rows, offset + i * header.itemBytes()));
    }
    return vector.array();
  }

  private double floatingPoint(ByteBuffer rows, int offset) {
    return header.itemBytes() == 4 ? rows.getFloat(offset) : rows.getDouble(offset);
  }

  private JsonNode scalar(ByteBuffer rows, int offset) {
    return switch (header.kind()) {
      case 'b' -> NODES.booleanNode(rows.get(offset) != 0);
      case 'i' ->
          NODES.numberNode(
              switch (header.itemBytes()) {
                case 1 -> rows.get(offset);
                case 2 -> rows.getShort(offset);
                case 4 -> rows.getInt(offset);
                default -> rows.getLong(offset);
              });
      case 'f' -> NODES.numberNode(floatingPoint(rows, offset));
      default -> CellParser.reserveAndParse(field.name(), field, string(rows, offset), memory);
    };
  }

  /// Decodes a fixed-width string, removing its zero padding. Kind `U` is UTF-32 and `S` is UTF-8.
  private String string(ByteBuffer rows, int offset) {
    int bytes = header.kind() == 'U' ? 4 : 1;
    int length = rowBytes / bytes;
    while (length > 0
        && (bytes == 4 ? rows.getInt(offset + 4 * length - 4) : rows.get(offset + length - 1))
            == 0) {
      length--;
    }
    if (bytes == 1) {
      byte[] text = new byte[length];
      rows.get(offset, text);
      return CellParser.decode(field.name(), text);
    }
    StringBuilder characters = new StringBuilder();
    for (int i = 0; i < length; i++) {
      int codePoint = rows.getInt(offset + 4 * i);
      if (!Character.isValidCodePoint(codePoint)
          || Character.getType(codePoint) == Character.SURROGATE) {
        throw new MalformedFileException(
            "column '" + field.name() + "' contains an invalid code point");
      }
      characters.appendCodePoint(codePoint);
    }
    return characters.toString();
  }
}
