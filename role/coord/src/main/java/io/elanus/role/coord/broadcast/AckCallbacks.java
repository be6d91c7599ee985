package io.elanus.role.coord.broadcast;

import io.elanus.base.error.Invariant;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/// The registry of [AckCallback]s by message type.
///
/// Not thread-safe while it is populated; read-only once the broadcaster has started.
public final class AckCallbacks {
  private final Map<MessageType, Function<AckedBroadcast, AckCallback.Effect>> callbacks =
      new EnumMap<>(MessageType.class);

  /// Registers the only callback for messages of class `body` and returns this registry.
  public <M extends Message.Broadcast> AckCallbacks on(Class<M> body, AckCallback<M> callback) {
    MessageType type = MessageType.of(body);
    Function<AckedBroadcast, AckCallback.Effect> previous =
        callbacks.putIfAbsent(type, acked -> callback.apply(body.cast(acked.message()), acked));
    Invariant.check(previous == null, "duplicate callback for %s", type);
    return this;
  }

  /// Checks that every broadcast type has a callback. A broadcast without one would hold its locks
  /// forever.
  public void checkComplete() {
    List<MessageType> missing =
        Arrays.stream(MessageType.values())
            .filter(type -> type.isBroadcast() && !callbacks.containsKey(type))
            .toList();
    Invariant.check(missing.isEmpty(), "no callback for %s", missing);
  }

  AckCallback.Effect apply(AckedBroadcast acked) {
    Function<AckedBroadcast, AckCallback.Effect> callback = callbacks.get(acked.message().type());
    if (callback == null) {
      throw new IllegalStateException("no callback for " + acked.message().type());
    }
    return callback.apply(acked);
  }
}
