package io.elanus.wire.codec;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnCodec;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/// The JSON encoding of catalog records, DDL message bodies and the records of internal calls.
///
/// Member names are record component names. Ids and timestamps are plain numbers, channels are
/// strings, and columns and keys are base64 of [ColumnCodec]'s encoding. Equal values produce
/// identical bytes, on which idempotency digests rely. Unknown members are ignored for forward
/// compatibility.
///
/// Thread-safe.
public final class WireJson {
  private static final JsonMapper MAPPER = builder().build();

  private WireJson() {}

  /// A mix-in with the persisted type tags of default values, since `base` does not use Jackson.
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = FieldSchema.DefaultValue.Bool.class, name = "bool"),
    @JsonSubTypes.Type(value = FieldSchema.DefaultValue.Integral.class, name = "integral"),
    @JsonSubTypes.Type(value = FieldSchema.DefaultValue.Real.class, name = "real"),
    @JsonSubTypes.Type(value = FieldSchema.DefaultValue.Text.class, name = "text")
  })
  private interface DefaultValueKinds {}

  /// Returns a mapper builder with this configuration, for codecs that register more types.
  public static JsonMapper.Builder builder() {
    SimpleModule values = new SimpleModule("elanus");
    values.setValueInstantiators(new ConstructorInstantiator.ForRecords());
    registerAsNumber(values, DatabaseId.class, DatabaseId::value, DatabaseId::new);
    registerAsNumber(values, CollectionId.class, CollectionId::value, CollectionId::new);
    registerAsNumber(values, PartitionId.class, PartitionId::value, PartitionId::new);
    registerAsNumber(values, SegmentId.class, SegmentId::value, SegmentId::new);
    registerAsNumber(values, IndexId.class, IndexId::value, IndexId::new);
    registerAsNumber(values, FieldId.class, FieldId::value, FieldId::new);
    registerAsNumber(values, NodeId.class, NodeId::value, NodeId::new);
    registerAsNumber(values, BroadcastId.class, BroadcastId::value, BroadcastId::new);
    registerAsNumber(values, MessageId.class, MessageId::value, MessageId::new);
    registerAsNumber(values, HybridTs.class, HybridTs::value, HybridTs::new);
    registerAsString(values, PChannel.class, PChannel::name, PChannel::new);
    registerAsString(values, VChannel.class, VChannel::name, VChannel::new);
    registerAsBytes(
        values,
        ColumnBatch.class,
        ColumnCodec::write,
        in -> ColumnCodec.readBatch(in, /* origin= */ 0));
    registerAsBytes(values, Column.class, ColumnCodec::write, ColumnCodec::readColumn);
    registerAsBytes(values, PrimaryKeys.class, ColumnCodec::write, ColumnCodec::readKeys);
    return JsonMapper.builder(new BoundedJsonFactory())
        .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
        // A primitive that a later cluster version adds is 0 or false in the existing records.
        .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .addModule(values)
        .addMixIn(FieldSchema.DefaultValue.class, DefaultValueKinds.class)
        .changeDefaultVisibility(visibility ->
            visibility
                .withGetterVisibility(Visibility.NONE)
                .withIsGetterVisibility(Visibility.NONE)
                .withFieldVisibility(Visibility.ANY));
  }

  /// Serializes `value` as UTF-8 JSON.
  public static byte[] write(Object value) {
    return MAPPER.writeValueAsBytes(value);
  }

  /// Deserializes the output of [#write].
  ///
  /// @throws DbException `DATA_INTEGRITY` if `json` is malformed or does not match `type`
  public static <T> T read(byte[] json, Class<T> type) {
    try {
      return MAPPER.readValue(json, type);
    } catch (JacksonException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY,
              type.getSimpleName() + " cannot be read: " + e.getOriginalMessage())
          .causedBy(e);
    }
  }

  private static <T> void registerAsNumber(
      SimpleModule module, Class<T> type, ToLongFunction<T> out, LongFunction<T> in) {
    register(
        module,
        type,
        (value, generator) -> generator.writeNumber(out.applyAsLong(value)),
        parser -> in.apply(parser.getLongValue()));
  }

  private static <T> void registerAsString(
      SimpleModule module, Class<T> type, Function<T, String> out, Function<String, T> in) {
    register(
        module,
        type,
        (value, generator) -> generator.writeString(out.apply(value)),
        parser -> in.apply(parser.getString()));
  }

  private static <T> void registerAsBytes(
      SimpleModule module,
      Class<T> type,
      BiConsumer<T, ByteWriter> out,
      Function<ByteReader, T> in) {
    register(
        module,
        type,
        (value, generator) -> {
          ByteWriter bytes = new ByteWriter(256);
          out.accept(value, bytes);
          generator.writeBinary(bytes.buffer(), 0, bytes.size());
        },
        parser -> in.apply(new ByteReader(parser.getBinaryValue())));
  }

  private static <T> void register(
      SimpleModule module,
      Class<T> type,
      BiConsumer<T, JsonGenerator> out,
      Function<JsonParser, T> in) {
    module.addSerializer(
        type,
        new ValueSerializer<T>() {
          @Override
          public void serialize(T value, JsonGenerator generator, SerializationContext context) {
            out.accept(value, generator);
          }
        });
    module.addDeserializer(
        type,
        new ValueDeserializer<T>() {
          @Override
          public T deserialize(JsonParser parser, DeserializationContext context) {
            return in.apply(parser);
          }
        });
  }
}
