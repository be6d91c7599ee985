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

/// A message and the VChannels to which it is broadcast.
///
/// @param targets must include the control channel (rule B-05)
/// @param ackSyncUp whether the callback waits until every target's consumer has processed the
///   message, rather than only until it is appended
/// @param properties added to the header of every copy, such as the trace context and the
///   idempotency key
public record BroadcastMessage(
    Message.Broadcast body,
    List<VChannel> targets,
    boolean ackSyncUp,
    Map<String, String> properties) {
  public BroadcastMessage {
    targets = List.copyOf(targets);
    properties = Map.copyOf(properties);
  }

  /// Returns a copy with additional header properties.
  public BroadcastMessage withProperties(Map<String, String> added) {
    Map<String, String> merged = new TreeMap<>(properties);
    merged.putAll(added);
    return new BroadcastMessage(body, targets, ackSyncUp, merged);
  }

  /// Returns a copy that carries the trace context of `span` (rule B-04).
  BroadcastMessage withTraceContext(Span span) {
    String traceparent = span.traceparent();
    return traceparent.isEmpty()
        ? this
        : withProperties(Map.of(MessageHeader.TRACE_PARENT, traceparent));
  }

  /// Creates a message without properties; its type determines `ackSyncUp`.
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
    if (type.lockPatterns().stream().noneMatch(shape -> shape.matches(keys))) {
      throw new IllegalArgumentException(
          "broadcast of " + type + " must lock " + type.lockPatterns() + ", not " + keys);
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
