package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.SharedStrings;
import io.elanus.base.time.HybridTs;
import java.time.ZoneId;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The catalog record of a collection.
///
/// @param owner the collection's id and database
/// @param schema the current schema, which includes the collection name
/// @param vchannels one channel per shard, in shard order
/// @param partitions all partitions, including the default partition or those of the partition key
/// @param options the consistency level and the properties
/// @param createdTs the time tick of the creating broadcast
/// @param updateTs the highest time tick among the copies of the last schema-changing broadcast
///   (rule C-04). Clients send it back as `schema_timestamp`.
/// @param policies ordered by name; they apply only with [RowSecurity#ENABLED]
public record CollectionMeta(
    Owner owner,
    CollectionSchema schema,
    List<VChannel> vchannels,
    List<PartitionMeta> partitions,
    Options options,
    HybridTs createdTs,
    HybridTs updateTs,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<RowPolicy> policies) {
  /// The identity of a collection.
  ///
  /// @param databaseId changes only when the collection is renamed into another database
  /// @param databaseName the name of that database
  /// @param collectionId never changes
  public record Owner(DatabaseId databaseId, String databaseName, CollectionId collectionId) {}

  /// The alterable settings of a collection outside its schema.
  ///
  /// @param consistency the default consistency level of reads
  /// @param properties the client's unparsed properties (see [PropertyKeys])
  public record Options(ConsistencyLevel consistency, Map<String, String> properties) {
    public Options {
      properties = SharedStrings.of(properties);
    }
  }

  public CollectionMeta {
    vchannels = List.copyOf(vchannels);
    partitions = List.copyOf(partitions);
    policies = List.copyOf(Objects.requireNonNullElse(policies, List.of()));
  }

  /// Creates the record of a collection without policies.
  public CollectionMeta(
      Owner owner,
      CollectionSchema schema,
      List<VChannel> vchannels,
      List<PartitionMeta> partitions,
      Options options,
      HybridTs createdTs,
      HybridTs updateTs) {
    this(owner, schema, vchannels, partitions, options, createdTs, updateTs, List.of());
  }

  public CollectionId id() {
    return owner.collectionId();
  }

  public String name() {
    return schema.name();
  }

  public int shards() {
    return vchannels.size();
  }

  /// Returns the partition with this name, or null.
  public @Nullable PartitionMeta partition(String name) {
    for (PartitionMeta partition : partitions) {
      if (partition.name().equals(name)) {
        return partition;
      }
    }
    return null;
  }

  /// Returns the partition with this id, or null.
  public @Nullable PartitionMeta partition(PartitionId id) {
    for (PartitionMeta partition : partitions) {
      if (partition.id().equals(id)) {
        return partition;
      }
    }
    return null;
  }

  /// Returns the properties that clients see: the stored ones and [PropertyKeys#MAX_FIELD_ID].
  public Map<String, String> describedProperties() {
    Map<String, String> described = new TreeMap<>(options.properties());
    described.replace(WritePolicy.ON_CONFLICT, WritePolicy.DEFAULT_ON_CONFLICT, "replace");
    described.put(PropertyKeys.MAX_FIELD_ID, Long.toString(schema.nextFieldId().value() - 1));
    return described;
  }

  /// Returns the time zone of timestamps without an offset; UTC by default.
  public ZoneId zone() {
    return PropertyKeys.timezone(options.properties());
  }

  /// Returns the time to live of rows in milliseconds, or 0 if they do not expire by age.
  public long ttlMs() {
    return PropertyKeys.ttlMs(options.properties());
  }

  /// Returns the name of the field that holds each row's expiry time, or null.
  public @Nullable String expiryField() {
    return options.properties().get(PropertyKeys.TTL_FIELD);
  }

  /// Returns the partitions in bucket order for partition key routing, which is the order of their
  /// numeric name suffixes.
  public List<PartitionMeta> hashedPartitions() {
    return partitions.stream().sorted(Comparator.comparingInt(CollectionMeta::suffix)).toList();
  }

  private static int suffix(PartitionMeta partition) {
    String name = partition.name();
    try {
      return Integer.parseInt(name.substring(name.lastIndexOf('_') + 1));
    } catch (NumberFormatException e) {
      return Integer.MAX_VALUE; // Not a partition key bucket, so it sorts last.
    }
  }

  public CollectionMeta withSchema(CollectionSchema newSchema) {
    return new CollectionMeta(
        owner, newSchema, vchannels, partitions, options, createdTs, updateTs, policies);
  }

  public CollectionMeta withOwner(Owner newOwner) {
    return new CollectionMeta(
        newOwner, schema, vchannels, partitions, options, createdTs, updateTs, policies);
  }

  public CollectionMeta withPartitions(List<PartitionMeta> newPartitions) {
    return new CollectionMeta(
        owner, schema, vchannels, newPartitions, options, createdTs, updateTs, policies);
  }

  public CollectionMeta withOptions(Options newOptions) {
    return new CollectionMeta(
        owner, schema, vchannels, partitions, newOptions, createdTs, updateTs, policies);
  }

  public CollectionMeta withPolicies(List<RowPolicy> newPolicies) {
    return new CollectionMeta(
        owner, schema, vchannels, partitions, options, createdTs, updateTs, newPolicies);
  }

  /// Returns `DATABASE.NAME`.
  public String qualifiedName() {
    return owner.databaseName() + "." + name();
  }

  public CollectionMeta withTimes(HybridTs newCreatedTs, HybridTs newUpdateTs) {
    return new CollectionMeta(
        owner, schema, vchannels, partitions, options, newCreatedTs, newUpdateTs, policies);
  }
}
