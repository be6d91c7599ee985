package io.elanus.wire.meta;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// The collection properties that govern [row policies][RowPolicy].
///
/// @param isEnabled whether requests on rows need a policy that allows them
/// @param isForced whether `skip_rls` is refused
/// @param principalIsUser whether the principal is the user who has signed in
public record RowSecurity(boolean isEnabled, boolean isForced, boolean principalIsUser) {
  public static final String ENABLED = "rls.enabled";
  public static final String FORCE = "rls.force";
  public static final String PRINCIPAL_IS_USER = "elanus.rls.principalIsUser";

  /// The properties that limit the rates of each principal. An import job has no principal.
  public static final List<String> RATE_KEYS =
      List.of(
          "elanus.principal.insertRate.max.mb",
          "elanus.principal.deleteRate.max.mb",
          "elanus.principal.searchRate.max.vps",
          "elanus.principal.queryRate.max.qps");

  public static final List<String> KEYS = List.of(ENABLED, FORCE, PRINCIPAL_IS_USER);

  /// Reads the properties of a collection.
  public static RowSecurity of(Map<String, String> properties) {
    return new RowSecurity(
        Booleans.isTrue(properties.get(ENABLED)),
        Booleans.isTrue(properties.get(FORCE)),
        Booleans.isTrue(properties.get(PRINCIPAL_IS_USER)));
  }

  public static RowSecurity of(CollectionMeta collection) {
    return of(collection.options().properties());
  }

  /// Returns whether a build without row policies would lose or ignore a part of `collection`.
  public static boolean isUsedBy(CollectionMeta collection) {
    return isUsed(collection.options().properties(), collection.policies());
  }

  private static boolean isUsed(Map<String, String> properties, List<RowPolicy> policies) {
    return !policies.isEmpty() || KEYS.stream().map(properties::get).anyMatch(Booleans::isTrue);
  }

  /// Throws unless the `properties` of a collection agree, and `clusterVersion` allows them and its
  /// `policies`.
  public static void check(
      Map<String, String> properties, List<RowPolicy> policies, int clusterVersion) {
    if (isUsed(properties, policies)) {
      ClusterVersion.require(ClusterVersion.ROW_POLICIES, clusterVersion, "row-level security");
    }
    RowSecurity security = of(properties);
    if (security.isForced && !security.isEnabled) {
      throw DbException.invalid(FORCE + " requires " + ENABLED + "; set or drop both");
    }
  }

  /// Returns `target` with the policies and these properties of `source`, if that enforces them.
  public static CollectionMeta inherit(CollectionMeta source, CollectionMeta target) {
    if (!of(source).isEnabled) {
      return target;
    }
    Map<String, String> properties = new TreeMap<>(target.options().properties());
    KEYS.forEach(key -> properties.compute(key, (_, _) -> source.options().properties().get(key)));
    return target
        .withOptions(new CollectionMeta.Options(target.options().consistency(), properties))
        .withPolicies(source.policies());
  }
}
