package io.elanus.wire.message;

import io.elanus.wire.message.ResourceKey.Domain;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// The resource keys that a kind of broadcast takes, besides the shared cluster key that goes with
/// every one that has no other key of the cluster.
///
/// Immutable.
public enum LockPattern {
  /// Something of one collection.
  COLLECTION(ResourceKey.sharedDatabase(""), ResourceKey.exclusiveCollection("", "")),
  /// Names within one database, or several databases.
  DATABASE(ResourceKey.exclusiveDatabase("")),
  /// Another name for a collection: grants on it go along, so they must not change meanwhile.
  RENAME(ResourceKey.exclusiveDatabase(""), ResourceKey.exclusivePrivilege()),
  /// Users, and what they may do.
  ACCESS(ResourceKey.exclusivePrivilege()),
  /// All of the cluster.
  CLUSTER(ResourceKey.exclusiveCluster());

  @SuppressWarnings("ImmutableEnumChecker") // The list is.
  private final List<ResourceKey> pattern;

  LockPattern(ResourceKey... pattern) {
    this.pattern = List.of(pattern);
  }

  /// The keys for `collection` of `database`, by their real names; a shape that has no key for one
  /// of them ignores it.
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

  /// Whether `keys` are of this shape, whatever they name.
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

  /// As in the documented table: `SharedDBName + ExclusiveCollectionName`.
  @Override
  public String toString() {
    return String.join(" + ", pattern.stream().map(ResourceKey::kind).toList());
  }
}
