package io.elanus.engine.index.vector.minhash;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// A zero-copy view of a BINARY_VECTOR column as MinHash signatures. Trailing elements that do not
/// fill a band count only toward the Jaccard estimate.
///
/// Immutable.
public final class MinHashSignatures {
  private static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED;

  final Column column;
  final int bands;
  final int bandBytes;
  private final MemorySegment data;
  private final int rowBytes;
  private final int elementBytes;
  private final int elements;

  /// Wraps a column without nulls. The band count is clamped between 1 and the number of elements.
  public MinHashSignatures(Column column, MinHashParams params) {
    Invariant.check(
        column.type() == DataType.BINARY_VECTOR, "signature column has type %s", column.type());
    Invariant.check(!column.hasNulls(), "signature column contains nulls");
    this.column = column;
    this.data = column.data();
    this.rowBytes = column.type().widthBytes(column.dim());
    this.elementBytes = params.elementBytes();
    this.elements = rowBytes / elementBytes;
    this.bands = Math.clamp(params.bandCount(), 1, Math.max(1, elements));
    this.bandBytes = elements / bands * elementBytes;
  }

  int count() {
    return column.rows();
  }

  /// Copies the signature of a row into `to`.
  void copy(int row, byte[] to) {
    MemorySegment.copy(data, ValueLayout.JAVA_BYTE, (long) row * rowBytes, to, 0, rowBytes);
  }

  /// Returns the first band in which a row equals the query, or -1 if there is none.
  int firstMatchingBand(MemorySegment query, int row) {
    long pos = (long) row * rowBytes;
    for (int band = 0; band < bands; band++) {
      long from = (long) band * bandBytes;
      long to = from + bandBytes;
      if (MemorySegment.mismatch(query, from, to, data, pos + from, pos + to) < 0) {
        return band;
      }
    }
    return -1;
  }

  /// Estimates the Jaccard similarity as the fraction of positions with equal elements.
  float jaccard(MemorySegment query, int row) {
    long pos = (long) row * rowBytes;
    int equal = 0;
    switch (elementBytes) {
      case 1 -> {
        for (int i = 0; i < elements; i++) {
          equal += byteAt(query, i) == byteAt(data, pos + i) ? 1 : 0;
        }
      }
      case 4 -> {
        for (long i = 0; i < 4L * elements; i += 4) {
          equal += query.get(INT, i) == data.get(INT, pos + i) ? 1 : 0;
        }
      }
      default -> {
        for (long i = 0; i < (long) elements * elementBytes; i += elementBytes) {
          long end = i + elementBytes;
          equal += MemorySegment.mismatch(query, i, end, data, pos + i, pos + end) < 0 ? 1 : 0;
        }
      }
    }
    return (float) equal / elements;
  }

  private static byte byteAt(MemorySegment bytes, long pos) {
    return bytes.get(ValueLayout.JAVA_BYTE, pos);
  }

  /// Compares the query with every accepted row and offers those with a positive score.
  ///
  /// @param firstRow the segment row number of this column's first row
  /// @param requiresBand whether Jaccard scoring also skips the rows without a matching band
  /// @param filter the accepted rows of the segment, or null for all
  public void scan(
      MemorySegment query,
      int firstRow,
      boolean byJaccard,
      boolean requiresBand,
      @Nullable RowSet filter,
      TopK out) {
    Cancellation cancellation = WorkScope.cancellation();
    WorkScope.countRescored(filter == null ? count() : filter.count(firstRow, count()));
    for (int row = 0; row < count(); row++) {
      if (filter == null || filter.contains(firstRow + row)) {
        cancellation.check();
        boolean isCandidate = (byJaccard && !requiresBand) || firstMatchingBand(query, row) >= 0;
        float score = !isCandidate ? 0 : byJaccard ? jaccard(query, row) : 1;
        if (score > 0) {
          out.offer(firstRow + row, score);
        }
      }
    }
  }
}
