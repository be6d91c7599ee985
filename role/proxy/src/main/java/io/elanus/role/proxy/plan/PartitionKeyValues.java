package io.elanus.role.proxy.plan;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.Value;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Extracts the partition key values that a filter can match, for partition pruning. It recognizes
/// `==`, `in` and disjunctions of them, alone or as an operand of `and`.
public final class PartitionKeyValues {
  private PartitionKeyValues() {}

  /// Returns a superset of the values of `partitionKey` in matching rows, or null if none can be
  /// derived.
  ///
  /// The values are not primary keys. [PrimaryKeys] serves as their container because both kinds of
  /// key are INT64 or VARCHAR and are hashed by the same code.
  public static @Nullable PrimaryKeys of(Expr expr, FieldSchema partitionKey) {
    List<Value> values = ExprAnalysis.allowedValues(expr, partitionKey.id());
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
}
