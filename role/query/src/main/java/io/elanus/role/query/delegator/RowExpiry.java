package io.elanus.role.query.delegator;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.Value;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Implements entity-level TTL by rewriting filters. The collection property `ttl_field` names the
/// field with each row's expiry time. Rows where it is null never expire.
///
/// Thread-safe.
final class RowExpiry {
  private static final long MICROS_PER_SECOND = 1_000_000;

  /// Filters that contain this function must be parsed, because it has to stay at the root.
  private static final String SAMPLE = "random_sample";

  private RowExpiry() {}

  /// Restricts `filter` to rows that have not expired at `readTs`. The time is rounded down to
  /// seconds so that reads within one second share a compiled filter.
  static String excludeExpired(
      String filter, CollectionSchema schema, @Nullable String ttlField, HybridTs readTs) {
    FieldSchema field = ttlField == null ? null : schema.field(ttlField);
    if (field == null) {
      return filter;
    }
    FieldRef expiry = new FieldRef(field);
    long now = readTs.physicalMs() / 1000 * MICROS_PER_SECOND;
    Expr unexpired =
        new Expr.Or(
            List.of(
                new Expr.IsNull(expiry, /* negated= */ false),
                new Expr.Compare(expiry, CompareOp.GT, Value.of(now))));
    if (filter.isBlank()) {
      return FilterFormatter.of(unexpired);
    }
    if (filter.toLowerCase(Locale.ROOT).contains(SAMPLE)) {
      return FilterFormatter.of(
          conjoin(
              unexpired,
              FilterExpressions.parse(filter, schema, Map.of(), FilterExpressions.QUERY_PREFIX)));
    }
    // This runs for every read and the filter cache is keyed by text, so avoid parsing.
    return "(" + FilterFormatter.of(unexpired) + ") and (" + filter + ")";
  }

  /// Returns the conjunction, applying expiry before any sampling.
  private static Expr conjoin(Expr unexpired, Expr filter) {
    if (filter instanceof Expr.RandomSample(Expr predicate, double factor)) {
      return new Expr.RandomSample(
          predicate == null ? unexpired : conjoin(unexpired, predicate), factor);
    }
    return new Expr.And(List.of(unexpired, filter));
  }
}
