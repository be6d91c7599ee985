package io.elanus.role.coord.ddl;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WarmupPolicy;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// Validates database, collection and index properties against the state of the catalog.
final class DdlPropertyRules {
  static final String DESCRIPTION = "collection.description";
  static final String CONSISTENCY = "consistency_level";
  static final String DYNAMIC_FIELD = "dynamicfield.enabled";

  private DdlPropertyRules() {}

  /// Checks the values of the alterable index properties. The fallbacks `true` and `sync` are not
  /// defaults; they only let an absent key pass.
  static void checkIndexProperties(Map<String, String> set) {
    for (String key : List.of(PropertyKeys.MMAP, IndexParamKeys.OFFSET_CACHE)) {
      String value = set.getOrDefault(key, "true");
      if (Booleans.parse(value) == null) {
        throw DbException.invalid(
            "invalid " + key + " value: " + value + ", expected: true, false");
      }
    }
    WarmupPolicy.check(set.getOrDefault(PropertyKeys.WARMUP, "sync"), "invalid warmup params");
  }

  /// Checks that the offset cache is enabled only on a BITMAP index.
  static void checkOffsetCache(Map<String, String> buildParams) {
    if (Booleans.isTrue(buildParams.get(IndexParamKeys.OFFSET_CACHE))
        && !"BITMAP".equals(buildParams.get(IndexParamKeys.INDEX_TYPE))) {
      throw DbException.invalid(
          "invalid offset cache index params: only bitmap index support "
              + IndexParamKeys.OFFSET_CACHE
              + " now");
    }
  }

  /// Throws OPERATION_UNSUPPORTED while `clusterVersion` allows a proxy that would ignore one of
  /// the collection properties in `set`.
  static void checkSupported(Map<String, String> set, int clusterVersion) {
    for (String key : List.of(PropertyKeys.FUZZINESS, PropertyKeys.PREFIX)) {
      if (set.containsKey(key)) {
        ClusterVersion.require(ClusterVersion.TYPOS, clusterVersion, "the property " + key);
      }
    }
    for (String key : RowSecurity.RATE_KEYS) {
      if (set.containsKey(key)) {
        ClusterVersion.require(
            ClusterVersion.PRINCIPAL_RATES, clusterVersion, "the property " + key);
      }
    }
  }

  static boolean isWarmup(String key) {
    return key.equals(PropertyKeys.WARMUP) || key.startsWith(PropertyKeys.WARMUP + ".");
  }

  /// Throws COLLECTION_LOADED for properties that affect how loaded data is held in memory.
  static void checkAlterableWhileLoaded(
      CollectionMeta meta, Map<String, String> set, List<String> deleteKeys) {
    if (set.containsKey(PropertyKeys.MMAP) || set.containsKey(PropertyKeys.LAZY_LOAD)) {
      throw CatalogErrors.collectionLoaded(
          meta.name(), "can not alter mmap properties if collection loaded");
    }
    if (set.keySet().stream().anyMatch(DdlPropertyRules::isWarmup)) {
      throw CatalogErrors.collectionLoaded(
          meta.name(), "can not alter warmup properties if collection loaded");
    }
    for (String key : deleteKeys) {
      if (key.equals(PropertyKeys.MMAP)) {
        throw CatalogErrors.collectionLoaded(
            meta.name(), "can not delete mmap properties if collection loaded");
      }
      if (key.equals(PropertyKeys.LAZY_LOAD) || isWarmup(key)) {
        throw CatalogErrors.collectionLoaded(
            meta.name(), "can not delete " + key + " properties if collection loaded");
      }
    }
  }

  /// Checks changes of partition key isolation and query mode. Vector indexes depend on both, so an
  /// existing one causes INDEX_DUPLICATE.
  static void checkIndexModes(
      CollectionMeta meta, Map<String, String> after, List<IndexMeta> indexes) {
    if (changes(meta, after, PropertyKeys.PARTITION_KEY_ISOLATION)) {
      if (PropertyKeys.hasPartitionKeyIsolation(after)
          && !SchemaAssembler.hasPartitionKey(meta.schema())) {
        throw DbException.invalid(
            "partition key isolation mode is enabled but no partition key field is set. Please set"
                + " the partition key first");
      }
      checkNoVectorIndex(meta, indexes, "partition key isolation mode");
    }
    if (changes(meta, after, PropertyKeys.QUERY_MODE)) {
      checkNoVectorIndex(meta, indexes, "query mode");
    }
  }

  /// Returns whether a property changes. Setting an absent property to false is not a change.
  private static boolean changes(CollectionMeta meta, Map<String, String> after, String key) {
    String old = meta.options().properties().get(key);
    String updated = after.get(key);
    return old == null ? updated != null && !Booleans.isFalse(updated) : !old.equals(updated);
  }

  private static void checkNoVectorIndex(
      CollectionMeta meta, List<IndexMeta> indexes, String mode) {
    for (IndexMeta index : indexes) {
      var field = meta.schema().field(index.fieldId());
      if (field != null && field.type().isVector()) {
        throw DbException.withFields(ErrorCode.INDEX_DUPLICATE, "indexName", index.name())
            .inContext(
                "can not alter "
                    + mode
                    + " if the collection already has a vector index. Please drop the index"
                    + " first");
      }
    }
  }

  static void checkAutoId(CollectionMeta meta, Map<String, String> set) {
    if (PropertyKeys.allowsInsertAutoId(set) && !meta.schema().primaryKey().isAutoId()) {
      throw DbException.invalid(
          "the value for "
              + PropertyKeys.ALLOW_INSERT_AUTO_ID
              + " must be false when autoID is false");
    }
  }

  /// Parses a level by number or case-insensitive name. Throws PARAMETER_INVALID if it is unknown.
  static ConsistencyLevel parseConsistencyLevel(String value) {
    for (ConsistencyLevel level : ConsistencyLevel.values()) {
      if (value.equals(Integer.toString(level.number()))
          || level.wireName().toLowerCase(Locale.ROOT).equals(value.toLowerCase(Locale.ROOT))) {
        return level;
      }
    }
    throw DbException.invalid(
        CONSISTENCY, "Strong, Session, Bounded, Eventually or Customized", value);
  }
}
