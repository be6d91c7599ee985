package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.ReplicationRequest.Dump;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationResponse.Dumped;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.NamedType;

/// The encoding of replication requests and responses between clusters, using the primitives of
/// [ByteWriter].
///
/// ```text
/// call:    blob    JSON of the record, tagged with its simple name in "kind"
///          bytes   the data of a PutObject
/// entries: string  PChannel
///          varint  entry count
///          entry:  i64 first, i64 last, varint message count
///                  message: i32 length, padding to a multiple of 8, [MessageCodec] bytes
/// ```
public final class ReplicationCodec {
  /// The version of the protocol. Clusters with different versions reject each other. It rises with
  /// the minimum cluster version, because the requests carry stored records.
  public static final int VERSION = ClusterVersion.MINIMUM;

  private static final int ALIGNMENT = 8;
  private static final int MAX_PREFIX_BYTES = 32;
  private static final JsonMapper MAPPER = mapper();

  private ReplicationCodec() {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  private interface TypeTagMixin {}

  private static JsonMapper mapper() {
    JsonMapper.Builder builder = WireJson.builder();
    for (Class<?> family : List.of(ReplicationRequest.class, ReplicationResponse.class)) {
      builder.addMixIn(family, TypeTagMixin.class);
      for (Class<?> type : family.getPermittedSubclasses()) {
        // These contain WAL messages and have RPCs of their own.
        if (type != Replicate.class && type != Dump.class && type != Dumped.class) {
          builder.registerSubtypes(new NamedType(type, type.getSimpleName()));
        }
      }
    }
    return builder.build();
  }

  /// Encodes any request except [ReplicationRequest.Replicate] and [ReplicationRequest.Dump].
  public static ByteBuffer encode(ReplicationRequest request) {
    byte[] data = request instanceof PutObject put ? put.data() : new byte[0];
    ReplicationRequest structure =
        request instanceof PutObject put ? withData(put, new byte[0]) : request;
    byte[] json = MAPPER.writerFor(ReplicationRequest.class).writeValueAsBytes(structure);
    ByteWriter out = new ByteWriter(MAX_PREFIX_BYTES + json.length + data.length);
    out.blob(json).raw(data, 0, data.length);
    return ByteBuffer.wrap(out.buffer(), 0, out.size());
  }

  /// Encodes any response except [ReplicationResponse.Dumped].
  public static byte[] encode(ReplicationResponse response) {
    return MAPPER.writerFor(ReplicationResponse.class).writeValueAsBytes(response);
  }

  /// Encodes a batch of a log.
  public static ByteBuffer encode(ReplicateEntries batch) {
    long capacity = MAX_PREFIX_BYTES + ByteWriter.maxStringBytes(batch.pchannel().name());
    for (LogEntry entry : batch.entries()) {
      for (WalMessage message : entry.messages()) {
        capacity += 2 * MAX_PREFIX_BYTES + MessageCodec.maxEncodedBytes(message);
      }
    }
    ByteWriter out = new ByteWriter(Math.toIntExact(capacity));
    out.string(batch.pchannel().name()).varint(batch.entries().size());
    for (LogEntry entry : batch.entries()) {
      out.i64(entry.first().value()).i64(entry.last().value()).varint(entry.messages().size());
      for (WalMessage message : entry.messages()) {
        int lengthOffset = out.skip(Integer.BYTES);
        int from = out.align(ALIGNMENT).size();
        MessageCodec.encode(message, out);
        out.setI32(lengthOffset, out.size() - from);
      }
    }
    return ByteBuffer.wrap(out.buffer(), 0, out.size());
  }

  private static PutObject withData(PutObject put, byte[] data) {
    return new PutObject(put.epoch(), put.key(), put.sizeBytes(), put.part(), data);
  }

  /// Decodes a request. Throws `PARAMETER_INVALID` if it is malformed.
  public static ReplicationRequest decodeRequest(byte[] bytes) {
    return decode(() -> {
      ByteReader in = new ByteReader(bytes);
      ReplicationRequest request = MAPPER.readValue(in.blob(), ReplicationRequest.class);
      // No component of a request is optional.
      MAPPER
          .valueToTree(request)
          .forEachEntry((name, value) -> {
            if (value.isNull()) {
              throw new IllegalArgumentException(name + " is missing");
            }
          });
      return request instanceof PutObject put
          ? withData(put, Arrays.copyOfRange(bytes, in.position(), bytes.length))
          : request;
    });
  }

  /// Decodes a response. Throws `PARAMETER_INVALID` if it is malformed.
  public static ReplicationResponse decodeResponse(byte[] bytes) {
    return decode(() -> MAPPER.readValue(bytes, ReplicationResponse.class));
  }

  /// Decodes a batch of a log, whose columns are views of `bytes`. Throws `PARAMETER_INVALID` if it
  /// is malformed.
  public static ReplicateEntries decodeEntries(byte[] bytes) {
    return decode(() -> {
      ByteReader in = new ByteReader(bytes);
      PChannel pchannel = new PChannel(in.string());
      int count = in.count();
      if (count < 1 || count > ReplicateEntries.MAX_ENTRIES) {
        throw DbException.outOfRange("entry count", count, 1, ReplicateEntries.MAX_ENTRIES);
      }
      List<LogEntry> entries = new ArrayList<>();
      while (entries.size() < count) {
        entries.add(readEntry(in));
      }
      return new ReplicateEntries(pchannel, entries);
    });
  }

  private static LogEntry readEntry(ByteReader in) {
    MessageId first = new MessageId(in.i64());
    MessageId last = new MessageId(in.i64());
    List<WalMessage> messages = new ArrayList<>();
    for (int i = in.count(); i > 0; i--) {
      int length = in.i32();
      in.align(ALIGNMENT, /* origin= */ 0);
      int from = in.skip(length);
      messages.add(MessageCodec.decode(in.array(), from, from + length));
    }
    if (messages.isEmpty()) {
      throw DbException.invalid("an entry has no messages");
    }
    return new LogEntry(first, last, messages);
  }

  private static <T> T decode(Supplier<T> decoder) {
    try {
      return Objects.requireNonNull(decoder.get(), "the value is null");
    } catch (RuntimeException e) {
      // Jackson's full message quotes the input, which may contain tokens.
      String problem = e instanceof JacksonException j ? j.getOriginalMessage() : e.getMessage();
      throw DbException.invalid("malformed replication message: " + problem);
    }
  }
}
