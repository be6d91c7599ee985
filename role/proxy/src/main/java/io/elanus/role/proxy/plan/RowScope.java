package io.elanus.role.proxy.plan;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.wire.service.ReadRequest;
import java.util.BitSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// The rows of a collection that one request may read and write.
///
/// Thread-safe.
public final class RowScope {
  /// The scope of a request to which no policy applies.
  public static final RowScope ALL =
      new RowScope(new RowRules(FilterPlan.ALL, Expr.TRUE, Expr.TRUE));

  private final RowRules rules;

  /// The filters that already contain the policies. Only this class adds to them.
  private final Set<String> restricted = ConcurrentHashMap.newKeySet(2);

  public RowScope(RowRules rules) {
    this.rules = rules;
  }

  /// Returns whether some stored rows may be outside the scope.
  public boolean hidesRows() {
    return !rules.allowsAllStored();
  }

  /// Returns whether a write must look for the stored rows of its keys.
  public boolean guardsKeys() {
    return hidesRows() || !ExprAnalysis.isAlwaysTrue(rules.overwriteCheck());
  }

  /// Returns whether all rows in the scope have the same value of `field`.
  public boolean hasOneValueOf(FieldSchema field) {
    return RowRules.conjuncts(rules.using().expr())
        .anyMatch(each ->
            each.equals(Expr.FALSE)
                || (each instanceof Expr.Compare test
                    && test.op() == CompareOp.EQ
                    && test.field().id().equals(field.id())));
  }

  /// Limits the filter of a client to the scope, so that the plan can prune with the policies.
  public FilterPlan restrict(FilterPlan filter) {
    if (!hidesRows()) {
      return filter;
    }
    FilterPlan plan = rules.restrict(filter.expr());
    restricted.add(plan.text());
    return plan;
  }

  /// Limits a read of a shard to the scope, unless its filter has come from this scope.
  public ReadRequest restrict(ReadRequest read) {
    String filter = read.filter();
    if (!hidesRows() || restricted.contains(filter)) {
      return read;
    }
    String using = rules.using().text();
    return read.withFilter(filter.isEmpty() ? using : "(" + using + ") and (" + filter + ")");
  }

  /// Returns the filter for the rows outside the scope that have one of the `keys`.
  public String hiddenRowsOf(FieldSchema primaryKey, PrimaryKeys keys) {
    return KeyFilter.expression(primaryKey, keys) + " and (" + rules.forbidden() + ")";
  }

  /// Throws PRIVILEGE_NOT_PERMITTED unless the request may write all `rows`, which have their
  /// defaults.
  public void checkWritable(ColumnBatch rows) {
    int denied = failing(rules.check(), rows).cardinality();
    if (denied > 0) {
      throw denial(
          "the check_expr of the policies rejects %d of %d rows".formatted(denied, rows.rows()));
    }
  }

  /// Returns the offsets of the `rows` that the request may write only under a new key.
  public int[] needingNewKeys(ColumnBatch rows) {
    return failing(rules.overwriteCheck(), rows).stream().toArray();
  }

  private static BitSet failing(Expr check, ColumnBatch rows) {
    if (ExprAnalysis.isAlwaysTrue(check)) {
      return new BitSet();
    }
    BitSet failing = BitSet.valueOf(FilterCompiler.compile(check).evaluate(ColumnSource.of(rows)));
    failing.flip(0, rows.rows());
    return failing;
  }

  /// Returns the error for a request that the policies do not allow.
  public static DbException denial(String reason) {
    return DbException.withMessagePrefix(
        ErrorCode.PRIVILEGE_NOT_PERMITTED, "denied by row-level security (RLS): " + reason);
  }
}
