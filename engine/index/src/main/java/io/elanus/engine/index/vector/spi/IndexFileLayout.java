package io.elanus.engine.index.vector.spi;

import io.elanus.base.schema.MetricType;
import java.util.List;

/// Defines the container format that all vector index files share. All values are little-endian.
///
/// | offset | bytes | content |
/// | --- | --- | --- |
/// | 0 | 8 | magic `ELANVIDX` |
/// | 8 | 4 | format version |
/// | 12 | 4 | kind, which selects the [IndexCodec] |
/// | 16 | 2 | metric: position in [#METRICS], from 1 |
/// | 18 | 2 | data type number of the elements of an embedding list, otherwise 0 |
/// | 20 | 4 | dimension; 0 for sparse vectors |
/// | 24 | 4 | number of vectors |
/// | 28 | 24 | six int32 parameters, defined by the codec |
/// | 52 | 4 | `n`, the number of sections |
/// | 56 | 24 `n` | per section: int32 id, int32 CRC32C, int64 offset, int64 length |
/// | 56 + 24 `n` | 4 | CRC32C of the preceding bytes |
///
/// The sections follow in table order, zero-padded to start at multiples of 64 bytes. The version,
/// the section count and the header checksum keep their positions in every version, so that a
/// reader can distinguish a newer file from a corrupt one.
///
/// A *paged* section can be verified in parts. It is followed by a table with the CRC32C of each of
/// its blocks, which is itself a section.
///
/// A second index file over the same vectors can be *appended*. It starts at the offset of the
/// empty last section [#APPENDED], and has its own header and checksums.
final class IndexFileLayout {
  static final long MAGIC = 0x58444956_4E414C45L;
  static final int LATEST_VERSION = 9;

  static final int APPENDED = 4;

  static final int PARAM_COUNT = 6;
  static final int SECTION_TABLE_OFFSET = 56;
  static final int SECTION_ENTRY_BYTES = 24;

  /// The number of bytes of a paged section that one entry of its table covers.
  static final int BLOCK_BYTES = 4096;

  /// Sections are processed in chunks, because a `ByteBuffer` cannot exceed 2 GiB.
  static final int CHUNK_BYTES = 1 << 24;

  /// The order is persistent: append only.
  static final List<MetricType> METRICS =
      List.of(
          MetricType.L2,
          MetricType.IP,
          MetricType.COSINE,
          MetricType.HAMMING,
          MetricType.JACCARD,
          MetricType.SUBSTRUCTURE,
          MetricType.SUPERSTRUCTURE,
          MetricType.BM25,
          MetricType.MHJACCARD);

  private IndexFileLayout() {}

  static int headerBytes(int sectionCount) {
    return SECTION_TABLE_OFFSET + SECTION_ENTRY_BYTES * sectionCount + Integer.BYTES;
  }

  /// Returns the id of the checksum table of a paged section.
  static int tableId(int sectionId) {
    return 1000 + sectionId;
  }

  static long tableBytes(long sectionBytes) {
    return Integer.BYTES * Math.ceilDiv(sectionBytes, BLOCK_BYTES);
  }
}
