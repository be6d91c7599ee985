package io.elanus.wire.message;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The body of a WAL message.
///
/// DDL bodies carry the complete new state of their object, so applying them is idempotent.
/// Timestamps that are zero in a body are set from the message's time tick when it is applied.
///
/// The *sequencer* is the single writer of a PChannel, which orders its appends and assigns their
/// time ticks.
///
/// Immutable.
public sealed interface Message {
  /// Returns the entry of the message table that describes this body.
  default MessageType type() {
    return MessageType.of(getClass());
  }

  /// A DDL message that the Broadcaster appends to one or more channels. The catalog changes in its
  /// ack callback.
  sealed interface Broadcast extends Message {}

  /// A watermark: no later message has a time tick at or below this one (rule W-04).
  record TimeTick() implements Message {}

  /// Inserts rows into one partition. Their MVCC timestamp is [MessageHeader#rowTs].
  ///
  /// @param collectionId the target collection
  /// @param partitionId the partition of all rows
  /// @param segmentId [#UNASSIGNED] until the sequencer assigns a growing segment (rule W-09)
  /// @param schemaVersion the schema version against which the rows were validated
  /// @param rows one column per schema field
  record Insert(
      CollectionId collectionId,
      PartitionId partitionId,
      SegmentId segmentId,
      int schemaVersion,
      ColumnBatch rows)
      implements Message {
    /// The segment id of an insert that has not reached the sequencer.
    public static final SegmentId UNASSIGNED = new SegmentId(0);

    public Insert withSegment(SegmentId assigned) {
      return new Insert(collectionId, partitionId, assigned, schemaVersion, rows);
    }
  }

  /// Deletes rows by primary key.
  ///
  /// @param collectionId the target collection
  /// @param partitionId one partition, or [#ALL_PARTITIONS]
  /// @param keys the keys to delete, which need not exist
  record Delete(CollectionId collectionId, PartitionId partitionId, PrimaryKeys keys)
      implements Message {
    /// The partition id of a delete that applies to the whole collection.
    public static final PartitionId ALL_PARTITIONS = new PartitionId(-1);

    /// Returns whether a delete in `deletePartition`, which may be [#ALL_PARTITIONS], affects rows
    /// of `partition`.
    public static boolean appliesTo(PartitionId deletePartition, PartitionId partition) {
      return deletePartition.equals(ALL_PARTITIONS) || deletePartition.equals(partition);
    }
  }

  /// Starts the transaction identified by [MessageHeader#txnId].
  ///
  /// @param keepaliveMs unused, because a transaction is written in one batch and cannot expire
  record BeginTxn(long keepaliveMs) implements Message {}

  /// Commits a transaction, making its messages visible at this message's time tick.
  ///
  /// @param bodies the number of messages between begin and commit; a mismatch on replay indicates
  ///   corruption
  record CommitTxn(int bodies) implements Message {}

  /// Discards the messages of a transaction.
  record RollbackTxn() implements Message {}

  /// Opens a growing segment. The sequencer writes this before the segment's first insert.
  ///
  /// @param collectionId the owning collection
  /// @param partitionId the owning partition
  /// @param segmentId the newly allocated id
  /// @param schemaVersion the schema version of all rows in the segment
  record CreateSegment(
      CollectionId collectionId, PartitionId partitionId, SegmentId segmentId, int schemaVersion)
      implements Message {}

  /// Seals a growing segment. Written by the sequencer.
  ///
  /// @param collectionId the owning collection
  /// @param partitionId the owning partition
  /// @param segmentId the segment that receives no further inserts
  record Flush(CollectionId collectionId, PartitionId partitionId, SegmentId segmentId)
      implements Message {}

  /// Seals all growing segments of a shard.
  ///
  /// @param collectionId the collection to flush
  /// @param segmentIds the sealed segments, filled in by the sequencer
  record ManualFlush(CollectionId collectionId, List<SegmentId> segmentIds) implements Message {
    public ManualFlush {
      segmentIds = List.copyOf(segmentIds);
    }
  }

  /// Creates a collection.
  ///
  /// @param collection the complete definition, with ids and channels assigned
  /// @param restore the snapshot that supplies its rows and indexes, or null for an empty
  ///   collection
  record CreateCollection(CollectionMeta collection, @Nullable Restore restore)
      implements Broadcast {
    public CreateCollection(CollectionMeta collection) {
      this(collection, null);
    }

    /// The snapshot from which a new collection is restored.
    ///
    /// @param jobId the job that copies the rows
    /// @param source the collection of which the snapshot was taken
    /// @param snapshotId identifies the snapshot within `source`
    /// @param snapshotName the name reported in the job's status
    /// @param indexes the indexes of the new collection
    /// @param exported the metadata of an exported snapshot, or null if the snapshot is in the
    ///   catalog
    public record Restore(
        long jobId,
        CollectionId source,
        long snapshotId,
        String snapshotName,
        List<IndexMeta> indexes,
        @Nullable SnapshotMeta exported) {
      public Restore {
        indexes = List.copyOf(indexes);
      }
    }
  }

  /// Drops a collection.
  ///
  /// @param databaseId the owning database
  /// @param collectionId the collection to drop
  /// @param name its name at the time of the drop
  /// @param retainedSinceMs the time of the drop in epoch milliseconds if the collection is
  ///   *retained*, which hides it but keeps its shards and files; 0 to remove it, also if it is
  ///   retained
  /// @param successor the collection of that database that takes over the name, the aliases and the
  ///   grants, or null
  record DropCollection(
      DatabaseId databaseId,
      CollectionId collectionId,
      String name,
      long retainedSinceMs,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable CollectionId successor)
      implements Broadcast {
    public DropCollection(
        DatabaseId databaseId, CollectionId collectionId, String name, long retainedSinceMs) {
      this(databaseId, collectionId, name, retainedSinceMs, /* successor= */ null);
    }

    public DropCollection(DatabaseId databaseId, CollectionId collectionId, String name) {
      this(databaseId, collectionId, name, /* retainedSinceMs= */ 0);
    }

    public DropCollection withSuccessor(CollectionId id) {
      return new DropCollection(databaseId, collectionId, name, retainedSinceMs, id);
    }

    public boolean retains() {
      return retainedSinceMs != 0;
    }
  }

  /// Makes a retained collection visible again, in the database of `owner` and under `name`.
  record UndropCollection(CollectionMeta.Owner owner, String name) implements Broadcast {}

  /// Changes the properties, schema or name of a collection.
  ///
  /// @param after the complete new state
  /// @param nameBefore the previous name, which differs after a rename
  /// @param schemaChanged whether to advance [CollectionMeta#updateTs] and seal growing segments
  /// @param index an index that is created together with a new field, or null
  record AlterCollection(
      CollectionMeta after, String nameBefore, boolean schemaChanged, @Nullable IndexMeta index)
      implements Broadcast {
    public AlterCollection(CollectionMeta after, String nameBefore, boolean schemaChanged) {
      this(after, nameBefore, schemaChanged, null);
    }
  }

  /// Adds `partition` to the collection `collectionId`.
  record CreatePartition(CollectionId collectionId, PartitionMeta partition) implements Broadcast {}

  /// Drops the partition `partitionId` of the collection `collectionId`, including its rows.
  record DropPartition(CollectionId collectionId, PartitionId partitionId) implements Broadcast {}

  /// Deletes all rows of the collection `collectionId` up to this message's time tick on each
  /// shard.
  record TruncateCollection(CollectionId collectionId) implements Broadcast {}

  /// Adds the definition `index`. Segment indexes are built asynchronously.
  record CreateIndex(IndexMeta index) implements Broadcast {}

  /// Replaces an index definition with `after`.
  record AlterIndex(IndexMeta after) implements Broadcast {}

  /// Drops the indexes `indexIds` of the collection `collectionId`.
  record DropIndex(CollectionId collectionId, List<IndexId> indexIds) implements Broadcast {
    public DropIndex {
      indexIds = List.copyOf(indexIds);
    }
  }

  /// Sets a collection's load configuration to `load`. Segments are loaded asynchronously.
  record AlterLoadConfig(LoadMeta load) implements Broadcast {}

  /// Releases the collection `collectionId`.
  record DropLoadConfig(CollectionId collectionId) implements Broadcast {}

  /// Adds `database` to the catalog.
  record CreateDatabase(DatabaseMeta database) implements Broadcast {}

  /// Replaces a database's metadata with `after`.
  record AlterDatabase(DatabaseMeta after) implements Broadcast {}

  /// Drops the database with this `databaseId` and `name`.
  record DropDatabase(DatabaseId databaseId, String name) implements Broadcast {}

  /// A broadcast that seals all growing segments and flushes all deletes of each PChannel.
  sealed interface FlushesAll extends Broadcast {}

  /// Seals all growing segments of the PChannel.
  record FlushAll() implements FlushesAll {}

  /// Marks the same logical time in the logs of a primary and its secondaries. Everything before it
  /// is flushed when its callback runs, so the initial copy and verification can capture it.
  ///
  /// @param id a timestamp of the primary that names the point
  record SyncPoint(long id) implements FlushesAll {}

  /// Creates `alias`, or points it to another collection.
  record AlterAlias(AliasMeta alias) implements Broadcast {}

  /// Drops `alias` from the database `databaseId`.
  record DropAlias(DatabaseId databaseId, String alias) implements Broadcast {}

  /// Changes RBAC metadata atomically.
  ///
  /// @param users the new state of created or changed users
  /// @param droppedUsers the names of deleted users
  /// @param roles changes to roles
  /// @param grants changes to grants, which are named by [GrantMeta#key]
  /// @param groups changes to custom privilege groups
  record AlterAccess(
      List<UserMeta> users,
      List<String> droppedUsers,
      ChangeSet<RoleMeta> roles,
      ChangeSet<GrantMeta> grants,
      ChangeSet<PrivilegeGroupMeta> groups)
      implements Broadcast {
    public static final AlterAccess NONE = of(ChangeSet.none());

    public AlterAccess {
      users = List.copyOf(users);
      droppedUsers = List.copyOf(droppedUsers);
    }

    public static AlterAccess of(ChangeSet<UserMeta> users) {
      return new AlterAccess(
          users.put(), users.dropped(), ChangeSet.none(), ChangeSet.none(), ChangeSet.none());
    }

    public static AlterAccess ofRoles(ChangeSet<RoleMeta> roles) {
      return new AlterAccess(List.of(), List.of(), roles, ChangeSet.none(), ChangeSet.none());
    }

    public static AlterAccess ofGrants(ChangeSet<GrantMeta> grants) {
      return new AlterAccess(List.of(), List.of(), ChangeSet.none(), grants, ChangeSet.none());
    }

    public static AlterAccess ofGroups(ChangeSet<PrivilegeGroupMeta> groups) {
      return new AlterAccess(List.of(), List.of(), ChangeSet.none(), ChangeSet.none(), groups);
    }
  }

  /// Creates or replaces the resource groups in `groups`.
  record AlterResourceGroups(List<ResourceGroupMeta> groups) implements Broadcast {
    public AlterResourceGroups {
      groups = List.copyOf(groups);
    }
  }

  /// Drops the resource group `name`.
  record DropResourceGroup(String name) implements Broadcast {}

  /// Replaces the cross-cluster replication topology.
  ///
  /// @param after the complete new topology
  /// @param forcePromote whether this cluster becomes primary without the cooperation of its source
  ///   (rule B-32)
  /// @param epoch the epoch of the links that this change starts; 0 on a secondary that has no
  ///   complete copy yet. See [ReplicationState].
  /// @param copyId the initial copy that a secondary begins or finishes with this message, or 0
  /// @param restore the restore that this message begins or advances, or null
  record AlterReplicateConfig(
      ReplicateConfig after,
      boolean forcePromote,
      long epoch,
      long copyId,
      ReplicationState.@Nullable Restore restore)
      implements Broadcast {
    public AlterReplicateConfig(
        ReplicateConfig after, boolean forcePromote, long epoch, long copyId) {
      this(after, forcePromote, epoch, copyId, /* restore= */ null);
    }

    public AlterReplicateConfig(ReplicateConfig after, boolean forcePromote) {
      this(after, forcePromote, /* epoch= */ 0, /* copyId= */ 0);
    }

    /// Returns whether a secondary stops following its source's log with this message.
    public boolean abandonsSource() {
      return forcePromote || copyId != 0;
    }
  }

  /// Starts an import job. The rows bypass the WAL: the job writes them directly as segments.
  ///
  /// @param jobId the id of the new job
  /// @param collectionId the target collection
  /// @param partitionId the target partition, or [#HASHED] if the partition key selects it
  /// @param files the import units: one file each, or a group of NumPy files
  /// @param options the client's import options
  record Import(
      long jobId,
      CollectionId collectionId,
      PartitionId partitionId,
      List<List<String>> files,
      Map<String, String> options)
      implements Broadcast {
    /// The partition id of an import whose rows are routed by their partition key.
    public static final PartitionId HASHED = new PartitionId(0);

    public Import {
      files = files.stream().map(List::copyOf).toList();
      options = Collections.unmodifiableMap(new TreeMap<>(options));
    }
  }

  /// Replaces all tags of some `principals` of the collection `collectionId`.
  record AlterPrincipalTags(CollectionId collectionId, List<PrincipalTags> principals)
      implements Broadcast {
    public AlterPrincipalTags {
      principals = List.copyOf(principals);
    }
  }

  /// Adds `snapshot` to the catalog, which protects its files from garbage collection.
  record CreateSnapshot(SnapshotMeta snapshot) implements Broadcast {}

  /// Drops the snapshot `snapshotId` of the collection `collectionId`.
  record DropSnapshot(CollectionId collectionId, long snapshotId) implements Broadcast {}

  /// Replaces all pins of the snapshot `snapshotId` of the collection `collectionId` with `pins`.
  record PinSnapshot(CollectionId collectionId, long snapshotId, List<SnapshotMeta.Pin> pins)
      implements Broadcast {
    public PinSnapshot {
      pins = List.copyOf(pins);
    }
  }

  /// Registers the analyzer file `resource`.
  record AddFileResource(FileResourceMeta resource) implements Broadcast {}

  /// Unregisters the analyzer file `name`.
  record RemoveFileResource(String name) implements Broadcast {}

  /// Commits or aborts an import job that does not commit automatically.
  ///
  /// @param jobId the job that awaits the decision
  /// @param collectionId the job's target collection
  /// @param commit true to make the rows visible, false to discard them
  /// @param reason why a job of a replicated cluster failed; null for a client's request
  record EndImport(long jobId, CollectionId collectionId, boolean commit, @Nullable String reason)
      implements Broadcast {
    public EndImport(long jobId, CollectionId collectionId, boolean commit) {
      this(jobId, collectionId, commit, null);
    }
  }

  /// Commits an import or restore job of a replicated cluster. On each shard the rows take the time
  /// tick of this message or one of the unused ones before it, so every cluster orders them equally
  /// among the shard's other writes.
  ///
  /// @param jobId the job whose segments are written
  /// @param collectionId the job's target collection
  record CommitImport(long jobId, CollectionId collectionId) implements Broadcast {
    /// The number of timestamps before that of any import job which are reserved for its segments.
    public static final int RESERVED_TICKS = 1 << 16;
  }
}
