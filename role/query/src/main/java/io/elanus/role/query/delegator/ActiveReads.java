package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/// Tracks the in-flight reads of a shard so that they can be cancelled when their data is released
/// or dropped.
///
/// Thread-safe.
final class ActiveReads {
  @GuardedBy("this")
  private final Set<ShardRead> reads = new LinkedHashSet<>();

  synchronized void add(ShardRead read) {
    reads.add(read);
  }

  synchronized void remove(ShardRead read) {
    reads.remove(read);
  }

  synchronized boolean isEmpty() {
    return reads.isEmpty();
  }

  private synchronized List<ShardRead> snapshot() {
    return List.copyOf(reads);
  }

  void cancelAll(DbException reason) {
    snapshot().forEach(read -> read.cancellation().cancel(reason));
  }

  /// Cancels reads that explicitly name a removed partition. Collection-wide reads continue on
  /// their pinned view.
  void cancelForPartitions(Predicate<PartitionId> isRemoved) {
    for (ShardRead read : snapshot()) {
      read.scope().partitions().stream()
          .filter(isRemoved)
          .findFirst()
          .ifPresent(partition ->
              read.cancellation()
                  .cancel(
                      DbException.withFields(
                          ErrorCode.PARTITION_NOT_LOADED, "partition", partition.value())));
    }
  }
}
