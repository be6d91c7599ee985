package io.elanus.engine.text.terms;

import io.elanus.engine.text.analyzer.Analyzer;
import java.lang.foreign.SegmentAllocator;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Builds the stored blocks of a [TermIndex] from all values of a column.
///
/// Not thread-safe.
public final class TermIndexWriter {
  /// The heap that a writer needs besides the text and the working memory of the analyzer.
  public static final long HEAP_BYTES = TermBlock.MAX_BUFFERED_BYTES;

  private final Analyzer analyzer;
  private final List<PackedTerms> blocks = new ArrayList<>();
  private final SegmentAllocator allocator;
  private TermBlock block;
  private int rows;

  /// Creates a writer whose blocks live in the zeroed memory of `allocator`.
  public TermIndexWriter(Analyzer analyzer, SegmentAllocator allocator) {
    this.allocator = allocator;
    this.block = new TermBlock(allocator);
    this.analyzer = analyzer;
  }

  /// Adds the next row. A null row has no terms.
  public void add(@Nullable String text) {
    if (text != null) {
      block.add(rows, text, analyzer);
    }
    rows++;
    if (rows == TermBlock.ROWS) {
      endBlock();
    }
  }

  private void endBlock() {
    blocks.add(block.pack());
    block = new TermBlock(allocator);
    rows = 0;
  }

  /// Completes the last block and returns all blocks in row order.
  public List<PackedTerms> finish() {
    if (rows > 0) {
      endBlock();
    }
    return blocks;
  }
}
