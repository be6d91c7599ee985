package io.elanus.engine.segment.format;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// One open file of a segment. Size and header are checked when it is opened, the blocks' checksums
/// before the first use of a section in them.
///
/// Thread-safe: verified under `lock`, else immutable.
public final class MappedFile {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final StoredFile stored;
  private final String key;
  private final FileEntry entry;
  private final MemorySegment bytes;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final BitSet verifiedBlocks = new BitSet();

  private volatile boolean verified;

  private MappedFile(StoredFile stored, FileEntry entry, MemorySegment bytes) {
    this.stored = stored;
    this.key = stored.key();
    this.entry = entry;
    this.bytes = bytes;
  }

  /// Errors naming the object: DATA_INTEGRITY when it does not fit the manifest,
  /// SEGMENT_LOAD_FAILED when it is missing, OPERATION_UNSUPPORTED when a newer version wrote it.
  public static MappedFile open(
      SegmentMemory memory, StoredFile stored, FileEntry entry, int rows) {
    MemorySegment bytes = SegmentObjects.openOrFail(memory, stored);
    if (bytes.byteSize() != entry.sizeBytes()) {
      throw SegmentManifest.corrupt(
          stored.key(), bytes.byteSize() + " bytes instead of " + entry.sizeBytes());
    }
    MappedFile file = new MappedFile(stored, entry, bytes);
    file.checkHeader(rows);
    return file;
  }

  private void checkHeader(int rows) {
    boolean hasMagic =
        bytes.byteSize() >= SegmentFormat.HEADER_BYTES && bytes.get(INT, 0) == SegmentFormat.MAGIC;
    if (hasMagic && bytes.get(INT, 4) != SegmentFormat.VERSION) {
      verify(); // Tells a flipped bit from a newer version.
      SegmentManifest.checkVersion(key, bytes.get(INT, 4), SegmentFormat.VERSION);
    }
    boolean matches =
        hasMagic
            && bytes.get(LONG, 8) == entry.field().value()
            && bytes.get(INT, 16) == entry.type()
            && bytes.get(INT, 20) == entry.dim()
            && bytes.get(INT, 24) == rows;
    if (!matches) {
      throw SegmentManifest.corrupt(key, "its header does not fit the manifest");
    }
    for (int section = 0; section < SegmentManifest.SECTIONS; section++) {
      long end = entry.offsetOf(section) + entry.lengthOf(section);
      if (end > bytes.byteSize()) {
        throw SegmentManifest.corrupt(key, "a section ends behind the file");
      }
    }
  }

  public StoredFile stored() {
    return stored;
  }

  public FileEntry entry() {
    return entry;
  }

  public String key() {
    return key;
  }

  /// A section after its checksums have been verified; null when the file has none such.
  public @Nullable MemorySegment section(int section) {
    if (!entry.has(section)) {
      return null;
    }
    verify(entry.offsetOf(section), entry.lengthOf(section));
    return bytes.asSlice(entry.offsetOf(section), entry.lengthOf(section));
  }

  public MemorySegment sectionOrFail(int section) {
    MemorySegment found = section(section);
    if (found == null) {
      throw SegmentManifest.corrupt(key, "section " + section + " is missing");
    }
    return found;
  }

  /// Checks all blocks, once. Error DATA_INTEGRITY naming the object and the block.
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
        throw SegmentManifest.corrupt(
            key, checksums.length + " checksums for " + blocksUntil(bytes.byteSize()) + " blocks");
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
      throw SegmentManifest.corrupt(key, "checksum of block " + block + " does not match");
    }
  }
}
