package io.elanus.wire.meta;

/// An RBAC role. Its privileges are stored separately as [GrantMeta]s.
///
/// @param name unique within the cluster
/// @param description free text supplied by the user
public record RoleMeta(String name, String description) {
  /// The built-in role that passes every authorization check.
  public static final String ADMIN = "admin";

  /// The built-in role that every user has implicitly.
  public static final String PUBLIC = "public";

  /// Returns whether `name` is a built-in role, which cannot be altered or dropped.
  public static boolean isBuiltIn(String name) {
    return name.equals(ADMIN) || name.equals(PUBLIC);
  }
}
