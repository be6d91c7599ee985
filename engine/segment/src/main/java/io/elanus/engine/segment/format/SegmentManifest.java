package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.StoredFile.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/// Lists the files of a sealed segment with their sections and checksums.
///
/// The version is 2 if the segment has term files, which older servers would mistake for columns,
/// and otherwise 1. The layout is:
///
/// - Magic `ELSM` i32, version i32, rows varint, schema version varint, minTs i64, maxTs i64, key
///   field varint, file count varint.
/// - Per file: name string, field varint, type u8, dim varint, size varint, four pairs of section
///   offset and length varints, block count varint, one CRC32C i32 per block.
/// - The CRC32C of all preceding bytes, i32.
///
/// Immutable, provided that the arrays are not modified.
public record SegmentManifest(
    int rows,
    int schemaVersion,
    HybridTs minTs,
    HybridTs maxTs,
    FieldId keyField,
    List<FileEntry> files) {
  private static final int MAGIC = 0x4D534C45; // "ELSM"
  private static final int VERSION_WITH_TERMS = 2;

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
  public record FileEntry(
      String name,
      FieldId field,
      int type,
      int dim,
      long sizeBytes,
      long[] sections,
      int[] blockChecksums) {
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

  /// Returns the object key and classification of `file` in the segment directory `path`.
  public StoredFile describe(String path, FileEntry file) {
    boolean isKey =
        file.name.equals(SegmentFormat.KEYS)
            || file.field.equals(keyField)
            || file.field.equals(CollectionSchema.TIMESTAMP);
    boolean isVector = DataType.isKnown(file.type) && DataType.ofNumber(file.type).isVector();
    Kind kind = isKey ? Kind.KEY : isVector ? Kind.VECTOR : Kind.SCALAR;
    return new StoredFile(SegmentFormat.key(path, file.name), file.field, kind, file.sizeBytes);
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
    boolean hasTerms = files.stream().anyMatch(FileEntry::isTerms);
    out.i32(MAGIC)
        .i32(hasTerms ? VERSION_WITH_TERMS : SegmentFormat.VERSION)
        .varint(rows)
        .varint(schemaVersion);
    out.i64(minTs.value()).i64(maxTs.value()).varint(keyField.value()).varint(files.size());
    for (FileEntry file : files) {
      out.string(file.name).varint(file.field.value()).u8(file.type).varint(file.dim);
      out.varint(file.sizeBytes);
      for (long value : file.sections) {
        out.varint(value);
      }
      out.varint(file.blockChecksums.length);
      for (int checksum : file.blockChecksums) {
        out.i32(checksum);
      }
    }
    CRC32C crc = new CRC32C();
    crc.update(out.buffer(), 0, out.size());
    out.i32((int) crc.getValue());
    return out.toArray();
  }

  /// Decodes the manifest that was read from the object `key`.
  ///
  /// @throws DbException DATA_INTEGRITY if it is corrupt, OPERATION_UNSUPPORTED if a newer version
  ///   wrote it
  public static SegmentManifest decode(String key, byte[] bytes) {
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
    checkVersion(key, version, VERSION_WITH_TERMS);
    int rows = Math.toIntExact(in.varint());
    int schemaVersion = Math.toIntExact(in.varint());
    HybridTs minTs = new HybridTs(in.i64());
    HybridTs maxTs = new HybridTs(in.i64());
    FieldId keyField = new FieldId(in.varint());
    int count = Math.toIntExact(in.varint());
    List<FileEntry> files = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      files.add(readFile(in));
    }
    return new SegmentManifest(rows, schemaVersion, minTs, maxTs, keyField, files);
  }

  private static FileEntry readFile(ByteReader in) {
    String name = in.string();
    FieldId field = new FieldId(in.varint());
    int type = in.u8();
    int dim = Math.toIntExact(in.varint());
    long sizeBytes = in.varint();
    long[] sections = new long[2 * SECTIONS];
    for (int i = 0; i < sections.length; i++) {
      sections[i] = in.varint();
    }
    int[] checksums = new int[Math.toIntExact(in.varint())];
    for (int i = 0; i < checksums.length; i++) {
      checksums[i] = in.i32();
    }
    return new FileEntry(name, field, type, dim, sizeBytes, sections, checksums);
  }

  /// Checks a version number whose checksum has already been verified. Fails as [#decode] does.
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
    return DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "object " + key + ": " + detail);
  }
}
