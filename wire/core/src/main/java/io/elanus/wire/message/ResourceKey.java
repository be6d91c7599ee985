package io.elanus.wire.message;

/// A read-write lock on a named resource, held by a broadcast (rule B-10). Keys sort by domain and
/// then by name.
///
/// @param domain the kind of resource
/// @param key the resource's name; empty for the cluster and privilege domains
/// @param shared true for a shared lock, false for an exclusive lock
public record ResourceKey(Domain domain, String key, boolean shared)
    implements Comparable<ResourceKey> {

  /// The kinds of lockable resources, with their sort order.
  public enum Domain {
    COLLECTION_NAME(2, "CollectionName"),
    DB_NAME(3, "DBName"),
    PRIVILEGE(4, "Privilege"),
    SNAPSHOT_NAME(5, "SnapshotName"),
    CLUSTER(127, "Cluster");

    private final int order;
    private final String text;

    Domain(int order, String text) {
      this.order = order;
      this.text = text;
    }

    public int order() {
      return order;
    }
  }

  public static ResourceKey sharedCluster() {
    return new ResourceKey(Domain.CLUSTER, "", /* shared= */ true);
  }

  public static ResourceKey exclusiveCluster() {
    return new ResourceKey(Domain.CLUSTER, "", /* shared= */ false);
  }

  public static ResourceKey sharedDatabase(String name) {
    return new ResourceKey(Domain.DB_NAME, name, /* shared= */ true);
  }

  public static ResourceKey exclusiveDatabase(String name) {
    return new ResourceKey(Domain.DB_NAME, name, /* shared= */ false);
  }

  public static ResourceKey exclusivePrivilege() {
    return new ResourceKey(Domain.PRIVILEGE, "", /* shared= */ false);
  }

  /// Returns the exclusive key of a collection, qualified by its database.
  public static ResourceKey exclusiveCollection(String database, String name) {
    return new ResourceKey(Domain.COLLECTION_NAME, database + "/" + name, /* shared= */ false);
  }

  /// Returns the lock mode and domain in Milvus's notation, for example `SharedDBName`.
  public String kind() {
    return (shared ? "Shared" : "Exclusive") + domain.text;
  }

  @Override
  public int compareTo(ResourceKey other) {
    int byDomain = Integer.compare(domain.order(), other.domain.order());
    if (byDomain != 0) {
      return byDomain;
    }
    int byKey = key.compareTo(other.key);
    return byKey != 0 ? byKey : Boolean.compare(shared, other.shared);
  }
}
