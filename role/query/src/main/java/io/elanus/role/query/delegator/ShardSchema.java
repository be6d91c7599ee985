package io.elanus.role.query.delegator;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.IndexFamilies;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.segment.growing.IndexDefinition;
import io.elanus.role.query.search.OutputMaterializer;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The collection metadata that the reads of a shard depend on.
///
/// @param expiryField the `ttl_field` property, or null if it is not set
/// @param truncations the time ticks of the collection's truncations, in ascending order
record ShardSchema(
    CollectionId collection,
    CollectionSchema schema,
    long ttlMs,
    @Nullable String expiryField,
    LoadMeta load,
    List<IndexMeta> indexes,
    List<HybridTs> truncations) {
  ShardSchema {
    indexes = List.copyOf(indexes);
    truncations = List.copyOf(truncations);
  }

  static ShardSchema of(
      CollectionMeta meta, LoadMeta load, List<IndexMeta> indexes, List<HybridTs> truncations) {
    return new ShardSchema(
        meta.id(), meta.schema(), meta.ttlMs(), meta.expiryField(), load, indexes, truncations);
  }

  /// Returns a copy that reflects an AlterCollection message.
  ShardSchema withCollection(CollectionMeta after) {
    if (after.schema().version() < schema.version()) {
      return this; // A replayed message that is older than the recovered schema.
    }
    return of(after, load, indexes, truncations);
  }

  ShardSchema withLoad(LoadMeta newLoad, List<IndexMeta> newIndexes) {
    return new ShardSchema(
        collection, schema, ttlMs, expiryField, newLoad, newIndexes, truncations);
  }

  ShardSchema withTruncation(HybridTs tick) {
    if (!truncations.isEmpty() && truncations.getLast().isAtLeast(tick)) {
      return this; // A replayed truncation that is already recorded.
    }
    List<HybridTs> extended = new ArrayList<>(truncations);
    extended.add(tick);
    return new ShardSchema(collection, schema, ttlMs, expiryField, load, indexes, extended);
  }

  /// Returns the last truncation at or before `readTs`, or zero if there is none.
  HybridTs truncationTick(HybridTs readTs) {
    for (HybridTs tick : truncations.reversed()) {
      if (readTs.isAtLeast(tick)) {
        return tick;
      }
    }
    return HybridTs.ZERO;
  }

  /// Throws `FIELD_NOT_FOUND` if the field was dropped after the request was planned.
  void requireField(FieldId field) {
    OutputMaterializer.fields(schema, List.of(field));
  }

  boolean hasStringKeys() {
    return schema.primaryKey().type() != DataType.INT64;
  }

  boolean isLoaded(PartitionId partition) {
    return load.wholeCollection() || load.partitions().contains(partition);
  }

  /// Returns whether `previous` loads a partition that this does not.
  boolean releasesPartitionOf(ShardSchema previous) {
    return !load.wholeCollection()
        && !Set.copyOf(load.partitions()).containsAll(previous.load.partitions());
  }

  /// Returns the metrics of the vector fields whose index is not required to be exact.
  Map<FieldId, MetricType> approximateFields() {
    Map<FieldId, MetricType> metrics = new TreeMap<>();
    for (FieldSchema field : schema.fields()) {
      IndexMeta index = index(field.id());
      IndexType type = indexType(field.id());
      String metric = index == null ? null : index.buildParams().get(IndexParamKeys.METRIC_TYPE);
      if (ScanCodes.suits(field.type(), field.dim())
          && metric != null
          && type != null
          && !IndexFamilies.of(type).isBruteForce()) {
        metrics.put(field.id(), MetricType.ofName(metric));
      }
    }
    return metrics;
  }

  /// Returns the indexes for growing segments, which index the terms of text matches by themselves.
  List<IndexDefinition> indexDefinitions() {
    return indexes.stream()
        .filter(index -> !index.id().isImplicit())
        .map(index -> new IndexDefinition(index.fieldId(), index.buildParams()))
        .toList();
  }

  /// Returns the index defined on a field, or null if there is none.
  @Nullable IndexMeta index(FieldId field) {
    for (IndexMeta index : indexes) {
      if (index.fieldId().equals(field)) {
        return index;
      }
    }
    return null;
  }

  /// Returns the type of the field's index, or null if there is no index or its type is unknown.
  @Nullable IndexType indexType(FieldId field) {
    IndexMeta index = index(field);
    if (index == null) {
      return null;
    }
    String type = index.buildParams().get(IndexParamKeys.INDEX_TYPE);
    if (type == null) {
      type = index.userParams().get(IndexParamKeys.INDEX_TYPE);
    }
    return type == null ? null : IndexType.ofName(type);
  }
}
