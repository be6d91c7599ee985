package io.elanus.frontend.grpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.frontend.grpc.convert.FunctionChainReader;
import io.elanus.wire.proto.chain.FunctionChain;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.milvus.AddCollectionFieldRequest;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.DummyRequest;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FieldSchema;
import io.elanus.wire.proto.schema.TemplateArrayValue;
import io.elanus.wire.proto.schema.VectorField;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Estimates the heap size of a parsed request by scanning its serialized form. The wire size is
/// not a usable bound: an empty nested message takes two bytes on the wire and can take over a
/// hundred on the heap. Packed fixed-width numbers, the bulk of a large insert, are skipped; packed
/// varints are counted.
///
/// The scan must accept whatever the protobuf parser accepts, and count every byte that the parser
/// can reach.
///
/// Not thread-safe.
final class RequestHeapEstimator {
  /// Overhead of a message object and of its slot in a growing list, excluding its fields.
  private static final int MESSAGE_BYTES = 48;

  /// The record and the empty collections that a message in a list is converted to.
  private static final int CONVERTED_BYTES = 160;

  /// A growing list with its old array, or the list and the column that it is copied to.
  private static final int LIST_GROWTH = 3;

  private static final int NUMBER_BYTES = LIST_GROWTH * Long.BYTES;

  /// Overhead of a repeated field or map that is not empty.
  private static final int LIST_BYTES = 128;

  /// Overhead of a string or byte string, excluding its content.
  private static final int STRING_BYTES = 64;

  /// Overhead of an entry in protobuf's `UnknownFieldSet` and in its builder, excluding its
  /// content.
  private static final int UNKNOWN_BYTES = 480;

  /// The view of extracted floats, and the pieces that the rest of their field is split into.
  private static final int EXTRACTION_BYTES = 512;

  /// The recursion limit of the protobuf parser.
  private static final int MAX_DEPTH = 100;

  /// The depth of the `FloatArray` in `fields_data.vectors.float_vector`.
  private static final int FLOAT_VECTOR_DEPTH = 3;

  private static final FieldDescriptor FLOAT_VECTOR =
      field(VectorField.getDescriptor(), "float_vector");

  private static final Map<Descriptor, Integer> OBJECT_BYTES = new ConcurrentHashMap<>();

  /// Fields of type `bytes` that hold a serialized message, which the handlers parse later.
  private static final Map<FieldDescriptor, Descriptor> EMBEDDED =
      Map.of(
          field(CreateCollectionRequest.getDescriptor(), "schema"),
          CollectionSchema.getDescriptor(),
          field(AddCollectionFieldRequest.getDescriptor(), "schema"),
          FieldSchema.getDescriptor(),
          field(SearchRequest.getDescriptor(), "placeholder_group"),
          PlaceholderGroup.getDescriptor(),
          field(SubSearchRequest.getDescriptor(), "placeholder_group"),
          PlaceholderGroup.getDescriptor());

  /// Strings that may be parsed as JSON later.
  private static final Set<FieldDescriptor> JSON_STRINGS =
      Set.of(
          field(KeyValuePair.getDescriptor(), "value"),
          field(RunAnalyzerRequest.getDescriptor(), "analyzer_params"),
          field(GetMetricsRequest.getDescriptor(), "request"),
          field(DummyRequest.getDescriptor(), "request_type"));

  /// The lists of a filter template, each of whose elements is converted to an object.
  private static final Set<FieldDescriptor> TEMPLATE_LISTS =
      Stream.of("bool_data", "long_data", "double_data", "string_data", "json_data")
          .map(name -> field(TemplateArrayValue.getDescriptor(), name))
          .collect(Collectors.toUnmodifiableSet());

  /// Such a list and its converted form take this many times the heap of the list.
  private static final int TEMPLATE_COPIES = 2;

  private final byte[] request;
  private final RequestStrings strings = new RequestStrings();

  /// Whether the request holds rows, which are converted to columns instead of records.
  private final boolean hasRows;

  /// Whether `BulkMarshaller` leaves the float vectors in the request instead of parsing them.
  private boolean extractsFloats;

  private boolean isInTemplateList;
  private long bytes;
  private long floatVectorBytes;

  /// The runs of floats in the current top-level field, which must be one to be extracted.
  private int floatRuns;

  /// The largest temporary buffer for decoding or encoding a string.
  private long transcodingBytes;

  private RequestHeapEstimator(byte[] request, Descriptor type) {
    this.request = request;
    this.hasRows =
        type.equals(InsertRequest.getDescriptor()) || type.equals(UpsertRequest.getDescriptor());
    this.extractsFloats = hasRows;
  }

  private static FieldDescriptor field(Descriptor message, String name) {
    return message.findFieldByName(name);
  }

  /// Returns the estimated heap size in bytes of `request`, a message of `type`.
  ///
  /// @throws IOException if the message is malformed, in which case it must not be parsed. Errors
  ///   in embedded messages are left to their handlers to report.
  static long estimate(byte[] request, Descriptor type) throws IOException {
    RequestHeapEstimator estimator = new RequestHeapEstimator(request, type);
    CodedInputStream in = CodedInputStream.newInstance(request);
    estimator.add(in, /* offset= */ 0, /* parent= */ null, type, /* depth= */ 0);
    in.checkLastTagWas(0);
    return estimator.bytes
        + estimator.transcodingBytes
        + (estimator.extractsFloats ? 1 : LIST_GROWTH) * estimator.floatVectorBytes;
  }

  /// Counts the rest of a message, up to the limit of `in` or the end of a group.
  ///
  /// @param offset the position in the request at which `in` starts
  /// @param parent the field that holds the message, if any
  /// @param type null for a protobuf group, which is always an unknown field in the Milvus API
  private void add(
      CodedInputStream in,
      int offset,
      @Nullable FieldDescriptor parent,
      @Nullable Descriptor type,
      int depth)
      throws IOException {
    if (depth > MAX_DEPTH) {
      throw new InvalidProtocolBufferException("Protocol message had too many levels of nesting.");
    }
    bytes +=
        type == null
            ? UNKNOWN_BYTES
            : OBJECT_BYTES.computeIfAbsent(type, RequestHeapEstimator::objectBytes);
    boolean isFloatVector = depth == FLOAT_VECTOR_DEPTH && FLOAT_VECTOR.equals(parent);
    int previousTag = 0;
    // Tag 0 marks the end of the input or of the current limit.
    for (int tag = in.readTag(); tag != 0; previousTag = tag, tag = in.readTag()) {
      int wireType = WireFormat.getTagWireType(tag);
      if (wireType == WireFormat.WIRETYPE_END_GROUP) {
        return;
      }
      floatRuns = depth == 0 ? 0 : floatRuns;
      if (isFloatVector && (wireType != WireFormat.WIRETYPE_LENGTH_DELIMITED || ++floatRuns > 1)) {
        extractsFloats = false;
      }
      FieldDescriptor field = type == null ? null : findField(type, tag);
      bytes += field != null && field.isRepeated() && tag != previousTag ? LIST_BYTES : 0;
      if (wireType == WireFormat.WIRETYPE_START_GROUP) {
        add(in, offset, /* parent= */ null, /* type= */ null, depth + 1);
      } else if (wireType != WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        bytes += field == null ? UNKNOWN_BYTES : field.isRepeated() ? NUMBER_BYTES : 0;
        in.skipField(tag);
      } else if (field == null) {
        addUnknown(in, offset, type, tag);
      } else if (isFloatVector) {
        int length = in.readRawVarint32();
        in.skipRawBytes(length);
        floatVectorBytes += length;
        bytes += EXTRACTION_BYTES;
      } else {
        addDelimited(in, offset, field, depth);
      }
    }
  }

  /// Returns the size of a message object, which has room for every field, set or not.
  private static int objectBytes(Descriptor type) {
    int size = MESSAGE_BYTES + Long.BYTES * type.getOneofs().size();
    for (FieldDescriptor field : type.getFields()) {
      if (field.getRealContainingOneof() == null) {
        // Numbers are 64 bits wide, or a list with a cached size.
        size += field.getLiteType().isPackable() ? Long.BYTES : Integer.BYTES;
      }
    }
    return size;
  }

  /// Returns the field of a tag, or null if the parser treats it as unknown: also a declared field
  /// with the wrong wire type.
  private static @Nullable FieldDescriptor findField(Descriptor type, int tag) {
    FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
    int wireType = WireFormat.getTagWireType(tag);
    return field != null
            && (wireType == field.getLiteType().getWireType()
                || (wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED && field.isPackable()))
        ? field
        : null;
  }

  /// Counts an unknown field. The search fields added after Milvus 2.6 are among them, and are
  /// serialized again and parsed later.
  private void addUnknown(CodedInputStream in, int offset, @Nullable Descriptor type, int tag)
      throws IOException {
    int length = in.readRawVarint32();
    int start = offset + in.getTotalBytesRead();
    in.skipRawBytes(length);
    bytes += UNKNOWN_BYTES + length;
    int number = WireFormat.getTagFieldNumber(tag);
    if ((SearchRequest.getDescriptor().equals(type) && number == FunctionChainReader.SEARCH_FIELD)
        || (HybridSearchRequest.getDescriptor().equals(type)
            && number == FunctionChainReader.HYBRID_SEARCH_FIELD)) {
      addEmbedded(start, length, FunctionChain.getDescriptor());
    }
    if (SearchRequest.getDescriptor().equals(type)) {
      bytes += 2L * length;
      FieldDescriptor newer = findField(SearchRequestPart.getDescriptor(), tag);
      if (newer != null && newer.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
        addEmbedded(start, length, newer.getMessageType());
      }
    }
  }

  private void addDelimited(CodedInputStream in, int offset, FieldDescriptor field, int depth)
      throws IOException {
    int length = in.readRawVarint32();
    if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
      int outerLimit = in.pushLimit(length);
      bytes += field.isRepeated() && !hasRows ? CONVERTED_BYTES : 0;
      long before = bytes;
      boolean isTemplateList = TEMPLATE_LISTS.contains(field);
      isInTemplateList |= isTemplateList;
      add(in, offset, field, field.getMessageType(), depth + 1);
      if (isTemplateList) {
        isInTemplateList = false;
        bytes += (TEMPLATE_COPIES - 1) * (bytes - before);
      }
      in.checkLastTagWas(0);
      in.popLimit(outerLimit);
      return;
    }
    int start = offset + in.getTotalBytesRead();
    in.skipRawBytes(length);
    if (field.isPackable()) {
      addNumbers(start, length, field);
      return;
    }
    bytes += STRING_BYTES + length;
    Descriptor embedded = EMBEDDED.get(field);
    if (embedded != null) {
      addEmbedded(start, length, embedded);
      return;
    }
    // The content is copied once more, into a column or a query.
    bytes += length;
    if (field.getJavaType() == FieldDescriptor.JavaType.STRING) {
      strings.add(field, length);
      addWideCharacters(start, length);
    }
    if (JSON_STRINGS.contains(field)
        || (isInTemplateList && field.getJavaType() == FieldDescriptor.JavaType.BYTE_STRING)) {
      bytes += JsonHeapEstimator.estimateBytes(request, start, length);
    }
  }

  /// Counts a message that a handler parses later, with a parser of its own.
  private void addEmbedded(int start, int length, Descriptor type) {
    try {
      CodedInputStream in = CodedInputStream.newInstance(request, start, length);
      add(in, start, /* parent= */ null, type, /* depth= */ 0);
    } catch (IOException e) {
      // That parser stops here too. The request's parser does not, so the caller continues.
    }
  }

  /// A single character beyond ASCII can make a string take two bytes for every character.
  private void addWideCharacters(int start, int length) {
    int highBits = 0;
    int continuations = 0;
    for (int i = start; i < start + length; i++) {
      highBits |= request[i];
      continuations += request[i] < (byte) 0xC0 ? 1 : 0;
    }
    if (highBits < 0) {
      bytes += Math.max(0, length - 2L * continuations);
      transcodingBytes = Math.max(transcodingBytes, 3L * length);
    }
  }

  private void addNumbers(int start, int length, FieldDescriptor field) {
    if (field.getLiteType().getWireType() != WireFormat.WIRETYPE_VARINT) {
      bytes += (long) LIST_GROWTH * length;
      return;
    }
    for (int i = start; i < start + length; i++) {
      bytes += request[i] >= 0 ? NUMBER_BYTES : 0; // The last byte of a varint.
    }
  }
}
