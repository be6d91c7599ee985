package io.elanus.role.query.search;

import io.elanus.base.id.CollectionId;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.segment.SegmentFilter;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Caches compiled filters by collection, schema version and text. Filters with regular expressions
/// are not cached, because they retain a matcher for each thread that has used them at a time.
///
/// Thread-safe.
public final class FilterCache {
  private record Key(CollectionId collection, int schemaVersion, String text)
      implements SharedCache.Key<Compiled> {}

  /// A cache value. The filter is null if it matches all rows.
  private record Compiled(@Nullable SegmentFilter filter, long bytes) {}

  private final SharedCache cache;

  public FilterCache(SharedCache cache) {
    this.cache = cache;
  }

  /// Returns the compiled filter, or null if it matches all rows.
  ///
  /// @throws io.elanus.base.error.DbException `PARAMETER_INVALID` if the filter is invalid
  public @Nullable SegmentFilter get(
      CollectionId collection, CollectionSchema schema, String text) {
    if (text.isEmpty()) {
      return null;
    }
    if (FilterSizeEstimator.mayHaveRegex(text)) {
      return SegmentFilter.compile(text, schema);
    }
    Key key = new Key(collection, schema.version(), text);
    return cache.get(key, WorkScope.METER, () -> compile(text, schema), Compiled::bytes).filter;
  }

  private static Compiled compile(String text, CollectionSchema schema) {
    Expr expr = FilterExpressions.parseForQuery(text, schema, Map.of());
    return new Compiled(
        SegmentFilter.of(expr, schema), FilterSizeEstimator.ofCached(text, expr, schema));
  }
}
