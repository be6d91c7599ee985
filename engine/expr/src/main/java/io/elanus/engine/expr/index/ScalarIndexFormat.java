package io.elanus.engine.expr.index;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteSource;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.bytes.LittleEndian;
import io.elanus.base.error.DbException;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.expr.index.ScalarIndex.Kind;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongBinaryOperator;

/// Reads and writes scalar index files. A file is immutable and is read in place. Version 1 is
/// little-endian:
///
/// | bytes | content |
/// | --- | --- |
/// | 4, 4, 4 | magic `ELSI`, header length, header CRC32C |
/// | header | version i32, kind u8, rows varint, key width varint, truncated u8, detail varint |
/// | | path length varint, then a string per step |
/// | | extent length varint, then an f64 per bound |
/// | | per section: length varint, CRC32C i32 |
/// | sections | keys, ends, starts, postings, dense keys, bitmaps; each aligned to 8 bytes |
///
/// [ValueIndex] describes the sections.
///
/// Thread-safe.
public final class ScalarIndexFormat {
  /// The first four bytes of a file.
  public static final int MAGIC = 0x49534C45; // "ELSI"

  private static final int VERSION = 1;
  private static final int HEADER_LENGTH_OFFSET = 4;
  private static final int HEADER_CHECKSUM_OFFSET = 8;
  private static final int PREFIX_BYTES = 12;
  private static final int SECTIONS = 6;
  private static final int ALIGNMENT = 8;
  private static final int CHUNK_BYTES = 1 << 24;

  private ScalarIndexFormat() {}

  /// Writes an index at the channel's position and returns the number of bytes written. Does not
  /// close the channel.
  public static long write(ScalarIndex index, WritableByteChannel channel) throws IOException {
    List<MemorySegment> sections = sectionsOf(index.values().sections());
    ByteWriter header = new ByteWriter(256);
    ValueIndex values = index.values();
    header.i32(VERSION).u8(index.kind().code).varint(values.rows).varint(values.widthBytes);
    header.u8(values.truncated ? 1 : 0).varint(index.detail()).varint(index.path().size());
    index.path().forEach(header::string);
    header.varint(index.extent().size());
    index.extent().forEach(number -> header.i64(Double.doubleToRawLongBits(number)));
    for (MemorySegment section : sections) {
      header.varint(section.byteSize()).i32(Crc32c.of(section));
    }
    MemorySegment headerBytes = MemorySegment.ofArray(header.toArray());
    ByteWriter prefix = new ByteWriter(PREFIX_BYTES);
    prefix.i32(MAGIC).i32(header.size()).i32(Crc32c.of(headerBytes));
    long offset =
        writeFully(channel, MemorySegment.ofArray(prefix.toArray()))
            + writeFully(channel, headerBytes);
    for (MemorySegment section : sections) {
      offset +=
          writeFully(channel, MemorySegment.ofArray(new byte[(int) (aligned(offset) - offset)]));
      offset += writeFully(channel, section);
    }
    return offset;
  }

  private static List<MemorySegment> sectionsOf(ValueIndex.Sections sections) {
    return List.of(
        sections.keys(),
        sections.ends(),
        sections.starts(),
        sections.postings(),
        sections.denseKeys(),
        sections.bitmaps());
  }

  private static long aligned(long offset) {
    return (offset + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
  }

  private static long writeFully(WritableByteChannel channel, MemorySegment bytes)
      throws IOException {
    for (long offset = 0; offset < bytes.byteSize(); offset += CHUNK_BYTES) {
      ByteBuffer chunk =
          bytes.asSlice(offset, Math.min(CHUNK_BYTES, bytes.byteSize() - offset)).asByteBuffer();
      while (chunk.hasRemaining()) {
        channel.write(chunk);
      }
    }
    return bytes.byteSize();
  }

  /// Verifies all checksums and opens an index without copying it.
  ///
  /// @param key the object key, included in error messages
  /// @param file the whole file, which must outlive the index
  /// @param rows the row count of the indexed column
  /// @throws DbException `DATA_INTEGRITY` if the file is corrupt or has another row count,
  ///   `OPERATION_UNSUPPORTED` if its version is newer
  public static ScalarIndex open(String key, MemorySegment file, int rows) {
    PagedMemory.of(file).verifyAll();
    Header header =
        readHeader(
            key, ByteSource.of(file), (offset, length) -> Crc32c.of(file.asSlice(offset, length)));
    if (header.rows != rows) {
      throw corrupt(key, header.rows + " rows instead of " + rows);
    }
    MemorySegment[] parts = new MemorySegment[SECTIONS];
    Arrays.setAll(parts, i -> file.asSlice(header.sections[2 * i], header.sections[2 * i + 1]));
    ValueIndex.Sections sections =
        new ValueIndex.Sections(parts[0], parts[1], parts[2], parts[3], parts[4], parts[5]);
    ValueIndex values = new ValueIndex(rows, header.width, header.truncated, sections);
    return new ScalarIndex(header.kind, header.path, header.detail, header.extent, values);
  }

  /// Verifies all checksums without opening the index. Throws as [#open] does.
  public static void verify(String key, ByteSource file) {
    readHeader(key, file, file::checksum);
  }

  /// A decoded header, whose `sections` are alternating offsets and lengths in bytes.
  private record Header(
      Kind kind,
      int rows,
      int width,
      boolean truncated,
      int detail,
      List<String> path,
      List<Double> extent,
      long[] sections) {}

  /// Decodes the header and verifies the file.
  ///
  /// @param checksums returns the CRC32C of the range with a given offset and length
  private static Header readHeader(String key, ByteSource file, LongBinaryOperator checksums) {
    MemorySegment prefix =
        MemorySegment.ofArray(file.read(0, (int) Math.min(PREFIX_BYTES, file.sizeBytes())));
    if (prefix.byteSize() < PREFIX_BYTES || intAt(prefix, 0) != MAGIC) {
      throw corrupt(key, "not a scalar index");
    }
    long headerBytes = intAt(prefix, HEADER_LENGTH_OFFSET);
    if (headerBytes < 0 || PREFIX_BYTES + headerBytes > file.sizeBytes()) {
      throw corrupt(key, "header extends past the end of the file");
    }
    if (headerBytes < 4
        || checksums.applyAsLong(PREFIX_BYTES, headerBytes)
            != intAt(prefix, HEADER_CHECKSUM_OFFSET)) {
      throw corrupt(key, "header checksum does not match");
    }
    ByteReader in = new ByteReader(file.read(PREFIX_BYTES, (int) headerBytes));
    int version = in.i32();
    if (version > VERSION) {
      throw FormatErrors.versionTooNew("object " + key, version, VERSION);
    }
    Kind kind = kindOf(key, in.u8());
    int rows = (int) in.varint();
    int width = (int) in.varint();
    boolean truncated = in.u8() != 0;
    int detail = (int) in.varint();
    List<String> path = new ArrayList<>();
    for (long remaining = in.varint(); remaining > 0; remaining--) {
      path.add(in.string());
    }
    List<Double> extent = new ArrayList<>();
    for (long remaining = in.varint(); remaining > 0; remaining--) {
      extent.add(Double.longBitsToDouble(in.i64()));
    }
    long[] sections = new long[2 * SECTIONS];
    long offset = PREFIX_BYTES + headerBytes;
    for (int i = 0; i < SECTIONS; i++) {
      long length = in.varint();
      int expectedCrc = in.i32();
      offset = aligned(offset);
      if (length < 0 || offset + length > file.sizeBytes()) {
        throw corrupt(key, "section " + i + " extends past the end of the file");
      }
      sections[2 * i] = offset;
      sections[2 * i + 1] = length;
      if (checksums.applyAsLong(offset, length) != expectedCrc) {
        throw corrupt(key, "checksum of section " + i + " does not match");
      }
      offset += length;
    }
    return new Header(kind, rows, width, truncated, detail, path, extent, sections);
  }

  private static int intAt(MemorySegment file, long offset) {
    return file.get(LittleEndian.INT, offset);
  }

  private static Kind kindOf(String key, int number) {
    for (Kind kind : Kind.values()) {
      if (kind.code == number) {
        return kind;
      }
    }
    throw corrupt(key, "unknown index kind " + number);
  }

  private static DbException corrupt(String key, String reason) {
    return DbException.corruptObject(key, reason);
  }
}
