package io.elanus.role.proxy.plan;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Extracts the partition key values that a filter can match, for partition pruning. It recognizes
/// `==`, `in` and disjunctions of them, alone or as an operand of `and`.
///
/// Thread-safe: stateless.
public final class PartitionKeyValues {
  private PartitionKeyValues() {}

  /// Returns a superset of the values of `partitionKey` in matching rows, or null if none can be
  /// derived.
  ///
  /// The values are not primary keys. [PrimaryKeys] serves as their container because both kinds of
  /// key are INT64 or VARCHAR and are hashed by the same code.
  public static @Nullable PrimaryKeys of(Expr expr, FieldSchema partitionKey) {
    Set<Value> values = allowedValues(expr, partitionKey.id());
    if (values == null) {
      return null;
    }
    int size = values.size();
    int next = 0;
    if (partitionKey.type() == DataType.INT64) {
      long[] keys = new long[size];
      for (Value value : values) {
        if (!(value instanceof Value.Int(long number))) {
          return null;
        }
        keys[next++] = number;
      }
      return PrimaryKeys.of(keys);
    }
    String[] keys = new String[size];
    for (Value value : values) {
      if (!(value instanceof Value.Text(String text))) {
        return null;
      }
      keys[next++] = text;
    }
    return PrimaryKeys.of(keys);
  }

  /// Returns the values to which `expr` restricts the field, or null if it does not. For `and`, the
  /// smallest set of any operand is used.
  private static @Nullable Set<Value> allowedValues(Expr expr, FieldId partitionKey) {
    if (expr instanceof Expr.Compare(FieldRef field, CompareOp op, Value value)) {
      return field.id().equals(partitionKey) && op == CompareOp.EQ ? Set.of(value) : null;
    }
    if (expr instanceof Expr.In(FieldRef field, List<Value> values)) {
      return field.id().equals(partitionKey) ? new LinkedHashSet<>(values) : null;
    }
    if (expr instanceof Expr.And(List<Expr> operands)) {
      Set<Value> best = null;
      for (Expr operand : operands) {
        Set<Value> values = allowedValues(operand, partitionKey);
        if (values != null && (best == null || values.size() < best.size())) {
          best = values;
        }
      }
      return best;
    }
    if (expr instanceof Expr.Or(List<Expr> operands)) {
      Set<Value> all = new LinkedHashSet<>();
      for (Expr operand : operands) {
        Set<Value> values = allowedValues(operand, partitionKey);
        if (values == null) {
          return null;
        }
        all.addAll(values);
      }
      return all;
    }
    return null;
  }
}
