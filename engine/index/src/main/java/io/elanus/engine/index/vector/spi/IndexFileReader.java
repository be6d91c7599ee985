package io.elanus.engine.index.vector.spi;

import io.elanus.base.bytes.ByteSource;
import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Gives an [IndexCodec] verified access to a file in the format of [IndexFileLayout].
///
/// Immutable.
public final class IndexFileReader {
  private static final int VERSION_OFFSET = 8;
  private static final int KIND_OFFSET = 12;

  /// The int32 at this offset holds the metric in its low half and the element type in its high
  /// half.
  private static final int METRIC_OFFSET = 16;

  private static final int DIM_OFFSET = 20;
  private static final int ROWS_OFFSET = 24;
  private static final int PARAMS_OFFSET = 28;
  private static final int SECTION_COUNT_OFFSET = 52;
  private static final int ENTRY_CHECKSUM_OFFSET = 4;
  private static final int ENTRY_START_OFFSET = 8;
  private static final int ENTRY_LENGTH_OFFSET = 16;
  private static final int MAX_SECTIONS = 16;
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final String key;
  private final MemorySegment bytes;
  private final PagedMemory pages;
  private final @Nullable UnaryOperator<DbException> onLateCorruption;
  private final @Nullable Column column;
  private final @Nullable Column vectors;
  private final MetricType metric;

  /// Verifies the header and checks it against the indexed column.
  ///
  /// @param key the object key, for error messages
  /// @param file the whole file; used in place if it is native or mapped, otherwise copied
  /// @param column null to read those sections of an index of numeric vectors that do not need them
  /// @param onLateCorruption receives the error of a corrupt block in a [#pagedSection], and
  ///   returns the one that its user gets; null to verify such sections at once
  /// @throws DbException DATA_INTEGRITY if the header is corrupt or does not match `column`,
  ///   OPERATION_UNSUPPORTED if a newer version wrote the file
  public IndexFileReader(
      String key,
      MemorySegment file,
      @Nullable Column column,
      @Nullable UnaryOperator<DbException> onLateCorruption) {
    this.key = key;
    this.column = column;
    this.bytes = NativeMemory.toNative(file);
    this.pages = PagedMemory.of(bytes);
    this.onLateCorruption = onLateCorruption;
    // A page fault would read far more than the header.
    long headerBytes = Math.min(bytes.byteSize(), IndexFileLayout.headerBytes(MAX_SECTIONS));
    pages.slice(0, headerBytes).load(0, headerBytes);
    checkHeader(key, bytes);
    prefetchUnpagedSections();
    this.vectors = column == null ? null : indexedVectors(column, intAt(METRIC_OFFSET) >>> 16);
    if (vectors != null && (dim() != vectors.dim() || rows() != vectors.rows())) {
      throw corrupt(
          String.format(
              Locale.ROOT,
              "built for %d rows of %d dimensions, but the column has %d rows of %d",
              rows(),
              dim(),
              vectors.rows(),
              vectors.dim()));
    }
    this.metric = metricOf(intAt(METRIC_OFFSET) & 0xFFFF);
  }

  /// Lets the sections of a remote file arrive in one round trip.
  private void prefetchUnpagedSections() {
    for (int i = 0; pages.isRemote() && i < intAt(SECTION_COUNT_OFFSET); i++) {
      long entry =
          IndexFileLayout.SECTION_TABLE_OFFSET + (long) IndexFileLayout.SECTION_ENTRY_BYTES * i;
      int id = intAt(entry);
      long length = bytes.get(LONG, entry + ENTRY_LENGTH_OFFSET);
      if (!hasSection(IndexFileLayout.tableId(id))) {
        pages.slice(offsetOf(id, length), length).prefetchStart();
      }
    }
  }

  /// Returns the kind of a remote file without verifying it, or 0 if it is local or too short.
  public static int peekRemoteKind(MemorySegment file) {
    if (file.byteSize() < IndexFileLayout.headerBytes(0)) {
      return 0;
    }
    PagedMemory kind = PagedMemory.of(file.asSlice(KIND_OFFSET, Integer.BYTES));
    return kind.isRemote() ? kind.verifyAll().get(INT, 0) : 0;
  }

  /// Returns the number that identifies the file's layout.
  public int kind() {
    return intAt(KIND_OFFSET);
  }

  public MetricType metric() {
    return metric;
  }

  /// Returns the indexed vectors: the column itself, or the elements of its embedding lists.
  public Column vectors() {
    return Objects.requireNonNull(vectors);
  }

  public int dim() {
    return intAt(DIM_OFFSET);
  }

  /// Returns the number of indexed vectors.
  public int rows() {
    return intAt(ROWS_OFFSET);
  }

  /// Returns the codec's header parameter at `index`, from 0 to 5.
  public int param(int index) {
    return intAt(PARAMS_OFFSET + 4L * index);
  }

  /// Opens the file that is appended to this one, or returns null if there is none. Throws as the
  /// constructor does.
  public @Nullable IndexFileReader appended() {
    if (!hasSection(IndexFileLayout.APPENDED)) {
      return null;
    }
    MemorySegment rest = bytes.asSlice(offsetOf(IndexFileLayout.APPENDED, /* length= */ 0));
    return new IndexFileReader(key, rest, column, onLateCorruption);
  }

  /// Returns whether the file has a section with this id.
  public boolean hasSection(int id) {
    return entryOf(id) >= 0;
  }

  /// Returns the offset of a section's entry in the section table, or -1.
  private long entryOf(int id) {
    for (int i = 0; i < intAt(SECTION_COUNT_OFFSET); i++) {
      long entry =
          IndexFileLayout.SECTION_TABLE_OFFSET + (long) IndexFileLayout.SECTION_ENTRY_BYTES * i;
      if (intAt(entry) == id) {
        return entry;
      }
    }
    return -1;
  }

  /// Verifies the checksum of a section and returns the section as a slice of native memory.
  ///
  /// @param length the expected length in bytes
  /// @throws DbException DATA_INTEGRITY if the section is missing, corrupt or of another length
  public MemorySegment section(int id, long length) {
    long offset = offsetOf(id, length);
    // The rest of a large section is left to the read-ahead of the operating system.
    PagedMemory part = pages.slice(offset, length);
    part.load(0, Math.min(length, IndexFileLayout.CHUNK_BYTES));
    MemorySegment section = part.verifyAll();
    int expected = intAt(entryOf(id) + ENTRY_CHECKSUM_OFFSET);
    if (Crc32c.of(section) != expected
        && !(part.invalidate() && Crc32c.of(PagedMemory.of(section).verifyAll()) == expected)) {
      throw corrupt("checksum of section " + id + " does not match");
    }
    return section;
  }

  /// Like [#section], but may leave the verification of each block to its first use. A section that
  /// was written without a checksum table is verified at once.
  public PagedMemory pagedSection(int id, long length) {
    int tableId = IndexFileLayout.tableId(id);
    if (!hasSection(tableId)) {
      return PagedMemory.of(section(id, length));
    }
    MemorySegment section = bytes.asSlice(offsetOf(id, length), length);
    IntArray table = new IntArray(section(tableId, IndexFileLayout.tableBytes(length)));
    IntFunction<DbException> mismatch =
        block -> {
          DbException error =
              corrupt("checksum of block " + block + " of section " + id + " does not match");
          return onLateCorruption == null ? error : onLateCorruption.apply(error);
        };
    PagedMemory paged =
        PagedMemory.of(
            new BlockChecksums(
                section, IndexFileLayout.BLOCK_BYTES, /* skewBytes= */ 0, table::get, mismatch));
    if (onLateCorruption == null) {
      paged.warmUp();
    }
    return paged;
  }

  /// Returns the offset of a section after checking its bounds.
  private long offsetOf(int id, long length) {
    long entry = entryOf(id);
    if (entry < 0) {
      throw corrupt("section " + id + " is missing");
    }
    long offset = bytes.get(LONG, entry + ENTRY_START_OFFSET);
    long actual = bytes.get(LONG, entry + ENTRY_LENGTH_OFFSET);
    if (actual != length || offset < 0 || offset > bytes.byteSize() - length) {
      throw corrupt("section " + id + " has invalid bounds: " + actual + " bytes at " + offset);
    }
    return offset;
  }

  /// Returns a DATA_INTEGRITY error that names this file.
  public DbException corrupt(String detail) {
    return corrupt(key, detail);
  }

  private static DbException corrupt(String key, String detail) {
    return DbException.corruptObject(key, "vector index: " + detail);
  }

  /// Returns the error for a kind that is unknown, or invalid for the data type and metric.
  public DbException unsupportedKind() {
    return corrupt(
        "unsupported kind " + kind() + " for " + dataType().wireName() + " and " + metric);
  }

  /// Verifies the checksums of a file's header and sections, which needs no column. Throws as the
  /// constructor does.
  public static void verify(String key, ByteSource file) {
    verify(key, file, /* start= */ 0);
  }

  private static void verify(String key, ByteSource file, long start) {
    int headerBytes =
        Math.clamp(file.sizeBytes() - start, 0, IndexFileLayout.headerBytes(MAX_SECTIONS));
    MemorySegment header = MemorySegment.ofArray(file.read(start, headerBytes));
    checkHeader(key, header);
    for (int i = 0; i < header.get(INT, SECTION_COUNT_OFFSET); i++) {
      long entry =
          IndexFileLayout.SECTION_TABLE_OFFSET + (long) IndexFileLayout.SECTION_ENTRY_BYTES * i;
      long offset = start + header.get(LONG, entry + ENTRY_START_OFFSET);
      if (header.get(INT, entry) == IndexFileLayout.APPENDED && start == 0 && offset > 0) {
        verify(key, file, offset);
      }
      int checksum = file.checksum(offset, header.get(LONG, entry + ENTRY_LENGTH_OFFSET));
      if (checksum != header.get(INT, entry + ENTRY_CHECKSUM_OFFSET)) {
        throw corrupt(key, "checksum of section " + header.get(INT, entry) + " does not match");
      }
    }
  }

  private static void checkHeader(String key, MemorySegment bytes) {
    if (bytes.byteSize() < IndexFileLayout.headerBytes(0)
        || bytes.get(LONG, 0) != IndexFileLayout.MAGIC) {
      throw corrupt(key, "no index header");
    }
    int sectionCount = bytes.get(INT, SECTION_COUNT_OFFSET);
    if (sectionCount < 0
        || sectionCount > MAX_SECTIONS
        || bytes.byteSize() < IndexFileLayout.headerBytes(sectionCount)) {
      throw corrupt(key, "invalid section count " + sectionCount);
    }
    int checksumOffset = IndexFileLayout.headerBytes(sectionCount) - Integer.BYTES;
    if (Crc32c.of(bytes.asSlice(0, checksumOffset)) != bytes.get(INT, checksumOffset)) {
      throw corrupt(key, "header checksum does not match");
    }
    int version = bytes.get(INT, VERSION_OFFSET);
    if (version > IndexFileLayout.LATEST_VERSION) {
      throw FormatErrors.versionTooNew("object " + key, version, IndexFileLayout.LATEST_VERSION);
    }
    if (version < 1) {
      throw corrupt(key, "invalid format version " + version);
    }
  }

  private Column indexedVectors(Column column, int elementType) {
    boolean isEmbeddingList = column.type() == DataType.ARRAY_OF_VECTOR;
    if (elementType == 0 && !isEmbeddingList) {
      return column;
    }
    for (DataType type : DataType.values()) {
      if (isEmbeddingList
          && type.isVector()
          && !type.isVariableWidth()
          && type.number() == elementType) {
        return column.elements(type);
      }
    }
    throw corrupt("invalid element type " + elementType + " for " + column.type().wireName());
  }

  private DataType dataType() {
    return vectors == null ? DataType.FLOAT_VECTOR : vectors.type();
  }

  private MetricType metricOf(int id) {
    DataType dataType = dataType();
    List<MetricType> metrics = IndexFileLayout.METRICS;
    if (id < 1 || id > metrics.size() || !VectorMetrics.supports(dataType, metrics.get(id - 1))) {
      throw corrupt("invalid metric " + id + " for " + dataType.wireName());
    }
    return metrics.get(id - 1);
  }

  private int intAt(long offset) {
    return bytes.get(INT, offset);
  }
}
