package io.elanus.wire.message;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import java.util.Base64;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The header of every WAL message (rule W-06).
///
/// The *sequencer* is the single writer of a PChannel, which orders its appends and assigns their
/// time ticks.
///
/// @param vchannel the channel that the message is appended to
/// @param timeTick the message's timestamp; zero until the sequencer assigns it
/// @param lastConfirmed a log position from which a reader misses no message with a later time
///   tick; [MessageId#NONE] until the sequencer assigns it
/// @param txnId the enclosing transaction, or 0
/// @param broadcast null unless this is a copy of a broadcast
/// @param replicate null unless the message was replicated from another cluster
/// @param properties optional entries, such as the trace context, the idempotency key and the
///   [WriteHeader]
public record MessageHeader(
    VChannel vchannel,
    HybridTs timeTick,
    MessageId lastConfirmed,
    long txnId,
    @Nullable BroadcastHeader broadcast,
    @Nullable ReplicateHeader replicate,
    Map<String, String> properties) {
  /// The property with the idempotency key of a DDL request (rule B-41).
  public static final String IDEMPOTENCY_KEY = "_ik";

  /// The user who owns the idempotency key; absent when authorization is disabled.
  public static final String IDEMPOTENCY_USER = "_iku";

  /// The digest of the request, which detects the reuse of its idempotency key by another request.
  public static final String REQUEST_DIGEST = "_ikd";

  /// The W3C trace context of the span that produced the message (rules W-06, B-04).
  public static final String TRACE_PARENT = "traceparent";

  /// The property with the encoded [WriteHeader].
  private static final String WRITE = "_wr";

  /// The property with the [WriteReceipt] in base64.
  private static final String RECEIPT = "_rc";

  /// The property that marks an insert whose keys all occur again later in its transaction. Its
  /// value is the number of ticks by which the rows precede the commit, or empty for one.
  private static final String SUPERSEDED = "_ss";

  public MessageHeader {
    properties =
        properties.isEmpty() ? Map.of() : Collections.unmodifiableMap(new TreeMap<>(properties));
  }

  /// Creates the header of a message that has not been appended yet.
  public static MessageHeader of(VChannel vchannel) {
    return new MessageHeader(vchannel, HybridTs.ZERO, MessageId.NONE, 0, null, null, Map.of());
  }

  /// Returns whether the channel's consumer must acknowledge the message to the Broadcaster. This
  /// applies to AckSyncUp broadcasts and to replicated broadcasts (rules B-13, B-31).
  public boolean requiresConsumerAck() {
    return broadcast != null && (broadcast.ackSyncUp() || replicate != null);
  }

  /// Returns a copy with the time tick and the last confirmed position that the sequencer assigned.
  public MessageHeader stamped(HybridTs tick, MessageId confirmed) {
    return new MessageHeader(vchannel, tick, confirmed, txnId, broadcast, replicate, properties);
  }

  /// Returns a copy that belongs to the transaction `id`.
  public MessageHeader inTxn(long id) {
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, id, broadcast, replicate, properties);
  }

  public MessageHeader withVChannel(VChannel target) {
    return new MessageHeader(
        target, timeTick, lastConfirmed, txnId, broadcast, replicate, properties);
  }

  /// Returns a copy with this replicate header; null marks the message as local.
  public MessageHeader withReplicate(@Nullable ReplicateHeader source) {
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, txnId, broadcast, source, properties);
  }

  /// Returns a copy that carries the trace context of `span`, or this header if it is not traced.
  public MessageHeader withTraceContext(Span span) {
    String traceparent = span.traceparent();
    if (traceparent.isEmpty()) {
      return this;
    }
    return withProperty(TRACE_PARENT, traceparent);
  }

  /// Returns a copy that belongs to the client write `write`.
  public MessageHeader withWrite(WriteHeader write) {
    return withProperty(WRITE, write.encode());
  }

  /// Returns the client write that the message belongs to, or null if there is none or the message
  /// was replicated.
  public @Nullable WriteHeader write() {
    String text = replicate == null ? properties.get(WRITE) : null;
    return text == null ? null : WriteHeader.parse(text);
  }

  /// Returns a copy for the first message of an idempotent write.
  public MessageHeader withReceipt(WriteReceipt receipt) {
    ByteWriter out = new ByteWriter(64);
    receipt.writeTo(out);
    return withProperty(RECEIPT, Base64.getEncoder().encodeToString(out.toArray()));
  }

  /// Returns a copy whose idempotency key belongs to `user`, or this header if that is empty.
  public MessageHeader withIdempotencyUser(String user) {
    return user.isEmpty() ? this : withProperty(IDEMPOTENCY_USER, user);
  }

  /// Returns the receipt of an idempotent write, also a replicated one, or null.
  public @Nullable WriteReceipt receipt() {
    String text = properties.get(RECEIPT);
    return text == null
        ? null
        : WriteReceipt.readFrom(new ByteReader(Base64.getDecoder().decode(text)));
  }

  /// Returns a copy for an insert whose keys all occur again in each of `generations` later inserts
  /// of its transaction. Such inserts must be its first messages, the oldest generation first.
  public MessageHeader asSuperseded(int generations) {
    return withProperty(SUPERSEDED, generations == 1 ? "" : Integer.toString(generations));
  }

  /// Returns the MVCC timestamp of the rows of an insert (rule T-03). Superseded rows precede the
  /// commit by one tick per later generation. Each of these has a message, so that tick belongs to
  /// the same transaction, and no read sees the rows alone.
  public HybridTs rowTs() {
    String generations = txnId == 0 ? null : properties.get(SUPERSEDED);
    return generations == null
        ? timeTick
        : timeTick.plus(generations.isEmpty() ? -1 : -Integer.parseInt(generations));
  }

  private MessageHeader withProperty(String key, String value) {
    Map<String, String> extended = new TreeMap<>(properties);
    extended.put(key, value);
    return new MessageHeader(
        vchannel, timeTick, lastConfirmed, txnId, broadcast, replicate, extended);
  }

  /// Returns a handle to the span that produced the message, or [Span#NONE] (see [Tracer#resume]).
  public Span resumeTrace(Tracer tracer) {
    String traceparent = properties.get(TRACE_PARENT);
    return traceparent == null ? Span.NONE : tracer.resume(traceparent);
  }
}
