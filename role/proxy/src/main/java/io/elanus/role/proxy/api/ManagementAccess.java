package io.elanus.role.proxy.api;

/// A user's authorization level for the management port's endpoints that require authentication.
public enum ManagementAccess {
  NONE,

  /// May read the state of the cluster. That includes the filters of other users' slow requests, so
  /// it requires the privilege to query every collection of every database.
  MONITOR,

  /// May also change the process, for example its log level.
  ADMIN
}
