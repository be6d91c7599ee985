package io.elanus.wire.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CastPath;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.RowPolicy;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// DDL and catalog lookups, served by the active coordinator. The counterpart of Milvus's RootCoord
/// API.
///
/// Thread-safe.
public interface CatalogService {
  /// Executes a DDL request.
  ///
  /// @return completes once the change is applied and every proxy's cache is invalidated. Fails
  ///   with the request's validation error, or with the reason `NAME_REASSIGNED`, without effect,
  ///   if a name no longer resolves to the id that was authorized.
  CompletableFuture<DdlResponse> ddl(CallContext context, DdlRequest request);

  /// Looks up a collection by name, alias or id. Fails with `DATABASE_NOT_FOUND` or
  /// `COLLECTION_NOT_FOUND` if the database or the collection does not exist.
  CompletableFuture<CollectionView> collection(CallContext context, FindCollection request);

  /// Lists the collections of a database. Fails with `DATABASE_NOT_FOUND` if it does not exist.
  CompletableFuture<CollectionList> collections(CallContext context, ListCollections request);

  /// Lists the ids of the collections of all databases.
  CompletableFuture<CollectionIds> collectionIds(CallContext context, ListCollectionIds request);

  /// Lists all databases.
  CompletableFuture<DatabaseList> databases(CallContext context, ListDatabases request);

  /// Looks up an alias. Fails with `ALIAS_NOT_FOUND` if it does not exist.
  CompletableFuture<AliasView> alias(CallContext context, FindAlias request);

  /// Lists the aliases of a database or of one collection.
  CompletableFuture<AliasList> aliases(CallContext context, ListAliases request);

  /// Returns all RBAC metadata, including password hashes.
  CompletableFuture<RbacMeta> access(CallContext context, FindAccess request);

  /// Returns a client's read of [#access], which includes the password hashes.
  static MetadataRead<RbacMeta> describeRbac() {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.catalog().access(context, new FindAccess()));
  }

  /// Returns a client's read of the row policies of a collection.
  static MetadataRead<List<RowPolicy>> listRowPolicies(String database, String collection) {
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) ->
            services
                .catalog()
                .collection(context, FindCollection.byId(id))
                .thenApply(view -> view.meta().policies()));
  }

  /// Returns the tags of a principal, which are empty if it has none.
  CompletableFuture<PrincipalTags> principalTags(CallContext context, FindPrincipalTags request);

  /// Returns a client's read of [#principalTags].
  static MetadataRead<PrincipalTags> describePrincipal(
      String database, String collection, String principal) {
    PrincipalClaim.checkName(principal);
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) ->
            services.catalog().principalTags(context, new FindPrincipalTags(id, principal)));
  }

  /// Lists the principals that have tags in a collection.
  CompletableFuture<PrincipalList> principals(CallContext context, ListPrincipals request);

  /// Returns a client's read of [#principals].
  static MetadataRead<PrincipalList> listPrincipals(String database, String collection) {
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) -> services.catalog().principals(context, new ListPrincipals(id)));
  }

  /// Returns the replication topology without credentials.
  CompletableFuture<ReplicateConfig> replication(CallContext context, FindReplication request);

  /// Returns a client's read of [#replication].
  static MetadataRead<ReplicateConfig> describeReplication() {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.catalog().replication(context, new FindReplication()));
  }

  /// Returns one or all resource groups. Fails with `RESOURCE_GROUP_NOT_FOUND` if the named group
  /// does not exist.
  CompletableFuture<ResourceGroupList> resourceGroups(
      CallContext context, FindResourceGroups request);

  /// Returns a client's read of [#resourceGroups]. An empty `name` selects all groups.
  static MetadataRead<ResourceGroupList> listResourceGroups(String name) {
    return new MetadataRead.OfCluster<>((services, context) ->
        services.catalog().resourceGroups(context, new FindResourceGroups(name)));
  }

  /// Lists the analyzer file resources.
  CompletableFuture<FileResourceList> fileResources(CallContext context, ListFileResources request);

  /// Returns a client's read of [#fileResources].
  static MetadataRead<FileResourceList> listFileResources() {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.catalog().fileResources(context, new ListFileResources()));
  }

  /// Reads a chunk of a file resource, for callers without access to the object store. Fails with
  /// `IO_KEY_NOT_FOUND` if there is no such file.
  CompletableFuture<FilePart> readFile(CallContext context, ReadFile request);

  /// Returns the status of import jobs. Fails with `IMPORT_SYSTEM_FAILED` if the requested job is
  /// unknown or has expired.
  CompletableFuture<ImportList> imports(CallContext context, FindImports request);

  /// Returns one or all snapshots of a collection. Fails with `SNAPSHOT_NOT_FOUND` if the named
  /// snapshot does not exist.
  CompletableFuture<SnapshotList> snapshots(CallContext context, FindSnapshots request);

  /// Returns a client's read of [#snapshots]. An empty `name` selects all snapshots.
  static MetadataRead<SnapshotList> listSnapshots(String database, String collection, String name) {
    return new MetadataRead.OfCollection<>(
        database,
        collection,
        (services, context, id) ->
            services.catalog().snapshots(context, new FindSnapshots(id, name)));
  }

  /// Copies a snapshot and all its files to a directory of the object store. A retry resumes an
  /// interrupted export.
  ///
  /// @return completes once all files are copied
  CompletableFuture<SnapshotExported> exportSnapshot(CallContext context, ExportSnapshot request);

  /// Reads the definition of the collection in an exported snapshot. Fails with
  /// `SNAPSHOT_NOT_FOUND` if there is no such export.
  CompletableFuture<ExportedCollection> exportedCollection(
      CallContext context, SnapshotExported export);

  /// Returns the status of snapshot restore jobs, which run as import jobs and are selected like
  /// them. Fails with `IMPORT_SYSTEM_FAILED` if the requested job is unknown or has expired.
  CompletableFuture<RestoreList> restores(CallContext context, FindImports request);

  /// Lists the dropped collections that can still be restored.
  CompletableFuture<DroppedList> dropped(CallContext context, ListDropped request);

  /// Returns a client's read of [#dropped].
  static MetadataRead<DroppedList> listDropped() {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.catalog().dropped(context, new ListDropped()));
  }

  /// Returns the cluster version. A request to raise it fails with `PARAMETER_INVALID` if there is
  /// an obstacle.
  CompletableFuture<VersionStatus> version(CallContext context, FindVersion request);

  /// Returns a client's call of [#version].
  static MetadataRead<VersionStatus> clusterVersion(boolean raise) {
    return new MetadataRead.OfCluster<>(
        (services, context) -> services.catalog().version(context, new FindVersion(raise)));
  }

  /// Requests the retained collections of all databases.
  record ListDropped() {}

  /// The retained `collections`, in the order in which they were dropped.
  record DroppedList(List<DroppedView> collections) {}

  /// The collection `id`, which was `database.name`. `droppedMs` and `expiresMs` are in epoch
  /// milliseconds.
  record DroppedView(
      CollectionId id, String database, String name, long droppedMs, long expiresMs) {}

  /// Requests the cluster version, after raising it to the latest one if `raise` is set.
  record FindVersion(boolean raise) {}

  /// The cluster `version`, and the `obstacles` that keep it from being raised to `latest`.
  record VersionStatus(int version, int latest, List<String> obstacles) {}

  /// The result of a DDL request.
  ///
  /// @param effectiveTs the highest time tick of the broadcast, or a fresh timestamp if nothing
  ///   changed
  /// @param jobId the id of the new import job, restore job or snapshot pin, otherwise 0
  /// @param copies the WAL position of each copy of the broadcast
  /// @param passwordHash the hash of the user that the broadcast stored, if it stored exactly one,
  ///   otherwise null. It is never sent to clients.
  record DdlResponse(
      HybridTs effectiveTs, long jobId, List<Copy> copies, @Nullable String passwordHash) {
    public DdlResponse {
      copies = List.copyOf(copies);
    }

    /// Creates the result of a request that needed no broadcast.
    public DdlResponse(HybridTs effectiveTs) {
      this(effectiveTs, 0, List.of(), null);
    }

    /// The log `position` and time `tick` at which a broadcast was appended to `vchannel`.
    public record Copy(VChannel vchannel, MessageId position, HybridTs tick) {}
  }

  /// Selects a collection by either name or id.
  ///
  /// @param database ignored in a lookup by id
  /// @param name a collection name or alias; null in a lookup by id
  /// @param id null in a lookup by name
  record FindCollection(String database, @Nullable String name, @Nullable CollectionId id) {
    public static FindCollection byName(String database, String name) {
      return new FindCollection(database, name, null);
    }

    public static FindCollection byId(CollectionId id) {
      return new FindCollection("", null, id);
    }
  }

  /// The definitions in an exported snapshot.
  record ExportedCollection(CollectionMeta meta, List<IndexMeta> indexes) {}

  /// A collection as a proxy needs to know it.
  ///
  /// @param meta its catalog record
  /// @param aliases the aliases that resolve to it
  /// @param databaseQuotas the force-deny, disk quota and recall properties of its database
  /// @param writeDenial why the coordinator has no room for more of its segments, or null. Caches
  ///   are invalidated when it appears, but not when it ends.
  /// @param fence why the whole cluster rejects writes, or null; cached like `writeDenial`
  /// @param awaitsRestore whether writes must wait for a restore, because they would neither see
  ///   nor replace its rows, or because its failure drops the collection; its end invalidates no
  ///   cache
  /// @param castPaths the paths whose indexes have a cast function
  record CollectionView(
      CollectionMeta meta,
      List<String> aliases,
      Map<String, String> databaseQuotas,
      @Nullable String writeDenial,
      @Nullable String fence,
      boolean awaitsRestore,
      List<CastPath> castPaths) {
    public CollectionView {
      aliases = List.copyOf(aliases);
      castPaths = List.copyOf(castPaths);
    }

    /// Returns this view, or fails like a collection that is still loading if it awaits a restore.
    public CollectionView requireRestored() {
      if (awaitsRestore) {
        throw DbException.withMessageSuffix(
            ErrorCode.COLLECTION_NOT_FULLY_LOADED, "it is being restored; write after the restore");
      }
      return this;
    }
  }

  /// Requests the collections of the named `database`.
  record ListCollections(String database) {}

  /// The `collections` of a database, ordered by name.
  record CollectionList(List<CollectionView> collections) {}

  /// Requests the ids of at most `limit` collections.
  record ListCollectionIds(int limit) {}

  /// The requested `ids`.
  record CollectionIds(List<CollectionId> ids) {}

  /// Requests all databases.
  record ListDatabases() {}

  /// All `databases`, including the default one.
  record DatabaseList(List<DatabaseMeta> databases) {}

  /// Requests the RBAC metadata.
  record FindAccess() {}

  /// Requests the tags of `principal` in the collection `collectionId`.
  record FindPrincipalTags(CollectionId collectionId, String principal) {}

  /// Requests the principals of the collection `collectionId`.
  record ListPrincipals(CollectionId collectionId) {}

  /// The `names` of principals, in ascending order.
  record PrincipalList(List<String> names) {}

  /// Requests the replication topology.
  record FindReplication() {}

  /// Requests the resource group `name`, or all groups if it is empty.
  record FindResourceGroups(String name) {}

  /// The requested resource `groups`, ordered by name.
  record ResourceGroupList(List<ResourceGroupView> groups) {
    public ResourceGroupList {
      groups = List.copyOf(groups);
    }
  }

  /// The state of a resource group. The maps are keyed by collection name.
  ///
  /// @param meta the group's configuration
  /// @param nodes its current members
  /// @param replicas the number of replicas loaded in this group
  /// @param outgoing the number of other groups' nodes that serve this group's replicas
  /// @param incoming the number of this group's nodes that serve other groups' replicas
  record ResourceGroupView(
      ResourceGroupMeta meta,
      List<NodeId> nodes,
      Map<String, Integer> replicas,
      Map<String, Integer> outgoing,
      Map<String, Integer> incoming) {
    public ResourceGroupView {
      nodes = List.copyOf(nodes);
      replicas = Collections.unmodifiableMap(new TreeMap<>(replicas));
      outgoing = Collections.unmodifiableMap(new TreeMap<>(outgoing));
      incoming = Collections.unmodifiableMap(new TreeMap<>(incoming));
    }
  }

  /// Requests all file resources.
  record ListFileResources() {}

  /// All file `resources`, ordered by name.
  record FileResourceList(List<FileResourceMeta> resources) {
    public FileResourceList {
      resources = List.copyOf(resources);
    }
  }

  /// Requests a chunk of a file resource. The coordinator chooses its length.
  ///
  /// @param contentPath the value of [FileResourceMeta#contentPath()]
  /// @param offset the position of the first byte
  record ReadFile(String contentPath, long offset) {}

  /// A chunk of a file resource.
  ///
  /// @param bytes the content, which must not be modified
  /// @param last whether the chunk reaches the end of the file
  record FilePart(byte[] bytes, boolean last) {}

  /// Requests the `alias` of the named `database`.
  record FindAlias(String database, String alias) {}

  /// An `alias` and the current `collectionName` of its target.
  record AliasView(AliasMeta alias, String collectionName) {}

  /// Requests the aliases of `collection` in `database`, or of all its collections if that is null.
  record ListAliases(String database, @Nullable String collection) {}

  /// The requested `aliases`.
  record AliasList(List<AliasView> aliases) {}

  /// Selects import or restore jobs.
  ///
  /// @param jobId one job, or 0 for all jobs that match the other components
  /// @param collectionId the target collection, or null for any
  /// @param database the target collection's database, or empty for any
  record FindImports(long jobId, @Nullable CollectionId collectionId, String database) {
    public FindImports(long jobId, @Nullable CollectionId collectionId) {
      this(jobId, collectionId, "");
    }
  }

  /// Requests the snapshot `name` of the collection `collectionId`, or all its snapshots if the
  /// name is empty.
  record FindSnapshots(CollectionId collectionId, String name) {}

  /// The requested `snapshots`, ordered by name.
  record SnapshotList(List<SnapshotView> snapshots) {
    public SnapshotList {
      snapshots = List.copyOf(snapshots);
    }
  }

  /// The client-visible description of a snapshot.
  ///
  /// @param name unique within the collection
  /// @param description free text supplied by the user
  /// @param collection the collection's current name
  /// @param partitions the names of the partitions in the snapshot
  /// @param ts the timestamp at which the snapshot was taken
  record SnapshotView(
      String name, String description, String collection, List<String> partitions, HybridTs ts) {
    public SnapshotView {
      partitions = List.copyOf(partitions);
    }
  }

  /// Requests the export of a snapshot.
  ///
  /// @param collectionId the collection that owns the snapshot
  /// @param name the snapshot's name
  /// @param directory the destination in the object store
  record ExportSnapshot(CollectionId collectionId, String name, String directory) {}

  /// The `uri` of an exported snapshot, as [DdlRequest.RestoreExternalSnapshot] expects it.
  record SnapshotExported(String uri) {}

  /// The requested `restores`, ordered by job id.
  record RestoreList(List<RestoreStatus> restores) {
    public RestoreList {
      restores = List.copyOf(restores);
    }
  }

  /// The progress of a restore job.
  ///
  /// @param job the import of the snapshot's rows into the new collection
  /// @param database the new collection's database
  /// @param snapshot the name of the snapshot
  record RestoreStatus(ImportStatus job, String database, String snapshot) {
    /// Returns the name of the job's state in the client protocol.
    public String state() {
      return switch (job.phase()) {
        case PENDING -> "RestoreSnapshotPending";
        case PRE_IMPORTING, IMPORTING, UNCOMMITTED, COMMITTING, INDEX_BUILDING ->
            "RestoreSnapshotExecuting";
        case COMPLETED -> "RestoreSnapshotCompleted";
        case FAILED -> "RestoreSnapshotFailed";
      };
    }
  }

  /// The requested `imports`, ordered by job id.
  record ImportList(List<ImportStatus> imports) {
    public ImportList {
      imports = List.copyOf(imports);
    }
  }
}
