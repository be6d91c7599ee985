package io.elanus.wire.message;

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
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The body of a WAL message. DDL bodies carry the whole new state of their object, so that
/// applying one twice is harmless; times in them that are zero are set from the message's tick when
/// applied.
///
/// Immutable.
public sealed interface Message {
  default MessageType type() {
    return MessageType.of(getClass());
  }

  /// What the Broadcaster sends: the catalog changes in its callback.
  sealed interface Broadcast extends Message {}

  /// No message with a tick up to this one's will follow (rule W-04).
  record TimeTick() implements Message {}

  /// Rows for one partition. `segmentId` is 0 until the sequencer assigns one (rule W-09). Columns:
  /// every field of the schema by id; the rows' MVCC timestamp is the message's tick (rule T-03).
  record Insert(
      CollectionId collectionId,
      PartitionId partitionId,
      SegmentId segmentId,
      int schemaVersion,
      ColumnBatch rows)
      implements Message {
    public static final SegmentId UNASSIGNED = new SegmentId(0);

    public Insert withSegment(SegmentId assigned) {
      return new Insert(collectionId, partitionId, assigned, schemaVersion, rows);
    }
  }

  /// Deletes keys in one partition, or in all of them when `partitionId` is [#ALL_PARTITIONS].
  record Delete(CollectionId collectionId, PartitionId partitionId, PrimaryKeys keys)
      implements Message {
    public static final PartitionId ALL_PARTITIONS = new PartitionId(-1);

    /// Whether a delete in `deletePartition`, a partition or [#ALL_PARTITIONS], reaches rows of
    /// `partition`.
    public static boolean appliesTo(PartitionId deletePartition, PartitionId partition) {
      return deletePartition.equals(ALL_PARTITIONS) || deletePartition.equals(partition);
    }
  }

  record BeginTxn(long keepaliveMs) implements Message {}

  /// `bodies` is how many messages lie between begin and commit; a mismatch on replay is damage.
  record CommitTxn(int bodies) implements Message {}

  record RollbackTxn() implements Message {}

  /// Written before the first insert into a segment.
  record CreateSegment(
      CollectionId collectionId, PartitionId partitionId, SegmentId segmentId, int schemaVersion)
      implements Message {}

  /// Seals a segment: no insert into it follows. Made by the sequencer.
  record Flush(CollectionId collectionId, PartitionId partitionId, SegmentId segmentId)
      implements Message {}

  /// Seals all growing segments of the collection on this VChannel; `segmentIds` is filled by the
  /// sequencer with what it sealed.
  record ManualFlush(CollectionId collectionId, List<SegmentId> segmentIds) implements Message {
    public ManualFlush {
      segmentIds = List.copyOf(segmentIds);
    }
  }

  /// With `restore` its rows come from a snapshot, and its indexes with it.
  record CreateCollection(CollectionMeta collection, @Nullable Restore restore)
      implements Broadcast {
    public CreateCollection(CollectionMeta collection) {
      this(collection, null);
    }

    /// Job `jobId` brings in the rows of the snapshot, which is one of collection `source`, or the
    /// one that was `exported`.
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

  record DropCollection(DatabaseId databaseId, CollectionId collectionId, String name)
      implements Broadcast {}

  /// New state of a collection: properties, schema or name. `schemaChanged` moves `updateTs` and
  /// seals growing segments. `index` comes with a field, null for none.
  record AlterCollection(
      CollectionMeta after, String nameBefore, boolean schemaChanged, @Nullable IndexMeta index)
      implements Broadcast {
    public AlterCollection(CollectionMeta after, String nameBefore, boolean schemaChanged) {
      this(after, nameBefore, schemaChanged, null);
    }
  }

  record CreatePartition(CollectionId collectionId, PartitionMeta partition) implements Broadcast {}

  record DropPartition(CollectionId collectionId, PartitionId partitionId) implements Broadcast {}

  /// Every row of the collection up to this message's tick on its VChannel is gone.
  record TruncateCollection(CollectionId collectionId) implements Broadcast {}

  record CreateIndex(IndexMeta index) implements Broadcast {}

  record AlterIndex(IndexMeta after) implements Broadcast {}

  record DropIndex(CollectionId collectionId, List<IndexId> indexIds) implements Broadcast {
    public DropIndex {
      indexIds = List.copyOf(indexIds);
    }
  }

  record AlterLoadConfig(LoadMeta load) implements Broadcast {}

  record DropLoadConfig(CollectionId collectionId) implements Broadcast {}

  record CreateDatabase(DatabaseMeta database) implements Broadcast {}

  record AlterDatabase(DatabaseMeta after) implements Broadcast {}

  record DropDatabase(DatabaseId databaseId, String name) implements Broadcast {}

  /// Seals all growing segments of the PChannel.
  record FlushAll() implements Broadcast {}

  /// Creates an alias or moves it to another collection.
  record AlterAlias(AliasMeta alias) implements Broadcast {}

  record DropAlias(DatabaseId databaseId, String alias) implements Broadcast {}

  /// New states of users, roles and privilege groups, what is granted from here on, and what of all
  /// that is gone. Version 1 had users only.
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
      roles = ChangeSet.orNone(roles);
      grants = ChangeSet.orNone(grants);
      groups = ChangeSet.orNone(groups);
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

  /// New state of `groups`, which may be new.
  record AlterResourceGroups(List<ResourceGroupMeta> groups) implements Broadcast {
    public AlterResourceGroups {
      groups = List.copyOf(groups);
    }
  }

  record DropResourceGroup(String name) implements Broadcast {}

  /// Which clusters copy whose log from here on. With `forcePromote` this one becomes primary
  /// without the cluster that it copied (rule B-32).
  record AlterReplicateConfig(ReplicateConfig after, boolean forcePromote) implements Broadcast {}

  /// Rows of `files` are to be written by import job `jobId`; each is a unit, most often of one
  /// file. `partitionId` is 0 when a partition key chooses. Nothing follows from it on the log: the
  /// job brings the rows in as segments.
  record Import(
      long jobId,
      CollectionId collectionId,
      PartitionId partitionId,
      List<List<String>> files,
      Map<String, String> options)
      implements Broadcast {
    public static final PartitionId HASHED = new PartitionId(0);

    public Import {
      files = files.stream().map(List::copyOf).toList();
      options = Collections.unmodifiableMap(new TreeMap<>(options));
    }
  }

  record CreateSnapshot(SnapshotMeta snapshot) implements Broadcast {}

  record DropSnapshot(CollectionId collectionId, long snapshotId) implements Broadcast {}

  /// `pins` are all that the snapshot has from here on.
  record PinSnapshot(CollectionId collectionId, long snapshotId, List<SnapshotMeta.Pin> pins)
      implements Broadcast {
    public PinSnapshot {
      pins = List.copyOf(pins);
    }
  }

  record AddFileResource(FileResourceMeta resource) implements Broadcast {}

  record RemoveFileResource(String name) implements Broadcast {}

  /// The rows of import job `jobId`, which waits for this, become part of the collection, or they
  /// never will.
  record EndImport(long jobId, CollectionId collectionId, boolean commit) implements Broadcast {}
}
