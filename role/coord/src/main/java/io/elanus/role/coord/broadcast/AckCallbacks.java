package io.elanus.role.coord.broadcast;

import io.elanus.base.error.Invariant;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/// Which callback serves which message type. Filled before the broadcaster starts.
///
/// Confined to the caller while filled, then read only.
public final class AckCallbacks {
  private final Map<MessageType, Function<AckedBroadcast, AckCallback.Effect>> callbacks =
      new EnumMap<>(MessageType.class);

  public <M extends Message.Broadcast> AckCallbacks on(Class<M> body, AckCallback<M> callback) {
    MessageType type = MessageType.of(body);
    Function<AckedBroadcast, AckCallback.Effect> previous =
        callbacks.putIfAbsent(type, acked -> callback.apply(body.cast(acked.message()), acked));
    Invariant.check(previous == null, "two callbacks for %s", type);
    return this;
  }

  /// A broadcast that nobody handles would hold its keys for ever.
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
