package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/// The reads of a shard that are waiting, queued or running, so that releasing or dropping their
/// data can stop them.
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

  private synchronized List<ShardRead> snapshot() {
    return List.copyOf(reads);
  }

  void cancelAll(DbException reason) {
    snapshot().forEach(read -> read.cancellation().cancel(reason));
  }

  /// Cancels the reads that name a partition that is gone. Reads of the whole collection continue
  /// on their view.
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
