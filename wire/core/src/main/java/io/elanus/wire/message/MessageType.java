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

/// The table of WAL messages, shown in docs/internals/broadcast.md. An entry has the stored number,
/// the version of the body, the body, and what the message locks on the WAL (rule W-08); one of a
/// broadcast also has its targets, [Acks] when they are not FAST, and the shapes that its resource
/// keys may have. Numbers are part of the stored format and never reused.
///
/// A new kind of broadcast is an entry here, its body in [Message] and its callback.
///
/// Immutable.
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
  DROP_COLLECTION(31, 1, Message.DropCollection.class, VCHANNEL, SHARDS, COLLECTION),
  ALTER_COLLECTION(32, 2, Message.AlterCollection.class, VCHANNEL, SHARDS, COLLECTION, RENAME),
  CREATE_PARTITION(33, 1, Message.CreatePartition.class, VCHANNEL, SHARDS, COLLECTION),
  DROP_PARTITION(34, 1, Message.DropPartition.class, VCHANNEL, SHARDS, COLLECTION),
  TRUNCATE_COLLECTION(
      35, 1, Message.TruncateCollection.class, VCHANNEL, SHARDS, Acks.SYNC_UP, COLLECTION),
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
  FLUSH_ALL(70, 1, Message.FlushAll.class, PCHANNEL, PCHANNELS, CLUSTER),
  ALTER_REPLICATE_CONFIG(
      80, 1, Message.AlterReplicateConfig.class, PCHANNEL, PCHANNELS, Acks.SYNC_UP, CLUSTER),
  ALTER_RESOURCE_GROUPS(90, 1, Message.AlterResourceGroups.class, SHARED, CONTROL, CLUSTER),
  DROP_RESOURCE_GROUP(91, 1, Message.DropResourceGroup.class, SHARED, CONTROL, CLUSTER);

  /// What the message takes on the WAL while it is appended. The copy on a control channel takes
  /// SHARED, unless it stands for its whole PChannel.
  public enum Scope {
    /// Made by the sequencer itself.
    NONE,
    SHARED,
    /// Exclusive on its VChannel: fails open transactions there.
    VCHANNEL,
    /// Exclusive on the PChannel.
    PCHANNEL
  }

  /// Who acknowledges the copies of a broadcast (rule B-13).
  public enum Acks {
    /// The Broadcaster, once all are appended.
    FAST,
    /// The consumer of each channel, once it has taken its copy in.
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

  @SuppressWarnings("ImmutableEnumChecker") // The list is.
  private final List<LockPattern> keys;

  MessageType(int number, int version, Class<? extends Message> body, Scope scope) {
    this(number, version, body, scope, BroadcastTargets.ONE, Acks.FAST);
  }

  MessageType(
      int number,
      int version,
      Class<? extends Message.Broadcast> body,
      Scope scope,
      BroadcastTargets targets,
      LockPattern... keys) {
    this(number, version, body, scope, targets, Acks.FAST, keys);
  }

  MessageType(
      int number,
      int version,
      Class<? extends Message> body,
      Scope scope,
      BroadcastTargets targets,
      Acks acks,
      LockPattern... keys) {
    this.number = number;
    this.version = version;
    this.body = body;
    this.scope = scope;
    this.targets = targets;
    this.acks = acks;
    this.keys = List.of(keys);
  }

  public static MessageType of(Class<? extends Message> body) {
    MessageType type = BY_BODY.get(body);
    if (type == null) {
      throw new IllegalStateException(body + " is not in the table of messages");
    }
    return type;
  }

  public int number() {
    return number;
  }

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

  /// One of these shapes has to fit the keys; empty for what is not broadcast.
  public List<LockPattern> keys() {
    return keys;
  }

  /// Whether a secondary cluster gets the message too; its sequencer makes the others itself.
  public boolean isReplicable() {
    return scope != Scope.NONE;
  }
}
