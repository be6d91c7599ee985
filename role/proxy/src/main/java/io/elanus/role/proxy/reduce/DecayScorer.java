package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;

/// Multiplies scores by a factor that decays with the distance of a numeric field from an origin.
/// The scores of a hit are first converted to larger-is-better and combined by `mode`.
public record DecayScorer(
    FieldSchema field, Curve curve, Shape shape, boolean normalized, Fusion.ScoreMode mode)
    implements Fusion.Scorer {

  /// The decay function.
  public enum Curve {
    GAUSS,
    EXP,
    /// Decreases linearly and is clamped at the shape's `decay`.
    LINEAR
  }

  /// The parameters of the curve. The factor is 1 within `offset` of `origin`, and equals `decay`
  /// at the distance `offset + scale`.
  public record Shape(double origin, double scale, double offset, double decay) {}

  /// Returns the decay factor for one row of the field's column.
  double factor(Column values, int row) {
    double distance = Math.max(0, Math.abs(number(values, row) - shape.origin) - shape.offset);
    return switch (curve) {
      case GAUSS ->
          Math.exp(distance * distance * Math.log(shape.decay) / shape.scale / shape.scale);
      case EXP -> Math.exp(distance * Math.log(shape.decay) / shape.scale);
      case LINEAR -> Math.max(shape.decay, 1 - (1 - shape.decay) / shape.scale * distance);
    };
  }

  private static double number(Column values, int row) {
    if (values.type() == DataType.FLOAT) {
      return values.floatAt(row);
    }
    return values.type() == DataType.DOUBLE ? values.doubleAt(row) : values.integerAt(row);
  }
}
