package io.elanus.engine.expr.eval;

import io.elanus.engine.expr.node.FieldNode;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.tree.MatchMode;

/// Evaluates `match_any`, `match_all` and the other quantifiers by counting the matching elements
/// of each struct array. The result is unknown for a null array.
///
/// Immutable.
final class StructMatchNode extends FieldNode {
  private final MatchMode mode;
  private final long threshold;
  private final ElementFilter filter;

  StructMatchNode(MatchMode mode, long threshold, ElementFilter filter) {
    super(filter.slot());
    this.mode = mode;
    this.threshold = threshold;
    this.filter = filter;
  }

  @Override
  public void fill(ChunkCursor chunk, long[] mask, long[] out) {
    ElementFilter.ChunkMatches matches = filter.evaluate(chunk, mask);
    for (int w = 0; w < chunk.words(); w++) {
      long bits = 0;
      for (long remaining = mask[w]; remaining != 0; remaining &= remaining - 1) {
        int row = (w << 6) + Long.numberOfTrailingZeros(remaining);
        int from = matches.elements().start(row);
        int to = matches.elements().start(row + 1);
        if (mode.holds(BitRanges.count(matches.passing(), from, to), to - from, threshold)) {
          bits |= remaining & -remaining;
        }
      }
      out[w] = bits;
    }
  }

  /// A heuristic: the cost of an array predicate, plus that of testing four elements.
  @Override
  public int cost() {
    return 8 + 4 * filter.cost();
  }
}
