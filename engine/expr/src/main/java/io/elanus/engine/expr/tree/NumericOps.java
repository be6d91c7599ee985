package io.elanus.engine.expr.tree;

/// Exact comparisons between integers and doubles, and integer arithmetic without overflow.
///
/// Thread-safe.
public final class NumericOps {
  private NumericOps() {}

  /// Compares `x arith k` with `v` as if integers were unbounded. Overflow is detected from the
  /// sign bits, as in [Math#addExact(long, long)]. A result that overflows lies beyond every `v`,
  /// so its sign decides.
  ///
  /// @param k must not be 0 for division and modulo
  /// @return a negative number, zero or a positive number, like [Long#compare]
  public static int compareResult(ArithOp arith, long x, long k, long v) {
    return switch (arith) {
      case ADD -> {
        long sum = x + k;
        yield ((x ^ sum) & (k ^ sum)) < 0 ? (k > 0 ? 1 : -1) : Long.compare(sum, v);
      }
      case SUB -> {
        long difference = x - k;
        yield ((x ^ k) & (x ^ difference)) < 0 ? (x >= 0 ? 1 : -1) : Long.compare(difference, v);
      }
      case MUL -> {
        long low = x * k;
        long high = Math.multiplyHigh(x, k);
        yield high == low >> 63 ? Long.compare(low, v) : high < 0 ? -1 : 1;
      }
      case DIV -> x == Long.MIN_VALUE && k == -1 ? 1 : Long.compare(x / k, v);
      case MOD -> Long.compare(x % k, v);
      case BIT_AND -> Long.compare(x & k, v);
      case BIT_OR -> Long.compare(x | k, v);
      case BIT_XOR -> Long.compare(x ^ k, v);
    };
  }

  /// Returns `x arith k`. The operator must not be bitwise.
  public static double apply(ArithOp arith, double x, double k) {
    return switch (arith) {
      case ADD -> x + k;
      case SUB -> x - k;
      case MUL -> x * k;
      case DIV -> x / k;
      case MOD -> x % k;
      case BIT_AND, BIT_OR, BIT_XOR ->
          throw new IllegalStateException(arith + " requires integers");
    };
  }

  /// Returns `a op b`. If an operand is NaN, only `!=` is true.
  public static boolean holds(CompareOp op, double a, double b) {
    return switch (op) {
      case LT -> a < b;
      case LE -> a <= b;
      case GT -> a > b;
      case GE -> a >= b;
      case EQ -> a == b;
      case NE -> a != b;
    };
  }

  /// Returns `a op b` without rounding `a` to a double.
  public static boolean holds(CompareOp op, long a, double b) {
    return Double.isNaN(b) ? op == CompareOp.NE : op.holds(compare(a, b));
  }

  /// Compares an integer exactly with a double that is not NaN.
  public static int compare(long a, double b) {
    if (b >= 0x1p63) {
      return -1;
    }
    if (b < -0x1p63) {
      return 1;
    }
    long truncated = (long) b;
    if (a != truncated) {
      return Long.compare(a, truncated);
    }
    double fraction = b - truncated;
    return fraction > 0 ? -1 : fraction < 0 ? 1 : 0;
  }
}
