package io.elanus.engine.text.terms;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.TextValues;
import java.lang.foreign.SegmentAllocator;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/// The positional inverted index of a string column, in blocks of 4096 rows. Unless postings are
/// stored, each row is analyzed once, by the first query that reaches it. The column may grow, but
/// existing rows must not change.
///
/// Thread-safe. An incomplete block has its own lock, and a complete one is immutable.
public final class TermIndex {
  /// The number of rows that share one term dictionary.
  public static final int BLOCK_ROWS = TermBlock.ROWS;

  private static final int MAX_UNINDEXED_BUFFER_BYTES = 1 << 20;

  private final SegmentAllocator allocator;
  private final int capacity;
  private final AtomicReferenceArray<@Nullable LazyBlock> blocks;
  private final @Nullable IntFunction<PackedTerms> stored;

  /// Creates an index for a sealed column of `capacity` rows.
  ///
  /// @param stored returns the stored postings by block number; null to build them lazily
  public TermIndex(int capacity, @Nullable IntFunction<PackedTerms> stored) {
    this(capacity, stored, Columns.HEAP);
  }

  private TermIndex(
      int capacity, @Nullable IntFunction<PackedTerms> stored, SegmentAllocator allocator) {
    this.allocator = allocator;
    this.capacity = capacity;
    this.stored = stored;
    this.blocks = new AtomicReferenceArray<>((capacity + BLOCK_ROWS - 1) / BLOCK_ROWS);
  }

  /// Returns an index of up to `capacity` rows that keeps its terms in the zeroed memory of
  /// `allocator`.
  public static TermIndex allocatingFrom(SegmentAllocator allocator, int capacity) {
    return new TermIndex(capacity, null, allocator);
  }

  /// A block whose rows are analyzed when a query first reaches them.
  private static final class LazyBlock {
    private final TermBlock block;
    private final int firstRow;
    private final int capacity;
    private int rows;
    private volatile boolean full;
    private volatile long sizeBytes;

    LazyBlock(int firstRow, int capacity, SegmentAllocator allocator) {
      this.block = new TermBlock(allocator);
      this.firstRow = firstRow;
      this.capacity = capacity;
    }

    LazyBlock(int firstRow, int capacity, PackedTerms stored) {
      this.block = new TermBlock(stored);
      this.firstRow = firstRow;
      this.capacity = capacity;
      this.rows = capacity;

      this.full = true;
    }

    /// Analyzes those of the block's first `upTo` rows that are not yet indexed, and then runs the
    /// query.
    long match(TermQuery query, Column column, int upTo, Analyzer analyzer, long[] out) {
      if (full) {
        return block.match(query, out);
      }
      synchronized (this) {
        boolean grows = rows < upTo;
        try {
          for (; rows < upTo; rows++) {
            add(block, rows, column, firstRow + rows, analyzer);
          }
        } catch (DbException e) {
          block.trim(); // The buffer outlives the failed query.
          throw e;
        }
        if (rows == capacity && !full) {
          block.pack();
          full = true;
        }
        if (grows) {
          block.trim();
          sizeBytes = block.sizeBytes();
        }
        return block.match(query, out);
      }
    }
  }

  /// Runs a query on one block of the column.
  ///
  /// @param from the first row, a multiple of [#BLOCK_ROWS]
  /// @param rows the row count, at most [#BLOCK_ROWS]
  /// @param analyzer must be equivalent in all calls
  /// @param out a bit set of [#BLOCK_ROWS] bits that receives the matches, with row `from` at bit 0
  /// @return the bytes of the postings of the query's terms that were opened
  public long match(
      TermQuery query, Column column, int from, int rows, Analyzer analyzer, long[] out) {
    int blockIndex = from / BLOCK_ROWS;
    LazyBlock lazyBlock = blocks.get(blockIndex);
    if (lazyBlock == null) {
      int blockRows = Math.min(BLOCK_ROWS, capacity - from);
      LazyBlock created =
          stored == null
              ? new LazyBlock(from, blockRows, allocator)
              : new LazyBlock(from, blockRows, stored.apply(blockIndex));
      blocks.compareAndSet(blockIndex, null, created);
      lazyBlock = Objects.requireNonNull(blocks.get(blockIndex));
    }
    Arrays.fill(out, 0, (rows + 63) >>> 6, 0);
    return lazyBlock.match(query, column, rows, analyzer, out);
  }

  /// Like [#match], but analyzes only the rows set in `mask` and retains nothing. `from` need not
  /// be aligned.
  public static void matchUnindexed(
      TermQuery query,
      Column column,
      int from,
      int rows,
      Analyzer analyzer,
      long[] mask,
      long[] out) {
    long[] found = new long[(rows + 63) >>> 6];
    SegmentAllocator heap =
        (bytes, alignment) -> {
          WorkScope.reserve(bytes);
          return Columns.HEAP.allocate(bytes, alignment);
        };
    TermBlock block = new TermBlock(heap);
    for (int row = 0; row < rows; row++) {
      if ((mask[row >> 6] >>> row & 1) != 0) {
        add(block, row, column, from + row, analyzer);
      }
      if (block.sizeBytes() > MAX_UNINDEXED_BUFFER_BYTES) {
        block.match(query, found);
        block = new TermBlock(heap);
      }
    }
    block.match(query, found);
    System.arraycopy(found, 0, out, 0, found.length);
  }

  private static void add(TermBlock block, int offset, Column column, int row, Analyzer analyzer) {
    WorkScope.checkCancelled();
    if (!column.isNull(row)) {
      try (var _ = WorkScope.temporary()) {
        block.add(offset, TextValues.read(column, row), analyzer);
      }
    }
  }

  /// Returns the size of the postings built in memory. Stored postings are not counted.
  public long sizeBytes() {
    long total = 0;
    for (int i = 0; i < blocks.length(); i++) {
      LazyBlock lazyBlock = blocks.get(i);
      total += lazyBlock == null ? 0 : lazyBlock.sizeBytes;
    }
    return total;
  }
}
