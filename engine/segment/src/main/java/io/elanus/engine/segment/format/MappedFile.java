package io.elanus.engine.segment.format;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.Canary;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An open file of a sealed segment. Its size and header are checked on open. The checksum of a
/// block is verified before the first use of a byte in it.
///
/// Thread-safe.
public final class MappedFile {
  private static final Logger log = LoggerFactory.getLogger(MappedFile.class);

  private static final int VERSION_OFFSET = 4;
  private static final int FIELD_OFFSET = 8;
  private static final int TYPE_OFFSET = 16;
  private static final int DIM_OFFSET = 20;
  private static final int ROWS_OFFSET = 24;

  private final StoredFile stored;
  private final String key;
  private final FileEntry entry;
  private final MemorySegment bytes;
  private final PagedMemory pages;
  private final BlockChecksums checksums;

  /// The checksum table once it is verified.
  private volatile @Nullable MemorySegment table;

  /// The last entry of a local table, which is set before `table`.
  private @Nullable Canary lastEntry;

  private volatile boolean hasLoggedMismatch;
  private volatile UnaryOperator<DbException> onCorrupt = UnaryOperator.identity();

  /// Creates a file that starts at `offset` of its object.
  private MappedFile(
      String key, StoredFile stored, FileEntry entry, MemorySegment bytes, long offset) {
    this.stored = stored;
    this.key = key;
    this.entry = entry;
    this.bytes = bytes;
    this.checksums =
        SegmentFormat.blocksOf(
            bytes.asSlice(0, entry.tableOffset()),
            offset,
            block -> table().get(INT, 4L * block),
            this::onMismatch);
    this.pages = PagedMemory.of(checksums);
  }

  /// Logs the first mismatch, because otherwise only the client whose read found it would know.
  private DbException onMismatch(int block) {
    DbException error = entry.mismatch(key, block);
    if (!hasLoggedMismatch) {
      hasLoggedMismatch = true;
      log.atError().addKeyValue("reason", error.getMessage()).log("segment file is corrupt");
    }
    return onCorrupt.apply(error);
  }

  /// Passes the errors of later checksum mismatches to `handler`, on the thread that finds them.
  /// Its result is thrown instead.
  public void onCorrupt(UnaryOperator<DbException> handler) {
    onCorrupt = handler;
  }

  /// Opens the files of the segment in the directory `path` and checks them against its manifest.
  ///
  /// @throws DbException DATA_INTEGRITY if one does not match, SEGMENT_LOAD_FAILED if an object is
  ///   missing, OPERATION_UNSUPPORTED if a newer version wrote it
  public static List<MappedFile> openAll(
      SegmentMemory memory, String path, SegmentManifest manifest) {
    StoredObject object = manifest.object(path);
    MemorySegment contents;
    try {
      contents = memory.open(object);
    } catch (DbException e) {
      throw SegmentObjects.loadFailure(object.key(), e);
    }
    object.checkSize(contents.byteSize());
    try {
      holdMetadata(contents, manifest.files());
    } catch (DbException e) {
      throw e.code() == ErrorCode.IO_KEY_NOT_FOUND || e.code() == ErrorCode.IO_UNEXPECTED_EOF
          ? SegmentObjects.loadFailure(object.key(), e)
          : e;
    }
    List<MappedFile> files = new ArrayList<>();
    long offset = 0;
    for (StoredFile stored : object.files()) {
      MemorySegment bytes =
          memory.openFile(object, stored, contents.asSlice(offset, stored.sizeBytes()));
      FileEntry entry = manifest.files().get(files.size());
      MappedFile file = new MappedFile(object.key(), stored, entry, bytes, offset);
      file.checkHeader(manifest.rows());
      if (stored.kind() == StoredFile.Kind.VECTOR && !entry.has(SegmentManifest.OFFSETS)) {
        memory.adviseRandom(file.pages.unverified());
      }
      files.add(file);
      offset += stored.sizeBytes();
    }
    return files;
  }

  /// Fetches the headers, zone maps and checksum tables of a remote object in one round trip. Zone
  /// maps are read on threads that must not wait for the store.
  private static void holdMetadata(MemorySegment object, List<FileEntry> entries) {
    PagedMemory pages = PagedMemory.of(object);
    if (!pages.isRemote()) {
      return;
    }
    // Each part is the end of one file and the header of the next.
    List<PagedMemory> parts = new ArrayList<>();
    long from = 0;
    long offset = 0;
    for (FileEntry entry : entries) {
      long size = entry.sizeBytes();
      long headerBytes = Math.min(size, SegmentFormat.HEADER_BYTES);
      parts.add(pages.slice(from, offset + headerBytes - from));
      long tail =
          entry.has(SegmentManifest.ZONES)
              ? entry.offsetOf(SegmentManifest.ZONES)
              : entry.tableOffset();
      from = offset + Math.clamp(tail, headerBytes, size);
      offset += size;
    }
    parts.add(pages.slice(from, offset - from));
    parts.forEach(PagedMemory::prefetchStart);
    parts.forEach(PagedMemory::hold);
  }

  /// Opens a file that is not part of a segment's directory, and checks its header.
  static MappedFile open(String key, FileEntry entry, MemorySegment bytes, int rows) {
    StoredFile stored =
        new StoredFile(entry.name(), entry.field(), StoredFile.Kind.SCALAR, entry.sizeBytes());
    MappedFile file = new MappedFile(key, stored, entry, bytes, /* offset= */ 0);
    file.checkHeader(rows);
    return file;
  }

  private void checkHeader(int rows) {
    // A page fault would read far more than the header.
    long headerBytes = Math.min(bytes.byteSize(), SegmentFormat.HEADER_BYTES);
    PagedMemory.of(bytes).slice(0, headerBytes).load(0, headerBytes);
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
      if (end > pages.unverified().byteSize()) {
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
    return entry.corrupt(key, detail);
  }

  /// Verifies and returns a section, or returns null if the file does not have it. Fails with
  /// DATA_INTEGRITY if it is corrupt.
  public @Nullable MemorySegment section(int section) {
    return entry.has(section) ? sectionOrFail(section) : null;
  }

  /// Like [#section], but also fails with DATA_INTEGRITY if the section is missing.
  public MemorySegment sectionOrFail(int section) {
    return pagesOf(section).hold();
  }

  /// Like [#sectionOrFail], but copies the section to the heap, where it cannot change. The caller
  /// must [watch][SegmentMemory#watchCache] a cached file meanwhile.
  public MemorySegment copyOf(int section) {
    byte[] copy = sectionOrFail(section).toArray(ValueLayout.JAVA_BYTE);
    if (!PagedMemory.of(bytes).isRemote()) {
      checksums.reverify(entry.offsetOf(section), entry.offsetOf(section) + copy.length);
    }
    return MemorySegment.ofArray(copy);
  }

  /// Returns a section without reading it. Fails with DATA_INTEGRITY if it is missing.
  public PagedMemory pagesOf(int section) {
    if (!entry.has(section)) {
      throw corrupt("section " + section + " is missing");
    }
    return pages.slice(entry.offsetOf(section), entry.lengthOf(section));
  }

  /// Verifies all blocks that are not yet verified. If a checksum does not match, fails with a
  /// DATA_INTEGRITY error that names the object, the file and the block.
  public void verify() {
    pages.warmUp();
  }

  /// Fails like [#verify] if a block has changed or become unreadable since it was verified. Skips
  /// a remote file, whose pages the block cache watches.
  public void reverify() {
    try {
      MemorySegment verified = table;
      if (verified != null && !PagedMemory.of(bytes).isRemote()) {
        checkTable(verified);
        checksums.reverify();
      }
    } catch (InternalError e) {
      throw corrupt("it is truncated or unreadable").causedBy(e);
    }
  }

  /// Returns whether a local file has lost its end since its first use. The rest of a truncated
  /// page reads as zeros without a fault. Cheap enough for every read.
  public boolean isTruncated() {
    return table != null && lastEntry != null && !lastEntry.isIntact();
  }

  /// Like [#verify], and keeps a remote file on the local disk for as long as it is open.
  public void hold() {
    pages.hold();
  }

  /// Returns the checksum table. Its checksum in the manifest ties the file to the manifest.
  private MemorySegment table() {
    MemorySegment verified = table;
    if (verified == null) {
      verified = bytes.asSlice(entry.tableOffset());
      checkTable(verified);
      if (!PagedMemory.of(bytes).isRemote()) {
        lastEntry = Canary.of(verified.asSlice(4L * (checksums.blocks() - 1), Integer.BYTES));
      }
      table = verified;
    }
    return verified;
  }

  private void checkTable(MemorySegment candidate) {
    if (!isTable(candidate) && !(PagedMemory.of(candidate).invalidate() && isTable(candidate))) {
      throw onCorrupt.apply(corrupt("checksum of the checksum table does not match"));
    }
  }

  private boolean isTable(MemorySegment candidate) {
    PagedMemory memory = PagedMemory.of(candidate);
    memory.load(0, candidate.byteSize());
    return Crc32c.of(memory.hold()) == entry.tableChecksum();
  }
}
