package io.elanus.common.ingest.parquet;

import io.elanus.base.memory.Workspace;
import io.elanus.common.ingest.NumberArray;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Iterates over the entries of one leaf column: a repetition level, a definition level and, at the
/// highest definition level, a value. Reads the pages of a column chunk one at a time.
///
/// Not thread-safe.
final class ColumnChunkReader {
  // Field ids of ColumnMetaData.
  private static final int CODEC = 4;
  private static final int CHUNK_VALUES = 5;
  private static final int CHUNK_BYTES = 7;
  private static final int DATA_OFFSET = 9;
  private static final int DICTIONARY_OFFSET = 11;

  // Field ids of PageHeader.
  private static final int UNCOMPRESSED_BYTES = 2;
  private static final int COMPRESSED_BYTES = 3;
  private static final int CHECKSUM = 4;
  private static final int DATA_V1 = 5;
  private static final int DICTIONARY = 7;
  private static final int DATA_V2 = 8;

  // Field ids of the headers of the page types.
  private static final int PAGE_VALUES = 1;
  private static final int V1_ENCODING = 2;
  private static final int V1_DEFINITION_ENCODING = 3;
  private static final int V1_REPETITION_ENCODING = 4;
  private static final int V2_ENCODING = 4;
  private static final int V2_DEFINITION_BYTES = 5;
  private static final int V2_REPETITION_BYTES = 6;
  private static final int V2_IS_COMPRESSED = 7;

  /// The initial read size for a page header. Headers with long statistics need larger reads.
  private static final int HEADER_BYTES = 512;

  private static final int MAX_HEADER_BYTES = 16 << 20;

  /// The most values that are copied without a check for cancellation.
  private static final int MAX_RUN = 8192;

  private static final int MAX_LIST_BYTES = 1 << 29;

  private final SchemaNode leaf;
  private final Workspace workspace;
  private final ValueDecoder values;
  private final FileBuffers.Buffer compressed;
  private final FileBuffers.Buffer headerBuffer;
  private final FileBuffers.Buffer dictionaryBuffer;
  private final FileBuffers.Buffer pageBuffer;

  private ParquetCodec codec = ParquetCodec.UNCOMPRESSED;

  /// The file offset of the next page header.
  private long offset;

  private long chunkEnd;

  /// The number of entries after the current one in the column chunk.
  private long leftInChunk;

  private int leftInPage;
  private LongSupplier repetitions = () -> 0;
  private LongSupplier definitions = () -> 0;
  private int repetition;
  private int definition;
  private boolean exhausted = true;

  /// The length of the previous list, up to [#MAX_RUN]. All vectors of a column have the same.
  private int expectedLength;

  /// Creates a reader that is exhausted until [#open] is called.
  ///
  /// @param compressed scratch space that all columns share
  ColumnChunkReader(
      SchemaNode leaf,
      ValueDecoder values,
      FileBuffers buffers,
      FileBuffers.Buffer compressed,
      Workspace workspace) {
    this.leaf = leaf;
    this.values = values;
    this.compressed = compressed;
    this.workspace = workspace;
    this.headerBuffer = buffers.newBuffer();
    this.dictionaryBuffer = buffers.newBuffer();
    this.pageBuffer = buffers.newBuffer();
  }

  /// Moves to the first entry of the chunk that `metadata` describes.
  void open(ThriftStruct metadata) {
    codec = metadata.enumValue(CODEC, ParquetCodec.values(), "codec");
    long dictionary = metadata.has(DICTIONARY_OFFSET) ? metadata.number(DICTIONARY_OFFSET) : 0;
    long data = metadata.number(DATA_OFFSET);
    offset = dictionary > 0 ? Math.min(dictionary, data) : data;
    chunkEnd = offset + metadata.number(CHUNK_BYTES);
    leftInChunk = metadata.number(CHUNK_VALUES);
    values.setDictionary(MemorySegment.NULL, /* size= */ 0);
    advance();
  }

  boolean isExhausted() {
    return exhausted;
  }

  /// Returns the repetition level of the current entry, or 0 at the end of the chunk.
  int repetition() {
    return repetition;
  }

  int definition() {
    ParquetException.check(!exhausted, "a column has fewer rows than its row group");
    return definition;
  }

  /// Returns the value of the current entry and moves to the next.
  JsonNode take() {
    ParquetException.check(definition() == leaf.definitionLevel, "a definition level is invalid");
    JsonNode value = values.next();
    advance();
    return value;
  }

  /// Consumes the rest of the innermost list, up to its first null element. Returns null without
  /// consuming anything if the current element is null or the column does not hold plain numbers.
  ///
  /// @param reserve receives the number of values before they are allocated
  @Nullable NumberArray takeNumbers(IntConsumer reserve) {
    LeafType type = Objects.requireNonNull(leaf.type());
    NumberArray.Element element = type.packedElement();
    if (element == null || definition() != leaf.definitionLevel) {
      return null;
    }
    int width = type.widthBytes();
    ByteBuffer packed = ByteBuffer.allocate(expectedLength * width).order(ByteOrder.LITTLE_ENDIAN);
    do {
      int count = 1 + skipEqualLevels();
      reserve.accept(count);
      if (packed.remaining() < count * width) {
        ParquetException.check(packed.position() < MAX_LIST_BYTES, "a list is too long");
        packed =
            ByteBuffer.allocate(2 * packed.position() + count * width)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(packed.flip());
      }
      values.copyNumbers(count, packed);
      advance();
    } while (repetition == leaf.repetitionLevel && definition == leaf.definitionLevel);
    expectedLength = Math.min(packed.position() / width, MAX_RUN);
    byte[] bytes = packed.array();
    return new NumberArray(
        element, packed.hasRemaining() ? Arrays.copyOf(bytes, packed.position()) : bytes);
  }

  /// Skips the levels of the following entries of this page that add a value to the current list,
  /// as far as they are run-length encoded. Returns their number.
  private int skipEqualLevels() {
    if (!(repetitions instanceof RleHybridDecoder repeated
        && definitions instanceof RleHybridDecoder defined)) {
      return 0;
    }
    long run =
        Math.min(repeated.repeats(leaf.repetitionLevel), defined.repeats(leaf.definitionLevel));
    int count = (int) Math.min(run, Math.min(leftInPage, MAX_RUN));
    repeated.skip(count);
    defined.skip(count);
    leftInPage -= count;
    leftInChunk -= count;
    return count;
  }

  /// Moves past an entry without a value.
  void advance() {
    while (leftInPage == 0 && leftInChunk > 0) {
      nextPage();
    }
    exhausted = leftInPage == 0;
    repetition = 0;
    if (!exhausted) {
      leftInPage--;
      leftInChunk--;
      repetition = (int) repetitions.getAsLong();
      definition = (int) definitions.getAsLong();
    }
  }

  /// Reads and decompresses the next page. A dictionary page adds no entries, and pages of other
  /// types are skipped.
  private void nextPage() {
    ThriftStruct header = readHeader();
    int size = header.nonNegativeInt(UNCOMPRESSED_BYTES);
    ParquetException.check(
        header.nonNegativeInt(COMPRESSED_BYTES) <= chunkEnd - offset, "a page is truncated");
    MemorySegment stored = compressed.read(offset, header.nonNegativeInt(COMPRESSED_BYTES));
    offset += stored.byteSize();
    if (header.has(CHECKSUM)) {
      CRC32 checksum = new CRC32();
      checksum.update(stored.asByteBuffer());
      ParquetException.check(
          (int) checksum.getValue() == (int) header.number(CHECKSUM),
          "a page has a wrong checksum");
    }
    if (header.has(DICTIONARY)) {
      MemorySegment entries = dictionaryBuffer.resize(size);
      codec.decompress(stored, entries, workspace);
      values.setDictionary(entries, header.struct(DICTIONARY).nonNegativeInt(PAGE_VALUES));
    } else if (header.has(DATA_V1)) {
      openV1(header.struct(DATA_V1), stored, pageBuffer.resize(size));
    } else if (header.has(DATA_V2)) {
      openV2(header.struct(DATA_V2), stored, pageBuffer.resize(size));
    }
  }

  /// Consumes a page header. Its length is not stored, so the read is repeated with more bytes
  /// until it parses.
  private ThriftStruct readHeader() {
    for (int length = HEADER_BYTES; ; length *= 8) {
      ByteCursor in =
          new ByteCursor(headerBuffer.read(offset, Math.min(length, chunkEnd - offset)));
      try {
        ThriftStruct header = new ThriftStruct(in);
        offset += in.position();
        return header;
      } catch (IndexOutOfBoundsException e) {
        if (length >= Math.min(MAX_HEADER_BYTES, chunkEnd - offset)) {
          throw new ParquetException("a page header is truncated", e);
        }
      }
    }
  }

  /// In version 1 the levels and the values are compressed together.
  private void openV1(ThriftStruct header, MemorySegment stored, MemorySegment page) {
    codec.decompress(stored, page, workspace);
    leftInPage = header.nonNegativeInt(PAGE_VALUES);
    ByteCursor in = new ByteCursor(page);
    repetitions =
        levels(in, encoding(header, V1_REPETITION_ENCODING), bitWidth(leaf.repetitionLevel));
    definitions =
        levels(in, encoding(header, V1_DEFINITION_ENCODING), bitWidth(leaf.definitionLevel));
    values.setPage(encoding(header, V1_ENCODING), in.rest());
  }

  /// Consumes the levels of a version 1 page and returns their decoder. Levels of 0 bits are not
  /// stored.
  private LongSupplier levels(ByteCursor in, ParquetEncoding encoding, int width) {
    if (width == 0 || encoding == ParquetEncoding.RLE) {
      return new RleHybridDecoder(in.take(width == 0 ? 0 : in.readInt()), width);
    }
    ParquetException.check(
        encoding == ParquetEncoding.BIT_PACKED, "levels have an invalid encoding");
    int count = leftInPage;
    MemorySegment packed = in.take(((long) count * width + 7) / 8);
    return () -> {
      // Unlike all others, this deprecated encoding packs from the highest bit down. `bit ^ 7`
      // mirrors the position within its byte.
      long first = (count - leftInPage - 1L) * width;
      long level = 0;
      for (long bit = first; bit < first + width; bit++) {
        level = (level << 1) | ByteCursor.unpack(packed, bit ^ 7, /* width= */ 1);
      }
      return level;
    };
  }

  /// In version 2 the levels precede the values uncompressed.
  private void openV2(ThriftStruct header, MemorySegment stored, MemorySegment page) {
    leftInPage = header.nonNegativeInt(PAGE_VALUES);
    ByteCursor in = new ByteCursor(page);
    repetitions =
        new RleHybridDecoder(
            in.take(header.nonNegativeInt(V2_REPETITION_BYTES)), bitWidth(leaf.repetitionLevel));
    definitions =
        new RleHybridDecoder(
            in.take(header.nonNegativeInt(V2_DEFINITION_BYTES)), bitWidth(leaf.definitionLevel));
    page.copyFrom(stored.asSlice(0, in.position()));
    ParquetCodec used = header.isFalse(V2_IS_COMPRESSED) ? ParquetCodec.UNCOMPRESSED : codec;
    used.decompress(stored.asSlice(in.position()), in.rest(), workspace);
    values.setPage(encoding(header, V2_ENCODING), in.rest());
  }

  private static ParquetEncoding encoding(ThriftStruct header, int id) {
    return header.enumValue(id, ParquetEncoding.values(), "encoding");
  }

  /// Returns the number of bits needed for levels up to `maxLevel`.
  private static int bitWidth(int maxLevel) {
    return Integer.SIZE - Integer.numberOfLeadingZeros(maxLevel);
  }
}
