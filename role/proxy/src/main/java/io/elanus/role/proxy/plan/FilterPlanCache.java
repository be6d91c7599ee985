package io.elanus.role.proxy.plan;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.Value;
import io.elanus.role.proxy.api.TemplateArgument;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Parses filters against one version of a schema and caches the short ones. The cache belongs to
/// the cached collection, so a plan never outlives its schema.
///
/// Thread-safe.
public final class FilterPlanCache {
  /// The capacity of the cache, in which the length of a filter stands in for the size of its plan.
  private static final int CAPACITY_CHARS = 16 * 1024;

  private static final int ENTRY_OVERHEAD_CHARS = 64;
  private static final int MAX_FILTER_CHARS = 4096;

  private final CollectionSchema schema;
  private final ZoneId zone;

  /// Created on first use, because most idle collections never need one. A race loses a few plans.
  private volatile @Nullable Cache<String, FilterPlan> plans;

  /// Creates a cache that interprets timestamp literals without an offset in `zone`.
  public FilterPlanCache(CollectionSchema schema, ZoneId zone) {
    this.schema = schema;
    this.zone = zone.normalized(); // ZoneId.of("UTC") does not equal ZoneOffset.UTC.
  }

  /// Returns this cache if it uses the zone `other`, and a new, empty one otherwise.
  public FilterPlanCache withZone(ZoneId other) {
    return other.normalized().equals(zone) ? this : new FilterPlanCache(schema, other);
  }

  /// Returns the plan for a search or query. Throws PARAMETER_INVALID for an invalid filter.
  public FilterPlan forQuery(String filter, Map<String, TemplateArgument> templates) {
    if (filter.isBlank()) {
      return FilterPlan.ALL;
    }
    if (!templates.isEmpty()) {
      Map<String, Value> values = FilterTemplates.values(templates);
      return plan(parse(filter, values), FilterTemplates.substitute(filter, values));
    }
    // Not cached if it may be large. The size of a compiled regex is not bounded by its length.
    if (filter.length() > MAX_FILTER_CHARS || FilterSizeEstimator.mayHaveRegex(filter)) {
      return plan(parse(filter, Map.of()), filter);
    }
    @Nullable FilterPlan cached = plans().getIfPresent(filter);
    if (cached != null) {
      return cached;
    }
    FilterPlan plan = plan(parse(filter, Map.of()), filter);
    plans().put(filter, plan);
    return plan;
  }

  private Cache<String, FilterPlan> plans() {
    Cache<String, FilterPlan> cache = plans;
    if (cache == null) {
      cache =
          Caffeine.newBuilder()
              .maximumWeight(CAPACITY_CHARS)
              .weigher((String filter, FilterPlan _) -> ENTRY_OVERHEAD_CHARS + filter.length())
              .executor(Runnable::run)
              .build();
      plans = cache;
    }
    return cache;
  }

  private Expr parse(String filter, Map<String, Value> values) {
    return FilterExpressions.parse(filter, schema, values, zone, FilterExpressions.QUERY_PREFIX);
  }

  /// Shards interpret timestamps without an offset as UTC, so for any other zone the expression is
  /// regenerated from its tree.
  private FilterPlan plan(Expr expr, String text) {
    return new FilterPlan(expr, zone.equals(ZoneOffset.UTC) ? text : FilterFormatter.of(expr));
  }

  /// Returns the plan for a delete. Throws PARAMETER_INVALID for an invalid, empty or always-true
  /// filter.
  public FilterPlan forDelete(String filter, Map<String, TemplateArgument> templates) {
    Map<String, Value> values = FilterTemplates.values(templates);
    Expr expr = FilterExpressions.parseForDelete(filter, schema, values, zone);
    return plan(expr, values.isEmpty() ? filter : FilterTemplates.substitute(filter, values));
  }
}
