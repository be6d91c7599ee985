package io.elanus.common.ingest.parquet;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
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

  /// The current page's values: the bits of booleans and numbers, or byte strings.
  private @Nullable LongSupplier numbers;

  private @Nullable Supplier<MemorySegment> strings;

  /// The last DELTA_BYTE_ARRAY value.
  private MemorySegment previous = MemorySegment.NULL;

  /// The index in the page of the next value; used only for plain numbers and BYTE_STREAM_SPLIT.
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
    // Opened on demand: a page of nulls may lack even the header of its encoding.
    numbers = null;
    strings = null;
    index = 0;
  }

  JsonNode next() {
    if (!type.isBinary() || type.packedElement() != null) {
      return type.toJson(numbers().getAsLong());
    }
    if (strings == null) {
      strings = openStrings();
    }
    MemorySegment value = strings.get();
    reserve.accept(3 * value.byteSize()); // The bytes, and the characters of a string.
    return type.toJson(value.toArray(ValueLayout.JAVA_BYTE));
  }

  /// Appends the next `count` numbers to the little-endian `target`, in the plain encoding.
  void copyNumbers(int count, ByteBuffer target) {
    int width = type.widthBytes();
    if (encoding == ParquetEncoding.PLAIN) {
      MemorySegment.copy(
          page,
          ValueLayout.JAVA_BYTE,
          index * width,
          target.array(),
          target.arrayOffset() + target.position(),
          count * width);
      target.position(target.position() + count * width);
      index += count;
      return;
    }
    LongSupplier source = numbers();
    for (int i = 0; i < count; i++) {
      long bits = source.getAsLong();
      switch (width) {
        case Long.BYTES -> target.putLong(bits);
        case Integer.BYTES -> target.putInt((int) bits);
        default -> target.putShort((short) bits);
      }
    }
  }

  private LongSupplier numbers() {
    if (numbers == null) {
      numbers = openNumbers(new ByteCursor(page));
    }
    return numbers;
  }

  private LongSupplier openNumbers(ByteCursor in) {
    boolean bool = type.physical() == LeafType.Physical.BOOLEAN;
    int bits = bool ? 1 : Byte.SIZE * type.widthBytes();
    return switch (encoding) {
      case PLAIN -> () -> ByteCursor.unpack(page, index++, bits);
      case PLAIN_DICTIONARY, RLE_DICTIONARY -> {
        RleHybridDecoder indexes = dictionaryIndexes(in);
        yield () -> ByteCursor.unpack(dictionary, nextEntry(indexes), bits);
      }
      case RLE -> {
        require(bool);
        yield new RleHybridDecoder(in.take(in.readInt()), /* width= */ 1);
      }
      case DELTA_BINARY_PACKED -> {
        require(
            type.physical() == LeafType.Physical.INT32
                || type.physical() == LeafType.Physical.INT64);
        yield new DeltaDecoder(page);
      }
      case BYTE_STREAM_SPLIT -> {
        long count = streamLength();
        yield () -> {
          long first = nextInStreams(count);
          long value = 0;
          for (int i = 0; i < type.widthBytes(); i++) {
            value |= (page.get(ValueLayout.JAVA_BYTE, i * count + first) & 0xFFL) << (8 * i);
          }
          return value;
        };
      }
      // Half-precision floats are stored as byte strings, and may have their encodings.
      default -> {
        Supplier<MemorySegment> halves = openStrings();
        yield () -> ByteCursor.unpack(halves.get(), /* index= */ 0, bits);
      }
    };
  }

  private Supplier<MemorySegment> openStrings() {
    ByteCursor in = new ByteCursor(page);
    return switch (encoding) {
      case PLAIN -> () -> plain(in);
      case PLAIN_DICTIONARY, RLE_DICTIONARY -> {
        RleHybridDecoder indexes = dictionaryIndexes(in);
        yield () -> lookUp(nextEntry(indexes));
      }
      case DELTA_LENGTH_BYTE_ARRAY -> lengthPrefixed(page);
      case DELTA_BYTE_ARRAY -> {
        DeltaDecoder prefixes = new DeltaDecoder(page);
        Supplier<MemorySegment> suffixes = lengthPrefixed(DeltaDecoder.bytesAfter(page));
        yield () -> incremental((int) prefixes.getAsLong(), suffixes.get());
      }
      case BYTE_STREAM_SPLIT -> {
        long count = streamLength();
        yield () -> gather(count);
      }
      case RLE, DELTA_BINARY_PACKED, GROUP_VAR_INT, BIT_PACKED -> throw mismatch();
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

  private MemorySegment plain(ByteCursor in) {
    return in.take(
        type.physical() == LeafType.Physical.BYTE_ARRAY ? in.readInt() : type.widthBytes());
  }

  private static RleHybridDecoder dictionaryIndexes(ByteCursor in) {
    int width = in.readUnsignedByte();
    return new RleHybridDecoder(in.rest(), width);
  }

  private long nextEntry(RleHybridDecoder indexes) {
    long entry = indexes.getAsLong();
    ParquetException.check(entry < dictionarySize, "a dictionary index is out of range");
    return entry;
  }

  private MemorySegment lookUp(long entry) {
    long offset =
        type.physical() == LeafType.Physical.BYTE_ARRAY
            ? dictionaryOffsets.getAtIndex(ValueLayout.JAVA_INT, entry)
            : entry * type.widthBytes();
    return plain(new ByteCursor(dictionary.asSlice(offset)));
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
  private MemorySegment incremental(int prefixLength, MemorySegment suffix) {
    MemorySegment shared = previous.asSlice(0, prefixLength);
    reserve.accept(prefixLength);
    MemorySegment prefix = MemorySegment.ofArray(shared.toArray(ValueLayout.JAVA_BYTE));
    previous = previousBuffer.resize(prefixLength + suffix.byteSize());
    previous.copyFrom(prefix).asSlice(prefixLength).copyFrom(suffix);
    return previous;
  }

  /// Returns the number of values of a BYTE_STREAM_SPLIT page, which has one stream for each byte
  /// of a value.
  private long streamLength() {
    require(type.widthBytes() > 0 && page.byteSize() % type.widthBytes() == 0);
    return page.byteSize() / type.widthBytes();
  }

  private long nextInStreams(long count) {
    ParquetException.check(index < count, "a page has too few values");
    return index++;
  }

  private MemorySegment gather(long count) {
    long first = nextInStreams(count);
    reserve.accept(type.widthBytes());
    byte[] value = new byte[type.widthBytes()];
    for (int i = 0; i < value.length; i++) {
      value[i] = page.get(ValueLayout.JAVA_BYTE, i * count + first);
    }
    return MemorySegment.ofArray(value);
  }
}
