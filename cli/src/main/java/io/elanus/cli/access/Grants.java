package io.elanus.cli.access;

import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Splits, narrows and compares grants according to what they allow on Elanus.
final class Grants {
  private static final String ANY = GrantMeta.ANY;

  private Grants() {}

  /// Returns grants of single privileges that together allow the same as `grant`, whose groups
  /// `rbac` defines. Privileges that have no effect in the grant's scope are left out.
  static List<GrantMeta> split(GrantMeta grant, RbacMeta rbac) {
    String name = grant.privilege();
    GrantMeta.Scope scope = grant.scope();
    boolean isGroup = isGroup(name, rbac);
    // These spellings apply to the cluster in whichever database they are stored.
    boolean reachesCluster =
        scope.database().equals(ANY)
            || switch (name) {
              case Privileges.ALL ->
                  scope.database().equals(DatabaseMeta.DEFAULT_NAME) && scope.object().equals(ANY);
              case ANY -> scope.objectType().equals(Privileges.USER);
              default -> !isGroup;
            };
    List<GrantMeta> parts = new ArrayList<>();
    for (String privilege : privileges(grant, rbac)) {
      String type = Privileges.typeOf(privilege);
      boolean hasObjects = Privileges.isPerCollection(privilege) || type.equals(Privileges.USER);
      boolean isClusterWide = Privileges.isClusterWide(privilege);
      if ((hasObjects || isGroup || scope.object().equals(ANY))
          && (reachesCluster || !isClusterWide)) {
        var part =
            new GrantMeta.Scope(
                isClusterWide ? ANY : scope.database(), type, hasObjects ? scope.object() : ANY);
        parts.add(new GrantMeta(grant.role(), part, privilege, grant.grantor()));
      }
    }
    return parts;
  }

  private static List<String> privileges(GrantMeta grant, RbacMeta rbac) {
    String name = grant.privilege();
    if (!name.equals(Privileges.ALL) && !name.equals(ANY)) {
      return isGroup(name, rbac) ? List.copyOf(Privileges.membersOf(name, rbac)) : List.of(name);
    }
    return Privileges.known().stream()
        .filter(each -> !each.equals(Privileges.ALL) && !isGroup(each, rbac))
        .filter(each ->
            name.equals(Privileges.ALL)
                || Privileges.typeOf(each).equals(grant.scope().objectType()))
        .toList();
  }

  private static boolean isGroup(String name, RbacMeta rbac) {
    return rbac.group(name) != null || Privileges.legacyGroup(name) != null;
  }

  /// Returns the grants that allow as much of `grant` as concerns only the collection `object` of
  /// `database`, or only that database if `object` is `*`. A group is split only if it has to be.
  static List<GrantMeta> narrow(GrantMeta grant, String database, String object, RbacMeta rbac) {
    GrantMeta.Scope scope = grant.scope();
    if (scope.objectType().equals(Privileges.USER) || !matches(scope.database(), database)) {
      return List.of();
    }
    var moved = new GrantMeta.Scope(database, scope.objectType(), scope.object());
    List<GrantMeta> kept =
        split(withScope(grant, moved), rbac).stream()
            .filter(part ->
                Privileges.isPerCollection(part.privilege())
                    || (object.equals(ANY) && !Privileges.isClusterWide(part.privilege())))
            .filter(part -> object.equals(ANY) || matches(part.scope().object(), object))
            .toList();
    // Even on one collection, All lists the others of its database.
    boolean isWhole =
        !kept.isEmpty()
            && kept.size() == split(grant, rbac).size()
            && (object.equals(ANY) || !grant.privilege().equals(Privileges.ALL));
    return (isWhole ? List.of(withScope(grant, moved)) : kept)
        .stream().map(each -> object.equals(ANY) ? each : withObject(each, object)).toList();
  }

  /// Returns whether the split grants with the keys `partKeys` allow all that `grant` does.
  static boolean isImplied(GrantMeta grant, Set<String> partKeys, RbacMeta rbac) {
    return split(grant, rbac).stream()
        .allMatch(part -> {
          GrantMeta anywhere =
              withScope(
                  part, new GrantMeta.Scope(ANY, part.scope().objectType(), part.scope().object()));
          return Stream.of(part, withObject(part, ANY), anywhere, withObject(anywhere, ANY))
              .anyMatch(wider -> partKeys.contains(wider.key()));
        });
  }

  /// Returns whether two split grants allow a role some of the same requests.
  static boolean overlap(GrantMeta a, GrantMeta b) {
    return a.role().equals(b.role())
        && a.privilege().equals(b.privilege())
        && overlap(a.scope().database(), b.scope().database())
        && overlap(a.scope().object(), b.scope().object());
  }

  private static boolean overlap(String a, String b) {
    return matches(a, b) || matches(b, a);
  }

  /// Returns whether `pattern` is `name` or the wildcard.
  static boolean matches(String pattern, String name) {
    return pattern.equals(ANY) || pattern.equals(name);
  }

  static GrantMeta withObject(GrantMeta grant, String object) {
    GrantMeta.Scope scope = grant.scope();
    return withScope(grant, new GrantMeta.Scope(scope.database(), scope.objectType(), object));
  }

  private static GrantMeta withScope(GrantMeta grant, GrantMeta.Scope scope) {
    return new GrantMeta(grant.role(), scope, grant.privilege(), grant.grantor());
  }

  /// Returns a text such as `Search on default.books to reader`.
  static String describe(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    String owner = scope.objectType().equals(Privileges.USER) ? "user " : scope.database() + ".";
    return "%s on %s%s to %s".formatted(grant.privilege(), owner, scope.object(), grant.role());
  }
}
