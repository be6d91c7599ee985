package io.elanus.server.rpc;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.NamedType;
import tools.jackson.databind.module.SimpleModule;

/// Serializes the bodies of internal RPC. Extends [WireJson] with WAL messages, written as base64
/// of their binary encoding, and sealed types, tagged with the subtype's simple name in `kind`.
///
/// Thread-safe.
final class InternalJson {
  private static final JsonMapper MAPPER = build();

  private InternalJson() {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  private interface TypeTagMixin {}

  private static JsonMapper build() {
    SimpleModule messages = new SimpleModule("elanus-internal");
    messages.addSerializer(
        WalMessage.class,
        new ValueSerializer<WalMessage>() {
          @Override
          public void serialize(
              WalMessage value, JsonGenerator generator, SerializationContext context) {
            generator.writeBinary(MessageCodec.encode(value));
          }
        });
    messages.addDeserializer(
        WalMessage.class,
        new ValueDeserializer<WalMessage>() {
          @Override
          public WalMessage deserialize(JsonParser parser, DeserializationContext context) {
            return MessageCodec.decode(parser.getBinaryValue());
          }
        });
    JsonMapper.Builder builder = WireJson.builder().addModule(messages);
    for (Class<?> sealedType : List.of(DdlRequest.class, ReadRequest.class, ReadResponse.class)) {
      builder.addMixIn(sealedType, TypeTagMixin.class);
      register(builder, sealedType);
    }
    return builder.build();
  }

  /// Registers the subtypes of a sealed type recursively.
  private static void register(JsonMapper.Builder builder, Class<?> sealedType) {
    for (Class<?> subtype : sealedType.getPermittedSubclasses()) {
      if (subtype.isSealed()) {
        register(builder, subtype);
      } else {
        builder.registerSubtypes(new NamedType(subtype, subtype.getSimpleName()));
      }
    }
  }

  static byte[] write(Object value, Class<?> declared) {
    return MAPPER.writerFor(declared).writeValueAsBytes(value);
  }

  /// Throws `DATA_INTEGRITY` if `json` is not a valid `type`.
  static <T> T read(byte[] json, Class<T> type) {
    try {
      return MAPPER.readValue(json, type);
    } catch (JacksonException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY,
              type.getSimpleName() + " can't be read: " + e.getOriginalMessage())
          .causedBy(e);
    }
  }
}
