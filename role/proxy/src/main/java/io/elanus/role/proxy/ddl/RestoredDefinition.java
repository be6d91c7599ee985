package io.elanus.role.proxy.ddl;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Converts the collection in an exported snapshot to the request that would create it, so that it
/// is validated like a new one. A manifest is client input: anyone who can write to the object
/// store can supply one.
///
/// The request omits what only later changes can produce, so that every genuine export passes.
final class RestoredDefinition {
  private RestoredDefinition() {}

  static DdlRequest.CreateCollection of(
      DdlRequest.RestoreExternalSnapshot restore, CollectionMeta stored) {
    CollectionSchema schema = stored.schema();
    List<FieldSchema> fields =
        schema.fields().stream()
            .filter(field -> !field.isDynamic())
            .map(field -> withoutStoredDefault(withCommonCapacity(field, schema)))
            .toList();
    boolean hasPartitionKey = fields.stream().anyMatch(field -> field.flags().partitionKey());
    return new DdlRequest.CreateCollection(
        restore.targetDatabase(),
        // An altered description may be longer than that of a new collection.
        schema.withName(restore.target()).withDescription("").withFields(fields),
        stored.shards(),
        hasPartitionKey ? stored.partitions().size() : 0,
        new DdlRequest.CreateCollection.Options(
            stored.options().consistency(), stored.options().properties()));
  }

  /// Removes a default that is stored in another form than a client sends, or that may exceed a
  /// `max_length` that was lowered later.
  private static FieldSchema withoutStoredDefault(FieldSchema field) {
    boolean differs =
        switch (field.defaultValue()) {
          case FieldSchema.DefaultValue.Integral _ ->
              field.type().isIntegerBacked() && field.type().isStringEncoded();
          case FieldSchema.DefaultValue.Text _ ->
              field.type() == DataType.VARCHAR && !field.isPrimaryKey();
          case null, default -> false;
        };
    return !differs
        ? field
        : new FieldSchema(
            field.id(),
            field.name(),
            field.description(),
            field.type(),
            field.elementType(),
            field.flags(),
            field.typeParams(),
            /* defaultValue= */ null);
  }

  /// Gives a member of a struct the largest `max_capacity` among them, since each can be altered.
  private static FieldSchema withCommonCapacity(FieldSchema field, CollectionSchema schema) {
    StructSchema struct = schema.structOf(field);
    if (struct == null || field.maxCapacity() <= 0) {
      return field;
    }
    int capacity =
        schema.membersOf(struct).stream().mapToInt(FieldSchema::maxCapacity).max().orElse(0);
    Map<String, String> params = new TreeMap<>(field.typeParams());
    params.put(TypeParamKeys.MAX_CAPACITY, Integer.toString(capacity));
    return field.withTypeParams(params);
  }
}
