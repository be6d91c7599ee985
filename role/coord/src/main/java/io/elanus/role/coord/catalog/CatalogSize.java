package io.elanus.role.coord.catalog;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Estimates and limits the heap usage of databases, collections, indexes and snapshots. The limit
/// matters because a catalog that outgrew the heap would also fail every restart.
///
/// Thread-safe.
public final class CatalogSize {
  /// Accounts for the copies in other roles and for the encoded form read at startup.
  private static final long COPIES = 4;

  private long bytes;

  /// Adds a catalog record or an in-flight [DdlRequest] to the estimate.
  public synchronized void add(Object entry) {
    bytes += weight(entry);
  }

  /// Reverses [#add]. Ignores null.
  public synchronized void remove(@Nullable Object entry) {
    bytes -= entry == null ? 0 : weight(entry);
  }

  /// Removes the matching entries from the list and from the estimate.
  <T> void removeIf(List<T> entries, Predicate<T> matches) {
    entries.stream().filter(matches).forEach(this::remove);
    entries.removeIf(matches);
  }

  /// Estimates the heap bytes of an entry. A schema counts once per shard, because recovery reads a
  /// copy for each. Among requests, only CreateCollection is counted.
  private static long weight(Object entry) {
    return switch (entry) {
      case CollectionMeta meta when meta.shards() > 1 ->
          storedWeight(meta) + (meta.shards() - 1) * storedWeight(meta.schema());
      case DdlRequest.CreateCollection create ->
          Math.max(1, create.shards()) * storedWeight(create.schema())
              + storedWeight(create.options());
      case DdlRequest _ -> 0;
      default -> storedWeight(entry);
    };
  }

  private static long storedWeight(Object entry) {
    byte[] stored = WireJson.write(entry);
    return Math.max(
        COPIES * stored.length, JsonHeapEstimator.estimateBytes(stored, 0, stored.length));
  }

  /// Throws MEMORY_LIMIT_EXCEEDED if `request` would grow the catalog beyond `limitBytes`.
  public synchronized void admit(DdlRequest request, long limitBytes) {
    if (grows(request) && bytes + weight(request) > limitBytes) {
      throw DbException.withMessageSuffix(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          "the catalog would exceed its limit of %d MB; drop collections or raise %s"
              .formatted(limitBytes >> 20, MemoryBudget.SETTING));
    }
  }

  private static boolean grows(DdlRequest request) {
    return switch (request) {
      case DdlRequest.CreateDatabase _,
          DdlRequest.CreateCollection _,
          DdlRequest.CreatePartition _,
          DdlRequest.CreateIndex _,
          DdlRequest.CreateSnapshot _,
          DdlRequest.RestoreSnapshot _,
          DdlRequest.RestoreExternalSnapshot _,
          DdlRequest.AddField _,
          DdlRequest.AddStruct _,
          DdlRequest.AddFunction _,
          DdlRequest.AddFunctionField _,
          DdlRequest.AlterFunction _ ->
          true;
      case DdlRequest.AlterDatabase alter -> !alter.set().isEmpty();
      case DdlRequest.AlterCollection alter -> !alter.set().isEmpty();
      case DdlRequest.AlterField alter -> !alter.set().isEmpty();
      case DdlRequest.AlterIndex alter -> !alter.set().isEmpty();
      default -> false;
    };
  }
}
