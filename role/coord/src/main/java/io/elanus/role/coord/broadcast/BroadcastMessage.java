package io.elanus.role.coord.broadcast;

import io.elanus.base.id.VChannel;
import io.elanus.base.trace.Span;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// A message to append to all of `targets`, the control channel among them (rule B-05). With
/// `ackSyncUp` every target's consumer acknowledges before the callback runs. `properties` go into
/// the header of every copy: trace context, `_ik`.
///
/// Immutable.
public record BroadcastMessage(
    Message.Broadcast body,
    List<VChannel> targets,
    boolean ackSyncUp,
    Map<String, String> properties) {
  public BroadcastMessage {
    targets = List.copyOf(targets);
    properties = Map.copyOf(properties);
  }

  /// The same message under an idempotency key.
  public BroadcastMessage withIdempotencyKey(IdempotencyKey key) {
    return withProperties(
        key.isNone() ? Map.of() : Map.of(MessageHeader.IDEMPOTENCY_KEY, key.encoded()));
  }

  /// The same message with more properties.
  public BroadcastMessage withProperties(Map<String, String> added) {
    Map<String, String> merged = new TreeMap<>(properties);
    merged.putAll(added);
    return new BroadcastMessage(body, targets, ackSyncUp, merged);
  }

  /// The same message with the trace context of the step that broadcasts it (rule B-04).
  BroadcastMessage withTraceContext(Span span) {
    String traceparent = span.traceparent();
    return traceparent.isEmpty()
        ? this
        : withProperties(Map.of(MessageHeader.TRACE_PARENT, traceparent));
  }

  public static BroadcastMessage of(Message.Broadcast body, List<VChannel> targets) {
    return new BroadcastMessage(
        body, targets, body.type().acks() == MessageType.Acks.SYNC_UP, Map.of());
  }

  /// Checks that the targets and the locked `keys` match the message type (rule B-05).
  ///
  /// @throws IllegalArgumentException if they do not
  void validate(List<ResourceKey> keys) {
    MessageType type = body.type();
    if (!type.targets().matches(targets)) {
      throw new IllegalArgumentException(
          "broadcast of " + type + " must target " + type.targets() + ", not " + targets);
    }
    if (type.keys().stream().noneMatch(shape -> shape.matches(keys))) {
      throw new IllegalArgumentException(
          "broadcast of " + type + " must lock " + type.keys() + ", not " + keys);
    }
  }

  VChannel controlChannel() {
    for (VChannel target : targets) {
      if (target.isControlChannel()) {
        return target;
      }
    }
    throw new IllegalArgumentException("broadcast does not target the control channel");
  }
}
