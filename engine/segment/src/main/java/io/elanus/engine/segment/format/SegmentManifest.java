package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.StoredFile.Kind;
import io.elanus.engine.storage.object.ObjectReader;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/// Lists the files of a sealed segment with their sections and checksums.
///
/// Version 4 is written. Earlier ones lack the table offset, which reads as 0, and versions 1 and 2
/// lack the compound flag, which reads as false. The layout is:
///
/// - Magic `ELSM` i32, version i32, rows varint, schema version varint, minTs i64, maxTs i64, key
///   field varint, compound flag u8, file count varint.
/// - Per file: name string, field varint, type u8, dim varint, size varint, four pairs of section
///   offset and length varints, table offset varint, checksum count varint, CRC32C i32 each.
/// - The source time i64, unless it is 0. Earlier builds ignore it.
/// - The CRC32C of all preceding bytes, i32.
///
/// Immutable, provided that the arrays are not modified.
///
/// @param isCompound whether the files are concatenated in one object instead of being one each
/// @param sourceTimeMs the [CollectionSchema#SOURCE_TIME] of all rows of a replicated import,
///   otherwise 0
public record SegmentManifest(
    int rows,
    int schemaVersion,
    HybridTs minTs,
    HybridTs maxTs,
    FieldId keyField,
    boolean isCompound,
    List<FileEntry> files,
    long sourceTimeMs) {
  private static final int MAGIC = 0x4D534C45; // "ELSM"
  private static final int VERSION = 4;
  private static final int FIRST_COMPOUND_VERSION = 3;
  private static final int FIRST_TABLE_VERSION = 4;

  /// The section with a column's values. In the key file, it holds the sorted INT64 keys.
  public static final int DATA = 0;

  /// The section with the offsets of variable-width values. In the key file, it holds the rows in
  /// key order.
  public static final int OFFSETS = 1;

  /// The section with one bit per row, which is set if the value is not null.
  public static final int VALIDITY = 2;

  /// The section with the [ZoneMap].
  public static final int ZONES = 3;

  static final int SECTIONS = 4;

  public SegmentManifest {
    files = List.copyOf(files);
  }

  /// Describes one file.
  ///
  /// @param type the data type number; 0 for key and term files
  /// @param dim the vector dimension; for a term file, the analyzer version
  /// @param sections alternating offsets and lengths in bytes; an offset of 0 marks an absent
  ///   section
  /// @param tableOffset the start of the checksum table, which extends to the end of the file; 0 if
  ///   the file has none
  /// @param checksums the CRC32C of the table, or without one, that of each 1 MiB block
  public record FileEntry(
      String name,
      FieldId field,
      int type,
      int dim,
      long sizeBytes,
      long[] sections,
      long tableOffset,
      int[] checksums) {
    public boolean isTerms() {
      return name.endsWith(SegmentFormat.TERMS_SUFFIX);
    }

    public boolean has(int section) {
      return sections[2 * section] != 0;
    }

    long offsetOf(int section) {
      return sections[2 * section];
    }

    long lengthOf(int section) {
      return sections[2 * section + 1];
    }
  }

  /// Throws DATA_INTEGRITY unless this can be the segment that the metadata expects at `path`.
  public void checkMatches(String path, ContentSummary expected) {
    // An import rewrites the single timestamp of its rows, separately from the metadata.
    boolean mayBeStamped = minTs.equals(maxTs) && expected.minTs().equals(expected.maxTs());
    if (!mayBeStamped || rows != expected.entries()) {
      checkEqual(path, new ContentSummary(rows, minTs, maxTs), expected);
    }
  }

  static void checkEqual(String path, ContentSummary found, ContentSummary expected) {
    if (!found.equals(expected)) {
      throw corrupt(
          path,
          "it has %d entries from %s to %s instead of the expected %d from %s to %s"
              .formatted(
                  found.entries(),
                  found.minTs(),
                  found.maxTs(),
                  expected.entries(),
                  expected.minTs(),
                  expected.maxTs()));
    }
  }

  /// Returns whether every row has the timestamp [#minTs]. The timestamp column is then absent or
  /// ignored.
  public boolean hasUniformTimestamps() {
    return minTs.equals(maxTs);
  }

  /// Returns the manifest of the same segment with the timestamp `ts` for every row.
  SegmentManifest withTimestamp(HybridTs ts, long newSourceTimeMs) {
    // Earlier builds rewrote a separate timestamp column first, so it may not match its checksums.
    List<FileEntry> kept =
        files.stream()
            .filter(file -> isCompound || !file.field.equals(CollectionSchema.TIMESTAMP))
            .toList();
    return new SegmentManifest(
        rows, schemaVersion, ts, ts, keyField, isCompound, kept, newSourceTimeMs);
  }

  /// Returns the objects in the segment directory `path`. Their files are in the order of [#files].
  public List<StoredObject> objects(String path) {
    List<StoredFile> stored = files.stream().map(this::describe).toList();
    return isCompound
        ? List.of(new StoredObject(SegmentFormat.key(path, SegmentFormat.COMPOUND), stored))
        : stored.stream()
            .map(file -> new StoredObject(SegmentFormat.key(path, file.name()), List.of(file)))
            .toList();
  }

  private StoredFile describe(FileEntry file) {
    boolean isKey =
        file.name.equals(SegmentFormat.KEYS)
            || file.field.equals(keyField)
            || file.field.equals(CollectionSchema.TIMESTAMP);
    boolean isVector = DataType.isKnown(file.type) && DataType.ofNumber(file.type).isVector();
    Kind kind = isKey ? Kind.KEY : isVector ? Kind.VECTOR : Kind.SCALAR;
    return new StoredFile(file.name, file.field, kind, file.sizeBytes);
  }

  /// Returns the total size of the listed files.
  public long sizeBytes() {
    long total = 0;
    for (FileEntry file : files) {
      total += file.sizeBytes;
    }
    return total;
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter(1024);
    out.i32(MAGIC).i32(VERSION).varint(rows).varint(schemaVersion);
    out.i64(minTs.value()).i64(maxTs.value()).varint(keyField.value());
    out.u8(isCompound ? 1 : 0).varint(files.size());
    for (FileEntry file : files) {
      out.string(file.name).varint(file.field.value()).u8(file.type).varint(file.dim);
      out.varint(file.sizeBytes);
      for (long value : file.sections) {
        out.varint(value);
      }
      out.varint(file.tableOffset).varint(file.checksums.length);
      for (int checksum : file.checksums) {
        out.i32(checksum);
      }
    }
    if (sourceTimeMs != 0) {
      out.i64(sourceTimeMs);
    }
    CRC32C crc = new CRC32C();
    crc.update(out.buffer(), 0, out.size());
    out.i32((int) crc.getValue());
    return out.toArray();
  }

  /// Reads the manifest of the segment in the directory `path`. Blocks on the object store.
  ///
  /// @throws DbException SEGMENT_LOAD_FAILED if it is missing, DATA_INTEGRITY if it is corrupt,
  ///   OPERATION_UNSUPPORTED if a newer version wrote it
  public static SegmentManifest read(ObjectReader store, String path) {
    String key = SegmentFormat.key(path, SegmentFormat.MANIFEST);
    return decode(key, SegmentObjects.getOrFail(store, key));
  }

  static SegmentManifest decode(String key, byte[] bytes) {
    // The last 4 bytes are the checksum. The body has at least 8: the magic and the version.
    int body = bytes.length - 4;
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, Math.max(0, body));
    if (body < 8 || new ByteReader(bytes, body, bytes.length).i32() != (int) crc.getValue()) {
      throw corrupt(key, "checksum of the manifest does not match");
    }
    ByteReader in = new ByteReader(bytes, 0, body);
    if (in.i32() != MAGIC) {
      throw corrupt(key, "not a segment manifest");
    }
    int version = in.i32();
    checkVersion(key, version, VERSION);
    int rows = Math.toIntExact(in.varint());
    int schemaVersion = Math.toIntExact(in.varint());
    HybridTs minTs = new HybridTs(in.i64());
    HybridTs maxTs = new HybridTs(in.i64());
    FieldId keyField = new FieldId(in.varint());
    boolean isCompound = version >= FIRST_COMPOUND_VERSION && in.u8() != 0;
    int count = Math.toIntExact(in.varint());
    List<FileEntry> files = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      files.add(readFile(in, version));
    }
    return new SegmentManifest(
        rows,
        schemaVersion,
        minTs,
        maxTs,
        keyField,
        isCompound,
        files,
        in.remaining() == 0 ? 0 : in.i64());
  }

  private static FileEntry readFile(ByteReader in, int version) {
    String name = in.string();
    FieldId field = new FieldId(in.varint());
    int type = in.u8();
    int dim = Math.toIntExact(in.varint());
    long sizeBytes = in.varint();
    long[] sections = new long[2 * SECTIONS];
    for (int i = 0; i < sections.length; i++) {
      sections[i] = in.varint();
    }
    long tableOffset = version >= FIRST_TABLE_VERSION ? in.varint() : 0;
    int[] checksums = new int[Math.toIntExact(in.varint())];
    for (int i = 0; i < checksums.length; i++) {
      checksums[i] = in.i32();
    }
    return new FileEntry(name, field, type, dim, sizeBytes, sections, tableOffset, checksums);
  }

  /// Checks a version number whose checksum has already been verified. Fails as [#read] does.
  static void checkVersion(String key, int found, int supported) {
    if (found > supported) {
      throw FormatErrors.versionTooNew("object " + key, found, supported);
    }
    if (found < 1) {
      throw corrupt(key, "invalid format version " + found);
    }
  }

  /// Returns a DATA_INTEGRITY error that names the object `key`.
  public static DbException corrupt(String key, String detail) {
    return DbException.corruptObject(key, detail);
  }
}
