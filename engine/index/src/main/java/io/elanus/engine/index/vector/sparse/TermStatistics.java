package io.elanus.engine.index.vector.sparse;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Accumulates BM25 corpus statistics across segments: the number of documents, their total length,
/// and the document frequencies of a fixed set of terms. As in Lucene, a *document* is a row with
/// at least one term, so null and empty texts change no score.
///
/// Not thread-safe.
public final class TermStatistics {
  /// The terms with their sign bits flipped, so that a signed binary search follows their unsigned
  /// order.
  private final int[] terms;

  private final long[] docFreqs;
  private final boolean needsTotals;
  private long docCount;
  private long sumTotalTermFreq;

  /// A 64-bit filter on the low bits of the terms, which avoids most binary searches.
  private final long termMask;

  /// Returns the distinct terms of a sparse column in ascending unsigned order.
  public static int[] termsOf(Column queries) {
    ByteBuffer entries = queries.data().asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    return sorted(
        IntStream.range(0, entries.remaining() / SparseRows.ENTRY_BYTES)
            .map(i -> entries.getInt(SparseRows.ENTRY_BYTES * i)));
  }

  /// Returns the distinct `terms` in ascending unsigned order.
  public static int[] sorted(IntStream terms) {
    int[] all = terms.map(term -> term ^ Integer.MIN_VALUE).toArray();
    Arrays.sort(all);
    return IntStream.range(0, all.length)
        .filter(i -> i == 0 || all[i] != all[i - 1])
        .map(i -> all[i] ^ Integer.MIN_VALUE)
        .toArray();
  }

  /// Creates empty statistics for `terms`, which must be distinct and in ascending unsigned order.
  public TermStatistics(int[] terms) {
    this(terms, /* needsTotals= */ true);
  }

  /// Without `needsTotals`, only the document frequencies are valid. They take less time under a
  /// selective filter.
  public TermStatistics(int[] terms, boolean needsTotals) {
    this.needsTotals = needsTotals;
    this.terms = new int[terms.length];
    this.docFreqs = new long[terms.length];
    long mask = 0;
    for (int i = 0; i < terms.length; i++) {
      this.terms[i] = terms[i] ^ Integer.MIN_VALUE;
      mask |= 1L << terms[i];
    }
    this.termMask = mask;
  }

  public long docCount() {
    return docCount;
  }

  /// Returns the total number of term occurrences in all documents.
  public long sumTotalTermFreq() {
    return sumTotalTermFreq;
  }

  /// Returns the document frequency of each term, in term order.
  public long[] docFreqs() {
    return docFreqs.clone();
  }

  /// Returns the average document length, or 1 if the corpus has no terms.
  public double averageLength() {
    return sumTotalTermFreq == 0 ? 1 : (double) sumTotalTermFreq / docCount;
  }

  /// Returns the document frequency of one of the terms.
  public long docFreq(int term) {
    return docFreqs[Arrays.binarySearch(terms, term ^ Integer.MIN_VALUE)];
  }

  /// Returns the IDF of one of the terms: `ln(1 + (docCount - docFreq + 0.5) / (docFreq + 0.5))`.
  public double idf(int term) {
    long docFreq = docFreq(term);
    return Math.log1p((docCount - docFreq + 0.5) / (docFreq + 0.5));
  }

  /// Returns a copy of `queries` with each term frequency multiplied by the term's IDF. The queries
  /// must contain only terms of these statistics.
  public Column applyIdf(Column queries) {
    ColumnBuilder out = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, queries.rows());
    for (int query = 0; query < queries.rows(); query++) {
      ByteBuffer row = ByteBuffer.wrap(queries.bytesAt(query)).order(ByteOrder.LITTLE_ENDIAN);
      for (int pos = 0; pos < row.capacity(); pos += SparseRows.ENTRY_BYTES) {
        row.putFloat(pos + 4, (float) (row.getFloat(pos + 4) * idf(row.getInt(pos))));
      }
      out.addBytes(row.array());
    }
    return out.build();
  }

  /// Merges statistics that were collected elsewhere for the same terms.
  public void add(long otherDocCount, long otherSumTotalTermFreq, long[] otherDocFreqs) {
    docCount += otherDocCount;
    sumTotalTermFreq += otherSumTotalTermFreq;
    for (int i = 0; i < docFreqs.length; i++) {
      docFreqs[i] += otherDocFreqs[i];
    }
  }

  /// Adds the visible rows of a SPARSE_FLOAT_VECTOR column.
  ///
  /// @param firstRow the segment row number of the column's first row
  /// @param visible the visible rows of the segment, or null for all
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

  /// Adds the visible rows of a sparse index. The postings supply the document frequencies.
  /// Invisible rows are subtracted from them or skipped in them, whichever reads less.
  ///
  /// @param visible the visible rows, or null for all
  public void add(VectorIndex index, @Nullable RowSet visible) {
    Invariant.check(index instanceof SparseIndex, "%s is not a sparse index", index.type());
    SparseIndex sparse = (SparseIndex) index;
    SparsePostings postings = sparse.postings;
    if (postings == null) {
      add(sparse.rows, 0, visible);
      return;
    }
    int[] ordinals = new int[terms.length];
    long postingCount = 0;
    for (int i = 0; i < terms.length; i++) {
      ordinals[i] = postings.ordinalOf(terms[i] ^ Integer.MIN_VALUE);
      int count = ordinals[i] < 0 ? 0 : postings.countOf(ordinals[i]);
      docFreqs[i] += count;
      postingCount += count;
    }
    SparseIndex.Totals totals = sparse.totals();
    docCount += totals.docCount();
    sumTotalTermFreq += totals.sumTotalTermFreq();
    if (visible == null || visible.isFull()) {
      return;
    }
    long invisibleEntries =
        (long) (sparse.rows() - visible.cardinality()) * sparse.rows.entryCount() / sparse.rows();
    try {
      if (sparse.metric() == MetricType.BM25 && postingCount < invisibleEntries) {
        subtractPostings(postings, ordinals, visible);
        if (!needsTotals) {
          return;
        }
        forEachInvisible(
            visible,
            row -> {
              float length = postings.lengthOf(row);
              docCount -= length > 0 ? 1 : 0;
              sumTotalTermFreq -= (long) length;
            });
      } else {
        forEachInvisible(visible, row -> count(sparse.rows, row, -1));
      }
    } finally {
      sparse.rows.keepAlive();
      Reference.reachabilityFence(postings);
    }
  }

  /// Subtracts the postings of invisible rows. `ordinals` is negative for terms without postings.
  private void subtractPostings(SparsePostings postings, int[] ordinals, RowSet visible) {
    int[] present = Arrays.stream(ordinals).filter(ordinal -> ordinal >= 0).toArray();
    postings.load(present, present.length);
    for (int i = 0; i < ordinals.length; i++) {
      if (ordinals[i] >= 0) {
        WorkScope.checkCancelled();
        int end = postings.start(ordinals[i] + 1);
        for (int posting = postings.start(ordinals[i]); posting < end; posting++) {
          docFreqs[i] -= visible.contains(postings.rowAt(posting)) ? 0 : 1;
        }
      }
    }
  }

  private static void forEachInvisible(RowSet visible, IntConsumer action) {
    long[] words = visible.words();
    for (int w = 0; w < words.length; w++) {
      for (long bits = ~words[w]; bits != 0; bits &= bits - 1) {
        int row = (w << 6) + Long.numberOfTrailingZeros(bits);
        if (row < visible.rows()) {
          action.accept(row);
        }
      }
    }
  }

  /// Adds one row to the statistics if `sign` is 1, and removes it if `sign` is -1.
  private void count(SparseRows source, int row, int sign) {
    float length = source.length(row);
    docCount += length > 0 ? sign : 0;
    sumTotalTermFreq += sign * (long) length;
    long end = source.endAddress(row);
    for (long pos = source.entriesAddress(row); pos < end; pos += SparseRows.ENTRY_BYTES) {
      int term = NativeMemory.intAt(pos);
      if ((termMask >>> term & 1) != 0) {
        int position = Arrays.binarySearch(terms, term ^ Integer.MIN_VALUE);
        if (position >= 0) {
          docFreqs[position] += sign;
        }
      }
    }
  }
}
