package io.elanus.engine.index.vector.sparse;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// What BM25 has to know of the rows of a corpus, whatever segments they are in: how many there
/// are, how long they are together, and how many of them have each of some terms. It then weighs
/// queries: the rarer a term, the more it counts.
///
/// Confined to the caller.
public final class TermStatistics {
  private final int[] terms;
  private final long[] rowsWithTerm;
  private long rows;
  private long length;

  /// The terms' lowest bits: most terms of a row are told from them by one look.
  private final long termMask;

  /// The terms of all queries of a sparse column, as the constructor wants them.
  public static int[] termsOf(Column queries) {
    ByteBuffer entries = queries.data().asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    return IntStream.range(0, entries.remaining() / SparseRows.ENTRY_BYTES)
        .map(i -> entries.getInt(SparseRows.ENTRY_BYTES * i) ^ Integer.MIN_VALUE)
        .sorted()
        .distinct()
        .map(term -> term ^ Integer.MIN_VALUE)
        .toArray();
  }

  /// `terms` are sparse indices by rising unsigned value, each once.
  public TermStatistics(int[] terms) {
    this.terms = new int[terms.length];
    this.rowsWithTerm = new long[terms.length];
    long mask = 0;
    for (int i = 0; i < terms.length; i++) {
      this.terms[i] = terms[i] ^ Integer.MIN_VALUE;
      mask |= 1L << terms[i];
    }
    this.termMask = mask;
  }

  public long rows() {
    return rows;
  }

  /// The sum of all values: how many terms the texts have, repeated ones included.
  public long length() {
    return length;
  }

  /// In the order of the terms.
  public long[] rowsWithTerm() {
    return rowsWithTerm.clone();
  }

  /// How many terms a text has; 1 when there are none.
  public double averageLength() {
    return length == 0 ? 1 : (double) length / rows;
  }

  /// Queries of counted terms with each count multiplied by how rare its term is. They have no
  /// other terms than these.
  public Column applyIdf(Column queries) {
    double[] idf = new double[terms.length];
    for (int i = 0; i < terms.length; i++) {
      idf[i] = Math.log1p((rows - rowsWithTerm[i] + 0.5) / (rowsWithTerm[i] + 0.5));
    }
    ColumnBuilder out = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, queries.rows());
    for (int query = 0; query < queries.rows(); query++) {
      ByteBuffer row = ByteBuffer.wrap(queries.bytesAt(query)).order(ByteOrder.LITTLE_ENDIAN);
      for (int pos = 0; pos < row.capacity(); pos += SparseRows.ENTRY_BYTES) {
        int position = Arrays.binarySearch(terms, row.getInt(pos) ^ Integer.MIN_VALUE);
        row.putFloat(pos + 4, (float) (row.getFloat(pos + 4) * idf[position]));
      }
      out.addBytes(row.array());
    }
    return out.build();
  }

  /// Adds what was counted elsewhere, of the same terms.
  public void add(long moreRows, long moreLength, long[] moreRowsWithTerm) {
    rows += moreRows;
    length += moreLength;
    for (int i = 0; i < rowsWithTerm.length; i++) {
      rowsWithTerm[i] += moreRowsWithTerm[i];
    }
  }

  /// Adds the rows of `visible`, null for all, of a SPARSE_FLOAT_VECTOR column whose first row has
  /// the number `firstRow` there.
  public void add(Column column, int firstRow, @Nullable RowSet visible) {
    add(SparseRows.of(column), firstRow, visible);
  }

  private void add(SparseRows added, int firstRow, @Nullable RowSet visible) {
    Cancellation cancellation = WorkScope.cancellation();
    try {
      for (int row = 0; row < added.count(); row++) {
        if (visible == null || visible.contains(firstRow + row)) {
          cancellation.check();
          count(added, row, 1);
        }
      }
    } finally {
      added.keepAlive();
    }
  }

  /// The same for the rows of an index by BM25: the postings know how many have a term, so only
  /// rows that are not visible are read.
  public void add(VectorIndex index, @Nullable RowSet visible) {
    Invariant.check(index instanceof SparseIndex, "%s has no terms", index.type());
    SparseIndex sparse = (SparseIndex) index;
    SparsePostings postings = sparse.postings;
    if (postings == null) {
      add(sparse.rows, 0, visible);
      return;
    }
    for (int i = 0; i < terms.length; i++) {
      int ordinal = postings.ordinalOf(terms[i] ^ Integer.MIN_VALUE);
      rowsWithTerm[i] += ordinal < 0 ? 0 : postings.start(ordinal + 1) - postings.start(ordinal);
    }
    rows += sparse.rows();
    length += sparse.totalLength();
    if (visible != null) {
      subtractInvisible(sparse.rows, visible);
    }
  }

  private void subtractInvisible(SparseRows all, RowSet visible) {
    try {
      for (int row = 0; row < all.count(); row++) {
        if (!visible.contains(row)) {
          count(all, row, -1);
        }
      }
    } finally {
      all.keepAlive();
    }
  }

  private void count(SparseRows source, int row, int sign) {
    rows += sign;
    length += sign * (long) source.length(row);
    long end = source.entriesAddress(row + 1);
    for (long pos = source.entriesAddress(row); pos < end; pos += SparseRows.ENTRY_BYTES) {
      int term = NativeMemory.intAt(pos);
      if ((termMask >>> term & 1) != 0) {
        int position = Arrays.binarySearch(terms, term ^ Integer.MIN_VALUE);
        if (position >= 0) {
          rowsWithTerm[position] += sign;
        }
      }
    }
  }
}
