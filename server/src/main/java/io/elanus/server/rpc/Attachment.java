package io.elanus.server.rpc;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnCodec;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.QueryNodeService.RowRef;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.Array;
import java.nio.ByteOrder;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/// A type whose values travel in their own encoding after the JSON of an [InternalBody].
///
/// @param maxEncodedBytes an upper bound on the bytes that `write` produces
/// @param read decodes all remaining bytes of its reader. It allocates only for elements that those
///   bytes contain.
/// @param heapBytes the heap that `read` allocates for a value. The receiver checks the sender's
///   figure, so raising an estimate needs a new frame version.
/// @param isView whether a decoded value refers to the frame instead of copying from it
record Attachment<T>(
    Class<T> type,
    ToLongFunction<T> maxEncodedBytes,
    BiConsumer<T, ByteWriter> write,
    Function<ByteReader, T> read,
    ToLongFunction<T> heapBytes,
    Predicate<T> isView) {
  private static final int ROW_REF_BYTES = Long.BYTES + Integer.BYTES;

  /// Heap for a [RowRef], its [SegmentId] and its array slot.
  private static final int ROW_REF_HEAP_BYTES = 48;

  private static final int FIELD_HEAP_BYTES = 512;

  static final List<Attachment<?>> ALL =
      List.of(
          array(byte[].class, ValueLayout.JAVA_BYTE),
          array(int[].class, ValueLayout.JAVA_INT_UNALIGNED),
          array(long[].class, ValueLayout.JAVA_LONG_UNALIGNED),
          array(float[].class, ValueLayout.JAVA_FLOAT_UNALIGNED),
          array(double[].class, ValueLayout.JAVA_DOUBLE_UNALIGNED),
          new Attachment<>(
              RowRef[].class,
              rows -> (long) ROW_REF_BYTES * rows.length,
              Attachment::writeRowRefs,
              Attachment::readRowRefs,
              rows -> (long) ROW_REF_HEAP_BYTES * rows.length,
              _ -> false),
          new Attachment<>(
              PrimaryKeys.class,
              ColumnCodec::maxEncodedBytes,
              ColumnCodec::write,
              ColumnCodec::readKeys,
              PrimaryKeys::heapBytes,
              _ -> false),
          new Attachment<>(
              Column.class,
              ColumnCodec::maxEncodedBytes,
              ColumnCodec::write,
              ColumnCodec::readColumn,
              _ -> Columns.OVERHEAD_BYTES,
              _ -> true),
          new Attachment<>(
              ColumnBatch.class,
              ColumnCodec::maxEncodedBytes,
              ColumnCodec::write,
              in -> ColumnCodec.readBatch(in, in.position()),
              batch -> batch.heapBytes() - batch.sizeBytes(),
              batch -> !batch.columns().isEmpty()),
          new Attachment<>(
              CollectionSchema.class,
              schema -> SchemaCodec.encode(schema).length,
              Attachment::writeSchema,
              SchemaCodec::decode,
              schema -> (long) FIELD_HEAP_BYTES * schema.fields().size(),
              _ -> false),
          new Attachment<>(
              WalMessage.class,
              MessageCodec::maxEncodedBytes,
              MessageCodec::encode,
              Attachment::readMessage,
              message ->
                  message.heapBytes()
                      - (message.body() instanceof Message.Insert i ? i.rows().sizeBytes() : 0),
              message -> message.body() instanceof Message.Insert));

  /// Returns the attachment of a primitive array: its elements in little-endian order. Returns the
  /// entry of [#ALL] for exactly `type`.
  @SuppressWarnings("unchecked")
  static <T> Attachment<T> of(Class<T> type) {
    for (Attachment<?> attachment : ALL) {
      if (attachment.type == type) {
        return (Attachment<T>) attachment;
      }
    }
    throw new IllegalArgumentException(type + " is not an attachment");
  }

  private static <T> Attachment<T> array(Class<T> type, ValueLayout element) {
    ValueLayout layout = element.withOrder(ByteOrder.LITTLE_ENDIAN);
    int width = (int) layout.byteSize();
    ToLongFunction<T> bytes = array -> (long) width * Array.getLength(array);
    return new Attachment<>(
        type,
        bytes,
        (array, out) -> {
          int offset = out.skip(Math.toIntExact(bytes.applyAsLong(array)));
          MemorySegment target = MemorySegment.ofArray(out.buffer());
          MemorySegment.copy(array, 0, target, layout, offset, Array.getLength(array));
        },
        in -> {
          int length = in.remaining() / width;
          T array = type.cast(Array.newInstance(type.getComponentType(), length));
          int offset = in.skip(length * width);
          MemorySegment.copy(MemorySegment.ofArray(in.array()), layout, offset, array, 0, length);
          return array;
        },
        bytes,
        _ -> false);
  }

  private static void writeRowRefs(RowRef[] rows, ByteWriter out) {
    for (RowRef row : rows) {
      out.i64(row.segment().value()).i32(row.offset());
    }
  }

  private static RowRef[] readRowRefs(ByteReader in) {
    RowRef[] rows = new RowRef[in.remaining() / ROW_REF_BYTES];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = new RowRef(new SegmentId(in.i64()), in.i32());
    }
    return rows;
  }

  private static void writeSchema(CollectionSchema schema, ByteWriter out) {
    byte[] json = SchemaCodec.encode(schema);
    out.raw(json, 0, json.length);
  }

  private static WalMessage readMessage(ByteReader in) {
    int length = in.remaining();
    int from = in.skip(length);
    return MessageCodec.decode(in.array(), from, from + length);
  }
}
