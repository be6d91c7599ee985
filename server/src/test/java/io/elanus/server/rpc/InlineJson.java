package io.elanus.server.rpc;

import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/// The records of internal RPC as one line of text: their JSON with the attachments inlined, as
/// arrays or base64. This form pins member names and the encodings of rows and messages.
final class InlineJson {
  private static final JsonMapper MAPPER = InternalJson.builder().addModule(messages()).build();

  private InlineJson() {}

  private static SimpleModule messages() {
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
    return messages;
  }

  static byte[] write(Object value, Class<?> declared) {
    return MAPPER.writerFor(declared).writeValueAsBytes(value);
  }

  static <T> T read(byte[] json, Class<T> type) {
    return MAPPER.readValue(json, type);
  }
}
