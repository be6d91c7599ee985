package io.elanus.base.work;

/// Identifies the owner of work or of stored state in a [FairQueue]. Both components are compared
/// with `equals`.
///
/// @param tenant usually a user or a database
/// @param lane a part of the tenant, usually a collection
public record FairKey(Object tenant, Object lane) {
  /// Returns the key of a user's lane. If `user` is empty, as for internal work and while
  /// authorization is disabled, the lane is a tenant of its own.
  public static FairKey of(String user, Object lane) {
    return new FairKey(user.isEmpty() ? lane : user, lane);
  }

  /// Returns the key of a tenant that has a single lane.
  public static FairKey of(Object tenant) {
    return new FairKey(tenant, tenant);
  }
}
