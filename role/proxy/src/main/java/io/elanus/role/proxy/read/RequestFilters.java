package io.elanus.role.proxy.read;

import io.elanus.base.schema.FieldSchema;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.FilterPlanCache;
import io.elanus.role.proxy.plan.RowScope;
import io.elanus.role.proxy.plan.TenantIsolation;
import java.util.Map;

/// Parses the filters of one request. Every filter of a client goes through this class, so that the
/// same options apply to a search, its boosts, a query and a delete. The plans include the row
/// policies.
///
/// Thread-safe.
public final class RequestFilters {
  private final FilterPlanCache plans;
  private final RowScope scope;
  private final Map<String, TemplateArgument> templates;

  /// Binds the time zone in `params` and the template arguments. Throws PARAMETER_INVALID for an
  /// unknown zone.
  public RequestFilters(
      CachedCollection collection,
      Map<String, String> params,
      Map<String, TemplateArgument> templates) {
    this.plans = collection.filters(TimestampOptions.zone(collection, params));
    this.templates = templates;
    this.scope = collection.scope();
  }

  /// See [FilterPlanCache#forQuery].
  public FilterPlan forRead(String filter) {
    return scope.restrict(plans.forQuery(filter, templates));
  }

  /// Like [#forRead], but throws PARAMETER_INVALID unless either the row policies or `filter`
  /// select [one value][TenantIsolation] of the partition `key`.
  public FilterPlan forOneTenant(String filter, FieldSchema key) {
    FilterPlan plan = plans.forQuery(filter, templates);
    if (!scope.hasOneValueOf(key)) {
      TenantIsolation.check(plan.expr(), key);
    }
    return scope.restrict(plan);
  }

  /// See [FilterPlanCache#forUpdate].
  public FilterPlan forUpdate(String filter) {
    return scope.restrict(plans.forUpdate(filter, templates));
  }

  /// See [FilterPlanCache#forDelete].
  public FilterPlan forDelete(String filter) {
    return scope.restrict(plans.forDelete(filter, templates));
  }
}
