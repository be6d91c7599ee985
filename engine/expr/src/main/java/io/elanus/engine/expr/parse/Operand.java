package io.elanus.engine.expr.parse;

import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The typed result of parsing a subexpression.
///
/// Immutable.
sealed interface Operand {
  /// Returns the type name used in error messages.
  String typeName();

  /// A literal, a folded constant or the value of a template variable.
  record Constant(Value value, boolean template) implements Operand {
    Constant(Value value) {
      this(value, false);
    }

    @Override
    public String typeName() {
      // Milvus reports template variables as untyped.
      if (template) {
        return "None";
      }
      if (value instanceof Value.ListOf(List<Value> elements)) {
        DataType element = elementTypeOf(elements);
        return "Array[" + (element == null ? "None" : element.wireName()) + "]";
      }
      return typeOf(value).wireName();
    }
  }

  /// A reference to a field, a JSON path or an array element.
  record Column(FieldRef field) implements Operand {
    @Override
    public String typeName() {
      return field.isArray()
          ? field.type().wireName() + "[" + field.scalarType().wireName() + "]"
          : field.type().wireName();
    }
  }

  /// Arithmetic that involves a field. `type` is the result type. Only [Shape#SIMPLE] arithmetic
  /// can be compared, and it always has a `field` and a `constant`.
  record Arithmetic(
      ArithOp op, Shape shape, DataType type, @Nullable FieldRef field, @Nullable Value constant)
      implements Operand {
    @Override
    public String typeName() {
      return type.wireName();
    }
  }

  /// The operands of an [Arithmetic], which determine whether it is supported.
  enum Shape {
    /// A field and a constant, where the field comes first or the operator is commutative.
    SIMPLE,
    /// A constant followed by `-`, `/` or `%` and a field.
    CONSTANT_FIRST,
    TWO_FIELDS,
    COMPLICATED
  }

  /// The result of `array_length(field)`.
  record Length(FieldRef field) implements Operand {
    @Override
    public String typeName() {
      return DataType.INT64.wireName();
    }
  }

  /// A boolean expression.
  record Condition(Expr expr) implements Operand {
    @Override
    public String typeName() {
      return DataType.BOOL.wireName();
    }
  }

  /// Returns the data type of a constant.
  static DataType typeOf(Value value) {
    return switch (value) {
      case Value.Bool _ -> DataType.BOOL;
      case Value.Int _ -> DataType.INT64;
      case Value.Real _ -> DataType.DOUBLE;
      case Value.Text _ -> DataType.VARCHAR;
      case Value.ListOf _ -> DataType.ARRAY;
    };
  }

  /// Returns the common type of the elements, or null if the list is empty or mixed.
  static @Nullable DataType elementTypeOf(List<Value> elements) {
    DataType common = null;
    for (Value element : elements) {
      DataType type = typeOf(element);
      if (common != null && common != type) {
        return null;
      }
      common = type;
    }
    return common;
  }
}
