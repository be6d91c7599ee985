package io.elanus.role.proxy.read;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.PartitionKeyValues;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.meta.PartitionMeta;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// Resolves the partitions that a search or query reads, and verifies its target collection.
public final class ReadScopes {
  private ReadScopes() {}

  /// Returns the distinct ids of the requested partitions; an empty list means all. Throws
  /// PARAMETER_INVALID for an unknown name, or for any name if the collection has a partition key.
  public static List<PartitionId> resolvePartitions(
      CachedCollection collection, ReadTarget target) {
    if (target.partitions().isEmpty()) {
      return List.of();
    }
    if (collection.partitionKey() != null) {
      throw DbException.invalid(
          "not support manually specifying the partition names if partition key mode is used");
    }
    List<PartitionId> ids = new ArrayList<>();
    for (String name : new LinkedHashSet<>(target.partitions())) {
      NameValidator.checkPartition(name, /* strict= */ false);
      var partition = collection.meta().partition(name);
      if (partition == null) {
        throw DbException.invalid("partition name " + name + " not found");
      }
      ids.add(partition.id());
    }
    return ids;
  }

  /// Returns the partitions that can contain matches if the filter restricts the partition key to
  /// known values, and `partitions` otherwise.
  public static List<PartitionId> prunePartitions(
      CachedCollection collection, FilterPlan filter, List<PartitionId> partitions) {
    FieldSchema key = collection.partitionKey();
    PrimaryKeys keyValues = key == null ? null : PartitionKeyValues.of(filter.expr(), key);
    if (keyValues == null || keyValues.size() == 0) {
      return partitions;
    }
    List<PartitionMeta> hashed = collection.hashedPartitions();
    Set<PartitionId> ids = new TreeSet<>();
    for (int bucket : KeyHashing.buckets(keyValues, hashed.size())) {
      ids.add(hashed.get(bucket).id());
    }
    return List.copyOf(ids);
  }

  /// Throws PARAMETER_INVALID if `collection_id` identifies another collection. Iterators send it
  /// to detect that a name was reassigned between pages.
  public static void checkCollectionId(CachedCollection collection, Map<String, String> params) {
    String text = RequestParams.getString(params, "collection_id");
    if (text.isEmpty()) {
      return;
    }
    Long id = RequestParams.tryParseLong(text);
    if (id == null) {
      throw DbException.invalid(
          "parse collection_id failed", "int value for collection_id", "collection_id");
    }
    if (id > 0 && id != collection.id().value()) {
      throw DbException.invalid(
          "collection id:"
              + id
              + " in the request is not consistent to that in the context, alias or database may"
              + " have been changed: "
              + collection.id());
    }
  }
}
