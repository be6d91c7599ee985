package io.elanus.common.ingest.parquet;

import java.lang.foreign.MemorySegment;
import java.util.Iterator;
import java.util.stream.IntStream;

/// A view of a struct in Thrift's compact protocol. Fields are decoded on access, so the heap that
/// it needs does not depend on its content. Accessors reject missing and mistyped fields.
///
/// Immutable.
final class ThriftStruct {
  // Type ids of the compact protocol.
  private static final int TRUE = 1;
  private static final int FALSE = 2;
  private static final int BYTE = 3;
  private static final int I16 = 4;
  private static final int I32 = 5;
  private static final int I64 = 6;
  private static final int DOUBLE = 7;
  private static final int BINARY = 8;
  private static final int LIST = 9;
  private static final int SET = 10;
  private static final int MAP = 11;
  private static final int STRUCT = 12;

  private static final int MAX_DEPTH = 16;

  /// Fields with higher ids are skipped.
  private static final int FIELD_IDS = 20;

  private final MemorySegment bytes;

  /// The type id of each field, by field id; 0 if the field is absent.
  private final byte[] types = new byte[FIELD_IDS];

  /// The offset in `bytes` of each field's value, by field id.
  private final int[] offsets = new int[FIELD_IDS];

  /// Consumes the struct at the position of `in`.
  ThriftStruct(ByteCursor in) {
    this(in, 0);
  }

  private ThriftStruct(ByteCursor in, int depth) {
    bytes = in.rest();
    long start = in.position();
    int id = 0;
    for (int header = in.readUnsignedByte(); header != 0; header = in.readUnsignedByte()) {
      // The high nibble is the difference from the previous field id, or 0 if the id follows.
      id = header >> 4 == 0 ? (int) in.readZigzag() : id + (header >> 4);
      int type = header & 0xF;
      if (id >= 0 && id < FIELD_IDS) {
        types[id] = (byte) type;
        offsets[id] = (int) (in.position() - start);
      }
      if (type != TRUE && type != FALSE) { // A boolean field has its value in its header.
        skip(in, type, depth + 1);
      }
    }
  }

  private static void skip(ByteCursor in, int type, int depth) {
    ParquetException.check(depth <= MAX_DEPTH, "the metadata is nested too deeply");
    switch (type) {
      case TRUE, FALSE, BYTE -> in.readUnsignedByte();
      case I16, I32, I64 -> in.readVarint();
      case DOUBLE -> in.readLong();
      case BINARY -> in.take(in.readCount());
      case LIST, SET -> {
        int header = in.readUnsignedByte();
        for (int left = listSize(header, in); left > 0; left--) {
          skip(in, header & 0xF, depth + 1);
        }
      }
      case MAP -> {
        int size = in.readCount();
        int header = size == 0 ? 0 : in.readUnsignedByte();
        for (int i = 0; i < size; i++) {
          skip(in, header >> 4, depth + 1);
          skip(in, header & 0xF, depth + 1);
        }
      }
      case STRUCT -> {
        var _ = new ThriftStruct(in, depth);
      }
      default -> throw new ParquetException("the metadata has a field of unknown type " + type);
    }
  }

  /// Returns a list's size: the high nibble of its header, or a following varint if that is 15.
  private static int listSize(int header, ByteCursor in) {
    return header >> 4 == 0xF ? in.readCount() : header >> 4;
  }

  private ByteCursor field(int id, int type) {
    ParquetException.check(types[id] == type, "the metadata lacks a required field");
    return new ByteCursor(bytes.asSlice(offsets[id]));
  }

  boolean has(int id) {
    return types[id] != 0;
  }

  boolean isFalse(int id) {
    return types[id] == FALSE;
  }

  /// Returns the id of the member that a union holds, or 0 if it is not known.
  int unionId() {
    return IntStream.range(1, FIELD_IDS).filter(this::has).findFirst().orElse(0);
  }

  /// Returns an integer field of type I16, I32 or I64, which are all encoded alike.
  long number(int id) {
    return field(id, Math.clamp(types[id], I16, I64)).readZigzag();
  }

  /// Returns a size or an enum value, which must fit a non-negative int.
  int nonNegativeInt(int id) {
    long value = number(id);
    ParquetException.check(value >>> 31 == 0, "the metadata has a size out of range");
    return (int) value;
  }

  /// Decodes an enum field as an index into `values`.
  <E> E enumValue(int id, E[] values, String description) {
    int index = nonNegativeInt(id);
    if (index >= values.length) {
      throw new ParquetException(description + " " + index + " is not supported");
    }
    return values[index];
  }

  MemorySegment binary(int id) {
    ByteCursor in = field(id, BINARY);
    return in.take(in.readCount());
  }

  ThriftStruct struct(int id) {
    return new ThriftStruct(field(id, STRUCT));
  }

  /// Returns the elements of a list field, which are decoded as the iterator advances.
  Iterator<ThriftStruct> structs(int id) {
    ByteCursor in = field(id, LIST);
    return IntStream.range(0, listSize(in.readUnsignedByte(), in))
        .mapToObj(_ -> new ThriftStruct(in))
        .iterator();
  }
}
