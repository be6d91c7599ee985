package io.elanus.wire.message;

import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.codec.WireJson;
import org.jspecify.annotations.Nullable;

/// A WAL message: a [MessageHeader] and a [Message] body.
///
/// Copies made by [#withHeader] share a cache of the JSON of the body and of the broadcast header,
/// so a broadcast serializes them once for all its channels and for its persisted task.
///
/// Immutable, apart from that lazily filled, thread-safe cache.
public final class WalMessage {
  private static final byte[] NO_BYTES = {};
  private static final int HEADER_HEAP_BYTES = 256;
  private static final int DEFAULT_BODY_HEAP_BYTES = 1024;

  /// Covers a character in the cached JSON and in a UTF-16 string.
  private static final int JSON_EXPANSION = 3;

  /// Covers the objects of a JSON member or element, such as a map entry with two strings.
  private static final int JSON_VALUE_BYTES = 112;

  /// The values of a typical body, most of which are fields without an object of their own.
  private static final int FIXED_JSON_VALUES = 64;

  private final MessageHeader header;
  private final Message body;
  private final JsonCache json;

  private static final class JsonCache {
    volatile byte @Nullable [] body;
    volatile @Nullable EncodedHeader broadcast;

    /// The estimated heap size of the body, or 0 if that is not known yet.
    volatile long bodyHeapBytes;
  }

  private record EncodedHeader(BroadcastHeader header, byte[] json) {}

  public WalMessage(MessageHeader header, Message body) {
    this(header, body, new JsonCache());
  }

  private WalMessage(MessageHeader header, Message body, JsonCache json) {
    this.header = header;
    this.body = body;
    this.json = json;
  }

  /// Returns a message whose body is read from `bodyJson`.
  static WalMessage ofJson(MessageHeader header, MessageType type, byte[] bodyJson) {
    WalMessage message = new WalMessage(header, WireJson.read(bodyJson, type.body()));
    message.json.bodyHeapBytes = heapBytesOf(bodyJson);
    return message;
  }

  private static long heapBytesOf(byte[] bodyJson) {
    long values = 0;
    for (byte each : bodyJson) {
      values += each == ',' ? 1 : 0;
    }
    return Math.max(DEFAULT_BODY_HEAP_BYTES, (long) JSON_EXPANSION * bodyJson.length)
        + JSON_VALUE_BYTES * Math.max(0, values - FIXED_JSON_VALUES);
  }

  public MessageHeader header() {
    return header;
  }

  public Message body() {
    return body;
  }

  /// Returns the cached JSON of the body, which must not be modified.
  byte[] bodyJson() {
    byte[] cached = json.body;
    if (cached == null) {
      cached = WireJson.write(body);
      json.body = cached;
    }
    return cached;
  }

  /// Returns the cached JSON of the broadcast header, which must not be modified; empty if absent.
  @SuppressWarnings("ReferenceEquality") // Comparing headers costs more than encoding them.
  byte[] broadcastJson() {
    BroadcastHeader broadcast = header.broadcast();
    if (broadcast == null) {
      return NO_BYTES;
    }
    EncodedHeader cached = json.broadcast;
    if (cached == null || cached.header() != broadcast) {
      cached = new EncodedHeader(broadcast, WireJson.write(broadcast));
      json.broadcast = cached;
    }
    return cached.json();
  }

  /// Creates a message to be appended to `vchannel`.
  public static WalMessage of(VChannel vchannel, Message body) {
    return new WalMessage(MessageHeader.of(vchannel), body);
  }

  public VChannel vchannel() {
    return header.vchannel();
  }

  public HybridTs timeTick() {
    return header.timeTick();
  }

  /// Returns when the primary cluster wrote the message, in epoch milliseconds, or 0 if it was not
  /// replicated.
  public long sourceTimeMs() {
    ReplicateHeader replicate = header.replicate();
    return replicate == null ? 0 : replicate.timeTick().physicalMs();
  }

  /// Returns an estimate of the size on the heap, which also covers the encoded form of rows.
  public long heapBytes() {
    return HEADER_HEAP_BYTES
        + switch (body) {
          case Message.Insert insert -> insert.rows().heapBytes();
          case Message.Delete delete -> delete.keys().heapBytes();
          case Message.Flush _, Message.CreateSegment _ -> 0;
          case Message.Broadcast _ -> {
            if (json.bodyHeapBytes == 0) {
              json.bodyHeapBytes = heapBytesOf(bodyJson());
            }
            yield json.bodyHeapBytes;
          }
          default -> DEFAULT_BODY_HEAP_BYTES;
        };
  }

  public MessageType type() {
    return body.type();
  }

  public WalMessage withHeader(MessageHeader newHeader) {
    return new WalMessage(newHeader, body, json);
  }

  @SuppressWarnings("ReferenceEquality") // The identity check only avoids an allocation.
  public WalMessage withBody(Message newBody) {
    return newBody == body ? this : new WalMessage(header, newBody);
  }

  /// Returns the WAL lock of this copy (rule W-08). On the control channel the lock is shared,
  /// unless the message addresses the whole PChannel.
  public MessageType.Scope scope() {
    return vchannel().isControlChannel() && type().targets() != BroadcastTargets.PCHANNELS
        ? MessageType.Scope.SHARED
        : type().scope();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof WalMessage that && header.equals(that.header) && body.equals(that.body);
  }

  @Override
  public int hashCode() {
    return 31 * header.hashCode() + body.hashCode();
  }

  @Override
  public String toString() {
    return "WalMessage[header=" + header + ", body=" + body + "]";
  }
}
