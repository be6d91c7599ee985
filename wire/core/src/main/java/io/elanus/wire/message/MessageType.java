package io.elanus.wire.message;

import static io.elanus.wire.message.BroadcastTargets.CONTROL;
import static io.elanus.wire.message.BroadcastTargets.PCHANNELS;
import static io.elanus.wire.message.BroadcastTargets.SHARDS;
import static io.elanus.wire.message.LockPattern.ACCESS;
import static io.elanus.wire.message.LockPattern.CLUSTER;
import static io.elanus.wire.message.LockPattern.COLLECTION;
import static io.elanus.wire.message.LockPattern.DATABASE;
import static io.elanus.wire.message.LockPattern.RENAME;
import static io.elanus.wire.message.MessageType.Scope.NONE;
import static io.elanus.wire.message.MessageType.Scope.PCHANNEL;
import static io.elanus.wire.message.MessageType.Scope.SHARED;
import static io.elanus.wire.message.MessageType.Scope.VCHANNEL;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// The table of WAL message types, also shown in docs/internals/broadcast.md.
///
/// Each entry declares its persisted number, its body's version and class, and its WAL lock [Scope]
/// (rule W-08). A broadcast also declares its [BroadcastTargets], its [Acks] if they are not
/// `FAST`, and its permitted [LockPattern]s. Numbers are never reused.
///
/// A new broadcast needs an entry here, a body in [Message] and an ack callback in the coordinator.
public enum MessageType {
  TIME_TICK(1, 1, Message.TimeTick.class, NONE),
  INSERT(2, 1, Message.Insert.class, SHARED),
  DELETE(3, 1, Message.Delete.class, SHARED),
  BEGIN_TXN(10, 1, Message.BeginTxn.class, SHARED),
  COMMIT_TXN(11, 1, Message.CommitTxn.class, SHARED),
  ROLLBACK_TXN(12, 1, Message.RollbackTxn.class, SHARED),
  CREATE_SEGMENT(20, 1, Message.CreateSegment.class, NONE),
  FLUSH(21, 1, Message.Flush.class, NONE),
  MANUAL_FLUSH(22, 1, Message.ManualFlush.class, VCHANNEL),
  CREATE_COLLECTION(30, 1, Message.CreateCollection.class, VCHANNEL, SHARDS, COLLECTION),
  DROP_COLLECTION(31, 2, Message.DropCollection.class, VCHANNEL, SHARDS, COLLECTION, RENAME),
  ALTER_COLLECTION(32, 2, Message.AlterCollection.class, VCHANNEL, SHARDS, COLLECTION, RENAME),
  CREATE_PARTITION(33, 1, Message.CreatePartition.class, VCHANNEL, SHARDS, COLLECTION),
  DROP_PARTITION(34, 1, Message.DropPartition.class, VCHANNEL, SHARDS, COLLECTION),
  TRUNCATE_COLLECTION(
      35, 1, Message.TruncateCollection.class, VCHANNEL, SHARDS, Acks.SYNC_UP, COLLECTION),
  UNDROP_COLLECTION(36, 1, Message.UndropCollection.class, SHARED, CONTROL, COLLECTION),
  CREATE_INDEX(40, 1, Message.CreateIndex.class, SHARED, CONTROL, COLLECTION),
  ALTER_INDEX(41, 1, Message.AlterIndex.class, SHARED, CONTROL, COLLECTION),
  DROP_INDEX(42, 1, Message.DropIndex.class, SHARED, CONTROL, COLLECTION),
  ALTER_LOAD_CONFIG(43, 1, Message.AlterLoadConfig.class, SHARED, CONTROL, COLLECTION),
  DROP_LOAD_CONFIG(44, 1, Message.DropLoadConfig.class, SHARED, CONTROL, COLLECTION),
  CREATE_DATABASE(50, 1, Message.CreateDatabase.class, SHARED, CONTROL, DATABASE),
  ALTER_DATABASE(51, 1, Message.AlterDatabase.class, SHARED, CONTROL, DATABASE),
  DROP_DATABASE(52, 1, Message.DropDatabase.class, SHARED, CONTROL, DATABASE),
  ALTER_ALIAS(53, 1, Message.AlterAlias.class, SHARED, CONTROL, DATABASE),
  DROP_ALIAS(54, 1, Message.DropAlias.class, SHARED, CONTROL, DATABASE),
  IMPORT(60, 2, Message.Import.class, SHARED, SHARDS, COLLECTION),
  ALTER_ACCESS(61, 2, Message.AlterAccess.class, SHARED, CONTROL, ACCESS),
  END_IMPORT(62, 1, Message.EndImport.class, SHARED, CONTROL, COLLECTION),
  CREATE_SNAPSHOT(63, 1, Message.CreateSnapshot.class, SHARED, CONTROL, COLLECTION),
  DROP_SNAPSHOT(64, 1, Message.DropSnapshot.class, SHARED, CONTROL, COLLECTION),
  PIN_SNAPSHOT(65, 1, Message.PinSnapshot.class, SHARED, CONTROL, COLLECTION),
  ADD_FILE_RESOURCE(66, 1, Message.AddFileResource.class, SHARED, CONTROL, CLUSTER),
  REMOVE_FILE_RESOURCE(67, 1, Message.RemoveFileResource.class, SHARED, CONTROL, CLUSTER),
  COMMIT_IMPORT(68, 1, Message.CommitImport.class, SHARED, SHARDS, COLLECTION),
  ALTER_PRINCIPAL_TAGS(69, 1, Message.AlterPrincipalTags.class, SHARED, CONTROL, COLLECTION),
  FLUSH_ALL(70, 1, Message.FlushAll.class, PCHANNEL, PCHANNELS, CLUSTER),
  SYNC_POINT(71, 1, Message.SyncPoint.class, PCHANNEL, PCHANNELS, Acks.SYNC_UP, CLUSTER),
  ALTER_REPLICATE_CONFIG(
      80, 1, Message.AlterReplicateConfig.class, PCHANNEL, PCHANNELS, Acks.SYNC_UP, CLUSTER),
  ALTER_RESOURCE_GROUPS(90, 1, Message.AlterResourceGroups.class, SHARED, CONTROL, CLUSTER),
  DROP_RESOURCE_GROUP(91, 1, Message.DropResourceGroup.class, SHARED, CONTROL, CLUSTER);

  /// The WAL lock that a message holds while it is appended. See also [WalMessage#scope].
  public enum Scope {
    /// No lock, because the sequencer generates the message itself.
    NONE,
    SHARED,
    /// Exclusive on the VChannel.
    VCHANNEL,
    /// Exclusive on the PChannel.
    PCHANNEL
  }

  /// The way in which the copies of a broadcast are acknowledged (rule B-13).
  public enum Acks {
    /// The Broadcaster acknowledges all copies once they are appended.
    FAST,
    /// Each channel's consumer acknowledges its copy after processing it.
    SYNC_UP
  }

  private static final Map<Class<?>, MessageType> BY_BODY = new HashMap<>();

  static {
    for (MessageType type : values()) {
      BY_BODY.put(type.body, type);
    }
  }

  private final int number;
  private final int version;
  private final Class<? extends Message> body;
  private final Scope scope;
  private final BroadcastTargets targets;
  private final Acks acks;

  @SuppressWarnings("ImmutableEnumChecker") // The list is unmodifiable.
  private final List<LockPattern> lockPatterns;

  MessageType(int number, int version, Class<? extends Message> body, Scope scope) {
    this(number, version, body, scope, BroadcastTargets.ONE, Acks.FAST);
  }

  MessageType(
      int number,
      int version,
      Class<? extends Message.Broadcast> body,
      Scope scope,
      BroadcastTargets targets,
      LockPattern... lockPatterns) {
    this(number, version, body, scope, targets, Acks.FAST, lockPatterns);
  }

  MessageType(
      int number,
      int version,
      Class<? extends Message> body,
      Scope scope,
      BroadcastTargets targets,
      Acks acks,
      LockPattern... lockPatterns) {
    this.number = number;
    this.version = version;
    this.body = body;
    this.scope = scope;
    this.targets = targets;
    this.acks = acks;
    this.lockPatterns = List.of(lockPatterns);
  }

  /// Returns the type of a concrete body class.
  public static MessageType of(Class<? extends Message> body) {
    MessageType type = BY_BODY.get(body);
    if (type == null) {
      throw new IllegalStateException(body + " has no MessageType");
    }
    return type;
  }

  /// Returns the type tag that is persisted in the WAL.
  public int number() {
    return number;
  }

  /// Returns the highest body version that this build reads and writes.
  public int version() {
    return version;
  }

  Class<? extends Message> body() {
    return body;
  }

  public Scope scope() {
    return scope;
  }

  public boolean isBroadcast() {
    return targets != BroadcastTargets.ONE;
  }

  public BroadcastTargets targets() {
    return targets;
  }

  public Acks acks() {
    return acks;
  }

  /// Returns the lock patterns, one of which a broadcast's keys must match; empty for other
  /// messages.
  public List<LockPattern> lockPatterns() {
    return lockPatterns;
  }

  /// Returns whether the message is replicated to secondary clusters, whose sequencers generate the
  /// remaining types themselves.
  public boolean isReplicable() {
    return scope != Scope.NONE;
  }
}
