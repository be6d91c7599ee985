package io.elanus.cli.client;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.convert.SchemaConverter;
import io.elanus.wire.meta.MigrationLock;
import io.elanus.wire.meta.OptionKeys;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.milvus.IndexDescription;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Everything that is needed to create a collection again, except for its rows and aliases. It
/// keeps the server's own messages, so that no option is lost.
///
/// @param partitions the partitions that rows are assigned to; empty with a partition key
public record CollectionDefinition(
    DescribeCollectionResponse description,
    List<IndexDescription> indexes,
    List<String> partitions) {
  /// The key of [#encode] in the metadata of an exported file.
  public static final String METADATA_KEY = "elanus.collection";

  /// The column of an exported file that holds the partition of each row.
  public static final String PARTITION_COLUMN = "$partition";

  /// The property in which a migration saves its state.
  public static final String MIGRATION_STATE = "elanus.migration";

  /// The properties of a migration, which are not copied to another collection.
  public static final Set<String> MIGRATION_PROPERTIES =
      Set.of(MIGRATION_STATE, MigrationLock.PROPERTY);

  public static final String DEFAULT_PARTITION = "_default";

  private static final Pattern QUOTA =
      Pattern.compile("(collection|partition)\\.(\\w+Rate|diskProtection)\\..*");

  public CollectionDefinition {
    // The server describes the default policy among the properties of the schema.
    var policy = KeyValuePairs.of(WritePolicy.ON_CONFLICT, WritePolicy.DEFAULT_ON_CONFLICT);
    int position = description.getSchema().getPropertiesList().indexOf(policy);
    if (position >= 0) {
      var moved = description.toBuilder().addProperties(policy);
      moved.getSchemaBuilder().removeProperties(position);
      description = moved.build();
    }
  }

  /// Returns the definition of a new collection with unique keys and an AUTOINDEX on each vector
  /// field.
  public static CollectionDefinition of(CollectionSchema schema, String metric) {
    List<IndexDescription> indexes = new ArrayList<>();
    for (FieldSchema field : schema.vectorFields()) {
      String type =
          switch (field.type()) {
            case SPARSE_FLOAT_VECTOR -> field.flags().functionOutput() ? "BM25" : "IP";
            case BINARY_VECTOR -> "HAMMING";
            default -> metric;
          };
      indexes.add(
          IndexDescription.newBuilder()
              .setFieldName(field.name())
              .setIndexName(field.name())
              .addParams(KeyValuePairs.of("index_type", "AUTOINDEX"))
              .addParams(KeyValuePairs.of("metric_type", type))
              .build());
    }
    return new CollectionDefinition(
        DescribeCollectionResponse.newBuilder()
            .setSchema(SchemaConverter.toProto(schema, ZoneOffset.UTC))
            .setConsistencyLevel(ConsistencyLevel.Bounded)
            .addProperties(KeyValuePairs.of(WritePolicy.ON_CONFLICT, "replace"))
            .build(),
        indexes,
        List.of(DEFAULT_PARTITION));
  }

  /// Returns the schema, with the dynamic field if it is enabled.
  public CollectionSchema schema() {
    var proto = description.getSchema().toBuilder().clearFields();
    description.getSchema().getFieldsList().stream()
        .filter(field -> !field.getIsDynamic())
        .forEach(proto::addFields);
    CollectionSchema declared =
        SchemaConverter.readSchema(proto.build().toByteString(), proto.getName());
    List<FieldSchema> fields = new ArrayList<>();
    for (FieldSchema field : declared.fields()) {
      boolean isOutput =
          declared.functions().stream()
              .anyMatch(function -> function.outputs().contains(field.name()));
      fields.add(field.withFlags(field.flags().withFunctionOutput(isOutput)));
    }
    if (declared.dynamicFieldEnabled()) {
      fields.add(
          FieldSchema.of(0, CollectionSchema.DYNAMIC_FIELD, DataType.JSON)
              .withFlags(FieldSchema.Flags.DYNAMIC));
    }
    // A new schema has no ids yet, but validation tells the fields apart by them.
    return declared.withFields(
        IntStream.range(0, fields.size())
            .mapToObj(
                i -> fields.get(i).withId(new FieldId(CollectionSchema.FIRST_USER_FIELD_ID + i)))
            .toList());
  }

  /// Returns the names of the fields and structs that a query can return. The output of a BM25
  /// function is not among them.
  public List<String> storedFields() {
    CollectionSchema schema = schema();
    List<String> names = new ArrayList<>();
    for (FieldSchema field : schema.fields()) {
      FunctionSchema function = schema.functionOf(field);
      if (schema.structOf(field) == null
          && (function == null || function.type() != FunctionType.BM25)) {
        names.add(field.name());
      }
    }
    schema.structs().forEach(struct -> names.add(struct.name()));
    return names;
  }

  /// Returns the properties, except those without effect that a new collection would reject.
  public Map<String, String> properties() {
    Map<String, String> properties = KeyValuePairs.toMap(description.getPropertiesList());
    properties.keySet().removeIf(key -> OptionKeys.isUnknown(OptionKeys.Place.COLLECTION, key));
    return properties;
  }

  /// Returns the sorted partitions to copy one after another. With a partition key, there is only
  /// the empty name, which stands for all.
  public List<String> scanUnits() {
    return partitions.isEmpty() ? List.of("") : partitions.stream().sorted().toList();
  }

  /// Throws [CommandException] if the collection is locked by a migration, and so may lack rows.
  public void checkComplete() {
    if (properties().containsKey(MigrationLock.PROPERTY)) {
      throw new CommandException(
          "%s is the copy of an unfinished migration and may lack rows; finish that with --final, or accept it as it is by dropping its property %s"
              .formatted(description.getSchema().getName(), MigrationLock.PROPERTY));
    }
  }

  /// Returns whether rows expire.
  public boolean hasTimeToLive() {
    return PropertyKeys.ttlMs(properties()) > 0 || properties().containsKey(PropertyKeys.TTL_FIELD);
  }

  /// Returns whether an insert may not store a second row for a key.
  public boolean hasUniqueKeys() {
    return !properties().getOrDefault(WritePolicy.ON_CONFLICT, "allow").equalsIgnoreCase("allow");
  }

  /// Returns whether an insert depends on the stored rows, and so needs the collection loaded.
  public boolean readsOnInsert() {
    return hasUniqueKeys()
        && (!"replace".equalsIgnoreCase(properties().get(WritePolicy.ON_CONFLICT))
            || properties().containsKey(WritePolicy.VERSION_FIELD));
  }

  /// Returns the keys of the properties that limit rates or sizes.
  public Set<String> quotaKeys() {
    return properties().keySet().stream()
        .filter(key -> QUOTA.matcher(key).matches())
        .collect(Collectors.toSet());
  }

  /// Returns a copy without the properties `keys`.
  public CollectionDefinition withoutProperties(Set<String> keys) {
    Map<String, String> rest = properties();
    rest.keySet().removeAll(keys);
    return new CollectionDefinition(
        description.toBuilder()
            .clearProperties()
            .addAllProperties(KeyValuePairs.toList(rest))
            .build(),
        indexes,
        partitions);
  }

  /// Returns the properties that let a copy keep generated keys, computed vectors and the
  /// duplicates of keys.
  public Map<String, String> copyProperties() {
    Map<String, String> needed = new TreeMap<>();
    storedFields().stream()
        .map(this::propertyToSupply)
        .filter(Objects::nonNull)
        .forEach(property -> needed.put(property, "true"));
    needed.put(WritePolicy.ON_CONFLICT, "allow");
    return needed;
  }

  /// Returns the property that lets a client supply a field that the server generates, or null for
  /// any other field.
  public @Nullable String propertyToSupply(String name) {
    FieldSchema field = schema().field(name);
    if (field == null) {
      return null;
    }
    return field.isAutoId()
        ? PropertyKeys.ALLOW_INSERT_AUTO_ID
        : field.flags().functionOutput() ? RowAssembler.ALLOW_FUNCTION_OUTPUTS : null;
  }

  /// Returns JSON with the messages in Base64.
  public String encode() {
    ObjectNode json = JsonNodeFactory.instance.objectNode().put("description", base64(description));
    ArrayNode encoded = json.putArray("indexes");
    indexes.forEach(index -> encoded.add(base64(index)));
    partitions.forEach(json.putArray("partitions")::add);
    return json.toString();
  }

  private static String base64(Message message) {
    return Base64.getEncoder().encodeToString(message.toByteArray());
  }

  /// Reverses [#encode], or throws [CommandException].
  public static CollectionDefinition decode(String text) {
    try {
      JsonNode json = ExactJson.DOUBLE.read(text);
      List<IndexDescription> indexes = new ArrayList<>();
      for (JsonNode index : json.required("indexes")) {
        indexes.add(IndexDescription.parseFrom(index.binaryValue()));
      }
      return new CollectionDefinition(
          DescribeCollectionResponse.parseFrom(json.required("description").binaryValue()),
          indexes,
          json.required("partitions").valueStream().map(JsonNode::stringValue).toList());
    } catch (InvalidProtocolBufferException | JacksonException e) {
      throw new CommandException("the file's metadata " + METADATA_KEY + " is corrupt", e);
    }
  }
}
