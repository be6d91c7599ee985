package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.StoredFile.Kind;
import io.elanus.engine.storage.object.ObjectReader;
import java.util.ArrayList;
import java.util.List;

/// Lists the files of a sealed segment with their sections and checksums.
///
/// The layout of version 5, the only supported one, is:
///
/// - Magic `ELSM` i32, version i32, rows varint, schema version varint, minTs i64, maxTs i64, key
///   field varint, file count varint.
/// - Per file: name string, field varint, type u8, dim varint, size varint, four pairs of section
///   offset and length varints, table offset varint, the table's CRC32C i32.
/// - The source time i64, unless it is 0.
/// - The CRC32C of all preceding bytes, i32.
///
/// Immutable, provided that the arrays are not modified.
///
/// @param sourceTimeMs the [CollectionSchema#SOURCE_TIME] of all rows of a replicated import,
///   otherwise 0
public record SegmentManifest(
    int rows,
    int schemaVersion,
    HybridTs minTs,
    HybridTs maxTs,
    FieldId keyField,
    List<FileEntry> files,
    long sourceTimeMs) {
  private static final int MAGIC = 0x4D534C45; // "ELSM"
  private static final int VERSION = 5;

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
  /// @param tableOffset the start of the checksum table, which extends to the end of the file
  /// @param tableChecksum the CRC32C of the table
  public record FileEntry(
      String name,
      FieldId field,
      int type,
      int dim,
      long sizeBytes,
      long[] sections,
      long tableOffset,
      int tableChecksum) {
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

    DbException corrupt(String key, String detail) {
      return SegmentManifest.corrupt(key, "file " + name + ": " + detail);
    }

    DbException mismatch(String key, int block) {
      return corrupt(key, "checksum of block " + block + " does not match");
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
    return new SegmentManifest(rows, schemaVersion, ts, ts, keyField, files, newSourceTimeMs);
  }

  /// Returns the object that holds the [#files] of the segment in the directory `path`.
  public StoredObject object(String path) {
    return new StoredObject(
        SegmentFormat.key(path, SegmentFormat.COMPOUND),
        files.stream().map(this::describe).toList());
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
    return files.stream().mapToLong(FileEntry::sizeBytes).sum();
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter(1024);
    out.i32(MAGIC).i32(VERSION).varint(rows).varint(schemaVersion);
    out.i64(minTs.value()).i64(maxTs.value()).varint(keyField.value());
    out.varint(files.size());
    for (FileEntry file : files) {
      out.string(file.name).varint(file.field.value()).u8(file.type).varint(file.dim);
      out.varint(file.sizeBytes);
      for (long value : file.sections) {
        out.varint(value);
      }
      out.varint(file.tableOffset).i32(file.tableChecksum);
    }
    if (sourceTimeMs != 0) {
      out.i64(sourceTimeMs);
    }
    out.i32(Crc32c.of(out.buffer(), 0, out.size()));
    return out.toArray();
  }

  /// Reads the manifest of the segment in the directory `path`. Blocks on the object store.
  ///
  /// @throws DbException SEGMENT_LOAD_FAILED if it is missing, DATA_INTEGRITY if it is corrupt,
  ///   OPERATION_UNSUPPORTED if it has a newer format version
  public static SegmentManifest read(ObjectReader store, String path) {
    String key = SegmentFormat.key(path, SegmentFormat.MANIFEST);
    return decode(key, SegmentObjects.getOrFail(store, key));
  }

  static SegmentManifest decode(String key, byte[] bytes) {
    // The last 4 bytes are the checksum. The body has at least 8: the magic and the version.
    int body = bytes.length - 4;
    if (body < 8 || new ByteReader(bytes, body, bytes.length).i32() != Crc32c.of(bytes, 0, body)) {
      throw corrupt(key, "checksum of the manifest does not match");
    }
    ByteReader in = new ByteReader(bytes, 0, body);
    if (in.i32() != MAGIC) {
      throw corrupt(key, "not a segment manifest");
    }
    checkVersion(key, in.i32(), VERSION);
    int rows = Math.toIntExact(in.varint());
    int schemaVersion = Math.toIntExact(in.varint());
    HybridTs minTs = new HybridTs(in.i64());
    HybridTs maxTs = new HybridTs(in.i64());
    FieldId keyField = new FieldId(in.varint());
    int count = Math.toIntExact(in.varint());
    List<FileEntry> files = new ArrayList<>();
    for (long offset = 0; files.size() < count; offset += files.getLast().sizeBytes) {
      files.add(readFile(key, in, offset));
    }
    return new SegmentManifest(
        rows, schemaVersion, minTs, maxTs, keyField, files, in.remaining() == 0 ? 0 : in.i64());
  }

  private static FileEntry readFile(String key, ByteReader in, long offset) {
    String name = in.string();
    FieldId field = new FieldId(in.varint());
    int type = in.u8();
    int dim = Math.toIntExact(in.varint());
    long sizeBytes = in.varint();
    long[] sections = new long[2 * SECTIONS];
    for (int i = 0; i < sections.length; i++) {
      sections[i] = in.varint();
    }
    long tableOffset = in.varint();
    long blocks =
        Math.ceilDiv(offset % SegmentFormat.BLOCK_BYTES + tableOffset, SegmentFormat.BLOCK_BYTES);
    if (tableOffset <= 0 || sizeBytes - tableOffset < Integer.BYTES * blocks) {
      throw corrupt(key, "file " + name + " has no room for its checksum table");
    }
    return new FileEntry(name, field, type, dim, sizeBytes, sections, tableOffset, in.i32());
  }

  /// Checks a version number whose checksum has already been verified. Fails as [#read] does.
  static void checkVersion(String key, int found, int supported) {
    if (found > supported) {
      throw FormatErrors.versionTooNew("object " + key, found, supported);
    }
    if (found < supported) {
      throw corrupt(key, "invalid format version " + found);
    }
  }

  /// Returns a DATA_INTEGRITY error that names the object `key`.
  public static DbException corrupt(String key, String detail) {
    return DbException.corruptObject(key, detail);
  }
}
