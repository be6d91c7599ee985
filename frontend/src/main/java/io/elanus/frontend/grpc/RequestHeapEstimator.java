package io.elanus.frontend.grpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.milvus.AddCollectionFieldRequest;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.DummyRequest;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FieldSchema;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Estimates the heap size of a parsed request by scanning its serialized form. The wire size is
/// not a usable bound: an empty nested message takes two bytes on the wire and can take over a
/// hundred on the heap. Packed fixed-width numbers, the bulk of a large insert, are skipped; packed
/// varints are counted.
///
/// Not thread-safe.
final class RequestHeapEstimator {
  /// Overhead of a message object, which also takes [#FIELD_BYTES] per declared field, set or not.
  private static final int MESSAGE_BYTES = 32;

  private static final int FIELD_BYTES = 4;
  private static final int NUMBER_BYTES = 8;

  /// Overhead of a string or byte string, excluding its content.
  private static final int STRING_BYTES = 56;

  /// Overhead of an entry in protobuf's `UnknownFieldSet`, excluding its content.
  private static final int UNKNOWN_BYTES = 160;

  /// The recursion limit of the protobuf parser.
  private static final int MAX_DEPTH = 100;

  /// Fields of type `bytes` that hold a serialized message, which the handlers parse later.
  private static final Map<FieldDescriptor, Descriptor> EMBEDDED =
      Map.of(
          field(CreateCollectionRequest.getDescriptor(), "schema"),
          CollectionSchema.getDescriptor(),
          field(AddCollectionFieldRequest.getDescriptor(), "schema"),
          FieldSchema.getDescriptor(),
          field(SearchRequest.getDescriptor(), "placeholder_group"),
          PlaceholderGroup.getDescriptor());

  /// Strings that may be parsed as JSON later.
  private static final Set<FieldDescriptor> JSON_STRINGS =
      Set.of(
          field(KeyValuePair.getDescriptor(), "value"),
          field(RunAnalyzerRequest.getDescriptor(), "analyzer_params"),
          field(GetMetricsRequest.getDescriptor(), "request"),
          field(DummyRequest.getDescriptor(), "request_type"));

  private final byte[] request;
  private long bytes;

  private RequestHeapEstimator(byte[] request) {
    this.request = request;
  }

  private static FieldDescriptor field(Descriptor message, String name) {
    return message.findFieldByName(name);
  }

  /// Returns the estimated heap size in bytes of `request`, a message of `type`. A malformed
  /// message is counted up to the first error.
  static long estimate(byte[] request, Descriptor type) {
    RequestHeapEstimator estimator = new RequestHeapEstimator(request);
    try {
      estimator.add(CodedInputStream.newInstance(request), type, /* depth= */ 0);
    } catch (IOException e) {
      return estimator.bytes; // The parser reports the error later.
    }
    return estimator.bytes;
  }

  /// Counts the rest of a message, up to the limit of `in` or the end of a group.
  ///
  /// @param type null for a protobuf group, which is always an unknown field in the Milvus API
  private void add(CodedInputStream in, @Nullable Descriptor type, int depth) throws IOException {
    if (depth > MAX_DEPTH) {
      throw new InvalidProtocolBufferException("too deep");
    }
    bytes += type == null ? UNKNOWN_BYTES : MESSAGE_BYTES + FIELD_BYTES * type.getFieldCount();
    while (true) {
      int tag = in.readTag();
      int wireType = WireFormat.getTagWireType(tag);
      // Tag 0 marks the end of the input or of the current limit.
      if (tag == 0 || wireType == WireFormat.WIRETYPE_END_GROUP) {
        return;
      }
      FieldDescriptor field =
          type == null ? null : findField(type, WireFormat.getTagFieldNumber(tag));
      if (wireType == WireFormat.WIRETYPE_START_GROUP) {
        add(in, /* type= */ null, depth + 1);
      } else if (wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        addDelimited(in, field, depth);
      } else {
        bytes += field == null ? UNKNOWN_BYTES : NUMBER_BYTES;
        in.skipField(tag);
      }
    }
  }

  /// Looks up a field, including the search fields added after Milvus 2.6, which are parsed later.
  private static @Nullable FieldDescriptor findField(Descriptor type, int number) {
    FieldDescriptor field = type.findFieldByNumber(number);
    return field == null && type.equals(SearchRequest.getDescriptor())
        ? SearchRequestPart.getDescriptor().findFieldByNumber(number)
        : field;
  }

  private void addDelimited(CodedInputStream in, @Nullable FieldDescriptor field, int depth)
      throws IOException {
    int length = in.readRawVarint32();
    if (length < 0 || length > request.length - in.getTotalBytesRead()) {
      throw new InvalidProtocolBufferException("truncated");
    }
    if (field == null) {
      bytes += UNKNOWN_BYTES + length;
      in.skipRawBytes(length);
      return;
    }
    switch (field.getJavaType()) {
      case MESSAGE -> addMessage(in, length, field.getMessageType(), depth);
      case STRING, BYTE_STRING -> {
        bytes += STRING_BYTES + length;
        Descriptor embedded = EMBEDDED.get(field);
        if (embedded == null) {
          in.skipRawBytes(length);
          // The content is copied once more, into a column or a query, or parsed as JSON.
          bytes +=
              JSON_STRINGS.contains(field)
                  ? JsonHeapEstimator.estimateBytes(
                          request, in.getTotalBytesRead() - length, length)
                      + length
                  : length;
        } else {
          addMessage(in, length, embedded, depth);
        }
      }
      case INT, LONG, FLOAT, DOUBLE, BOOLEAN, ENUM -> addNumbers(in, length, field);
    }
  }

  private void addMessage(CodedInputStream in, int length, Descriptor type, int depth)
      throws IOException {
    int outerLimit = in.pushLimit(length);
    add(in, type, depth + 1);
    in.checkLastTagWas(0);
    in.popLimit(outerLimit);
  }

  private void addNumbers(CodedInputStream in, int length, FieldDescriptor field)
      throws IOException {
    if (field.getLiteType().getWireType() != WireFormat.WIRETYPE_VARINT) {
      bytes += length;
      in.skipRawBytes(length);
      return;
    }
    for (int i = 0; i < length; i++) {
      if (in.readRawByte() >= 0) { // The last byte of a varint.
        bytes += 3 * NUMBER_BYTES; // A growing list, its copy and the column.
      }
    }
  }
}
