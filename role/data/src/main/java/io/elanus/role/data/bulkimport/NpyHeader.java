package io.elanus.role.data.bulkimport;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// The header of a NumPy array file, as specified by NEP 1.
///
/// | bytes | content |
/// | --- | --- |
/// | 0..5 | 0x93 `NUMPY` |
/// | 6, 7 | version |
/// | 8..9, or 8..11 since version 2 | length of the rest, little-endian |
/// | rest | a Python literal: `{'descr': '<f4', 'fortran_order': False, 'shape': (3, 2), }` |
///
/// @param kind the element kind: `b` boolean, `i` or `u` integer, `f` float, `U` or `S` string
/// @param itemBytes the size of one element
/// @param columnMajor whether the elements are in Fortran order
/// @param dataOffset the byte offset of the first element
record NpyHeader(
    char kind,
    int itemBytes,
    ByteOrder order,
    List<Long> shape,
    boolean columnMajor,
    int dataOffset) {
  private static final String MAGIC = "\u0093NUMPY";
  private static final int VERSION_OFFSET = 6;
  private static final int LENGTH_OFFSET = 8;

  /// Captures the byte order, the kind and the size of an element, as in `<f4`.
  private static final Pattern ELEMENT =
      Pattern.compile("'descr':\\s*'([<>|=]?)([a-zA-Z])(\\d{1,9})'");

  private static final Pattern SHAPE = Pattern.compile("'shape':\\s*\\(([\\d, ]*)\\)");
  private static final Pattern COLUMN_MAJOR = Pattern.compile("'fortran_order':\\s*True");

  /// An upper bound on the size of the headers that NumPy writes.
  static final int MAX_BYTES = 1 << 16;

  NpyHeader {
    shape = List.copyOf(shape);
  }

  /// Parses the first bytes of a file. Throws [MalformedFileException] for an invalid header.
  static NpyHeader read(byte[] prefix) {
    String text = new String(prefix, StandardCharsets.ISO_8859_1);
    if (!text.startsWith(MAGIC) || prefix.length < LENGTH_OFFSET + Integer.BYTES) {
      throw new MalformedFileException("is not a NumPy file");
    }
    boolean isVersion1 = prefix[VERSION_OFFSET] == 1;
    int from = LENGTH_OFFSET + (isVersion1 ? Short.BYTES : Integer.BYTES);
    ByteBuffer bytes = ByteBuffer.wrap(prefix).order(ByteOrder.LITTLE_ENDIAN);
    long length =
        isVersion1
            ? Short.toUnsignedLong(bytes.getShort(LENGTH_OFFSET))
            : Integer.toUnsignedLong(bytes.getInt(LENGTH_OFFSET));
    if (from + length > prefix.length) {
      throw new MalformedFileException("has a header of " + length + " bytes");
    }
    int dataOffset = (int) (from + length);
    String header = text.substring(from, dataOffset);
    Matcher element = ELEMENT.matcher(header);
    Matcher shape = SHAPE.matcher(header);
    if (!element.find() || !shape.find()) {
      throw new MalformedFileException("has an unsupported header: " + header.strip());
    }
    List<Long> sizes = sizes(shape.group(1));

    // The size of kind U counts UTF-32 characters; that of all others counts bytes.
    int itemBytes =
        Math.multiplyExact(
            Integer.parseInt(element.group(3)), element.group(2).equals("U") ? 4 : 1);
    if (itemBytes == 0) { // An empty file could otherwise declare any number of rows.
      throw new MalformedFileException("has elements of 0 bytes");
    }
    return new NpyHeader(
        element.group(2).charAt(0),
        itemBytes,
        element.group(1).equals(">") ? ByteOrder.BIG_ENDIAN : ByteOrder.LITTLE_ENDIAN,
        sizes,
        sizes.size() > 1 && COLUMN_MAJOR.matcher(header).find(),
        dataOffset);
  }

  private static List<Long> sizes(String tuple) {
    List<Long> sizes = new ArrayList<>();
    for (String size : tuple.split(",", -1)) {
      if (!size.isBlank()) {
        sizes.add(Long.parseLong(size.strip()));
      }
    }
    return sizes;
  }

  long rows() {
    return shape.isEmpty() ? 0 : shape.getFirst();
  }

  /// Returns the number of elements per row.
  long width() {
    return shape.stream().skip(1).reduce(1L, Math::multiplyExact);
  }

  /// Returns the name of the matching Milvus data type, for error messages.
  String elementType() {
    return switch (kind + "" + itemBytes) {
      case "b1" -> "Bool";
      case "i1" -> "Int8";
      case "i2" -> "Int16";
      case "i4" -> "Int32";
      case "i8" -> "Int64";
      case "u1" -> "BinaryVector";
      case "f4" -> "Float";
      case "f8" -> "Double";
      default -> kind == 'U' || kind == 'S' ? "VarChar" : kind + "" + itemBytes;
    };
  }
}
