package io.elanus.base.work;

/// Identifies the owner of work or of stored state in a [FairQueue]. The components are compared
/// with `equals`.
///
/// @param tenant usually a user or a database
/// @param lane a part of the tenant, usually a collection
/// @param principal the principal that a request names, or empty. Each has a lane of its own, so
///   principals divide the share of their tenant.
public record FairKey(Object tenant, Object lane, String principal) {
  /// Creates a key without a principal.
  public FairKey(Object tenant, Object lane) {
    this(tenant, lane, /* principal= */ "");
  }

  /// Returns the key of a user's lane. If `user` is empty, as for internal work and while
  /// authorization is disabled, the lane is a tenant of its own.
  public static FairKey of(String user, Object lane) {
    return of(user, lane, /* principal= */ "");
  }

  /// Like [#of(String, Object)], for one of the user's principals.
  public static FairKey of(String user, Object lane, String principal) {
    return new FairKey(user.isEmpty() ? lane : user, lane, principal);
  }

  /// Returns the key of a tenant that has a single lane.
  public static FairKey of(Object tenant) {
    return new FairKey(tenant, tenant);
  }
}
