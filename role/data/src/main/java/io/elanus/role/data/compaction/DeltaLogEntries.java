package io.elanus.role.data.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.DeltaLogMeta;
import java.util.stream.IntStream;

/// The deletes of one delta log up to a timestamp.
///
/// Immutable.
record DeltaLogEntries(DeltaLog log) {

  /// Reads the deletes with time ticks up to `readTs`, and reserves their heap in `workspace`.
  ///
  /// @throws DbException DATA_INTEGRITY if the delta log is corrupt
  static DeltaLogEntries read(
      ObjectStore store, DeltaLogMeta meta, HybridTs readTs, Workspace workspace) {
    // The file size counts twice, for its bytes and their decoded form. The 64 bytes per entry
    // allow for object overhead and the filtered copies.
    workspace.reserveHeap(2 * store.size(meta.path()).orElse(0) + 64L * meta.entries());
    DeltaLog log = DeltaLog.read(store, meta.path());
    log.checkMatches(meta.path(), meta.summary());
    return new DeltaLogEntries(log.upTo(readTs));
  }

  void applyTo(SealedSegment segment, PartitionId partition) {
    long[] partitions = log.partitions();
    int[] chosen =
        IntStream.range(0, partitions.length)
            .filter(
                i -> partitions[i] == DeltaLog.ALL_PARTITIONS || partitions[i] == partition.value())
            .toArray();
    segment.applyDeletes(
        log.keys().take(chosen), IntStream.of(chosen).mapToLong(i -> log.ticks()[i]).toArray());
  }
}
