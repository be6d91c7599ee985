package io.elanus.it.fuzz;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FieldSchema;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Generates gRPC requests from protobuf descriptors. A request is either fully random or a
/// mutation of a valid example, which is more likely to pass the initial validation.
///
/// Not thread-safe.
final class ProtoGenerator {
  private static final int MAX_DEPTH = 6;
  private static final int MAX_PARSED_BYTES = 4096;

  private static final String KEYS =
      "fields_data {field_name: 'id' type: Int64 scalars {long_data {data: 1 data: 2}}}";
  private static final String COLUMNS =
      KEYS
          + "fields_data {field_name: 'text' type: VarChar scalars {string_data {data: 'a' data: 'b'}}}"
          + "fields_data {field_name: 'doc' type: JSON scalars {json_data {data: '{}' data: '{\"a\":1}'}}}"
          + "fields_data {field_name: 'tags' type: Array scalars {array_data {element_type: Int64"
          + " data {long_data {data: 1}} data {long_data {data: 2}}}}}"
          + "fields_data {field_name: 'real' type: Double scalars {double_data {data: 1 data: 2}}}"
          + "fields_data {field_name: 'v' type: FloatVector vectors {dim: 4"
          + " float_vector {data: [1, 2, 3, 4, 5, 6, 7, 8]}}}"
          + "fields_data {field_name: 'bits' type: BinaryVector vectors {dim: 16"
          + " binary_vector: '\\001\\002\\003\\004'}}"
          + "fields_data {field_name: 'sparse' type: SparseFloatVector vectors {sparse_float_vector"
          + " {dim: 9 contents: '\\001\\000\\000\\000\\000\\000\\200\\077'"
          + " contents: '\\002\\000\\000\\000\\000\\000\\200\\077'}}}";

  /// The query vector (1, 2, 3, 4), as escaped little-endian floats.
  private static final String VECTORS =
      "placeholders {tag: '$0' type: FloatVector"
          + " values: '\\000\\000\\200?\\000\\000\\000@\\000\\000@@\\000\\000\\200@'}";

  private static final String SEARCH =
      "collection_name: 'fuzz_a' dsl_type: BoolExprV1 nq: 1 output_fields: 'text'"
          + " placeholder_group: '"
          + TextFormat.escapeBytes(parse(PlaceholderGroup.newBuilder(), VECTORS).toByteString())
          + "' search_params {key: 'anns_field' value: 'v'} search_params {key: 'topk' value: '3'}"
          + " search_params {key: 'metric_type' value: 'L2'} search_params {key: 'params' value: '{}'}";

  /// Valid requests in protobuf text format, by message name.
  private static final Map<String, String> EXAMPLES =
      Map.of(
          "InsertRequest",
          "collection_name: 'fuzz_a' num_rows: 2 " + COLUMNS,
          "UpsertRequest",
          "collection_name: 'fuzz_a' num_rows: 2 " + COLUMNS,
          "DeleteRequest",
          "collection_name: 'fuzz_a' expr: 'id in [1]'",
          "SearchRequest",
          SEARCH,
          "HybridSearchRequest",
          "collection_name: 'fuzz_a' requests {"
              + SEARCH
              + "} requests {"
              + SEARCH
              + "}"
              + " rank_params {key: 'strategy' value: 'rrf'} rank_params {key: 'limit' value: '3'}"
              + " rank_params {key: 'params' value: '{}'}",
          "QueryRequest",
          "collection_name: 'fuzz_a' expr: 'id > 0' output_fields: '*'"
              + " query_params {key: 'limit' value: '3'}",
          "CreateIndexRequest",
          "collection_name: 'fuzz_a' field_name: 'v'"
              + " extra_params {key: 'index_type' value: 'HNSW'}"
              + " extra_params {key: 'metric_type' value: 'L2'}"
              + " extra_params {key: 'params' value: '{\"M\":8,\"efConstruction\":32}'}",
          "HealthCheckRequest",
          "service: 'a'",
          "RunAnalyzerRequest",
          "analyzer_params: '{}' placeholder: 'a fox'");

  private static final String SCHEMA =
      "name: 'fuzz_c' fields {name: 'id' data_type: Int64 is_primary_key: true}"
          + " fields {name: 'v' data_type: FloatVector type_params {key: 'dim' value: '4'}}";

  private static final String FIELD =
      "name: 'added' data_type: VarChar nullable: true default_value {string_data: 'a'}"
          + " type_params {key: 'max_length' value: '9'} type_params {key: 'enable_analyzer' value: 'true'}"
          + " type_params {key: 'analyzer_params' value: '{\"type\":\"english\"}'}";

  private static final Map<String, String> DDL_EXAMPLES =
      Map.of(
          "CreateCollectionRequest",
              "collection_name: 'fuzz_c' schema: '"
                  + TextFormat.escapeBytes(
                      parse(CollectionSchema.newBuilder(), SCHEMA + " fields {" + FIELD + "}")
                          .toByteString())
                  + "'",
          "AddCollectionFieldRequest",
              "collection_name: 'fuzz_a' schema: '"
                  + TextFormat.escapeBytes(parse(FieldSchema.newBuilder(), FIELD).toByteString())
                  + "'",
          "AlterCollectionRequest",
              "collection_name: 'fuzz_c' properties {key: 'collection.resource_groups' value: 'g'} properties {key: 'timezone' value: 'UTC'}",
          "DropCollectionRequest", "collection_name: 'fuzz_c'",
          "ImportRequest",
              "collection_name: 'fuzz_a' files: 'a.json' options {key: 'a' value: 'b'}");

  private final FuzzValues values;

  ProtoGenerator(FuzzValues values) {
    this.values = values;
  }

  static boolean hasExample(Message empty) {
    return exampleOf(empty) != null;
  }

  private static @Nullable String exampleOf(Message empty) {
    String name = empty.getDescriptorForType().getName();
    return EXAMPLES.getOrDefault(name, DDL_EXAMPLES.get(name));
  }

  /// Generates a request of the same type as `empty`.
  Message request(Message empty) {
    String example = exampleOf(empty);
    if (example == null || values.oneIn(5)) {
      return random(empty.toBuilder(), 0);
    }
    return mutated(parse(empty.toBuilder(), example), values.nextInt(4));
  }

  private static Message parse(Message.Builder builder, String text) {
    try {
      TextFormat.merge(text, builder);
      return builder.build();
    } catch (TextFormat.ParseException e) {
      throw new IllegalStateException(text, e);
    }
  }

  private Message random(Message.Builder builder, int depth) {
    for (FieldDescriptor field : builder.getDescriptorForType().getFields()) {
      // Set top-level names almost always, so that requests tend to reach existing objects.
      boolean named = field.getName().endsWith("name") && depth == 0;
      if (depth < MAX_DEPTH && !values.oneIn(named ? 20 : 3)) {
        set(builder, field, depth);
      }
    }
    return builder.build();
  }

  /// Sets a field to random values. A repeated field is occasionally long, but less so at greater
  /// depth, which bounds the message size.
  private void set(Message.Builder builder, FieldDescriptor field, int depth) {
    if (!field.isRepeated()) {
      builder.setField(field, value(builder, field, depth));
      return;
    }
    builder.clearField(field);
    int count = values.nextInt(values.oneIn(100) ? 2000 / (1 + depth * depth * depth) : 4);
    for (int i = 0; i < count; i++) {
      builder.addRepeatedField(field, value(builder, field, depth));
    }
  }

  private Object value(Message.Builder builder, FieldDescriptor field, int depth) {
    return switch (field.getJavaType()) {
      case INT -> (int) values.nextLong();
      case LONG -> values.nextLong();
      case FLOAT -> (float) values.nextDouble();
      case DOUBLE -> values.nextDouble();
      case BOOLEAN -> values.oneIn(2);
      case STRING -> values.stringFor(field.getName());
      case BYTE_STRING -> ByteString.copyFrom(bytes(field.getName()));
      case ENUM -> enumValue(field);
      case MESSAGE -> random(builder.newBuilderForField(field), depth + 1);
    };
  }

  private EnumValueDescriptor enumValue(FieldDescriptor field) {
    return values.oneIn(10)
        ? field.getEnumType().findValueByNumberCreatingIfUnknown((int) values.nextLong())
        : values.pick(field.getEnumType().getValues());
  }

  private byte[] bytes(String field) {
    Message inner = embeddedMessage(field);
    if (inner == null || values.oneIn(10)) {
      return values.bytes();
    }
    byte[] valid = mutated(inner, values.nextInt(4)).toByteArray();
    return values.oneIn(10) ? values.mutated(valid) : valid;
  }

  /// Returns a valid example for a bytes field that holds a serialized message, or null for other
  /// fields.
  private static @Nullable Message embeddedMessage(String field) {
    return switch (field) {
      case "schema" -> parse(CollectionSchema.newBuilder(), SCHEMA);
      case "placeholder_group" -> parse(PlaceholderGroup.newBuilder(), VECTORS);
      default -> null;
    };
  }

  /// Returns a copy of `valid` with `changes` random field mutations at any depth.
  private Message mutated(Message valid, int changes) {
    Message.Builder builder = valid.toBuilder();
    for (int i = 0; i < changes; i++) {
      mutate(builder, 0);
    }
    return builder.build();
  }

  private void mutate(Message.Builder builder, int depth) {
    Descriptor type = builder.getDescriptorForType();
    if (type.getFields().isEmpty()) {
      builder.setUnknownFields(UnknownFieldSet.getDefaultInstance());
      return;
    }
    List<FieldDescriptor> present = List.copyOf(builder.getAllFields().keySet());
    FieldDescriptor field =
        present.isEmpty() || values.oneIn(4) ? values.pick(type.getFields()) : values.pick(present);
    boolean message = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE;
    if (message && field.isRepeated() && builder.getRepeatedFieldCount(field) > 0) {
      int index = values.nextInt(builder.getRepeatedFieldCount(field));
      Message.Builder inner = ((Message) builder.getRepeatedField(field, index)).toBuilder();
      mutate(inner, depth + 1);
      builder.setRepeatedField(field, index, inner.build());
    } else if (message && !field.isRepeated() && builder.hasField(field)) {
      Message.Builder inner = ((Message) builder.getField(field)).toBuilder();
      mutate(inner, depth + 1);
      builder.setField(field, inner.build());
    } else {
      set(builder, field, Math.max(depth, 2));
    }
  }

  /// Returns the length of a request and the printable characters at both of its ends.
  static String summarize(byte[] bytes) {
    int shown = Math.min(bytes.length / 2, 250);
    return "%d bytes: %s ... %s"
        .formatted(
            bytes.length,
            new String(bytes, 0, shown, StandardCharsets.ISO_8859_1),
            new String(bytes, bytes.length - shown, shown, StandardCharsets.ISO_8859_1))
        .replaceAll("[^ -~]", ".");
  }

  /// Formats `bytes` as a message of the same type as `empty`, or reports their length if parsing
  /// fails. A long message, which might not fit the heap when parsed, is summarized by its text.
  static String describe(Message empty, byte[] bytes) {
    if (bytes.length > MAX_PARSED_BYTES) {
      return summarize(bytes);
    }
    try {
      String text =
          TextFormat.printer()
              .emittingSingleLine(true)
              .printToString(empty.getParserForType().parseFrom(bytes));
      return text.length() > 1500 ? text.substring(0, 1500) + " … " + text.length() : text;
    } catch (InvalidProtocolBufferException e) {
      return bytes.length + " bytes that do not parse as " + empty.getDescriptorForType().getName();
    }
  }
}
