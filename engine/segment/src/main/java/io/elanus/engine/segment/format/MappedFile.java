package io.elanus.engine.segment.format;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// An open file of a sealed segment. Its size and header are checked on open. The checksum of a
/// block is verified before the first use of a section that overlaps it.
///
/// Thread-safe: the verification state is guarded by `lock`; everything else is immutable.
public final class MappedFile {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private static final int VERSION_OFFSET = 4;
  private static final int FIELD_OFFSET = 8;
  private static final int TYPE_OFFSET = 16;
  private static final int DIM_OFFSET = 20;
  private static final int ROWS_OFFSET = 24;

  private final StoredFile stored;
  private final String key;
  private final FileEntry entry;
  private final MemorySegment bytes;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final BitSet verifiedBlocks = new BitSet();

  private volatile boolean verified;

  private MappedFile(String key, StoredFile stored, FileEntry entry, MemorySegment bytes) {
    this.stored = stored;
    this.key = key;
    this.entry = entry;
    this.bytes = bytes;
  }

  /// Opens the files of the segment in the directory `path` and checks them against its manifest.
  ///
  /// @throws DbException DATA_INTEGRITY if one does not match, SEGMENT_LOAD_FAILED if an object is
  ///   missing, OPERATION_UNSUPPORTED if a newer version wrote it
  public static List<MappedFile> openAll(
      SegmentMemory memory, String path, SegmentManifest manifest) {
    List<MappedFile> files = new ArrayList<>();
    for (StoredObject object : manifest.objects(path)) {
      MemorySegment contents = SegmentObjects.openOrFail(memory, object);
      long offset = 0;
      for (StoredFile stored : object.files()) {
        MemorySegment bytes =
            memory.openFile(object, stored, contents.asSlice(offset, stored.sizeBytes()));
        FileEntry entry = manifest.files().get(files.size());
        MappedFile file = new MappedFile(object.key(), stored, entry, bytes);
        file.checkHeader(manifest.rows());
        files.add(file);
        offset += stored.sizeBytes();
      }
    }
    return files;
  }

  /// Opens a file that is not part of a segment's directory, and checks its header.
  static MappedFile open(String key, FileEntry entry, MemorySegment bytes, int rows) {
    StoredFile stored =
        new StoredFile(entry.name(), entry.field(), StoredFile.Kind.SCALAR, entry.sizeBytes());
    MappedFile file = new MappedFile(key, stored, entry, bytes);
    file.checkHeader(rows);
    return file;
  }

  private void checkHeader(int rows) {
    boolean hasMagic =
        bytes.byteSize() >= SegmentFormat.HEADER_BYTES && bytes.get(INT, 0) == SegmentFormat.MAGIC;
    if (hasMagic && bytes.get(INT, VERSION_OFFSET) != SegmentFormat.VERSION) {
      verify(); // Distinguishes a corrupt version field from a newer version.
      SegmentManifest.checkVersion(key, bytes.get(INT, VERSION_OFFSET), SegmentFormat.VERSION);
    }
    boolean matches =
        hasMagic
            && bytes.get(LONG, FIELD_OFFSET) == entry.field().value()
            && bytes.get(INT, TYPE_OFFSET) == entry.type()
            && bytes.get(INT, DIM_OFFSET) == entry.dim()
            && bytes.get(INT, ROWS_OFFSET) == rows;
    if (!matches) {
      throw corrupt("header does not match the manifest");
    }
    for (int section = 0; section < SegmentManifest.SECTIONS; section++) {
      long end = entry.offsetOf(section) + entry.lengthOf(section);
      if (end > bytes.byteSize()) {
        throw corrupt("a section extends past the end of the file");
      }
    }
  }

  public StoredFile stored() {
    return stored;
  }

  public FileEntry entry() {
    return entry;
  }

  /// Returns a DATA_INTEGRITY error that names this file and its object.
  public DbException corrupt(String detail) {
    return SegmentManifest.corrupt(key, "file " + entry.name() + ": " + detail);
  }

  /// Verifies and returns a section, or returns null if the file does not have it. Fails with
  /// DATA_INTEGRITY if it is corrupt.
  public @Nullable MemorySegment section(int section) {
    if (!entry.has(section)) {
      return null;
    }
    verify(entry.offsetOf(section), entry.lengthOf(section));
    return bytes.asSlice(entry.offsetOf(section), entry.lengthOf(section));
  }

  /// Like [#section], but also fails with DATA_INTEGRITY if the section is missing.
  public MemorySegment sectionOrFail(int section) {
    MemorySegment found = section(section);
    if (found == null) {
      throw corrupt("section " + section + " is missing");
    }
    return found;
  }

  /// Verifies all blocks that are not yet verified. If a checksum does not match, fails with a
  /// DATA_INTEGRITY error that names the object, the file and the block.
  public void verify() {
    verify(0, bytes.byteSize());
  }

  private void verify(long offset, long length) {
    if (verified) {
      return;
    }
    synchronized (lock) {
      int[] checksums = entry.blockChecksums();
      if (blocksUntil(bytes.byteSize()) != checksums.length) {
        throw corrupt(
            checksums.length + " checksums for " + blocksUntil(bytes.byteSize()) + " blocks");
      }
      int to = (int) blocksUntil(offset + length);
      int block = verifiedBlocks.nextClearBit((int) (offset / SegmentFormat.BLOCK_BYTES));
      while (block < to) {
        verify(block, checksums[block]);
        verifiedBlocks.set(block);
        block = verifiedBlocks.nextClearBit(block);
      }
      verified = verifiedBlocks.cardinality() == checksums.length;
    }
  }

  private static long blocksUntil(long offset) {
    return (offset + SegmentFormat.BLOCK_BYTES - 1) / SegmentFormat.BLOCK_BYTES;
  }

  private void verify(int block, int checksum) {
    long from = (long) block * SegmentFormat.BLOCK_BYTES;
    long length = Math.min(SegmentFormat.BLOCK_BYTES, bytes.byteSize() - from);
    CRC32C crc = new CRC32C();
    crc.update(bytes.asSlice(from, length).asByteBuffer());
    if ((int) crc.getValue() != checksum) {
      throw corrupt("checksum of block " + block + " does not match");
    }
  }
}
