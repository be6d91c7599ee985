package io.elanus.wire.meta;

import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.StructSchema;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The resolved [LoadMode]s of a collection. The QueryNode's settings decide what is unspecified.
///
/// A field's properties override its struct's, which override the collection's. As in Milvus 2.6,
/// an index inherits the collection's warm-up policy but not its mmap setting. DISKANN indexes are
/// designed for disk access and are always mapped.
///
/// @param fields the modes keyed by field id, without unspecified entries
/// @param indexes the modes keyed by index id, without unspecified entries
public record LoadModes(Map<Long, LoadMode> fields, Map<Long, LoadMode> indexes) {
  public static final LoadModes UNSPECIFIED = new LoadModes(Map.of(), Map.of());

  public LoadModes {
    fields = Collections.unmodifiableMap(new TreeMap<>(fields));
    indexes = Collections.unmodifiableMap(new TreeMap<>(indexes));
  }

  /// Resolves the modes of a collection's fields and indexes from their properties.
  public static LoadModes of(CollectionMeta collection, List<IndexMeta> indexes) {
    CollectionSchema schema = collection.schema();
    Map<String, String> properties = collection.options().properties();
    Map<Long, LoadMode> fieldModes = new TreeMap<>();
    put(
        fieldModes,
        CollectionSchema.TIMESTAMP.value(),
        collectionDefault(properties, /* isVector= */ false));
    for (FieldSchema field : schema.fields()) {
      StructSchema struct = schema.structOf(field);
      LoadMode own = LoadMode.of(field.typeParams());
      LoadMode structMode =
          struct == null ? LoadMode.UNSPECIFIED : LoadMode.of(struct.typeParams());
      LoadMode fallback = collectionDefault(properties, field.type().isVector());
      put(fieldModes, field.id().value(), own.or(structMode).or(fallback));
    }
    Map<Long, LoadMode> indexModes = new TreeMap<>();
    for (IndexMeta index : indexes) {
      FieldSchema field = schema.field(index.fieldId());
      boolean isVector = field != null && field.type().isVector();
      boolean isOnDisk = "DISKANN".equals(index.buildParams().get(IndexParamKeys.INDEX_TYPE));
      LoadMode fixed =
          isOnDisk ? new LoadMode(/* isMapped= */ true, /* warmup= */ null) : LoadMode.UNSPECIFIED;
      LoadMode own = LoadMode.of(index.userParams());
      WarmupPolicy fallback =
          warmup(
              properties,
              isVector ? PropertyKeys.WARMUP_VECTOR_INDEX : PropertyKeys.WARMUP_SCALAR_INDEX);
      put(indexModes, index.id().value(), fixed.or(own).or(new LoadMode(null, fallback)));
    }
    return new LoadModes(fieldModes, indexModes);
  }

  /// Returns a copy in which every field and index is memory-mapped.
  public LoadModes withAllMapped(CollectionMeta collection, List<IndexMeta> collectionIndexes) {
    LoadMode mapped = new LoadMode(/* isMapped= */ true, /* warmup= */ null);
    Map<Long, LoadMode> allFields = new TreeMap<>();
    allFields.put(CollectionSchema.TIMESTAMP.value(), mapped.or(of(CollectionSchema.TIMESTAMP)));
    for (FieldSchema field : collection.schema().fields()) {
      allFields.put(field.id().value(), mapped.or(of(field.id())));
    }
    Map<Long, LoadMode> allIndexes = new TreeMap<>();
    for (IndexMeta index : collectionIndexes) {
      allIndexes.put(index.id().value(), mapped.or(of(index.id())));
    }
    return new LoadModes(allFields, allIndexes);
  }

  private static LoadMode collectionDefault(Map<String, String> properties, boolean isVector) {
    return new LoadMode(
        PropertyKeys.mmap(properties),
        warmup(
            properties,
            isVector ? PropertyKeys.WARMUP_VECTOR_FIELD : PropertyKeys.WARMUP_SCALAR_FIELD));
  }

  private static @Nullable WarmupPolicy warmup(Map<String, String> properties, String key) {
    return WarmupPolicy.ofStored(properties.get(key));
  }

  private static void put(Map<Long, LoadMode> modes, long id, LoadMode mode) {
    if (!mode.equals(LoadMode.UNSPECIFIED)) {
      modes.put(id, mode);
    }
  }

  public LoadMode of(FieldId field) {
    return fields.getOrDefault(field.value(), LoadMode.UNSPECIFIED);
  }

  public LoadMode of(IndexId index) {
    return indexes.getOrDefault(index.value(), LoadMode.UNSPECIFIED);
  }
}
