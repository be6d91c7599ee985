package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;

/// Scores that fade with the distance of a numeric field from an origin. The scores that several
/// searches gave a hit are joined by `mode` first, each brought to larger-is-better.
///
/// Immutable.
public record DecayScorer(
    FieldSchema field, Curve curve, Shape shape, boolean normalized, Fusion.ScoreMode mode)
    implements Fusion.Scorer {

  /// How the factor falls from 1.
  public enum Curve {
    GAUSS,
    EXP,
    /// Never falls below the shape's `decay`.
    LINEAR
  }

  /// The factor is 1 up to `offset` away from `origin`, and `decay` another `scale` further.
  public record Shape(double origin, double scale, double offset, double decay) {}

  /// What the score of row `row` of the field's column is multiplied by.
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
