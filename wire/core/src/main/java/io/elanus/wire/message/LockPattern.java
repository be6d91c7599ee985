package io.elanus.wire.message;

import io.elanus.wire.message.ResourceKey.Domain;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// The combination of [ResourceKey]s that a kind of broadcast locks. Every broadcast also holds the
/// shared cluster key, unless it holds the exclusive one.
///
/// The empty names in the constants are placeholders that [#of] fills in.
public enum LockPattern {
  /// Changes to one collection.
  COLLECTION(ResourceKey.sharedDatabase(""), ResourceKey.exclusiveCollection("", "")),
  /// Changes to databases or to the names within a database.
  DATABASE(ResourceKey.exclusiveDatabase("")),
  /// A collection rename. Grants follow the collection, so they are locked too.
  RENAME(ResourceKey.exclusiveDatabase(""), ResourceKey.exclusivePrivilege()),
  /// Changes to users, roles and privileges.
  ACCESS(ResourceKey.exclusivePrivilege()),
  /// Cluster-wide changes.
  CLUSTER(ResourceKey.exclusiveCluster());

  @SuppressWarnings("ImmutableEnumChecker") // The list is unmodifiable.
  private final List<ResourceKey> pattern;

  LockPattern(ResourceKey... pattern) {
    this.pattern = List.of(pattern);
  }

  /// Returns the keys to lock. A name that this pattern does not use is ignored.
  ///
  /// @param collection the collection's real name, not an alias
  public List<ResourceKey> of(String database, String collection) {
    return pattern.stream()
        .map(key ->
            switch (key.domain()) {
              case DB_NAME -> new ResourceKey(Domain.DB_NAME, database, key.shared());
              case COLLECTION_NAME ->
                  new ResourceKey(
                      Domain.COLLECTION_NAME, database + "/" + collection, key.shared());
              case PRIVILEGE, SNAPSHOT_NAME, CLUSTER -> key;
            })
        .toList();
  }

  /// Returns whether `keys` have this pattern's domains and lock modes, regardless of their names.
  public boolean matches(Collection<ResourceKey> keys) {
    return kinds(keys).equals(kinds(pattern));
  }

  private static Set<String> kinds(Collection<ResourceKey> keys) {
    Set<String> kinds = new TreeSet<>();
    for (ResourceKey key : keys) {
      if (!key.equals(ResourceKey.sharedCluster())) {
        kinds.add(key.kind());
      }
    }
    return kinds;
  }

  /// Returns Milvus's notation, for example `SharedDBName + ExclusiveCollectionName`.
  @Override
  public String toString() {
    return String.join(" + ", pattern.stream().map(ResourceKey::kind).toList());
  }
}
