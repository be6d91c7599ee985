package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// DDL and catalog look-ups of the active coordinator.
///
/// Thread-safe.
public interface CatalogService {
  /// Runs one DDL to its end: when the future completes, every proxy's cache has been invalidated.
  /// Fails with 109, without effect, if a name that the caller bound resolves differently now.
  CompletableFuture<DdlReply> ddl(CallContext context, DdlRequest request);

  /// A collection by name, alias or id; 800 when the database, 100 when the collection is missing.
  CompletableFuture<CollectionView> collection(CallContext context, FindCollection request);

  /// All collections of a database, ordered by name; 800 when it is missing.
  CompletableFuture<CollectionList> collections(CallContext context, ListCollections request);

  CompletableFuture<DatabaseList> databases(CallContext context, ListDatabases request);

  /// 1600 when missing.
  CompletableFuture<AliasView> alias(CallContext context, FindAlias request);

  /// The aliases of a database, or of one collection.
  CompletableFuture<AliasList> aliases(CallContext context, ListAliases request);

  /// Who may log in, with the hashes of their passwords.
  CompletableFuture<AccessMeta> access(CallContext context, FindAccess request);

  /// Which clusters copy whose log; tokens are left out.
  CompletableFuture<ReplicateConfig> replication(CallContext context, FindReplication request);

  /// One resource group, error 300 when it is missing, or all, ordered by name.
  CompletableFuture<ResourceGroupList> resourceGroups(
      CallContext context, FindResourceGroups request);

  /// Files that analyzers use, ordered by name.
  CompletableFuture<FileResourceList> fileResources(CallContext context, ListFileResources request);

  /// A part of the content of one of them, for who has no access to the object store; error 1000
  /// when it isn't there.
  CompletableFuture<FilePart> readFile(CallContext context, ReadFile request);

  /// Import jobs, ordered by id; error 2101 when one is asked for that is not known (any more).
  CompletableFuture<ImportList> imports(CallContext context, FindImports request);

  /// The snapshots of a collection, ordered by name; error 2600 when one is asked for that it
  /// doesn't have.
  CompletableFuture<SnapshotList> snapshots(CallContext context, FindSnapshots request);

  /// Copies a snapshot with all its files to a folder of the object store. Answers when it is
  /// there; repeated, it goes on where it was.
  CompletableFuture<SnapshotExported> exportSnapshot(CallContext context, ExportSnapshot request);

  /// Jobs that restore snapshots, ordered by id; error 2101 when one is asked for that is not known
  /// (any more).
  CompletableFuture<RestoreList> restores(CallContext context, FindImports request);

  /// `effectiveTs` is the largest tick of the broadcast, or a fresh timestamp when nothing changed;
  /// `jobId` the job of an import or a restored snapshot, or the new pin of one, else 0; `copies`
  /// are where the broadcast lies. `passwordHash` is that of the one user whom the broadcast
  /// stored, else null; it is never sent to clients.
  record DdlReply(
      HybridTs effectiveTs, long jobId, List<Copy> copies, @Nullable String passwordHash) {
    public DdlReply {
      copies = List.copyOf(copies);
    }

    /// Nothing was broadcast.
    public DdlReply(HybridTs effectiveTs) {
      this(effectiveTs, 0, List.of(), null);
    }

    public record Copy(VChannel vchannel, MessageId position, HybridTs tick) {}
  }

  /// Give `name`, or `id` (then the database is not looked at).
  record FindCollection(String database, @Nullable String name, @Nullable CollectionId id) {
    public static FindCollection byName(String database, String name) {
      return new FindCollection(database, name, null);
    }

    public static FindCollection byId(CollectionId id) {
      return new FindCollection("", null, id);
    }
  }

  record CollectionView(CollectionMeta meta, List<String> aliases) {
    public CollectionView {
      aliases = List.copyOf(aliases);
    }
  }

  record ListCollections(String database) {}

  record CollectionList(List<CollectionView> collections) {}

  record ListDatabases() {}

  record DatabaseList(List<DatabaseMeta> databases) {}

  record FindAccess() {}

  record FindReplication() {}

  /// An empty `name` asks for all.
  record FindResourceGroups(String name) {}

  record ResourceGroupList(List<ResourceGroupView> groups) {
    public ResourceGroupList {
      groups = List.copyOf(groups);
    }
  }

  /// A resource group with its nodes and, by collection: how many replicas are loaded in it, how
  /// many nodes of others serve them, and how many of its nodes serve replicas of others.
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

  record ListFileResources() {}

  record FileResourceList(List<FileResourceMeta> resources) {
    public FileResourceList {
      resources = List.copyOf(resources);
    }
  }

  /// `contentPath` is [io.elanus.wire.meta.FileResourceMeta#contentPath].
  record ReadFile(@JsonProperty("content") String contentPath, long offset) {}

  /// Nobody may write the bytes.
  record FilePart(byte[] bytes, boolean last) {}

  record FindAlias(String database, String alias) {}

  record AliasView(AliasMeta alias, String collectionName) {}

  record ListAliases(String database, @Nullable String collection) {}

  record AliasList(List<AliasView> aliases) {}

  /// One job, or with `jobId` 0 all of a collection, or of all collections. A non-empty `database`
  /// excludes the jobs of collections in other databases.
  record FindImports(long jobId, @Nullable CollectionId collectionId, String database) {
    public FindImports(long jobId, @Nullable CollectionId collectionId) {
      this(jobId, collectionId, "");
    }
  }

  /// An empty `name` asks for all.
  record FindSnapshots(CollectionId collectionId, String name) {}

  record SnapshotList(List<SnapshotView> snapshots) {
    public SnapshotList {
      snapshots = List.copyOf(snapshots);
    }
  }

  /// `collection` is the present name of the collection.
  record SnapshotView(
      String name, String description, String collection, List<String> partitions, HybridTs ts) {
    public SnapshotView {
      partitions = List.copyOf(partitions);
    }
  }

  record ExportSnapshot(
      CollectionId collectionId, String name, @JsonProperty("folder") String directory) {}

  /// `uri` leads to all of it.
  record SnapshotExported(String uri) {}

  record RestoreList(List<RestoreStatus> restores) {
    public RestoreList {
      restores = List.copyOf(restores);
    }
  }

  /// `job` is the import of the snapshot's rows into the new collection.
  record RestoreStatus(ImportStatus job, String database, String snapshot) {
    /// The contract's name of what the job does now.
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

  record ImportList(List<ImportStatus> imports) {
    public ImportList {
      imports = List.copyOf(imports);
    }
  }
}
