package io.elanus.wire.message;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnCodec;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.codec.WireJson;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The binary encoding of a WAL message, using the little-endian primitives of [ByteWriter]:
///
/// | part | encoding |
/// | --- | --- |
/// | version | u8: layout in the low 4 bits, [MessageType#version] − 1 in the high 4 bits |
/// | type | varint: [MessageType#number] |
/// | vchannel | string |
/// | time tick | i64 |
/// | last confirmed | i64 |
/// | txn id | varint |
/// | broadcast header | JSON blob; empty if absent |
/// | replicate header | JSON blob; only in layout 2 |
/// | properties | varint count, then key and value strings |
/// | body | see below |
///
/// Messages with a replicate header use layout 2, all others layout 1. Alignment is relative to the
/// first byte of the message.
///
/// | body | encoding |
/// | --- | --- |
/// | Insert | collection, partition, segment and schema version as varints; [ColumnCodec] batch |
/// | Delete | collection as varint; partition as i64; [ColumnCodec] keys |
/// | BeginTxn, CommitTxn, CreateSegment, Flush | the record components as varints |
/// | TimeTick, RollbackTxn | empty |
/// | all others | JSON blob |
public final class MessageCodec {
  private static final int LAYOUT_PLAIN = 1;
  private static final int LAYOUT_REPLICATED = 2;

  /// Upper bound on the numbers and length prefixes of a header and a body.
  private static final int MAX_FIXED_BYTES = 96;

  private MessageCodec() {}

  /// Returns an upper bound on the encoded size of `message`. It still holds after the sequencer
  /// has assigned the tick, the transaction and the segment.
  public static long maxEncodedBytes(WalMessage message) {
    MessageHeader header = message.header();
    long bytes =
        MAX_FIXED_BYTES
            + ByteWriter.maxStringBytes(header.vchannel().name())
            + message.broadcastJson().length
            + (header.replicate() == null ? 0 : WireJson.write(header.replicate()).length);
    for (Map.Entry<String, String> property : header.properties().entrySet()) {
      bytes +=
          ByteWriter.maxStringBytes(property.getKey())
              + ByteWriter.maxStringBytes(property.getValue());
    }
    return bytes
        + switch (message.body()) {
          case Message.Insert insert -> ColumnCodec.maxEncodedBytes(insert.rows());
          case Message.Delete delete -> ColumnCodec.maxEncodedBytes(delete.keys());
          case Message.ManualFlush _, Message.Broadcast _ -> message.bodyJson().length;
          default -> 0;
        };
  }

  /// Encodes `message` into `out`, whose size must be a multiple of 8 because columns are aligned.
  public static void encode(WalMessage message, ByteWriter out) {
    MessageHeader header = message.header();
    MessageType type = message.type();
    ReplicateHeader replicate = header.replicate();
    int layout = replicate == null ? LAYOUT_PLAIN : LAYOUT_REPLICATED;
    out.u8(layout | (type.version() - 1) << 4).varint(type.number());
    out.string(header.vchannel().name());
    out.i64(header.timeTick().value()).i64(header.lastConfirmed().value());
    out.varint(header.txnId());
    out.blob(message.broadcastJson());
    if (replicate != null) {
      out.blob(WireJson.write(replicate));
    }
    out.varint(header.properties().size());
    header.properties().forEach((key, value) -> out.string(key).string(value));
    encodeBody(message, out);
  }

  /// Encodes `message` into a new array.
  public static byte[] encode(WalMessage message) {
    ByteWriter out = new ByteWriter(256);
    encode(message, out);
    return out.toArray();
  }

  private static void encodeBody(WalMessage message, ByteWriter out) {
    switch (message.body()) {
      case Message.TimeTick _ -> {}
      case Message.Insert insert -> {
        out.varint(insert.collectionId().value()).varint(insert.partitionId().value());
        out.varint(insert.segmentId().value()).varint(insert.schemaVersion());
        ColumnCodec.write(insert.rows(), out);
      }
      case Message.Delete delete -> {
        out.varint(delete.collectionId().value()).i64(delete.partitionId().value());
        ColumnCodec.write(delete.keys(), out);
      }
      case Message.BeginTxn begin -> out.varint(begin.keepaliveMs());
      case Message.CommitTxn commit -> out.varint(commit.bodies());
      case Message.RollbackTxn _ -> {}
      case Message.CreateSegment create -> {
        out.varint(create.collectionId().value()).varint(create.partitionId().value());
        out.varint(create.segmentId().value()).varint(create.schemaVersion());
      }
      case Message.Flush flush -> {
        out.varint(flush.collectionId().value()).varint(flush.partitionId().value());
        out.varint(flush.segmentId().value());
      }
      case Message.ManualFlush _, Message.Broadcast _ -> out.blob(message.bodyJson());
    }
  }

  /// Decodes a message. Its columns are views of `bytes`, which must not be modified afterwards.
  ///
  /// @throws DbException `DATA_INTEGRITY` if the input is corrupt, `OPERATION_UNSUPPORTED` if a
  ///   newer release wrote it. The caller should add the record's position to the message.
  public static WalMessage decode(byte[] bytes) {
    return decode(bytes, 0, bytes.length);
  }

  /// Decodes the message in `bytes[from, to)`, with the same contract as for a whole array.
  public static WalMessage decode(byte[] bytes, int from, int to) {
    ByteReader in = new ByteReader(bytes, from, to);
    int version = in.u8();
    boolean replicated = layoutOf(version) == LAYOUT_REPLICATED;
    MessageType type = typeOf(Math.toIntExact(in.varint()), 1 + (version >> 4));
    VChannel vchannel = new VChannel(in.string());
    HybridTs tick = new HybridTs(in.i64());
    MessageId confirmed = new MessageId(in.i64());
    long txnId = in.varint();
    byte[] broadcastJson = in.blob();
    @Nullable BroadcastHeader broadcast =
        broadcastJson.length == 0 ? null : WireJson.read(broadcastJson, BroadcastHeader.class);
    @Nullable ReplicateHeader replicate =
        replicated ? WireJson.read(in.blob(), ReplicateHeader.class) : null;
    Map<String, String> properties = new TreeMap<>();
    for (long i = in.varint(); i > 0; i--) {
      properties.put(in.string(), in.string());
    }
    MessageHeader header =
        new MessageHeader(vchannel, tick, confirmed, txnId, broadcast, replicate, properties);
    return Message.Broadcast.class.isAssignableFrom(type.body())
        ? WalMessage.ofJson(header, type, in.blob())
        : new WalMessage(header, decodeBody(type, in, from));
  }

  private static int layoutOf(int version) {
    int layout = version & 0x0F;
    if (layout > LAYOUT_REPLICATED) {
      throw FormatErrors.versionTooNew("WAL message", layout, LAYOUT_REPLICATED);
    }
    if (layout < LAYOUT_PLAIN) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "WAL message version " + layout + " is not known");
    }
    return layout;
  }

  private static MessageType typeOf(int number, int bodyVersion) {
    for (MessageType type : MessageType.values()) {
      if (type.number() == number) {
        if (bodyVersion > type.version()) {
          throw FormatErrors.versionTooNew("WAL message " + type, bodyVersion, type.version());
        }
        return type;
      }
    }
    throw DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY, "WAL message type " + number + " is not known");
  }

  private static Message decodeBody(MessageType type, ByteReader in, int origin) {
    return switch (type) {
      case TIME_TICK -> new Message.TimeTick();
      case INSERT -> {
        CollectionId collection = new CollectionId(in.varint());
        PartitionId partition = new PartitionId(in.varint());
        SegmentId segment = new SegmentId(in.varint());
        int version = Math.toIntExact(in.varint());
        ColumnBatch rows = ColumnCodec.readBatch(in, origin);
        yield new Message.Insert(collection, partition, segment, version, rows);
      }
      case DELETE -> {
        CollectionId collection = new CollectionId(in.varint());
        PartitionId partition = new PartitionId(in.i64());
        PrimaryKeys keys = ColumnCodec.readKeys(in);
        yield new Message.Delete(collection, partition, keys);
      }
      case BEGIN_TXN -> new Message.BeginTxn(in.varint());
      case COMMIT_TXN -> new Message.CommitTxn(Math.toIntExact(in.varint()));
      case ROLLBACK_TXN -> new Message.RollbackTxn();
      case CREATE_SEGMENT ->
          new Message.CreateSegment(
              new CollectionId(in.varint()),
              new PartitionId(in.varint()),
              new SegmentId(in.varint()),
              Math.toIntExact(in.varint()));
      case FLUSH ->
          new Message.Flush(
              new CollectionId(in.varint()),
              new PartitionId(in.varint()),
              new SegmentId(in.varint()));
      default -> WireJson.read(in.blob(), type.body());
    };
  }
}
