package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Parses insert and upsert requests without copying their float vectors. Packed floats have the
/// same layout on the wire as in a column, so the column can be a view of the request bytes.
///
/// The marshaller follows the field path `fields_data.vectors.float_vector.data`, extracts the
/// packed floats and passes the much smaller remainder to the generated parser. If a field's floats
/// are not a single packed run, the generated parser reads the whole request. See the [protobuf
/// encoding](https://protobuf.dev/programming-guides/encoding/).
///
/// Thread-safe.
public final class BulkMarshaller<T extends Message>
    implements MethodDescriptor.Marshaller<BulkRequest<T>> {
  /// Field number of `fields_data` in both InsertRequest and UpsertRequest.
  private static final int FIELDS_DATA = 5;

  /// Field numbers of `FieldData.vectors`, `VectorField.float_vector` and `FloatArray.data`.
  private static final int VECTORS = 4;

  private static final int FLOAT_VECTOR = 2;
  private static final int DATA = 1;

  /// Up to this request size, the extraction costs more than it saves.
  static final int ZERO_COPY_THRESHOLD_BYTES = 8192;

  private final Parser<T> parser;

  /// Creates a marshaller from the generated parser of InsertRequest or UpsertRequest.
  public BulkMarshaller(Parser<T> parser) {
    this.parser = parser;
  }

  @Override
  public InputStream stream(BulkRequest<T> request) {
    return new ByteArrayInputStream(request.message().toByteArray());
  }

  @Override
  public BulkRequest<T> parse(InputStream stream) {
    try {
      return parse(stream.readAllBytes());
    } catch (IOException e) {
      throw Status.INTERNAL
          .withDescription("request can't be read")
          .withCause(e)
          .asRuntimeException();
    }
  }

  BulkRequest<T> parse(byte[] bytes) throws IOException {
    if (bytes.length <= ZERO_COPY_THRESHOLD_BYTES) {
      return new BulkRequest<>(parser.parseFrom(bytes), List.of(), bytes.length);
    }
    List<@Nullable MemorySegment> floats = new ArrayList<>();
    ByteString remainder = extractFloats(bytes, floats);
    return remainder == null
        ? new BulkRequest<>(parser.parseFrom(bytes), List.of(), bytes.length)
        : new BulkRequest<>(parser.parseFrom(remainder), floats, bytes.length);
  }

  /// Returns the request without its packed floats, and adds one entry per field to `floats`.
  /// Returns null if the floats cannot be extracted.
  private static @Nullable ByteString extractFloats(
      byte[] bytes, List<@Nullable MemorySegment> floats) throws IOException {
    CodedInputStream in = CodedInputStream.newInstance(bytes);
    Remainder remainder = new Remainder(bytes);
    while (true) {
      int start = in.getTotalBytesRead();
      int tag = in.readTag();
      if (tag == 0) {
        return remainder.build();
      }
      if (tag != delimitedTag(FIELDS_DATA)) {
        in.skipField(tag);
        remainder.copy(start, in.getTotalBytesRead());
        continue;
      }
      int length = in.readRawVarint32();
      int from = in.getTotalBytesRead();
      in.skipRawBytes(length); // Throws if the request is truncated.
      ExtractedFloats extracted = new ExtractedFloats();
      ByteString field = extractFloats(bytes, from, from + length, VECTORS, extracted);
      if (field == null) {
        return null;
      }
      if (extracted.floats == null) {
        remainder.copy(start, from + length);
      } else {
        remainder.appendMessage(FIELDS_DATA, field);
      }
      floats.add(extracted.floats);
    }
  }

  /// Receives the packed floats of one field.
  private static final class ExtractedFloats {
    @Nullable MemorySegment floats;
  }

  /// Descends into field `number` of the message in `[from, to)`. Returns that message without its
  /// packed floats, or null if they cannot be extracted.
  private static @Nullable ByteString extractFloats(
      byte[] bytes, int from, int to, int number, ExtractedFloats extracted) throws IOException {
    CodedInputStream in = CodedInputStream.newInstance(bytes, from, to - from);
    Remainder remainder = new Remainder(bytes);
    while (true) {
      int start = from + in.getTotalBytesRead();
      int tag = in.readTag();
      if (tag == 0) {
        return remainder.build();
      }
      if (tag != delimitedTag(number)) {
        if (number == DATA && WireFormat.getTagFieldNumber(tag) == DATA) {
          return null; // Unpacked encoding: the floats are not contiguous.
        }
        in.skipField(tag);
        remainder.copy(start, from + in.getTotalBytesRead());
        continue;
      }
      int length = in.readRawVarint32();
      int inner = from + in.getTotalBytesRead();
      in.skipRawBytes(length); // Throws if the message is truncated.
      if (number == DATA) {
        // A second packed run means that the floats are not contiguous.
        if (extracted.floats != null) {
          return null;
        }
        extracted.floats = MemorySegment.ofArray(bytes).asSlice(inner, length).asReadOnly();
        continue;
      }
      boolean hadFloats = extracted.floats != null;
      ByteString message =
          extractFloats(
              bytes, inner, inner + length, number == VECTORS ? FLOAT_VECTOR : DATA, extracted);
      if (message == null) {
        return null;
      }
      if (hadFloats || extracted.floats == null) {
        remainder.copy(start, inner + length);
      } else {
        remainder.appendMessage(number, message);
      }
    }
  }

  /// Returns the tag of a length-delimited field: its number, followed by three bits of wire type.
  private static int delimitedTag(int number) {
    return number << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED;
  }

  /// Accumulates the bytes of a message that are not extracted. Adjacent fields form one piece,
  /// because a piece is far larger than a small field.
  private static final class Remainder {
    private final byte[] bytes;
    private ByteString out = ByteString.EMPTY;

    /// The range that follows `out`.
    private int pendingFrom;

    private int pendingTo;

    Remainder(byte[] bytes) {
      this.bytes = bytes;
    }

    void copy(int from, int to) {
      if (from != pendingTo) {
        out = build();
        pendingFrom = from;
      }
      pendingTo = to;
    }

    ByteString build() {
      return out.concat(
          UnsafeByteOperations.unsafeWrap(bytes, pendingFrom, pendingTo - pendingFrom));
    }

    void appendMessage(int number, ByteString message) throws IOException {
      byte[] header = new byte[10]; // Two 32-bit varints of up to five bytes.

      CodedOutputStream coded = CodedOutputStream.newInstance(header);
      coded.writeUInt32NoTag(delimitedTag(number));
      coded.writeUInt32NoTag(message.size());
      out =
          build()
              .concat(ByteString.copyFrom(header, 0, coded.getTotalBytesWritten()))
              .concat(message);
      pendingFrom = pendingTo;
    }
  }
}
