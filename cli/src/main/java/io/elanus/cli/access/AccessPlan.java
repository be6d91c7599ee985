package io.elanus.cli.access;

import io.elanus.cli.access.AccessReport.Kind;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides which of the source's users, roles, grants and privilege groups the target should have,
/// and reports the others. It contacts no server.
///
/// Not thread-safe.
final class AccessPlan {
  private static final String ANY = GrantMeta.ANY;
  private static final int MAX_LISTED = 10;
  private static final String REMOVED = "not copied again: it was removed on the target";

  private final RbacMeta source;
  private final RbacMeta target;
  private final Origin origin;
  private final Selection selection;
  private final History history;
  private final AccessReport report;
  private final Predicate<GrantMeta> restoresRevoked;

  /// The groups as they will be on the target, where existing ones take precedence.
  private final RbacMeta merged;

  /// The target's users that are not copies, without root.
  private final Set<String> foreignUsers = new TreeSet<>();

  /// By role, the target's users that have it only there. A copy of a user that the source has
  /// dropped is such a member of public.
  private final Map<String, Set<String>> extraMembers = new TreeMap<>();

  private final Set<String> foreignRoles = new TreeSet<>();
  private final Set<String> clashingGroups = new TreeSet<>();

  /// The roles that have a grant within the selection.
  private final Set<String> selectedRoles = new TreeSet<>();

  private final Map<String, PrivilegeGroupMeta> groups = new TreeMap<>();
  private final List<RoleMeta> roles = new ArrayList<>();
  private final Map<String, GrantMeta> grants = new TreeMap<>();
  private final List<UserMeta> users = new ArrayList<>();
  private final List<GrantMeta> revoked = new ArrayList<>();

  /// The desired state of the target, including the copies of earlier runs, and the grants that it
  /// should lose.
  record Steps(
      List<PrivilegeGroupMeta> groups,
      List<RoleMeta> roles,
      List<GrantMeta> grants,
      List<GrantMeta> revoked,
      List<UserMeta> users) {}

  private AccessPlan(
      RbacMeta source,
      RbacMeta target,
      Origin origin,
      Selection selection,
      History history,
      AccessReport report) {
    this.source = source;
    this.target = target;
    this.origin = origin;
    this.selection = selection;
    this.history = history;
    this.report = report;
    Map<String, PrivilegeGroupMeta> all = new TreeMap<>(source.groups());
    all.keySet().removeIf(Privileges::isKnown);
    all.putAll(target.groups());
    this.merged = new RbacMeta(Map.of(), Map.of(), new TreeMap<>(), all, source.builtIn());
    this.restoresRevoked = history.restoresRevoked(target, merged);
  }

  /// Plans a migration between servers whose metadata lacks root and the built-in roles.
  static Steps of(
      RbacMeta source,
      RbacMeta target,
      Origin origin,
      Selection selection,
      History history,
      AccessReport report) {
    return new AccessPlan(source, target, origin, selection, history, report).plan();
  }

  private Steps plan() {
    for (UserMeta existing : target.users().values()) {
      UserMeta user = source.users().get(existing.name());
      if (user == null || !origin.isCopy(existing, user)) {
        foreignUsers.add(existing.name());
      }
      compareRoles(existing, user);
    }
    target.roles().values().stream()
        .filter(role -> !origin.isCopy(role))
        .forEach(role -> foreignRoles.add(role.name()));
    source.grants().values().stream()
        .filter(grant -> !grant.role().equals(RoleMeta.ADMIN))
        .forEach(this::planGrant);
    if (selection.isWholeServer()) {
      selectedRoles.addAll(source.roles().keySet());
      source.groups().keySet().forEach(this::planGroup);
    }
    // A user brings all roles, even if their grants follow with another database. By then the user
    // may have a new password, and can no longer be recognized.
    Set<String> roleNames = new TreeSet<>(selectedRoles);
    for (UserMeta user : source.users().values()) {
      if (isSelected(user)) {
        roleNames.addAll(user.roles());
        planUser(user);
      } else {
        report.warn(
            Kind.USER, user.name(), "not copied: it has no grant within " + selection.option());
      }
    }
    source.roles().values().stream()
        .filter(role -> roleNames.contains(role.name()))
        .forEach(this::planRole);
    compareGrants(RoleMeta.PUBLIC);
    compareBuiltInGroups();
    return new Steps(
        List.copyOf(groups.values()), roles, List.copyOf(grants.values()), revoked, users);
  }

  /// Finds and reports the roles that a user has only on the target.
  private void compareRoles(UserMeta existing, @Nullable UserMeta user) {
    String name = existing.name();
    Set<String> extra = new TreeSet<>(existing.roles());
    extra.remove(RoleMeta.PUBLIC);
    if (user != null) {
      user.roles().forEach(extra::remove);
    }
    boolean isCopy = history.has(Kind.USER, name) || !foreignUsers.contains(name);
    if (isCopy && user == null) {
      report.fail(Kind.USER, name, "the source has dropped it; drop it unless that is intended");
      extra.add(RoleMeta.PUBLIC);
    } else if (isCopy && !extra.isEmpty()) {
      report.fail(
          Kind.USER,
          name,
          "only on the target it has the role "
              + list(extra)
              + "; revoke it unless that is intended");
    }
    extra.forEach(role -> extraMembers.computeIfAbsent(role, _ -> new TreeSet<>()).add(name));
  }

  private boolean isRemovedRole(String name) {
    return history.has(Kind.ROLE, name) && !target.roles().containsKey(name);
  }

  private void planGrant(GrantMeta original) {
    // Milvus 2.3 gives this to everybody. Elanus lists the collections on which a user has a grant.
    boolean isPublic = original.role().equals(RoleMeta.PUBLIC);
    boolean isInert = isPublic && original.privilege().equals("ShowCollections");
    if ((isPublic && target.grants().containsKey(original.key()))
        || (isInert && !selection.isWholeServer())) {
      return;
    }
    List<GrantMeta> selected = select(resolveAlias(original));
    if (!selected.isEmpty()) {
      selectedRoles.add(original.role());
    }
    if (foreignRoles.contains(original.role()) || isRemovedRole(original.role())) {
      return;
    }
    for (GrantMeta grant : selected) {
      String privilege = grant.privilege();
      if (!isInert && !isSafe(grant)) {
        continue;
      }
      if (source.groups().containsKey(privilege) && !planGroup(privilege)) {
        boolean wasCopied = history.has(Kind.PRIVILEGE_GROUP, privilege);
        Set<String> kept = Privileges.membersOf(privilege, wasCopied ? target : source);
        for (GrantMeta part : Grants.split(grant, source)) {
          if (!kept.contains(part.privilege())) {
            report.warn(
                Kind.GRANT,
                Grants.describe(part),
                "not copied: the copy of " + privilege + " lacks it");
          } else if (!(wasCopied && target.grants().containsKey(grant.key()))) {
            add(part);
          }
        }
      } else {
        add(grant);
      }
    }
  }

  /// Plans a grant unless it would undo a revocation on either server.
  private void add(GrantMeta grant) {
    boolean isNew = !target.grants().containsKey(grant.key());
    Set<String> extra = extraMembers.get(grant.role());
    if (isNew && restoresRevoked.test(grant)) {
      report.warn(
          Kind.GRANT,
          Grants.describe(grant),
          "not copied again: all or part of it was revoked on the target");
    } else if (isNew && extra != null) {
      report.fail(
          Kind.GRANT,
          Grants.describe(grant),
          "not copied: it would also apply to %s, unlike on the source; remove them and run the command again, or grant it if that is intended"
              .formatted(list(extra)));
    } else {
      grants.put(grant.key(), grant);
    }
  }

  private GrantMeta resolveAlias(GrantMeta grant) {
    String collection = aliasTarget(grant);
    if (collection == null) {
      return grant;
    }
    report.warn(
        Kind.GRANT,
        Grants.describe(grant),
        origin.authorizesAliases()
            ? "it names an alias, and is granted on its collection " + collection + " instead"
            : "it has no effect, because it names an alias; if needed, grant it on " + collection);
    return origin.authorizesAliases() ? Grants.withObject(grant, collection) : grant;
  }

  private @Nullable String aliasTarget(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    return scope.objectType().equals(Privileges.USER)
        ? null
        : selection.aliases().get(new Selection.Name(scope.database(), scope.object()));
  }

  /// Returns the part of a grant that lies within the selection, and reports the rest.
  private List<GrantMeta> select(GrantMeta grant) {
    List<GrantMeta> narrowed = selection.narrow(grant, source);
    if (narrowed.isEmpty() && !concernsOtherData(grant)) {
      report.warn(
          Kind.GRANT, Grants.describe(grant), "not copied: it is wider than " + selection.option());
    } else if (!narrowed.isEmpty() && !narrowed.equals(List.of(grant))) {
      report.warn(Kind.GRANT, Grants.describe(grant), "narrowed to " + selection.option());
    }
    return narrowed;
  }

  /// Returns whether a grant is left for the migration of another database or collection.
  private boolean concernsOtherData(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    return !reachesCluster(grant)
        && (!scope.object().equals(ANY)
            || !(scope.database().equals(ANY) || scope.database().equals(selection.database())));
  }

  private boolean reachesCluster(GrantMeta grant) {
    return Grants.split(grant, source).stream()
        .anyMatch(part -> Privileges.isClusterWide(part.privilege()));
  }

  /// Returns whether a grant can be copied without confusing the target's own collections and users
  /// with the source's. Reports what it opens besides the copies.
  private boolean isSafe(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    String name = Grants.describe(grant);
    if (target.grants().containsKey(grant.key())) {
      return true;
    }
    boolean isOnUser = scope.objectType().equals(Privileges.USER);
    if (isOnUser && foreignUsers.contains(scope.object())) {
      report.fail(Kind.GRANT, name, "not copied: the target has another user of that name");
      return false;
    }
    List<Selection.Name> opened =
        selection.uncopied().stream()
            .filter(each -> Grants.matches(scope.database(), each.database()))
            .filter(each -> Grants.matches(scope.object(), each.name()))
            .filter(_ -> !isOnUser && !Privileges.isClusterWide(grant.privilege()))
            .toList();
    boolean namesOwnDatabase = opened.contains(new Selection.Name(scope.database(), ANY));
    if (namesOwnDatabase || (!opened.isEmpty() && !scope.object().equals(ANY))) {
      report.fail(
          Kind.GRANT, name, "not copied: %s is not a verified copy".formatted(list(opened)));
      return false;
    }
    if (grant.role().equals(RoleMeta.PUBLIC) && !foreignUsers.isEmpty()) {
      String others = "the target's own users (" + list(foreignUsers) + ")";
      if (!opened.isEmpty() || reachesCluster(grant)) {
        report.fail(
            Kind.GRANT,
            name,
            "not copied: it would give %s access to more than the copied data; grant it if that is intended"
                .formatted(others));
        return false;
      }
      report.warn(Kind.GRANT, name, "it also applies to " + others);
    }
    if (!opened.isEmpty()) {
      report.warn(
          Kind.GRANT, name, "it also applies to what is not a verified copy: " + list(opened));
    }
    return true;
  }

  /// Plans a group and those that it contains. Returns false if its name would mean something else
  /// on the target.
  private boolean planGroup(String name) {
    PrivilegeGroupMeta group = source.groups().get(name);
    if (group == null) {
      return false;
    }
    if (history.has(Kind.PRIVILEGE_GROUP, name) && !target.groups().containsKey(name)) {
      if (clashingGroups.add(name)) {
        report.warn(Kind.PRIVILEGE_GROUP, name, REMOVED);
      }
      return false;
    }
    if (Privileges.isKnown(name)
        || !Privileges.membersOf(name, source).equals(Privileges.membersOf(name, merged))) {
      if (clashingGroups.add(name)) {
        report.warn(
            Kind.PRIVILEGE_GROUP,
            name,
            "not copied: it would have other privileges on the target, where it or a member is already defined; its roles get its privileges one by one");
      }
      return false;
    }
    if (groups.put(name, group) == null) {
      group.privileges().forEach(this::planGroup);
    }
    return true;
  }

  private boolean isSelected(UserMeta user) {
    return selection.isWholeServer()
        || selectedRoles.contains(RoleMeta.PUBLIC)
        || user.roles().stream().anyMatch(selectedRoles::contains);
  }

  private void planUser(UserMeta user) {
    String name = user.name();
    Set<String> wanted = new TreeSet<>(user.roles());
    if (!selection.isWholeServer() && wanted.remove(RoleMeta.ADMIN)) {
      report.warn(Kind.USER, name, "not added to admin, which is wider than " + selection.option());
    }
    UserMeta existing = target.users().get(name);
    boolean wasCopied = history.has(Kind.USER, name);
    if (existing == null && wasCopied) {
      report.warn(Kind.USER, name, REMOVED);
      return;
    }
    for (String role : user.roles()) {
      boolean isMember = existing != null && existing.roles().contains(role);
      boolean isRevoked = isRemovedRole(role) || (!isMember && history.has(Kind.USER, name, role));
      if (isRevoked && wanted.remove(role)) {
        report.warn(Kind.USER, name, "not added to " + role + ": that was revoked on the target");
      }
    }
    if (existing != null && foreignUsers.contains(name)) {
      // Without a hash on the source, this is also how a copy looks once it has got its password.
      if ((wasCopied || !user.hasPassword()) && isComplete(existing, user, wanted)) {
        report.warn(
            Kind.USER,
            name,
            "it has another password and the same roles on the target, and is left alone");
      } else if (wasCopied) {
        report.fail(
            Kind.USER,
            name,
            "it has another password and other roles on the target; adjust its roles there");
      } else {
        report.fail(
            Kind.USER,
            name,
            "not copied: the target has a user of that name with another password; to replace it, drop it there and run the command again");
      }
      return;
    }
    for (String role : user.roles()) {
      if (foreignRoles.contains(role) && wanted.remove(role)) {
        report.fail(Kind.USER, name, "not added to " + role + ", which is the target's own role");
      }
    }
    if (wanted.contains(RoleMeta.ADMIN) && !selection.uncopied().isEmpty()) {
      report.warn(
          Kind.USER, name, "as a member of admin, it also controls " + list(selection.uncopied()));
    }
    users.add(new UserMeta(name, origin.hashOf(user), user.description(), List.copyOf(wanted)));
  }

  private static boolean isComplete(UserMeta existing, UserMeta user, Set<String> wanted) {
    return existing.roles().containsAll(wanted) && user.roles().containsAll(existing.roles());
  }

  private void planRole(RoleMeta role) {
    if (foreignRoles.contains(role.name())) {
      report.fail(
          Kind.ROLE,
          role.name(),
          "not copied: the target has its own role of that name; to replace it, drop it there and run the command again");
    } else if (isRemovedRole(role.name())) {
      report.warn(Kind.ROLE, role.name(), REMOVED);
    } else {
      Set<String> extra = extraMembers.get(role.name());
      if (extra != null) {
        report.warn(Kind.ROLE, role.name(), "only on the target it has the members " + list(extra));
      }
      roles.add(origin.copyOf(role));
      compareGrants(role.name());
    }
  }

  /// Reports what a role may do only on the target. Somebody may have granted it on purpose, so the
  /// only grants to be revoked are the defaults of public, on a target without users of its own.
  private void compareGrants(String role) {
    Set<String> allowed = new TreeSet<>();
    for (GrantMeta grant : source.grantsOf(role)) {
      String collection = origin.authorizesAliases() ? aliasTarget(grant) : null;
      Grants.split(collection == null ? grant : Grants.withObject(grant, collection), source)
          .forEach(part -> allowed.add(part.key()));
    }
    for (GrantMeta grant : target.grantsOf(role)) {
      String name = Grants.describe(grant);
      boolean isDefault =
          role.equals(RoleMeta.PUBLIC)
              && grant.scope().database().equals(ANY)
              && grant.scope().object().equals(ANY)
              && Privileges.PUBLIC_DEFAULTS.contains(grant.privilege());
      // A group of the same name may allow more on the target.
      if ((source.grants().containsKey(grant.key())
              && !source.groups().containsKey(grant.privilege()))
          || Grants.isImplied(grant, allowed, merged)
          || selection.narrow(grant, merged).isEmpty()
          || (isDefault
              && grant.privilege().equals("ListAliases")
              && origin.predatesListAliases())) {
        continue;
      }
      if (!role.equals(RoleMeta.PUBLIC)) {
        report.fail(Kind.GRANT, name, "only the target has it; revoke it unless that is intended");
      } else if (isDefault && selection.isWholeServer() && foreignUsers.isEmpty()) {
        revoked.add(grant);
      } else {
        report.warn(
            Kind.GRANT, name, "only the target has it, and it applies to the copied users too");
      }
    }
  }

  /// Settings can redefine the built-in groups. Privileges that are in none of the source's are
  /// ignored, because it probably does not know them.
  private void compareBuiltInGroups() {
    Set<String> known =
        source.builtIn().stream()
            .flatMap(group -> group.privileges().stream())
            .collect(Collectors.toSet());
    for (PrivilegeGroupMeta group : source.builtIn()) {
      Set<String> before = Privileges.membersOf(group.name(), source);
      Set<String> after = new TreeSet<>(Privileges.membersOf(group.name(), target));
      after.retainAll(known);
      if (!after.equals(before)
          && grants.values().stream().anyMatch(grant -> grant.privilege().equals(group.name()))) {
        report.warn(
            Kind.PRIVILEGE_GROUP,
            group.name(),
            "on the target it adds [%s] and lacks [%s]; the settings common.security.rbac.* define it"
                .formatted(
                    list(after.stream().filter(each -> !before.contains(each)).toList()),
                    list(before.stream().filter(each -> !after.contains(each)).toList())));
      }
    }
  }

  private static String list(Collection<?> names) {
    String first =
        names.stream()
            .map(String::valueOf)
            .sorted()
            .limit(MAX_LISTED)
            .collect(Collectors.joining(", "));
    return names.size() > MAX_LISTED
        ? first + " and " + (names.size() - MAX_LISTED) + " more"
        : first;
  }
}
