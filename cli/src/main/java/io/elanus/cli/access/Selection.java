package io.elanus.cli.access;

import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The data that a migration covers, and what became of it.
///
/// @param database the only database, or null for the whole server
/// @param collections the only collections of that database, or none for all
/// @param uncopied the collections of the covered databases that have failed, or that the target
///   has besides the copies. For a whole server, this includes the target's own databases, each of
///   which is also listed with the name `*`.
/// @param aliases the collection of each alias of the copies
record Selection(
    @Nullable String database,
    List<String> collections,
    Set<Name> uncopied,
    Map<Name, String> aliases) {
  /// A collection or an alias.
  record Name(String database, String name) {
    @Override
    public String toString() {
      return database + "." + name;
    }
  }

  boolean isWholeServer() {
    return database == null;
  }

  /// Returns the part of a grant that lies within the selection. `rbac` defines its groups.
  List<GrantMeta> narrow(GrantMeta grant, RbacMeta rbac) {
    String only = database;
    if (only == null) {
      return List.of(grant);
    }
    List<String> objects = collections.isEmpty() ? List.of(GrantMeta.ANY) : collections;
    return objects.stream()
        .flatMap(object -> Grants.narrow(grant, only, object, rbac).stream())
        .toList();
  }

  /// Returns the option that restricts the migration, for messages.
  String option() {
    return collections.isEmpty() ? "--db" : "--collection";
  }
}
