package io.elanus.role.coord.broadcast;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Encodes a broadcast task, which is stored under `broadcast/task/<id, 20 digits>`.
///
/// A *copy* is the broadcast's message on one target VChannel; a *tombstone* is a finished task.
///
/// | field | encoding |
/// | --- | --- |
/// | version | u8 = 2 |
/// | state | u8: 1 pending, 2 replicated, 3 tombstone |
/// | kind | u8: [TombstoneKeeper.Kind] |
/// | content | blob, see below |
/// | copy count | varint |
/// | each copy | VChannel string, u8 flags (1 appended, 2 acked), i64 position, i64 time tick |
///
/// The content of an unfinished task is the control channel's copy in [MessageCodec] format. The
/// content of a tombstone is its [IdempotencyIndex] key, or empty.
///
/// Recovery reads every tombstone, so tombstones are kept small: the message that a retry needs is
/// stored under `broadcast/message/<id, 20 digits>`.
final class BroadcastTaskCodec {
  static final String PREFIX = "broadcast/task/";
  static final String WATERMARKS_KEY = "broadcast/watermarks";
  private static final String MESSAGE_PREFIX = "broadcast/message/";
  private static final int VERSION = 2;
  private static final int APPENDED = 1;
  private static final int ACKED = 2;

  private BroadcastTaskCodec() {}

  /// A decoded store entry.
  sealed interface Stored {}

  record Unfinished(BroadcastTask task) implements Stored {}

  /// A finished task.
  ///
  /// @param key the [IdempotencyIndex] key, or null
  record Tombstone(
      BroadcastId id,
      TombstoneKeeper.Kind kind,
      @Nullable String key,
      List<AckedBroadcast.Copy> copies)
      implements Stored {}

  static String key(BroadcastId id) {
    return PREFIX + FencedStore.idInKey(id.value());
  }

  /// Returns the store key for the message of a tombstone that has an idempotency key.
  static String messageKey(BroadcastId id) {
    return MESSAGE_PREFIX + FencedStore.idInKey(id.value());
  }

  /// Adds the writes that turn `task` into a tombstone to `effect`.
  static void putTombstone(AckCallback.Effect effect, BroadcastTask task) {
    effect.changes().put(key(task.id()), encode(task, BroadcastTask.State.TOMBSTONE));
    if (task.idempotencyKey() != null) {
      byte[] message = MessageCodec.encode(task.message());
      task.storedMessageBytes = message.length;
      effect.bulkChanges().put(messageKey(task.id()), message);
    }
  }

  /// Encodes `task` as if it were in `state`.
  static byte[] encode(BroadcastTask task, BroadcastTask.State state) {
    // Initial capacities only; the writer grows.
    ByteWriter out = new ByteWriter(state == BroadcastTask.State.TOMBSTONE ? 256 : 1024);
    out.u8(VERSION).u8(state.number()).u8(task.tombstoneKind().number());
    if (state == BroadcastTask.State.TOMBSTONE) {
      out.string(Objects.requireNonNullElse(task.idempotencyKey(), ""));
    } else {
      out.blob(MessageCodec.encode(task.message()));
    }
    out.varint(task.copies().size());
    for (BroadcastTask.Copy copy : task.copies()) {
      out.string(copy.vchannel.name());
      out.u8((copy.appended ? APPENDED : 0) | (copy.acked || copy.ackReceived ? ACKED : 0));
      out.i64(copy.position.value()).i64(copy.tick.value());
    }
    return out.toArray();
  }

  /// Decodes an entry.
  ///
  /// @throws DbException DATA_INTEGRITY if it is corrupt, OPERATION_UNSUPPORTED if it has another
  ///   version
  static Stored decode(KeyValue entry) {
    BroadcastId id = new BroadcastId(Long.parseLong(entry.key().substring(PREFIX.length())));
    ByteReader in = new ByteReader(entry.value());
    checkVersion(id, in.u8());
    BroadcastTask.State state = stateOf(id, in.u8());
    TombstoneKeeper.Kind kind = kindOf(id, in.u8());
    byte[] content = in.blob();
    List<BroadcastTask.Copy> copies = readCopies(in);
    if (state != BroadcastTask.State.TOMBSTONE) {
      return new Unfinished(new BroadcastTask(state, messageOf(id, content), copies));
    }
    String key = content.length == 0 ? null : new String(content, StandardCharsets.UTF_8);
    return new Tombstone(id, kind, key, BroadcastTask.positions(copies));
  }

  private static void checkVersion(BroadcastId id, int version) {
    if (version > VERSION) {
      throw FormatErrors.versionTooNew("broadcast task " + id, version, VERSION);
    }
    if (version < VERSION) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "broadcast task " + id + " has unknown version " + version);
    }
  }

  private static List<BroadcastTask.Copy> readCopies(ByteReader in) {
    int count = Math.toIntExact(in.varint());
    List<BroadcastTask.Copy> copies = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      BroadcastTask.Copy copy = new BroadcastTask.Copy(new VChannel(in.string()));
      int bits = in.u8();
      copy.appended = (bits & APPENDED) != 0;
      copy.acked = (bits & ACKED) != 0;
      copy.position = new MessageId(in.i64());
      copy.tick = new HybridTs(in.i64());
      copies.add(copy);
    }
    return copies;
  }

  /// Decodes a task's message, adding the task id to any error.
  static WalMessage messageOf(BroadcastId id, byte[] bytes) {
    try {
      return MessageCodec.decode(bytes);
    } catch (DbException e) {
      throw e.inContext("broadcast task " + id);
    }
  }

  private static BroadcastTask.State stateOf(BroadcastId id, int number) {
    for (BroadcastTask.State state : BroadcastTask.State.values()) {
      if (state.number() == number) {
        return state;
      }
    }
    throw DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY, "broadcast task " + id + " has unknown state " + number);
  }

  private static TombstoneKeeper.Kind kindOf(BroadcastId id, int number) {
    for (TombstoneKeeper.Kind kind : TombstoneKeeper.Kind.values()) {
      if (kind.number() == number) {
        return kind;
      }
    }
    throw DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY, "broadcast task " + id + " has unknown kind " + number);
  }
}
