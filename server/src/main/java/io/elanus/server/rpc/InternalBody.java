package io.elanus.server.rpc;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/// The encoded record at the end of a frame. Its structure is JSON, in which each value of an
/// [Attachment] type is replaced by the zero-based index of its binary form. The records of a
/// search use [SearchCodec] instead of JSON.
///
/// ```text
/// body:       varint  heap bytes that decoding the attachments allocates
///             blob    structure
///             attachments, in the order of their indexes
/// attachment: i32     length
///             padding to a multiple of 8, counted from the start of the frame
///             bytes
/// ```
///
/// Indexes must ascend within the JSON, so each attachment is decoded at most once and allocation
/// is proportional to the size of the frame. Decoded columns are views of the frame.
///
/// Not thread-safe. An instance is decoded once.
final class InternalBody {
  private static final int ALIGNMENT = 8;

  /// Estimated heap per byte of structure, for the records, lists and strings that it decodes to.
  private static final int STRUCTURE_HEAP_FACTOR = 4;

  /// No attachment decodes to more heap per encoded byte; an empty string key comes closest.
  private static final int MAX_HEAP_FACTOR = 64;

  private static final JsonMapper MAPPER = buildMapper();

  private final ByteReader in;
  private final int frameBytes;
  private final long attachmentHeapBytes;
  private final int structureBytes;
  private final int structureOffset;
  private long decodedHeapBytes;
  private int nextIndex;
  private boolean hasViews;

  /// Reads the sizes of the body that starts at the position of `in`, whose array is the frame.
  ///
  /// @throws DbException `DATA_INTEGRITY` if they do not fit the frame
  InternalBody(ByteReader in) {
    this.in = in;
    this.frameBytes = in.position() + in.remaining();
    this.attachmentHeapBytes = in.varint();
    this.structureBytes = in.count();
    this.structureOffset = in.skip(structureBytes);
    if (attachmentHeapBytes < 0 || attachmentHeapBytes > (long) MAX_HEAP_FACTOR * in.remaining()) {
      throw corrupt("the frame declares " + attachmentHeapBytes + " bytes of heap");
    }
  }

  /// Returns the heap that [#decode] allocates, in addition to the frame.
  long heapBytes() {
    return attachmentHeapBytes + (long) STRUCTURE_HEAP_FACTOR * structureBytes;
  }

  /// Returns the heap that the decoded record keeps reachable, which includes the frame if the
  /// record has columns.
  long retainedBytes() {
    return heapBytes() + (hasViews ? frameBytes : 0);
  }

  /// Decodes the record.
  ///
  /// @throws DbException `DATA_INTEGRITY` if the body is not a valid `type`
  <T> T decode(Class<T> type) {
    T value;
    try {
      value =
          structureBytes > 0 && SearchCodec.isBinary(in.array()[structureOffset])
              ? type.cast(decodeBinary())
              : MAPPER
                  .readerFor(type)
                  .withAttribute(InternalBody.class, this)
                  .readValue(in.array(), structureOffset, structureBytes);
    } catch (RuntimeException e) {
      String problem = e instanceof JacksonException j ? j.getOriginalMessage() : e.toString();
      throw corrupt(type.getSimpleName() + " can't be read: " + problem).causedBy(e);
    }
    if (value == null) {
      throw corrupt(type.getSimpleName() + " is null");
    }
    return value;
  }

  private Object decodeBinary() {
    return SearchCodec.decode(
        new ByteReader(in.array(), structureOffset, structureOffset + structureBytes),
        this::nextAttachment);
  }

  private <T> T nextAttachment(Class<T> type) {
    return readAttachment(Attachment.of(type), nextIndex);
  }

  private <T> T readAttachment(Attachment<T> attachment, int index) {
    if (index < nextIndex) {
      throw corrupt("attachment " + index + " is out of order");
    }
    int from = 0;
    // Skipped attachments belong to members that this build does not know.
    for (; nextIndex <= index; nextIndex++) {
      int length = in.i32();
      in.align(ALIGNMENT, /* origin= */ 0);
      from = in.skip(length);
    }
    ByteReader bytes = new ByteReader(in.array(), from, in.position());
    T value = attachment.read().apply(bytes);
    decodedHeapBytes += attachment.heapBytes().applyAsLong(value);
    if (bytes.remaining() > 0 || decodedHeapBytes > attachmentHeapBytes) {
      throw corrupt("attachment " + index + " does not have its declared size");
    }
    hasViews |= attachment.isView().test(value);
    return value;
  }

  private static DbException corrupt(String problem) {
    return DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, problem);
  }

  /// Returns a frame of `header` followed by `value`. The frame is allocated once, and each
  /// attachment is copied once.
  static ByteBuffer encode(ByteWriter header, Object value, Class<?> declared) {
    Attached attached = new Attached();
    byte[] structure = SearchCodec.encode(value, attached);
    if (structure == null) {
      structure =
          MAPPER
              .writerFor(declared)
              .withAttribute(Attached.class, attached)
              .writeValueAsBytes(value);
    }
    // The two varints take at most 15 bytes, and the writer wants room for the longest one.
    long capacity = header.size() + 32L + structure.length + attached.maxEncodedBytes;
    ByteWriter out = new ByteWriter(Math.toIntExact(capacity));
    out.raw(header.buffer(), 0, header.size()).varint(attached.heapBytes).blob(structure);
    for (Value<?> each : attached.values) {
      int lengthOffset = out.skip(Integer.BYTES);
      int from = out.align(ALIGNMENT).size();
      each.writeTo(out);
      out.setI32(lengthOffset, out.size() - from);
    }
    return ByteBuffer.wrap(out.buffer(), 0, out.size());
  }

  private record Value<T>(Attachment<T> attachment, T value) {
    void writeTo(ByteWriter out) {
      attachment.write().accept(value, out);
    }
  }

  /// Collects the attachments of a record while its structure is written.
  private static final class Attached implements SearchCodec.AttachmentWriter {
    final List<Value<?>> values = new ArrayList<>();
    long maxEncodedBytes;
    long heapBytes;

    @Override
    public <T> void attach(Class<T> type, T value) {
      add(Attachment.of(type), value);
    }

    /// Adds a value and returns its index.
    <T> int add(Attachment<T> attachment, T value) {
      maxEncodedBytes +=
          Integer.BYTES + ALIGNMENT + attachment.maxEncodedBytes().applyAsLong(value);
      heapBytes += attachment.heapBytes().applyAsLong(value);
      values.add(new Value<>(attachment, value));
      return values.size() - 1;
    }
  }

  private static JsonMapper buildMapper() {
    SimpleModule module = new SimpleModule("elanus-attachments");
    Attachment.ALL.forEach(attachment -> register(module, attachment));
    return InternalJson.builder().addModule(module).build();
  }

  private static <T> void register(SimpleModule module, Attachment<T> attachment) {
    module.addSerializer(
        attachment.type(),
        new ValueSerializer<T>() {
          @Override
          public void serialize(T value, JsonGenerator generator, SerializationContext context) {
            Attached attached = (Attached) context.getAttribute(Attached.class);
            generator.writeNumber(attached.add(attachment, value));
          }
        });
    module.addDeserializer(
        attachment.type(),
        new ValueDeserializer<T>() {
          @Override
          public T deserialize(JsonParser parser, DeserializationContext context) {
            InternalBody body = (InternalBody) context.getAttribute(InternalBody.class);
            return body.readAttachment(attachment, parser.getIntValue());
          }
        });
  }
}
