package io.elanus.wire.message;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// What every WAL message carries besides its body (rule W-06). Before the append, `timeTick` is
/// zero and `lastConfirmed` is [io.elanus.base.id.MessageId#NONE]; the sequencer sets both.
///
/// `txnId` is 0 outside transactions. `replicate` is there on messages of another cluster.
/// `properties` holds the optional extras: trace context, `_ik`, `_ur`, `_wr`. Immutable.
public record MessageHeader(
    VChannel vchannel,
    HybridTs timeTick,
    MessageId lastConfirmed,
    long txnId,
    @Nullable BroadcastHeader broadcast,
    @Nullable ReplicateHeader replicate,
    Map<String, String> properties) {
  public static final String IDEMPOTENCY_KEY = "_ik";

  /// The user who owns the idempotency key; absent when authorization is disabled.
  public static final String IDEMPOTENCY_USER = "_iku";

  /// Digest of the request that came under the key: another request must not get its answer.
  public static final String REQUEST_DIGEST = "_ikd";

  /// The W3C trace context of the step that made the message (rules W-06, B-04).
  public static final String TRACE_PARENT = "traceparent";

  private static final String WRITE = "_wr";

  public MessageHeader {
    properties =
        properties.isEmpty() ? Map.of() : Collections.unmodifiableMap(new TreeMap<>(properties));
  }

  /// A header before the append.
  public static MessageHeader of(VChannel vchannel) {
    return new MessageHeader(vchannel, HybridTs.ZERO, MessageId.NONE, 0, null, null, Map.of());
  }

  /// Whether the consumer of the channel acknowledges the message to the Broadcaster: copies of
  /// broadcasts with AckSyncUp and of another cluster's broadcasts (rules B-13, B-31).
  public boolean requiresConsumerAck() {
    return broadcast != null && (broadcast.ackSyncUp() || replicate != null);
  }

  public MessageHeader stamped(HybridTs tick, MessageId confirmed) {
    return new MessageHeader(vchannel, tick, confirmed, txnId, broadcast, replicate, properties);
  }

  public MessageHeader inTxn(long id) {
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, id, broadcast, replicate, properties);
  }

  public MessageHeader withBroadcast(BroadcastHeader header) {
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, txnId, header, replicate, properties);
  }

  public MessageHeader withVChannel(VChannel target) {
    return new MessageHeader(
        target, timeTick, lastConfirmed, txnId, broadcast, replicate, properties);
  }

  /// The header of a copy of another cluster's message; null makes it one of this cluster.
  public MessageHeader withReplicate(@Nullable ReplicateHeader source) {
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, txnId, broadcast, source, properties);
  }

  /// The header of a message that `span` makes: what happens to it later belongs to the same trace.
  public MessageHeader withTraceContext(Span span) {
    String traceparent = span.traceparent();
    if (traceparent.isEmpty()) {
      return this;
    }
    return withProperty(TRACE_PARENT, traceparent);
  }

  /// The header of a message that is part of a client's write.
  public MessageHeader withWrite(WriteHeader write) {
    return withProperty(WRITE, write.encode());
  }

  /// The write that the message is part of; null when it is none of this cluster's clients.
  public @Nullable WriteHeader write() {
    String text = replicate == null ? properties.get(WRITE) : null;
    return text == null ? null : WriteHeader.parse(text);
  }

  private MessageHeader withProperty(String key, String value) {
    Map<String, String> extended = new TreeMap<>(properties);
    extended.put(key, value);
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, txnId, broadcast, replicate, extended);
  }

  /// The step that made the message, however long ago and in whatever process.
  public Span resumeTrace(Tracer tracer) {
    String traceparent = properties.get(TRACE_PARENT);
    return traceparent == null ? Span.NONE : tracer.resume(traceparent);
  }
}
