package io.elanus.role.data.parquet;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Decodes the non-null values of one leaf column, page after page.
///
/// Not thread-safe.
final class ValueDecoder {
  private final LeafType type;

  /// Receives the heap size of each value before it is allocated.
  private final LongConsumer reserve;

  private final FileBuffers.Buffer offsetBuffer;
  private final FileBuffers.Buffer previousBuffer;
  private MemorySegment dictionary = MemorySegment.NULL;

  /// The int32 offset of each entry of a BYTE_ARRAY dictionary.
  private MemorySegment dictionaryOffsets = MemorySegment.NULL;

  private int dictionarySize;

  private ParquetEncoding encoding = ParquetEncoding.PLAIN;
  private MemorySegment page = MemorySegment.NULL;
  private @Nullable Supplier<JsonNode> values;

  /// The last DELTA_BYTE_ARRAY value.
  private MemorySegment previous = MemorySegment.NULL;

  /// The index in the page of the next value; used only for plain booleans and BYTE_STREAM_SPLIT.
  private long index;

  ValueDecoder(LeafType type, FileBuffers buffers, LongConsumer reserve) {
    this.type = type;
    this.reserve = reserve;
    this.offsetBuffer = buffers.newBuffer();
    this.previousBuffer = buffers.newBuffer();
  }

  /// Replaces the dictionary with `size` plain values.
  void setDictionary(MemorySegment entries, int size) {
    dictionary = entries;
    dictionarySize = size;
    if (type.physical() == LeafType.Physical.BYTE_ARRAY) {
      // Each entry has at least its 4-byte length.
      ParquetException.check(4L * size <= entries.byteSize(), "a dictionary is truncated");
      dictionaryOffsets = offsetBuffer.resize(4L * size);
      ByteCursor in = new ByteCursor(entries);
      for (int i = 0; i < size; i++) {
        dictionaryOffsets.setAtIndex(ValueLayout.JAVA_INT, i, (int) in.position());
        in.take(in.readInt());
      }
    }
  }

  void setPage(ParquetEncoding pageEncoding, MemorySegment encoded) {
    encoding = pageEncoding;
    page = encoded;
    values = null; // Opened on demand: a page of nulls may lack even the header of its encoding.
    index = 0;
  }

  JsonNode next() {
    if (values == null) {
      values = open(new ByteCursor(page));
    }
    return values.get();
  }

  /// Returns a supplier of the current page's values.
  private Supplier<JsonNode> open(ByteCursor in) {
    boolean bool = type.physical() == LeafType.Physical.BOOLEAN;
    return switch (encoding) {
      case PLAIN ->
          bool ? numbers(() -> ByteCursor.unpack(page, index++, /* width= */ 1)) : () -> plain(in);
      case PLAIN_DICTIONARY, RLE_DICTIONARY -> {
        int width = in.readUnsignedByte();
        RleHybridDecoder indexes = new RleHybridDecoder(in.rest(), width);
        yield () -> lookUp(indexes.getAsLong());
      }
      case RLE -> {
        require(bool);
        yield numbers(new RleHybridDecoder(in.take(in.readInt()), /* width= */ 1));
      }
      case DELTA_BINARY_PACKED -> {
        require(
            type.physical() == LeafType.Physical.INT32
                || type.physical() == LeafType.Physical.INT64);
        yield numbers(new DeltaDecoder(page));
      }
      case DELTA_LENGTH_BYTE_ARRAY -> {
        Supplier<MemorySegment> strings = lengthPrefixed(page);
        yield () -> binary(strings.get());
      }
      case DELTA_BYTE_ARRAY -> {
        DeltaDecoder prefixes = new DeltaDecoder(page);
        Supplier<MemorySegment> suffixes = lengthPrefixed(DeltaDecoder.bytesAfter(page));
        yield () -> incremental((int) prefixes.getAsLong(), suffixes.get());
      }
      case BYTE_STREAM_SPLIT -> {
        require(type.widthBytes() > 0 && page.byteSize() % type.widthBytes() == 0);
        yield this::gather;
      }
      case GROUP_VAR_INT, BIT_PACKED -> throw mismatch();
    };
  }

  private void require(boolean applicable) {
    if (!applicable) {
      throw mismatch();
    }
  }

  private ParquetException mismatch() {
    return new ParquetException("a page of " + type.physical() + " is not valid " + encoding);
  }

  private Supplier<JsonNode> numbers(LongSupplier bits) {
    return () -> type.toJson(bits.getAsLong());
  }

  private JsonNode plain(ByteCursor in) {
    return switch (type.physical()) {
      case INT32, FLOAT -> type.toJson(in.readInt());
      case INT64, DOUBLE -> type.toJson(in.readLong());
      case BYTE_ARRAY -> binary(in.take(in.readInt()));
      case INT96, FIXED_LEN_BYTE_ARRAY -> binary(in.take(type.widthBytes()));
      case BOOLEAN -> throw mismatch();
    };
  }

  private JsonNode lookUp(long entry) {
    ParquetException.check(entry < dictionarySize, "a dictionary index is out of range");
    return switch (type.physical()) {
      case BOOLEAN -> type.toJson(ByteCursor.unpack(dictionary, entry, /* width= */ 1));
      case BYTE_ARRAY ->
          plain(
              new ByteCursor(
                  dictionary.asSlice(dictionaryOffsets.getAtIndex(ValueLayout.JAVA_INT, entry))));
      default -> plain(new ByteCursor(dictionary.asSlice(entry * type.widthBytes())));
    };
  }

  private JsonNode binary(MemorySegment value) {
    reserve.accept(3 * value.byteSize()); // The bytes, and the characters of a string.
    return type.toJson(value.toArray(ValueLayout.JAVA_BYTE));
  }

  /// Decodes DELTA_LENGTH_BYTE_ARRAY: the delta-encoded lengths of all values, followed by their
  /// bytes.
  private Supplier<MemorySegment> lengthPrefixed(MemorySegment encoded) {
    require(type.isBinary());
    DeltaDecoder lengths = new DeltaDecoder(encoded);
    ByteCursor data = new ByteCursor(DeltaDecoder.bytesAfter(encoded));
    return () -> {
      int length = (int) lengths.getAsLong();
      return data.take(length);
    };
  }

  /// Decodes a DELTA_BYTE_ARRAY value: a prefix of the previous value, followed by `suffix`.
  private JsonNode incremental(int prefixLength, MemorySegment suffix) {
    MemorySegment shared = previous.asSlice(0, prefixLength);
    reserve.accept(prefixLength);
    MemorySegment prefix = MemorySegment.ofArray(shared.toArray(ValueLayout.JAVA_BYTE));
    previous = previousBuffer.resize(prefixLength + suffix.byteSize());
    previous.copyFrom(prefix).asSlice(prefixLength).copyFrom(suffix);
    return binary(previous);
  }

  /// Collects a value from the streams that hold one of its bytes each.
  private JsonNode gather() {
    long count = page.byteSize() / type.widthBytes();
    ParquetException.check(index < count, "a page has too few values");
    reserve.accept(type.widthBytes());
    byte[] value = new byte[type.widthBytes()];
    for (int i = 0; i < value.length; i++) {
      value[i] = page.get(ValueLayout.JAVA_BYTE, i * count + index);
    }
    index++;
    return plain(new ByteCursor(MemorySegment.ofArray(value)));
  }
}
