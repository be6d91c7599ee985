package io.elanus.wire.meta;

/// A privilege that a role holds on an object.
///
/// @param role the grantee
/// @param scope the objects that the grant applies to
/// @param privilege the client-facing name of a privilege or privilege group, or [#ANY]
/// @param grantor the user who issued the grant
public record GrantMeta(String role, Scope scope, String privilege, String grantor) {
  /// The wildcard for all databases, objects or privileges.
  public static final String ANY = "*";

  /// The objects that a grant applies to.
  ///
  /// @param database a database name or [#ANY]
  /// @param objectType `Collection`, `Global` or `User`
  /// @param object a collection or user name, or [#ANY]
  public record Scope(String database, String objectType, String object) {}

  /// Returns the grant's identity, which excludes the grantor. No component can contain a slash.
  public String key() {
    return String.join("/", role, scope.database(), scope.objectType(), scope.object(), privilege);
  }
}
