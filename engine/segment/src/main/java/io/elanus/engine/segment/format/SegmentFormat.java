package io.elanus.engine.segment.format;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.BlockChecksums;
import java.lang.foreign.MemorySegment;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;

/// The file names and constants of the segment format.
///
/// A segment is a directory of two immutable objects: `compound`, the concatenation of its files,
/// and the [SegmentManifest] that lists them. The manifest is written last, so a directory without
/// one is incomplete.
///
/// | file | content |
/// | --- | --- |
/// | `f<field id>.col` | one column: header, data, offsets, validity, zone map |
/// | `f1.col` | the row timestamps, as an INT64 column, unless they are all equal |
/// | `f3.col` | the source times, as an INT64 column, if any row was replicated |
/// | `keys.idx` | header, sorted keys (INT64 only), their rows as int32 |
///
/// All values are little-endian. Every file starts with a 64-byte header:
///
/// | offset | bytes | content |
/// | --- | --- | --- |
/// | 0 | 4 | magic `ELSC` |
/// | 4 | 4 | format version |
/// | 8 | 8 | field id |
/// | 16 | 4 | data type number; 0 for key and term files |
/// | 20 | 4 | dimension |
/// | 24 | 4 | row count |
/// | 28 | 36 | zeros |
///
/// The sections follow at multiples of 64 bytes, in the layout of [io.elanus.base.column.Column],
/// so a mapped file can be used without copying. The file ends with a table of the CRC32C of its
/// blocks. The manifest holds the offsets of the sections and of that table, and the table's
/// CRC32C.
public final class SegmentFormat {
  static final int MAGIC = 0x43534C45; // "ELSC"
  static final int VERSION = 1;
  static final int HEADER_BYTES = 64;
  static final int ALIGNMENT = 64;

  /// The number of bytes that one entry of a checksum table covers. Blocks start at multiples of
  /// this in the object, not in the file, so that verifying one reads a single page.
  static final int BLOCK_BYTES = 4096;

  /// The number of rows that one entry of a [ZoneMap] describes.
  public static final int ZONE_ROWS = 4096;

  /// The size of a [ZoneMap] entry: two 8-byte bounds, an int32 null count and padding.
  static final int ZONE_BYTES = 24;

  /// The name of the object that holds the segment's files.
  public static final String COMPOUND = "compound";

  /// The name of the object that holds the [SegmentManifest].
  public static final String MANIFEST = "manifest";

  /// The file name of the primary key index.
  public static final String KEYS = "keys.idx";

  static final String TERMS_SUFFIX = ".terms";

  private SegmentFormat() {}

  /// Divides bytes of a file, which start at `offset` of its object, into blocks. These are
  /// numbered from the start of `bytes`.
  static BlockChecksums blocksOf(
      MemorySegment bytes,
      long offset,
      IntUnaryOperator expected,
      IntFunction<DbException> mismatch) {
    return new BlockChecksums(bytes, BLOCK_BYTES, (int) (offset % BLOCK_BYTES), expected, mismatch);
  }

  static String columnName(FieldId field) {
    return "f" + field.value() + ".col";
  }

  static String termsName(FieldId field) {
    return "f" + field.value() + TERMS_SUFFIX;
  }

  /// Returns the key of the object `name` in the segment directory `path`.
  public static String key(String path, String name) {
    return path.endsWith("/") ? path + name : path + "/" + name;
  }
}
