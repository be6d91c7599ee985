package io.elanus.engine.index.vector.minhash;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// A banded locality-sensitive hashing index over MinHash signatures. See Leskovec, Rajaraman and
/// Ullman, "Mining of Massive Datasets", section 3.4.
///
/// Each band has a sorted table with one int64 entry per row: the CRC32C of the row's band in the
/// high half and the row in the low half. Candidates are compared with the signature itself, so
/// hash collisions produce no hits. Without tables, every row is compared; Jaccard scoring then
/// also finds rows that have no matching band.
///
/// Immutable.
public final class MinHashIndex implements VectorIndex {
  static final ValueLayout.OfLong ENTRY =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final Column column;
  final MinHashParams params;

  /// The concatenated band tables, or null for a brute-force index.
  final @Nullable MemorySegment entries;

  MinHashIndex(Column column, MinHashParams params, @Nullable MemorySegment entries) {
    this.column = column;
    this.params = params;
    this.entries = entries;
  }

  static MinHashIndex build(Column column, MinHashParams params, Workspace workspace) {
    MinHashSignatures rows = new MinHashSignatures(column, params);
    MemorySegment entries = workspace.allocate(entryBytes(column, params));
    // For bandEntries, in which one table at a time is sorted.
    workspace.reserveHeap(8L * rows.count());
    long[] bandEntries = new long[rows.count()];
    byte[] signature = new byte[column.type().widthBytes(column.dim())];
    for (int band = 0; band < rows.bands; band++) {
      for (int row = 0; row < bandEntries.length; row++) {
        workspace.checkCancelled();
        rows.copy(row, signature);
        bandEntries[row] = key(signature, band, rows.bandBytes) | row;
      }
      Arrays.sort(bandEntries);
      MemorySegment.copy(
          bandEntries, 0, entries, ENTRY, 8L * band * bandEntries.length, bandEntries.length);
    }
    workspace.releaseHeap(8L * rows.count());
    return new MinHashIndex(column, params, entries);
  }

  static long entryBytes(Column column, MinHashParams params) {
    return 8L * new MinHashSignatures(column, params).bands * column.rows();
  }

  private static long key(byte[] signature, int band, int bandBytes) {
    CRC32C crc = new CRC32C();
    crc.update(signature, band * bandBytes, bandBytes);
    return crc.getValue() << 32;
  }

  /// Returns an index without band tables, which compares every row.
  public static MinHashIndex bruteForce(Column signatures) {
    return new MinHashIndex(signatures, MinHashParams.DEFAULT, null);
  }

  @Override
  public VectorIndex exhaustive() {
    return this;
  }

  @Override
  public IndexType type() {
    return IndexType.MINHASH_LSH;
  }

  @Override
  public MetricType metric() {
    return MetricType.MHJACCARD;
  }

  @Override
  public int dim() {
    return column.dim();
  }

  @Override
  public int rows() {
    return column.rows();
  }

  @Override
  public Column vectors() {
    return column;
  }

  @Override
  public long sizeBytes() {
    return entries == null ? 0 : entries.byteSize();
  }

  @Override
  public void search(
      Column queries,
      int query,
      int k,
      SearchParams searchParams,
      @Nullable RowSet filter,
      TopK out) {
    Invariant.check(
        filter == null || filter.rows() == rows(), "filter and index differ in their row count");
    out.reset(k, MetricType.MHJACCARD);
    byte[] signature = queries.sliceAt(query).toArray(ValueLayout.JAVA_BYTE);
    boolean byJaccard = searchParams.minHash().scoreByJaccard();
    if (entries == null) {
      new MinHashSignatures(column, searchParams.minHash())
          .scan(
              MemorySegment.ofArray(signature),
              0,
              byJaccard,
              /* requiresBand= */ false,
              filter,
              out);
    } else {
      MinHashSignatures rows = new MinHashSignatures(column, params);
      for (int band = 0; band < rows.bands; band++) {
        searchBand(rows, entries, band, signature, byJaccard, filter, out);
      }
    }
    out.finish();
  }

  /// Offers the rows whose first matching band is `band`, so that no row is offered twice.
  private static void searchBand(
      MinHashSignatures rows,
      MemorySegment entries,
      int band,
      byte[] signature,
      boolean byJaccard,
      @Nullable RowSet filter,
      TopK out) {
    MemorySegment query = MemorySegment.ofArray(signature);
    long key = key(signature, band, rows.bandBytes);
    long end = (band + 1L) * rows.count();
    Cancellation cancellation = WorkScope.cancellation();
    long first = lowerBound(entries, end - rows.count(), end, key);
    long position = first;
    int scored = 0;
    for (; position < end; position++) {
      cancellation.check();
      long entry = entries.getAtIndex(ENTRY, position);
      if (entry >>> 32 != key >>> 32) {
        break;
      }
      int row = (int) entry;
      if ((filter == null || filter.contains(row)) && rows.firstMatchingBand(query, row) == band) {
        out.offer(row, byJaccard ? rows.jaccard(query, row) : 1);
        scored++;
      }
    }
    WorkScope.countScanned(position - first);
    WorkScope.countRescored(scored);
  }

  private static long lowerBound(MemorySegment entries, long from, long to, long key) {
    long low = from;
    long high = to;
    while (low < high) {
      long middle = (low + high) >>> 1;
      if (entries.getAtIndex(ENTRY, middle) < key) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
