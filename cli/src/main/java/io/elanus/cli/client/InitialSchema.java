package io.elanus.cli.client;

import io.elanus.base.schema.TypeParamKeys;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FieldSchema;
import java.util.Map;
import java.util.TreeMap;

/// Relaxes a described schema until a new collection accepts it. Only alterations can produce a
/// long description, a `max_length` below a field's default, or a struct whose members differ in
/// `max_capacity`, so a copy needs them too.
///
/// @param schema the schema to create
/// @param limits the parameters to set afterwards, by field
public record InitialSchema(CollectionSchema schema, Map<String, Map<String, String>> limits) {
  private static final int MAX_DESCRIPTION_BYTES = 1024;

  public static InitialSchema of(CollectionSchema described) {
    CollectionSchema.Builder schema = described.toBuilder();
    Map<String, Map<String, String>> limits = new TreeMap<>();
    if (described.getDescriptionBytes().size() > MAX_DESCRIPTION_BYTES) {
      schema.clearDescription();
    }
    for (FieldSchema.Builder field : schema.getFieldsBuilderList()) {
      int length = field.getDefaultValue().getStringDataBytes().size();
      raise(field, field.getName(), TypeParamKeys.MAX_LENGTH, length, limits);
    }
    for (var struct : schema.getStructArrayFieldsBuilderList()) {
      int capacity =
          struct.getFieldsBuilderList().stream()
              .map(member -> params(member).getOrDefault(TypeParamKeys.MAX_CAPACITY, "0"))
              .mapToInt(Integer::parseInt)
              .max()
              .orElse(0);
      for (FieldSchema.Builder member : struct.getFieldsBuilderList()) {
        String name = "%s[%s]".formatted(struct.getName(), member.getName());
        raise(member, name, TypeParamKeys.MAX_CAPACITY, capacity, limits);
      }
    }
    return new InitialSchema(schema.build(), limits);
  }

  private static void raise(
      FieldSchema.Builder field,
      String name,
      String key,
      int least,
      Map<String, Map<String, String>> limits) {
    Map<String, String> params = params(field);
    String own = params.get(key);
    if (own != null && Integer.parseInt(own) < least) {
      limits.put(name, Map.of(key, own));
      params.put(key, Integer.toString(least));
      field.clearTypeParams().addAllTypeParams(KeyValuePairs.toList(params));
    }
  }

  private static Map<String, String> params(FieldSchema.Builder field) {
    return new TreeMap<>(KeyValuePairs.toMap(field.getTypeParamsList()));
  }
}
