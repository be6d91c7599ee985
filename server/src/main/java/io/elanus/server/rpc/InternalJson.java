package io.elanus.server.rpc;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationResponse;
import java.util.List;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.NamedType;

/// The JSON mapping of the records of internal RPC. Extends [WireJson] with sealed types, which are
/// tagged with the subtype's simple name in `kind`.
final class InternalJson {
  private InternalJson() {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  private interface TypeTagMixin {}

  static JsonMapper.Builder builder() {
    JsonMapper.Builder builder = WireJson.builder();
    for (Class<?> sealedType :
        List.of(
            DdlRequest.class,
            ReadRequest.class,
            ReadResponse.class,
            ReplicationRequest.class,
            ReplicationResponse.class)) {
      builder.addMixIn(sealedType, TypeTagMixin.class);
      register(builder, sealedType);
    }
    return builder;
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
}
