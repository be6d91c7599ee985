package io.elanus.role.proxy.plan;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.CastPath;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.engine.expr.rewrite.JsonCasts;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.Value;
import io.elanus.role.proxy.api.TemplateArgument;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;

/// Parses filters against one version of a schema and its casts, and caches the short ones. Other
/// versions do not see its plans.
///
/// Thread-safe.
public final class FilterPlanCache {
  private static final int MAX_FILTER_CHARS = 4096;

  private final CollectionSchema schema;
  private final JsonCasts casts;
  private final ZoneId zone;

  private final SharedCache plans;

  /// Stands for the schema in keys, which must not retain it.
  private final Object version;

  private record Key(Object version, ZoneId zone, String filter)
      implements SharedCache.Key<FilterPlan> {}

  /// Creates a cache that interprets timestamp literals without an offset in `zone`.
  public FilterPlanCache(
      CollectionSchema schema, List<CastPath> casts, ZoneId zone, SharedCache plans) {
    this(schema, new JsonCasts(casts), zone, plans, new Object());
  }

  private FilterPlanCache(
      CollectionSchema schema, JsonCasts casts, ZoneId zone, SharedCache plans, Object version) {
    this.schema = schema;
    this.casts = casts;
    this.zone = zone.normalized(); // ZoneId.of("UTC") does not equal ZoneOffset.UTC.
    this.plans = plans;
    this.version = version;
  }

  /// Returns the object that stands for this version of the schema in keys.
  public Object version() {
    return version;
  }

  /// Returns the cache of the same schema for the zone `other`.
  public FilterPlanCache withZone(ZoneId other) {
    return other.normalized().equals(zone)
        ? this
        : new FilterPlanCache(schema, casts, other, plans, version);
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
    // Long filters are mostly lists of keys, which are not repeated.
    if (filter.length() > MAX_FILTER_CHARS || FilterSizeEstimator.mayHaveRegex(filter)) {
      return plan(parse(filter, Map.of()), filter);
    }
    return plans.get(
        new Key(version, zone, filter),
        WorkScope.METER,
        () -> plan(parse(filter, Map.of()), filter),
        plan -> FilterSizeEstimator.ofCached(plan.text(), plan.expr(), schema));
  }

  /// Like [#forQuery], but also rejects a filter that is empty or always true.
  public FilterPlan forUpdate(String filter, Map<String, TemplateArgument> templates) {
    FilterPlan plan = forQuery(filter, templates);
    if (ExprAnalysis.isAlwaysTrue(plan.expr())) {
      throw DbException.invalid("the filter of an update can't be empty or always true");
    }
    return plan;
  }

  private Expr parse(String filter, Map<String, Value> values) {
    return FilterExpressions.parse(filter, schema, values, zone, FilterExpressions.QUERY_PREFIX);
  }

  /// Shards interpret timestamps without an offset as UTC and apply no cast of their own, so for
  /// any other zone or a cast the expression is regenerated from its tree.
  private FilterPlan plan(Expr parsed, String text) {
    Expr expr = casts.applyTo(parsed);
    boolean isSelfContained = zone.equals(ZoneOffset.UTC) && expr.equals(parsed);
    return new FilterPlan(expr, isSelfContained ? text : FilterFormatter.of(expr));
  }

  /// Returns the plan for a delete. Throws PARAMETER_INVALID for an invalid, empty or always-true
  /// filter.
  public FilterPlan forDelete(String filter, Map<String, TemplateArgument> templates) {
    Map<String, Value> values = FilterTemplates.values(templates);
    Expr expr = FilterExpressions.parseForDelete(filter, schema, values, zone);
    return plan(expr, values.isEmpty() ? filter : FilterTemplates.substitute(filter, values));
  }
}
