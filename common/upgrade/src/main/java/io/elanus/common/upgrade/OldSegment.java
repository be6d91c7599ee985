package io.elanus.common.upgrade;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.SegmentStats.StoredFields;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// A segment with a manifest of version 1 to 4, presented as the two objects of version 5.
///
/// | Manifest | Difference from the next version |
/// | --- | --- |
/// | 1, 2 | Each file is an object, without padding |
/// | 3 | The manifest has a checksum for each MiB, and files have no checksum table. Term files are among them |
/// | 4 | The manifest has a flag for compound objects, and counts the checksums of each file |
///
/// The bytes of a column never change. The `compound` of version 4 is therefore kept, and an
/// earlier one becomes a sequence of its ranges and of new checksum tables.
///
/// Thread-safe. Methods block, and throw as the store does, or DATA_INTEGRITY.
final class OldSegment {
  static final String MANIFEST = "/manifest";
  static final String COMPOUND = "/compound";

  private static final int MAGIC = 0x4D534C45; // "ELSM"
  private static final int VERSION = 5;
  private static final int SECTION_BOUNDS = 8;
  private static final int ALIGNMENT = 64;
  private static final int OLD_BLOCK_BYTES = 1 << 20;
  private static final int BLOCK_BYTES = 4096;

  private final ObjectStore store;
  private final String path;
  private final List<File> files = new ArrayList<>();
  private final List<String> separateObjects = new ArrayList<>();
  private final List<Piece> pieces = new ArrayList<>();
  private final byte[] manifest;

  /// An entry of the old manifest.
  ///
  /// @param key the object that contains the file at `offset`
  /// @param description the encoded name, field, type and dimension
  /// @param sections the encoded offsets and lengths
  /// @param tableOffset 0 if there is no table; otherwise `checksums` has only that of the table
  private record File(
      String key,
      long offset,
      long sizeBytes,
      long field,
      byte[] description,
      byte[] sections,
      long tableOffset,
      int[] checksums) {}

  /// The part of the new `compound` from `start`: the bytes of `file`, and then `suffix`.
  private record Piece(long start, File file, byte[] suffix) {
    long end() {
      return start + file.sizeBytes + suffix.length;
    }
  }

  /// Returns the segment in the directory `path`, or null if it has a later format. A segment
  /// without checksum tables is read completely, and verified.
  static @Nullable OldSegment read(ObjectStore store, String path) {
    byte[] bytes = store.get(path + MANIFEST);
    int body = bytes.length - Integer.BYTES;
    if (body < 2 * Integer.BYTES
        || new ByteReader(bytes, body, bytes.length).i32() != Crc32c.of(bytes, 0, body)) {
      throw DbException.corruptObject(path + MANIFEST, "checksum of the manifest does not match");
    }
    ByteReader in = new ByteReader(bytes, 0, body);
    int version = in.i32() == MAGIC ? in.i32() : VERSION;
    return version < VERSION ? new OldSegment(store, path, version, in) : null;
  }

  private OldSegment(ObjectStore store, String path, int version, ByteReader in) {
    this.store = store;
    this.path = path;
    int start = in.position();
    in.varint(); // The number of rows.
    in.varint(); // The schema version.
    long minTs = in.i64();
    boolean hasOneTimestamp = in.i64() == minTs;
    in.varint(); // The primary key's field.
    ByteWriter out = new ByteWriter(in.array().length).i32(MAGIC).i32(VERSION);
    out.raw(in.array(), start, in.position() - start);
    readFiles(in, version, hasOneTimestamp);
    out.varint(files.size());
    for (File file : files) {
      Piece piece = pieceOf(file);
      pieces.add(piece);
      int padding = file.tableOffset == 0 ? Math.floorMod(-file.sizeBytes, ALIGNMENT) : 0;
      out.raw(file.description, 0, file.description.length).varint(piece.end() - piece.start);
      out.raw(file.sections, 0, file.sections.length);
      if (file.tableOffset == 0) {
        out.varint(file.sizeBytes + padding);
        out.i32(Crc32c.of(piece.suffix, padding, piece.suffix.length - padding));
      } else {
        out.varint(file.tableOffset).i32(file.checksums[0]);
      }
    }
    out.raw(in.array(), in.position(), in.remaining()); // The source time, if there is one.
    manifest = out.i32(Crc32c.of(out.buffer(), 0, out.size())).toArray();
  }

  private void readFiles(ByteReader in, int version, boolean hasOneTimestamp) {
    boolean isCompound = version >= 3 && in.u8() != 0;
    long offset = 0;
    for (int count = in.count(); count > 0; count--) {
      int start = in.position();
      String name = in.string();
      long field = in.varint();
      in.u8(); // The data type.
      in.varint(); // The dimension.
      byte[] description = Arrays.copyOfRange(in.array(), start, in.position());
      long sizeBytes = in.varint();
      start = in.position();
      for (int i = 0; i < SECTION_BOUNDS; i++) {
        in.varint();
      }
      byte[] sections = Arrays.copyOfRange(in.array(), start, in.position());
      long tableOffset = version >= 4 ? in.varint() : 0;
      int[] checksums = new int[in.count()];
      Arrays.setAll(checksums, _ -> in.i32());
      String key = isCompound ? path + COMPOUND : path + "/" + name;
      if (!isCompound) {
        separateObjects.add(key);
      }
      // Terms are now an index. An import could leave a timestamp column with stale checksums.
      boolean isObsolete =
          name.endsWith(".terms")
              || (hasOneTimestamp && field == CollectionSchema.TIMESTAMP.value());
      if (tableOffset != 0 || !isObsolete) {
        files.add(
            new File(key, offset, sizeBytes, field, description, sections, tableOffset, checksums));
      }
      offset += isCompound ? sizeBytes : 0;
    }
  }

  private Piece pieceOf(File file) {
    long start = compoundBytes();
    byte[] suffix = file.tableOffset == 0 ? paddingAndTable(file, start) : new byte[0];
    return new Piece(start, file, suffix);
  }

  /// Verifies a file against its old checksums, and returns what must follow it if it moves to the
  /// offset `start`. The new blocks end at the pages of the object, not of the file.
  private byte[] paddingAndTable(File file, long start) {
    if (store.sizeOrFail(file.key) < file.offset + file.sizeBytes) {
      throw DbException.corruptObject(file.key, "truncated");
    }
    int padding = Math.floorMod(-file.sizeBytes, ALIGNMENT);
    long end = start + file.sizeBytes + padding;
    ByteWriter table = new ByteWriter(ALIGNMENT);
    CRC32C crc = new CRC32C();
    long position = start;
    for (int block = 0; position < end; block++) {
      long from = (long) block * OLD_BLOCK_BYTES;
      int length = (int) Math.min(OLD_BLOCK_BYTES, file.sizeBytes - from);
      byte[] bytes = store.getRange(file.key, file.offset + from, length);
      if (Crc32c.of(bytes, 0, length) != file.checksums[block]) {
        throw DbException.corruptObject(
            file.key, "checksum at offset " + (file.offset + from) + " does not match");
      }
      bytes = Arrays.copyOf(bytes, (int) Math.min(OLD_BLOCK_BYTES, end - position));
      for (int done = 0, count; done < bytes.length; done += count) {
        count = (int) Math.min(bytes.length - done, BLOCK_BYTES - position % BLOCK_BYTES);
        crc.update(bytes, done, count);
        position += count;
        if (position % BLOCK_BYTES == 0 || position == end) {
          table.i32((int) crc.getValue());
          crc.reset();
        }
      }
    }
    byte[] suffix = new byte[padding + Math.ceilDiv(table.size(), ALIGNMENT) * ALIGNMENT];
    System.arraycopy(table.buffer(), 0, suffix, padding, table.size());
    return suffix;
  }

  /// Returns the new manifest, which the caller must not modify.
  byte[] manifest() {
    return manifest;
  }

  /// Returns whether the stored `compound` is the one that the new manifest describes.
  boolean keepsCompound() {
    return files.stream().allMatch(file -> file.tableOffset != 0);
  }

  /// Returns the keys of the files that are objects of their own.
  List<String> separateObjects() {
    return separateObjects;
  }

  long compoundBytes() {
    return pieces.isEmpty() ? 0 : pieces.getLast().end();
  }

  /// Summarizes the stored columns. The key file repeats the id of the primary key.
  StoredFields storedFields() {
    long[] ids =
        files.stream()
            .mapToLong(File::field)
            .filter(id -> id >= CollectionSchema.FIRST_USER_FIELD_ID)
            .distinct()
            .sorted()
            .toArray();
    return new StoredFields(ids.length, new FieldId(ids[ids.length - 1] + 1));
  }

  /// Fills `target` with the new `compound` from `offset` on.
  void readCompound(long offset, MemorySegment target) {
    long end = offset + target.byteSize();
    if (end > compoundBytes()) {
      throw ObjectKeys.beyondEnd(path + COMPOUND, offset, target.byteSize(), compoundBytes());
    }
    for (Piece piece : pieces) {
      long fileEnd = piece.start + piece.file.sizeBytes;
      long from = Math.max(offset, piece.start);
      long to = Math.min(end, fileEnd);
      if (from < to) {
        store.readInto(
            piece.file.key,
            piece.file.offset + from - piece.start,
            target.asSlice(from - offset, to - from));
      }
      from = Math.max(offset, fileEnd);
      to = Math.min(end, piece.end());
      if (from < to) {
        MemorySegment suffix = MemorySegment.ofArray(piece.suffix);
        MemorySegment.copy(suffix, from - fileEnd, target, from - offset, to - from);
      }
    }
  }

  /// Stores the converted segment in the directory `target`, the manifest last.
  void copyTo(String target) {
    store.put(
        target + COMPOUND,
        out -> {
          for (long offset = 0; offset < compoundBytes(); offset += OLD_BLOCK_BYTES) {
            byte[] chunk = new byte[(int) Math.min(OLD_BLOCK_BYTES, compoundBytes() - offset)];
            readCompound(offset, MemorySegment.ofArray(chunk));
            ObjectWriter.writeFully(out, chunk);
          }
        });
    store.put(target + MANIFEST, manifest);
  }
}
