package io.elanus.role.data.compaction;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.DeltaLogMeta;
import java.util.Arrays;

/// The deletes of one delta log up to a timestamp. Key `i` was deleted at the time tick `ticks[i]`
/// in the partition `partitions[i]`, which may be [DeltaLog#ALL_PARTITIONS].
///
/// Immutable. Callers must not modify the arrays.
record DeltaLogEntries(PrimaryKeys keys, long[] ticks, long[] partitions) {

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
    return upTo(log, readTs);
  }

  private static DeltaLogEntries upTo(DeltaLog log, HybridTs readTs) {
    int[] matching = new int[log.ticks().length];
    int count = 0;
    for (int i = 0; i < matching.length; i++) {
      if (readTs.isAtLeast(new HybridTs(log.ticks()[i]))) {
        matching[count++] = i;
      }
    }
    int[] chosen = Arrays.copyOf(matching, count);
    return new DeltaLogEntries(
        log.keys().take(chosen),
        Arrays.stream(chosen).mapToLong(i -> log.ticks()[i]).toArray(),
        Arrays.stream(chosen).mapToLong(i -> log.partitions()[i]).toArray());
  }

  void applyTo(SealedSegment segment, PartitionId partition) {
    int[] matching = new int[ticks.length];
    int count = 0;
    for (int i = 0; i < ticks.length; i++) {
      if (partitions[i] == DeltaLog.ALL_PARTITIONS || partitions[i] == partition.value()) {
        matching[count++] = i;
      }
    }
    int[] chosen = Arrays.copyOf(matching, count);
    segment.applyDeletes(
        keys.take(chosen), Arrays.stream(chosen).mapToLong(i -> ticks[i]).toArray());
  }
}
