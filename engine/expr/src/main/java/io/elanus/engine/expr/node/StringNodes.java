package io.elanus.engine.expr.node;

import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.VariableWidthReader;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.TextPattern;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Nodes for predicates on VARCHAR columns. They operate on the UTF-8 bytes of the values.
///
/// Thread-safe.
public final class StringNodes {
  private StringNodes() {}

  /// Base class of predicates that test one variable-width value at a time and skip unselected
  /// rows.
  abstract static class VariableWidthNode extends FieldNode {
    VariableWidthNode(int slot) {
      super(slot);
    }

    /// Returns false if no value of this length can match, which avoids reading it.
    boolean acceptsLength(int lengthBytes) {
      return true;
    }

    abstract boolean test(byte[] bytes, int from, int to);

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      VariableWidthReader reader = chunk.reader(slot);
      for (int w = 0; w < chunk.words(); w++) {
        long bits = 0;
        for (long remaining = mask[w]; remaining != 0; remaining &= remaining - 1) {
          int bit = Long.numberOfTrailingZeros(remaining);
          int row = (w << 6) + bit;
          int length = reader.length(row);
          if (acceptsLength(length)) {
            chunk.checkCancelled();
            int offset = reader.loadValue(row);
            if (test(reader.window(), offset, offset + length)) {
              bits |= 1L << bit;
            }
          }
        }
        out[w] = bits;
      }
    }
  }

  /// Evaluates `value == constant`, or `!=` if negated.
  static final class Equal extends VariableWidthNode {
    private final byte[] constant;
    private final boolean negated;

    Equal(int slot, byte[] constant, boolean negated) {
      super(slot);
      this.constant = constant;
      this.negated = negated;
    }

    @Override
    boolean acceptsLength(int lengthBytes) {
      return negated || lengthBytes == constant.length;
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return Arrays.equals(constant, 0, constant.length, bytes, from, to) != negated;
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return List.of(IndexKeyRange.of(constant));
    }

    @Override
    boolean isInverted() {
      return negated;
    }

    @Override
    public int cost() {
      return 4;
    }
  }

  /// Evaluates a range in unsigned byte order.
  static final class Interval extends VariableWidthNode {
    private final IndexKeyRange range;

    Interval(int slot, IndexKeyRange range) {
      super(slot);
      this.range = range;
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return range.contains(bytes, from, to);
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return List.of(range);
    }

    @Override
    public int cost() {
      return 4;
    }
  }

  static final class In extends VariableWidthNode {
    private final BytesSet set;

    In(int slot, BytesSet set) {
      super(slot);
      this.set = set;
    }

    @Override
    boolean acceptsLength(int lengthBytes) {
      return set.mayContainLength(lengthBytes);
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return set.contains(bytes, from, to);
    }

    @Override
    List<IndexKeyRange> keyRanges() {
      return set.values().map(IndexKeyRange::of).toList();
    }

    @Override
    public int cost() {
      return 5;
    }
  }

  /// Matches values against a LIKE pattern or a regular expression.
  public static final class Matches extends VariableWidthNode {
    private static final int MAX_LITERAL_BYTES = 32;

    private final TextPattern pattern;

    /// A substring of all matches, or empty if rows are to be matched one by one.
    private final byte[] literal;

    /// Whether all values that contain `literal` match.
    private final boolean isLiteralSufficient;

    public Matches(int slot, TextPattern pattern) {
      super(slot);
      this.pattern = pattern;
      // A prefix rejects most rows sooner than a search could.
      LikePattern like = pattern instanceof LikePattern p && p.prefix().length == 0 ? p : null;
      this.literal = like == null ? new byte[0] : like.searchedLiteral(MAX_LITERAL_BYTES);
      this.isLiteralSufficient =
          like != null && like.isSubstring() && literal.length < MAX_LITERAL_BYTES;
    }

    @Override
    public void fill(ChunkCursor chunk, long[] mask, long[] out) {
      if (literal.length == 0) {
        super.fill(chunk, mask, out);
        return;
      }
      VariableWidthReader reader = chunk.reader(slot);
      for (int w = 0; w < chunk.words(); w++) {
        chunk.checkCancelled();
        out[w] = containingLiteral(reader, w << 6, mask[w]);
      }
      if (!isLiteralSufficient) {
        super.fill(chunk, out, out); // Reads each word before it writes it.
      }
    }

    /// Returns those of `rows`, a bit for each row from `firstRow` on, that contain the literal.
    private long containingLiteral(VariableWidthReader reader, int firstRow, long rows) {
      long found = 0;
      // Adding the lowest bit clears the first run of consecutive rows.
      for (long rest = rows; rest != 0; rest &= rest + Long.lowestOneBit(rest)) {
        int row = firstRow + Long.numberOfTrailingZeros(rest);
        int end = firstRow + Long.numberOfTrailingZeros(rest + Long.lowestOneBit(rest));
        for (; (row = reader.findRow(literal, row, end)) < end; row++) {
          found |= 1L << row;
        }
      }
      return found;
    }

    @Override
    boolean test(byte[] bytes, int from, int to) {
      return pattern.matches(bytes, from, to);
    }

    @Override
    public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
      AccessPath path = planner.planPattern(slot, pattern);
      return path == null || truth ? path : planner.complement(slot, path);
    }

    @Override
    public int cost() {
      return 6;
    }
  }
}
