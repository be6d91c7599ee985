package io.elanus.role.proxy.rerank;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Computes a number from the numeric columns of one hit.
sealed interface ScoreFunction {
  /// Returns the value for `row`, or an empty one for null.
  OptionalDouble apply(List<Column> inputs, int row);

  /// Returns a value of a numeric column that is not null.
  static double number(Column values, int row) {
    if (values.type() == DataType.FLOAT) {
      return values.floatAt(row);
    }
    return values.type() == DataType.DOUBLE ? values.doubleAt(row) : values.integerAt(row);
  }

  /// Combines several columns.
  ///
  /// @param weights one per column in the mode WEIGHTED
  record Combine(Mode mode, List<Double> weights, NullPolicy nulls) implements ScoreFunction {
    enum Mode {
      MULTIPLY,
      SUM,
      MAX,
      MIN,
      AVG,
      WEIGHTED
    }

    enum NullPolicy {
      /// The result is null.
      PROPAGATE,
      AS_ZERO,
      /// The other inputs are combined, and the result is null if there are none.
      SKIP
    }

    @Override
    public OptionalDouble apply(List<Column> inputs, int row) {
      double result = 0;
      int count = 0;
      for (int i = 0; i < inputs.size(); i++) {
        boolean isNull = inputs.get(i).isNull(row);
        if (isNull && nulls == NullPolicy.PROPAGATE) {
          return OptionalDouble.empty();
        }
        if (!isNull || nulls == NullPolicy.AS_ZERO) {
          double value = isNull ? 0 : number(inputs.get(i), row);
          value *= mode == Mode.WEIGHTED ? weights.get(i) : 1;
          result = count++ == 0 ? value : combine(result, value);
        }
      }
      return count == 0
          ? OptionalDouble.empty()
          : OptionalDouble.of(mode == Mode.AVG ? result / count : result);
    }

    private double combine(double a, double b) {
      return switch (mode) {
        case MULTIPLY -> a * b;
        case SUM, AVG, WEIGHTED -> a + b;
        case MAX -> Math.max(a, b);
        case MIN -> Math.min(a, b);
      };
    }
  }

  /// A factor that is 1 within `offset` of `origin`, and equals `decay` at the distance `offset +
  /// scale`.
  record Decay(Curve curve, double origin, double scale, double offset, double decay)
      implements ScoreFunction {
    enum Curve {
      GAUSS,
      EXP,
      /// Decreases linearly and is clamped at `decay`.
      LINEAR
    }

    /// Throws PARAMETER_INVALID if a parameter is out of range.
    ///
    /// @param text returns a parameter as the client has written it
    static void check(
        double scale, double offset, double decay, Function<String, @Nullable String> text) {
      if (!(scale > 0)) {
        throw DbException.invalid("decay: scale must be > 0, got " + text.apply("scale"));
      }
      if (!(offset >= 0)) {
        throw DbException.invalid("decay: offset must be >= 0, got " + text.apply("offset"));
      }
      if (!(decay > 0 && decay < 1)) {
        throw DbException.invalid("decay: decay must be 0 < decay < 1, got " + text.apply("decay"));
      }
    }

    @Override
    public OptionalDouble apply(List<Column> inputs, int row) {
      if (inputs.getFirst().isNull(row)) {
        return OptionalDouble.empty();
      }
      double distance = Math.max(0, Math.abs(number(inputs.getFirst(), row) - origin) - offset);
      return OptionalDouble.of(
          switch (curve) {
            case GAUSS -> Math.exp(distance * distance * Math.log(decay) / scale / scale);
            case EXP -> Math.exp(distance * Math.log(decay) / scale);
            case LINEAR -> Math.max(decay, 1 - (1 - decay) / scale * distance);
          });
    }
  }

  /// Rounds to a multiple of `1 / scale`, and halves upwards.
  record Round(double scale) implements ScoreFunction {
    @Override
    public OptionalDouble apply(List<Column> inputs, int row) {
      return inputs.getFirst().isNull(row)
          ? OptionalDouble.empty()
          : OptionalDouble.of(Math.floor(number(inputs.getFirst(), row) * scale + 0.5) / scale);
    }
  }
}
