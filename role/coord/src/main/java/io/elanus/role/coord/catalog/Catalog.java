package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.IndexId;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.Shares;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The in-memory copy of the catalog; [CatalogKeys] describes its stored form. Ack callbacks update
/// it after their transaction is durable.
///
/// Thread-safe: readers use concurrent maps of immutable values; writes are confined to the
/// broadcaster's event loop. A rename adds the new name before removing the old one, so the
/// collection is always reachable.
public final class Catalog implements CatalogView {
  /// A name within a database.
  private record Name(DatabaseId database, String name) implements Comparable<Name> {
    @Override
    public int compareTo(Name other) {
      int byDatabase = database.compareTo(other.database);
      return byDatabase != 0 ? byDatabase : name.compareTo(other.name);
    }
  }

  /// The stored form of [#startPositions(CollectionId)].
  record StartPositions(CollectionId collectionId, List<ChannelCheckpoint> channels) {
    StartPositions {
      channels = List.copyOf(channels);
    }
  }

  /// The time tick at which this cluster last dropped a partition of a collection.
  record PartitionDrop(CollectionId collectionId, HybridTs tick) {}

  /// Marks a collection as dropped but retained, since `sinceMs` in epoch milliseconds.
  public record Retention(CollectionId collectionId, long sinceMs) {}

  /// A retained collection is in [#collections], but has no name and counts toward no limit.
  private final ConcurrentSkipListMap<CollectionId, Retention> retained =
      new ConcurrentSkipListMap<>();

  private final ConcurrentSkipListMap<String, DatabaseMeta> databases =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, CollectionMeta> collections =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<Name, CollectionId> names = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<Name, AliasMeta> aliases = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, List<String>> aliasesOf =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, List<IndexMeta>> indexes =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, List<SnapshotMeta>> snapshots =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<String, FileResourceMeta> fileResources =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, LoadMeta> loads = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, StartPositions> startPositions =
      new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<CollectionId, HybridTs> partitionDrops =
      new ConcurrentSkipListMap<>();
  // Counting the entries of a submap takes linear time, so limit checks use these counters.
  private final ConcurrentSkipListMap<DatabaseId, Integer> collectionCounts =
      new ConcurrentSkipListMap<>();
  private final Map<CollectionId, NavigableMap<String, PrincipalTags>> principals =
      new ConcurrentSkipListMap<>();
  private final RbacCatalog rbac = new RbacCatalog();
  private volatile ReplicationState replication = ReplicationState.NONE;

  /// Copy-on-write, so that a transfer between two groups is atomic for readers.
  private volatile SortedMap<String, ResourceGroupMeta> resourceGroups =
      new TreeMap<>(Map.of(ResourceGroupMeta.DEFAULT.name(), ResourceGroupMeta.DEFAULT));

  private volatile int collectionCount;
  private volatile long shardPartitionCount;
  private final Shares shardPartitionCounts = new Shares();

  /// Loads the catalog, creating the default database and the RBAC defaults if they are missing.
  ///
  /// @param now becomes the creation time of a new default database
  public CompletableFuture<Void> load(FencedStore store, RbacDefaults defaults, HybridTs now) {
    return store
        .prefix(CatalogKeys.ROOT)
        .thenAccept(stored ->
            stored.entries().stream()
                // A retained collection must not take the name of its successor.
                .sorted(
                    Comparator.comparing(entry -> !entry.key().startsWith(CatalogKeys.RETAINED)))
                .forEach(entry -> loadEntry(entry.key(), entry.value())))
        .thenCompose(_ -> createMissingDefaults(store, defaults, now))
        .thenRun(() -> rbac.apply(defaults.builtInRolesChange()));
  }

  private CompletableFuture<Void> createMissingDefaults(
      FencedStore store, RbacDefaults defaults, HybridTs now) {
    Message.AlterAccess missing = rbac.finishLoading(defaults);
    boolean isNew = !databases.containsKey(DatabaseMeta.DEFAULT_NAME);
    if (!isNew && missing.equals(Message.AlterAccess.NONE)) {
      return CompletableFuture.completedFuture(null);
    }
    DatabaseMeta defaultDatabase =
        new DatabaseMeta(DatabaseMeta.DEFAULT_ID, DatabaseMeta.DEFAULT_NAME, Map.of(), now);
    Txn.Builder txn = Txn.builder();
    if (isNew) {
      txn.put(CatalogKeys.database(defaultDatabase.id()), WireJson.write(defaultDatabase));
    }
    rbac.write(missing, txn);
    return store
        .commit(txn)
        .thenRun(() -> {
          if (isNew) {
            putDatabase(defaultDatabase);
          }
          rbac.apply(missing);
        });
  }

  private void loadEntry(String key, byte[] value) {
    if (key.startsWith(CatalogKeys.DATABASES)) {
      putDatabase(WireJson.read(value, DatabaseMeta.class));
    } else if (key.startsWith(CatalogKeys.COLLECTIONS)) {
      putCollection(WireJson.read(value, CollectionMeta.class));
    } else if (key.startsWith(CatalogKeys.RETAINED)) {
      retain(WireJson.read(value, Retention.class));
    } else if (key.startsWith(CatalogKeys.START_POSITIONS)) {
      putStartPositions(WireJson.read(value, StartPositions.class));
    } else if (key.startsWith(CatalogKeys.PARTITION_DROPS)) {
      putPartitionDrop(WireJson.read(value, PartitionDrop.class));
    } else if (key.startsWith(CatalogKeys.ALIASES)) {
      putAlias(WireJson.read(value, AliasMeta.class));
    } else if (key.startsWith(CatalogKeys.INDEXES)) {
      putIndex(WireJson.read(value, IndexMeta.class));
    } else if (key.startsWith(CatalogKeys.SNAPSHOTS)) {
      putSnapshot(WireJson.read(value, SnapshotMeta.class));
    } else if (key.startsWith(CatalogKeys.PRINCIPALS)) {
      putPrincipal(WireJson.read(value, PrincipalTags.class));
    } else if (key.startsWith(CatalogKeys.LOADS)) {
      putLoad(WireJson.read(value, LoadMeta.class));
    } else if (key.equals(CatalogKeys.REPLICATION_STATE)) {
      putReplication(WireJson.read(value, ReplicationState.class));
    } else if (key.startsWith(CatalogKeys.RESOURCE_GROUPS)) {
      putResourceGroups(List.of(WireJson.read(value, ResourceGroupMeta.class)));
    } else if (key.startsWith(CatalogKeys.FILE_RESOURCES)) {
      putFileResource(WireJson.read(value, FileResourceMeta.class));
    } else {
      rbac.loadEntry(key, value);
    }
  }

  // Reads.

  /// Returns the database, or null if it does not exist.
  @Override
  public @Nullable DatabaseMeta database(String name) {
    return databases.get(name);
  }

  /// Returns the database, or throws DATABASE_NOT_FOUND.
  public DatabaseMeta requireDatabase(String name) {
    DatabaseMeta database = databases.get(name);
    if (database == null) {
      throw CatalogErrors.databaseNotFound(name);
    }
    return database;
  }

  /// Returns all databases in name order.
  public List<DatabaseMeta> databases() {
    return List.copyOf(databases.values());
  }

  @Override
  public @Nullable CollectionMeta collection(CollectionId id) {
    return retained.containsKey(id) ? null : collections.get(id);
  }

  @Override
  public @Nullable CollectionMeta storedCollection(CollectionId id) {
    return collections.get(id);
  }

  /// Returns the collection if it is dropped but retained, and otherwise null.
  public @Nullable CollectionMeta retainedCollection(CollectionId id) {
    return retained.containsKey(id) ? collections.get(id) : null;
  }

  /// Returns the retained collections in the order in which they were dropped.
  public List<Retention> retentions() {
    return retained.values().stream().sorted(Comparator.comparingLong(Retention::sinceMs)).toList();
  }

  /// Returns the collection with this name, or null. Does not resolve aliases.
  public @Nullable CollectionMeta collectionByName(DatabaseMeta database, String name) {
    CollectionId id = names.get(new Name(database.id(), name));
    return id == null ? null : collections.get(id);
  }

  /// Returns the collection with this name or alias, or null.
  public @Nullable CollectionMeta resolve(DatabaseMeta database, String nameOrAlias) {
    CollectionMeta direct = collectionByName(database, nameOrAlias);
    if (direct != null) {
      return direct;
    }
    AliasMeta alias = aliases.get(new Name(database.id(), nameOrAlias));
    return alias == null ? null : collections.get(alias.collectionId());
  }

  /// Resolves a name or alias, or throws DATABASE_NOT_FOUND or COLLECTION_NOT_FOUND.
  public CollectionMeta requireCollection(String databaseName, String nameOrAlias) {
    CollectionMeta meta = resolve(requireDatabase(databaseName), nameOrAlias);
    if (meta == null) {
      throw CatalogErrors.collectionNotFound(databaseName, nameOrAlias);
    }
    return meta;
  }

  /// Returns the name of the collection that `nameOrAlias` refers to, or the argument if there is
  /// none.
  public String resolveName(String databaseName, String nameOrAlias) {
    DatabaseMeta database = databases.get(databaseName);
    CollectionMeta meta = database == null ? null : resolve(database, nameOrAlias);
    return meta == null ? nameOrAlias : meta.name();
  }

  @Override
  public List<CollectionMeta> collections() {
    return collections.values().stream().filter(each -> !retained.containsKey(each.id())).toList();
  }

  @Override
  public List<CollectionMeta> storedCollections() {
    return List.copyOf(collections.values());
  }

  /// Returns the database's collections in name order.
  public List<CollectionMeta> collectionsOf(DatabaseMeta database) {
    List<CollectionMeta> found = new ArrayList<>();
    for (CollectionId id : inDatabase(names, database).values()) {
      CollectionMeta meta = collections.get(id);
      if (meta != null) {
        found.add(meta);
      }
    }
    return found;
  }

  /// Returns a view of one database's entries. The empty name sorts before all others.
  private static <V> Map<Name, V> inDatabase(
      ConcurrentSkipListMap<Name, V> map, DatabaseMeta database) {
    Name from = new Name(database.id(), "");
    Name to = new Name(new DatabaseId(database.id().value() + 1), "");
    return map.subMap(from, true, to, false);
  }

  public int collectionCountOf(DatabaseMeta database) {
    return collectionCounts.getOrDefault(database.id(), 0);
  }

  /// Returns whether the database has no collections.
  public boolean isEmpty(DatabaseMeta database) {
    return inDatabase(names, database).isEmpty();
  }

  public int collectionCount() {
    return collectionCount;
  }

  /// Returns shards times partitions, summed over all collections.
  public long shardPartitionCount() {
    return shardPartitionCount;
  }

  /// Returns the part of [#shardPartitionCount] that belongs to a database.
  public long shardPartitionsIn(DatabaseId database) {
    return shardPartitionCounts.of(database);
  }

  /// Returns the alias, or null if it does not exist.
  public @Nullable AliasMeta alias(DatabaseMeta database, String alias) {
    return aliasOf(database.id(), alias);
  }

  @Nullable AliasMeta aliasOf(DatabaseId database, String alias) {
    return aliases.get(new Name(database, alias));
  }

  /// Returns the database's aliases in name order.
  public List<AliasMeta> aliases(DatabaseMeta database) {
    return List.copyOf(inDatabase(aliases, database).values());
  }

  /// Returns the collection's aliases in name order.
  public List<String> aliasesOf(CollectionId id) {
    return aliasesOf.getOrDefault(id, List.of());
  }

  @Override
  public List<IndexMeta> indexes(CollectionId id) {
    return indexes.getOrDefault(id, List.of());
  }

  @Override
  public List<SnapshotMeta> snapshots(CollectionId id) {
    return snapshots.getOrDefault(id, List.of());
  }

  /// Returns a view of the principals that have tags in the collection, in name order.
  public Collection<PrincipalTags> principals(CollectionId id) {
    return Collections.unmodifiableCollection(
        principals.getOrDefault(id, Collections.emptyNavigableMap()).values());
  }

  /// Returns the tags of a principal, which are empty if it has none.
  public PrincipalTags principal(CollectionId id, String name) {
    return principals
        .getOrDefault(id, Collections.emptyNavigableMap())
        .getOrDefault(name, new PrincipalTags(id, name, Map.of()));
  }

  /// Returns the collection's snapshot with this name, or null.
  public @Nullable SnapshotMeta snapshot(CollectionId collection, String name) {
    for (SnapshotMeta snapshot : snapshots(collection)) {
      if (snapshot.name().equals(name)) {
        return snapshot;
      }
    }
    return null;
  }

  /// Returns the snapshot that has the pin, or null.
  public @Nullable SnapshotMeta pinnedSnapshot(long pinId) {
    for (List<SnapshotMeta> ofCollection : snapshots.values()) {
      for (SnapshotMeta snapshot : ofCollection) {
        if (snapshot.pins().stream().anyMatch(pin -> pin.id() == pinId)) {
          return snapshot;
        }
      }
    }
    return null;
  }

  @Override
  public List<FileResourceMeta> fileResources() {
    return List.copyOf(fileResources.values());
  }

  /// Returns the file resource, or null if it does not exist.
  public @Nullable FileResourceMeta fileResource(String name) {
    return fileResources.get(name);
  }

  @Override
  public @Nullable LoadMeta load(CollectionId id) {
    return loads.get(id);
  }

  @Nullable HybridTs lastPartitionDrop(CollectionId id) {
    return partitionDrops.get(id);
  }

  @Override
  public List<LoadMeta> loads() {
    return List.copyOf(loads.values());
  }

  @Override
  public List<ChannelCheckpoint> startPositions(CollectionId id) {
    StartPositions found = startPositions.get(id);
    return found == null ? List.of() : found.channels();
  }

  public RbacCatalog rbac() {
    return rbac;
  }

  /// Returns the replication topology, including connection tokens.
  public ReplicateConfig replication() {
    return replication.config();
  }

  @Override
  public ReplicationState replicationState() {
    return replication;
  }

  /// Returns the resource group, or null if it does not exist.
  public @Nullable ResourceGroupMeta resourceGroup(String name) {
    return resourceGroups.get(name);
  }

  /// Returns all resource groups in name order, including the default group.
  public List<ResourceGroupMeta> resourceGroups() {
    return List.copyOf(resourceGroups.values());
  }

  // Writes, confined to the broadcaster's event loop.

  void putResourceGroups(List<ResourceGroupMeta> changed) {
    SortedMap<String, ResourceGroupMeta> next = new TreeMap<>(resourceGroups);
    changed.forEach(group -> next.put(group.name(), group));
    resourceGroups = next;
  }

  void removeResourceGroup(String name) {
    SortedMap<String, ResourceGroupMeta> next = new TreeMap<>(resourceGroups);
    next.remove(name);
    resourceGroups = next;
  }

  void putReplication(ReplicationState state) {
    replication = state;
  }

  void putDatabase(DatabaseMeta meta) {
    databases.put(meta.name(), meta);
  }

  void removeDatabase(String name) {
    databases.remove(name);
  }

  /// Adds a collection to the totals if `sign` is 1, and subtracts it if it is -1.
  @SuppressWarnings("NonAtomicVolatileUpdate") // There is a single writer.
  private void count(CollectionMeta meta, int sign) {
    long shardPartitions = (long) sign * meta.shards() * meta.partitions().size();
    collectionCount += sign;
    shardPartitionCount += shardPartitions;
    shardPartitionCounts.add(meta.owner().databaseId(), shardPartitions);
    collectionCounts.merge(meta.owner().databaseId(), sign, Integer::sum);
  }

  void putCollection(CollectionMeta meta) {
    CollectionMeta before = collections.put(meta.id(), meta);
    if (retained.containsKey(meta.id())) {
      return;
    }
    if (before != null) {
      count(before, /* sign= */ -1);
    }
    count(meta, /* sign= */ 1);
    Name name = nameOf(meta);
    names.put(name, meta.id());
    if (before != null && !nameOf(before).equals(name)) {
      names.remove(nameOf(before), meta.id());
    }
  }

  private static Name nameOf(CollectionMeta meta) {
    return new Name(meta.owner().databaseId(), meta.name());
  }

  void retain(Retention retention) {
    CollectionId id = retention.collectionId();
    CollectionMeta before = collections.get(id);
    if (retained.putIfAbsent(id, retention) == null && before != null) {
      count(before, /* sign= */ -1);
      names.remove(nameOf(before), id);
    }
    loads.remove(id);
  }

  void undrop(CollectionMeta meta) {
    collections.put(meta.id(), meta);
    retained.remove(meta.id());
    count(meta, /* sign= */ 1);
    names.put(nameOf(meta), meta.id());
  }

  void removeCollection(CollectionId id) {
    CollectionMeta before = collections.remove(id);
    if (retained.remove(id) == null && before != null) {
      count(before, /* sign= */ -1);
      names.remove(nameOf(before), id);
    }
    indexes.remove(id);
    snapshots.remove(id);
    principals.remove(id);
    loads.remove(id);
    startPositions.remove(id);
    partitionDrops.remove(id);
  }

  /// Stores the tags of a principal, or removes it if it has none.
  void putPrincipal(PrincipalTags tags) {
    principals
        .computeIfAbsent(tags.collectionId(), _ -> new ConcurrentSkipListMap<>())
        .compute(tags.principal(), (_, _) -> tags.tags().isEmpty() ? null : tags);
  }

  void putPartitionDrop(PartitionDrop drop) {
    partitionDrops.put(drop.collectionId(), drop.tick());
  }

  void putStartPositions(StartPositions meta) {
    startPositions.put(meta.collectionId(), meta);
  }

  /// Returns the alias's previous value, or null if it is new.
  @Nullable AliasMeta putAlias(AliasMeta meta) {
    AliasMeta before = aliases.put(new Name(meta.databaseId(), meta.alias()), meta);
    if (before != null) {
      unlinkAlias(before);
    }
    update(
        aliasesOf,
        meta.collectionId(),
        list -> {
          list.add(meta.alias());
          list.sort(null);
        });
    return before;
  }

  void removeAlias(DatabaseId database, String alias) {
    AliasMeta before = aliases.remove(new Name(database, alias));
    if (before != null) {
      unlinkAlias(before);
    }
  }

  private void unlinkAlias(AliasMeta meta) {
    update(aliasesOf, meta.collectionId(), list -> list.remove(meta.alias()));
  }

  void putIndex(IndexMeta meta) {
    update(
        indexes,
        meta.collectionId(),
        list -> {
          list.removeIf(index -> index.id().equals(meta.id()) || index.name().equals(meta.name()));
          list.add(meta);
          list.sort(Comparator.comparing(IndexMeta::id));
        });
  }

  void removeIndex(CollectionId collection, IndexId id) {
    update(indexes, collection, list -> list.removeIf(index -> index.id().equals(id)));
  }

  void putSnapshot(SnapshotMeta meta) {
    update(
        snapshots,
        meta.collection().id(),
        list -> {
          list.removeIf(snapshot -> snapshot.id() == meta.id());
          list.add(meta);
          list.sort(Comparator.comparingLong(SnapshotMeta::id));
        });
  }

  void removeSnapshot(CollectionId collection, long id) {
    update(snapshots, collection, list -> list.removeIf(snapshot -> snapshot.id() == id));
  }

  /// Replaces the immutable list of a collection by a changed copy, or removes it if that is empty.
  private static <T> void update(
      Map<CollectionId, List<T>> lists, CollectionId id, Consumer<List<T>> change) {
    List<T> copy = new ArrayList<>(lists.getOrDefault(id, List.of()));
    change.accept(copy);
    lists.compute(id, (_, _) -> copy.isEmpty() ? null : List.copyOf(copy));
  }

  void putFileResource(FileResourceMeta meta) {
    fileResources.put(meta.name(), meta);
  }

  void removeFileResource(String name) {
    fileResources.remove(name);
  }

  void putLoad(LoadMeta meta) {
    loads.put(meta.collectionId(), meta);
  }

  void removeLoad(CollectionId id) {
    loads.remove(id);
  }
}
