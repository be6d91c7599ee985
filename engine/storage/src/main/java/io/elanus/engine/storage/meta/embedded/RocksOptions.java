package io.elanus.engine.storage.meta.embedded;

/// Resource limits of a [RocksMetaStore]. The defaults suit a small process with up to a few
/// hundred megabytes of metadata.
public record RocksOptions(
    int memtableBytes, int blockCacheBytes, int maxOpenFiles, int maxPendingTxns) {
  public static final RocksOptions DEFAULT =
      new RocksOptions(
          /* memtableBytes= */ 4 << 20,
          /* blockCacheBytes= */ 4 << 20,
          /* maxOpenFiles= */ 64,
          /* maxPendingTxns= */ 16_384);
}
