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

/// The rows of a BINARY_VECTOR column as MinHash signatures, read where they lie. Numbers that fill
/// no whole band are compared by Jaccard only.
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

  public MinHashSignatures(Column column, MinHashParams params) {
    Invariant.check(column.type() == DataType.BINARY_VECTOR, "signatures of %s", column.type());
    Invariant.check(!column.hasNulls(), "signatures with nulls");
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

  /// Copies a row to `to`.
  void copy(int row, byte[] to) {
    MemorySegment.copy(data, ValueLayout.JAVA_BYTE, (long) row * rowBytes, to, 0, rowBytes);
  }

  /// The first band that a row has in common with a query, -1 for none.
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

  /// The share of numbers that a row has in common with a query, place by place.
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

  /// Offers the rows of `filter` (null: every row) that are hits. `firstRow` is the number of the
  /// first one.
  public void scan(
      MemorySegment query, int firstRow, boolean byJaccard, @Nullable RowSet filter, TopK out) {
    Cancellation cancellation = WorkScope.cancellation();
    for (int row = 0; row < count(); row++) {
      cancellation.check();
      if (filter == null || filter.contains(firstRow + row)) {
        float score = byJaccard ? jaccard(query, row) : firstMatchingBand(query, row) < 0 ? 0 : 1;
        if (score > 0) {
          out.offer(firstRow + row, score);
        }
      }
    }
  }
}
