package io.elanus.engine.expr.parse;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.NumericOps;
import io.elanus.engine.expr.tree.Value;
import org.jspecify.annotations.Nullable;

/// Evaluates operators on two constants at parse time. Most error messages use Milvus's wording.
///
/// Thread-safe.
final class ConstantFolder {
  private static final double LONG_LIMIT = 0x1p63;

  private ConstantFolder() {}

  /// Returns `a op b`. Two integers give an integer. Integer overflow and division by zero are
  /// rejected.
  static Value arithmetic(ArithOp op, Value a, Value b) {
    if (op == ArithOp.MOD && !(a instanceof Value.Int && b instanceof Value.Int)) {
      throw ParseFailure.planError("modulo can only apply on integer");
    }
    if (op.isBitwise() && !(a instanceof Value.Int && b instanceof Value.Int)) {
      throw ParseFailure.planError(op.displayName() + " can only apply on integer");
    }
    if (a instanceof Value.Bool || b instanceof Value.Bool) {
      throw ParseFailure.planError(op.displayName() + " cannot apply on bool field");
    }
    if (a instanceof Value.Text || b instanceof Value.Text) {
      throw ParseFailure.planError(op.displayName() + " cannot apply on string field");
    }
    if (!a.isNumber() || !b.isNumber()) {
      throw ParseFailure.planError(op.displayName() + " cannot apply on array field");
    }
    boolean divides = op == ArithOp.DIV || op == ArithOp.MOD;
    if (divides && b.asDouble() == 0) {
      throw ParseFailure.planError("cannot " + op.displayName() + " by zero");
    }
    if (a instanceof Value.Int(long x) && b instanceof Value.Int(long y)) {
      try {
        return Value.of(
            switch (op) {
              case ADD -> Math.addExact(x, y);
              case SUB -> Math.subtractExact(x, y);
              case MUL -> Math.multiplyExact(x, y);
              case DIV -> Math.divideExact(x, y);
              case MOD -> x % y;
              case BIT_AND -> x & y;
              case BIT_OR -> x | y;
              case BIT_XOR -> x ^ y;
            });
      } catch (ArithmeticException e) {
        throw ParseFailure.planError("integer overflow: " + x + " " + op.symbol() + " " + y);
      }
    }
    return Value.of(NumericOps.apply(op, a.asDouble(), b.asDouble()));
  }

  /// Returns `a ** b`, or null if an operand is not a number. The result is an integer if both
  /// operands are, the exponent is non-negative and the result fits in 64 bits.
  static @Nullable Value power(Value a, Value b) {
    if (!a.isNumber() || !b.isNumber()) {
      return null;
    }
    double result = Math.pow(a.asDouble(), b.asDouble());
    if (a instanceof Value.Int(long x)
        && b instanceof Value.Int(long y)
        && y >= 0
        && Math.abs(result) < LONG_LIMIT) {
      return Value.of(integerPower(x, y));
    }
    return Value.of(result);
  }

  private static long integerPower(long base, long exponent) {
    long result = 1;
    long square = base;
    for (long remaining = exponent; remaining > 0; remaining >>= 1) {
      if ((remaining & 1) == 1) {
        result *= square;
      }
      square *= square;
    }
    return result;
  }

  /// Returns `a op b`, or null if the types are not comparable.
  static @Nullable Boolean compare(CompareOp op, Value a, Value b) {
    boolean equality = op == CompareOp.EQ || op == CompareOp.NE;
    if (a instanceof Value.Bool(boolean x) && b instanceof Value.Bool(boolean y)) {
      return equality ? op.holds(Boolean.compare(x, y)) : null;
    }
    if (a instanceof Value.Text(String x) && b instanceof Value.Text(String y)) {
      return op.holds(PrimaryKeys.compareUtf8(x, y));
    }
    if (a instanceof Value.Int(long x) && b instanceof Value.Int(long y)) {
      return op.holds(Long.compare(x, y));
    }
    if (a.isNumber() && b.isNumber()) {
      return NumericOps.holds(op, a.asDouble(), b.asDouble());
    }
    return null;
  }
}
