package io.elanus.engine.expr.node;

import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.VariableWidthReader;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.NumericOps;
import java.util.Arrays;

/// Compares two columns row by row. Numbers of any type compare by value, strings by their UTF-8
/// bytes. The result is unknown if either value is null.
///
/// Immutable.
public final class CompareFieldsNode extends FilterNode {
  private final int left;
  private final int right;
  private final CompareOp op;

  /// Creates the node. `left` and `right` are the slots of the columns in the [ChunkCursor].
  public CompareFieldsNode(int left, CompareOp op, int right) {
    this.left = left;
    this.right = right;
    this.op = op;
  }

  @Override
  public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
    int words = chunk.words();
    long[] valid = chunk.borrowBitSet();
    Arrays.fill(valid, 0, words, -1L);
    // To save a buffer, trueOrUnknown temporarily holds each column's validity bitmap.
    for (int slot : new int[] {left, right}) {
      if (chunk.copyValidity(slot, trueOrUnknown)) {
        for (int w = 0; w < words; w++) {
          valid[w] &= trueOrUnknown[w];
        }
      }
    }
    if (chunk.type(left).isVariableWidth()) {
      compareStrings(chunk, mask, valid, trueRows);
    } else {
      compareNumbers(chunk, trueRows);
    }
    for (int w = 0; w < words; w++) {
      trueRows[w] &= valid[w];
      trueOrUnknown[w] = trueRows[w] | ~valid[w];
    }
    chunk.recycle(valid);
  }

  private void compareNumbers(ChunkCursor chunk, long[] out) {
    boolean leftReal = chunk.type(left).isFloating();
    boolean rightReal = chunk.type(right).isFloating();
    int rows = chunk.rows();
    Arrays.fill(out, 0, chunk.words(), 0);
    if (leftReal && rightReal) {
      double[] a = chunk.doubles(left);
      double[] b = chunk.otherDoubles(right);
      for (int i = 0; i < rows; i++) {
        out[i >>> 6] |= (NumericOps.holds(op, a[i], b[i]) ? 1L : 0L) << i;
      }
    } else if (leftReal) {
      double[] a = chunk.doubles(left);
      long[] b = chunk.longs(right);
      CompareOp swapped = op.swapped();
      for (int i = 0; i < rows; i++) {
        out[i >>> 6] |= (NumericOps.holds(swapped, b[i], a[i]) ? 1L : 0L) << i;
      }
    } else if (rightReal) {
      long[] a = chunk.longs(left);
      double[] b = chunk.doubles(right);
      for (int i = 0; i < rows; i++) {
        out[i >>> 6] |= (NumericOps.holds(op, a[i], b[i]) ? 1L : 0L) << i;
      }
    } else {
      long[] a = chunk.longs(left);
      long[] b = chunk.otherLongs(right);
      for (int i = 0; i < rows; i++) {
        out[i >>> 6] |= (op.holds(Long.compare(a[i], b[i])) ? 1L : 0L) << i;
      }
    }
  }

  private void compareStrings(ChunkCursor chunk, long[] mask, long[] valid, long[] out) {
    VariableWidthReader a = chunk.reader(left);
    VariableWidthReader b = chunk.reader(right);
    for (int w = 0; w < chunk.words(); w++) {
      long bits = 0;
      for (long remaining = mask[w] & valid[w]; remaining != 0; remaining &= remaining - 1) {
        int bit = Long.numberOfTrailingZeros(remaining);
        int row = (w << 6) + bit;
        int leftOffset = a.loadValue(row);
        int rightOffset = b.loadValue(row);
        int order =
            Arrays.compareUnsigned(
                a.window(),
                leftOffset,
                leftOffset + a.length(row),
                b.window(),
                rightOffset,
                rightOffset + b.length(row));
        if (op.holds(order)) {
          bits |= 1L << bit;
        }
      }
      out[w] = bits;
    }
  }

  @Override
  public int cost() {
    return 4;
  }
}
