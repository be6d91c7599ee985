package io.elanus.role.coord.broadcast;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.WalMessage;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Maps idempotency keys to broadcasts in any state, until their tombstones are evicted (rules
/// B-21, B-26). The index key is `<type>@<user>/<key>`, or `<type>/<key>` without a user, so
/// different operations and users never collide.
///
/// A *tombstone* is the stored record of a finished broadcast; see [TombstoneKeeper].
///
/// There may be a million tombstones, so only their keys and ids are kept in memory. A retry reads
/// the rest from the metadata store.
///
/// Confined to the broadcaster's event loop.
final class IdempotencyIndex {
  private final FencedStore store;
  private final Map<String, BroadcastTask> running = new HashMap<>();
  private final Map<String, BroadcastId> tombstones = new HashMap<>();

  IdempotencyIndex(FencedStore store) {
    this.store = store;
  }

  /// Returns the index key, or null if the message has no idempotency key.
  static @Nullable String keyOf(MessageType type, Map<String, String> properties) {
    String key = properties.get(MessageHeader.IDEMPOTENCY_KEY);
    if (key == null || key.isEmpty()) {
      return null;
    }
    String user = properties.get(MessageHeader.IDEMPOTENCY_USER);
    return type.number() + (user == null ? "" : "@" + user) + "/" + key;
  }

  /// Returns the user in a result of `keyOf`, empty for none. User names contain no slash.
  static String userOf(String key) {
    int end = key.indexOf('/');
    int separator = key.lastIndexOf('@', end);
    return separator < 0 ? "" : key.substring(separator + 1, end);
  }

  static @Nullable String keyOf(WalMessage message) {
    return keyOf(message.type(), message.header().properties());
  }

  /// Looks up the original broadcast of a request.
  ///
  /// @return its result once it has finished, or null if there is none. Fails with
  ///   PARAMETER_INVALID if the request digests differ.
  @Nullable CompletableFuture<BroadcastResult> find(
      MessageType type, Map<String, String> properties) {
    String key = keyOf(type, properties);
    if (key == null) {
      return null;
    }
    if (!running.containsKey(key) && !tombstones.containsKey(key)) {
      // Retry without the user. Keys that were stored with authorization disabled still protect
      // their retries. Authenticated users cannot create such keys.
      key = type.number() + key.substring(key.indexOf('/'));
    }
    BroadcastTask task = running.get(key);
    if (task != null) {
      return isSameRequest(task.message(), properties)
          ? task.done.thenApply(_ -> new BroadcastResult(task.id(), task.positions(), task.body()))
          : CompletableFuture.failedFuture(keyReused(properties));
    }
    BroadcastId id = tombstones.get(key);
    return id == null
        ? null
        : store
            .get(BroadcastTaskCodec.key(id))
            .thenCombine(
                store.get(BroadcastTaskCodec.messageKey(id)),
                (entry, message) -> resultOfTombstone(id, entry, message, properties));
  }

  private static BroadcastResult resultOfTombstone(
      BroadcastId id,
      Optional<KeyValue> entry,
      Optional<KeyValue> storedMessage,
      Map<String, String> properties) {
    if (entry.isPresent()
        && storedMessage.isPresent()
        && BroadcastTaskCodec.decode(entry.get())
            instanceof BroadcastTaskCodec.Tombstone original) {
      WalMessage message = BroadcastTaskCodec.messageOf(id, storedMessage.get().value());
      if (!isSameRequest(message, properties)) {
        throw keyReused(properties);
      }
      return new BroadcastResult(id, original.copies(), message.body());
    }
    throw DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE,
        "the idempotency key expired during the lookup; retry the request");
  }

  private static boolean isSameRequest(WalMessage original, Map<String, String> properties) {
    return Objects.equals(
        original.header().properties().get(MessageHeader.REQUEST_DIGEST),
        properties.get(MessageHeader.REQUEST_DIGEST));
  }

  private static DbException keyReused(Map<String, String> properties) {
    return DbException.invalid(
        "idempotency key was used for another request before; use a new key for this one: "
            + properties.get(MessageHeader.IDEMPOTENCY_KEY));
  }

  void add(BroadcastTask task) {
    String key = task.idempotencyKey();
    if (key != null) {
      running.put(key, task);
    }
  }

  /// Removes the entry of a task that has finished or could not be persisted.
  void remove(BroadcastTask task) {
    String key = task.idempotencyKey();
    if (key != null) {
      running.remove(key, task);
    }
  }

  /// Indexes a new or recovered tombstone.
  void addTombstone(String key, BroadcastId id) {
    tombstones.put(key, id);
  }

  /// Removes a tombstone's entry, unless a later broadcast has reused the key.
  void removeTombstone(String key, BroadcastId id) {
    tombstones.remove(key, id);
  }
}
