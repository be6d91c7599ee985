package io.elanus.role.proxy.plan;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.List;

/// Enforces `partitionkey.isolation`: the filter of a search must select a single tenant with `key
/// == value`, alone or as an operand of `and`.
public final class TenantIsolation {
  private static final String UNSUPPORTED_PREFIX = "partition key isolation does not support ";

  private TenantIsolation() {}

  /// Throws PARAMETER_INVALID unless the filter restricts the partition key to one value.
  public static void check(Expr filter, FieldSchema key) {
    if (!selectsOneTenant(filter, key.id())) {
      throw DbException.invalid(
          "partition key not found in expr or the expr is invalid when validating partition key"
              + " isolation");
    }
  }

  /// Returns whether `expr` requires `key == value`. Throws for an unsupported operator on the key.
  private static boolean selectsOneTenant(Expr expr, FieldId key) {
    return switch (expr) {
      case Expr.Compare(FieldRef field, CompareOp op, var _) when field.id().equals(key) -> {
        if (op != CompareOp.EQ) {
          throw unsupported(nameOf(op));
        }
        yield true;
      }
      case Expr.In(FieldRef field, var _) when field.id().equals(key) -> throw unsupported("IN");
      case Expr.Range range when range.field().id().equals(key) -> throw unsupported("BinaryRange");
      case Expr.And(List<Expr> operands) -> anySelectsOneTenant(operands, key);
      case Expr.Or(List<Expr> operands) when anySelectsOneTenant(operands, key) ->
          throw unsupported("OR");
      case Expr.Not(Expr operand) when selectsOneTenant(operand, key) -> throw unsupported("NOT");
      default -> false;
    };
  }

  /// Does not short-circuit, because a later operand may have to be rejected.
  private static boolean anySelectsOneTenant(List<Expr> operands, FieldId key) {
    boolean any = false;
    for (Expr operand : operands) {
      any |= selectsOneTenant(operand, key);
    }
    return any;
  }

  private static DbException unsupported(String operator) {
    return DbException.invalid(UNSUPPORTED_PREFIX + operator);
  }

  /// Returns the name of an operator in Milvus's error messages.
  private static String nameOf(CompareOp op) {
    return switch (op) {
      case LT -> "LessThan";
      case LE -> "LessEqual";
      case GT -> "GreaterThan";
      case GE -> "GreaterEqual";
      case EQ -> "Equal";
      case NE -> "NotEqual";
    };
  }
}
