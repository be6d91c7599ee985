package io.elanus.role.proxy.quota;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DataCoordService.StoredSize;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The size of persisted segments and the memory usage ratio at one point in time.
record UsageSnapshot(Sizes sizes, double memoryUsage) {
  static final UsageSnapshot NONE = new UsageSnapshot(Sizes.of(List.of()), /* memoryUsage= */ 0);

  /// Persisted bytes at each level.
  record Sizes(
      long cluster,
      Map<String, Long> databases,
      Map<CollectionId, Long> collections,
      Map<PartitionId, Long> partitions) {
    static Sizes of(List<StoredSize> stored) {
      long cluster = 0;
      Map<String, Long> databases = new TreeMap<>();
      Map<CollectionId, Long> collections = new TreeMap<>();
      Map<PartitionId, Long> partitions = new TreeMap<>();
      for (StoredSize size : stored) {
        cluster += size.bytes();
        databases.merge(size.database(), size.bytes(), Long::sum);
        collections.merge(size.collectionId(), size.bytes(), Long::sum);
        partitions.merge(size.partitionId(), size.bytes(), Long::sum);
      }
      return new Sizes(cluster, databases, collections, partitions);
    }
  }

  /// Returns a message if any of the given scopes has reached its disk quota, and null otherwise.
  @Nullable String diskQuotaViolation(
      QuotaConfig.DiskQuotas quotas,
      String database,
      QuotaScope scope,
      List<PartitionId> requested) {
    CollectionMeta collection = scope.collection();
    if (isFull(sizes.cluster(), quotas.cluster(), /* overrideMb= */ null)) {
      return "cluster disk quota exceeded";
    }
    boolean full =
        isFull(
            sizes.databases().getOrDefault(database, 0L),
            quotas.database(),
            scope.databaseQuotas().get(PropertyKeys.DATABASE_DISK_QUOTA));
    if (collection != null) {
      full |=
          isFull(
              sizes.collections().getOrDefault(collection.id(), 0L),
              quotas.collection(),
              scope.property(PropertyKeys.COLLECTION_DISK_QUOTA));
      String partitionOverride = scope.property(PropertyKeys.PARTITION_DISK_QUOTA);
      for (PartitionId partition : requested) {
        full |=
            isFull(
                sizes.partitions().getOrDefault(partition, 0L),
                quotas.partition(),
                partitionOverride);
      }
    }
    return full ? "disk quota exceeded" : null;
  }

  /// Returns whether `bytes` has reached a quota in MiB; a negative quota is unlimited. The
  /// property `overrideMb` takes precedence over the setting.
  private static boolean isFull(long bytes, double settingMb, @Nullable String overrideMb) {
    double quota = parseOrDefault(overrideMb, settingMb);
    return quota >= 0 && bytes >= quota * (1 << 20);
  }

  /// Parses a numeric property, treating a malformed value as absent.
  static double parseOrDefault(@Nullable String text, double defaultValue) {
    try {
      return text == null ? defaultValue : Double.parseDouble(text.strip());
    } catch (NumberFormatException e) {
      return defaultValue;
    }
  }
}
