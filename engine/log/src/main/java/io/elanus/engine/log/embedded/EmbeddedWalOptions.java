package io.elanus.engine.log.embedded;

/// Size limits and durability mode of an [EmbeddedWal].
///
/// @param segmentBytes the size at which a segment is rolled; truncation deletes whole segments
/// @param groupBytes the maximum bytes per fsync, unless a single append is larger
/// @param maxQueuedBytes the maximum bytes queued per log; further appends are rejected
/// @param maxRecordBytes the maximum payload size of a record
/// @param unsafeNoFsync whether to acknowledge appends without fsync. A power failure can then lose
///   acknowledged records or corrupt the log, so use it only for disposable databases.
public record EmbeddedWalOptions(
    long segmentBytes,
    int groupBytes,
    long maxQueuedBytes,
    int maxRecordBytes,
    boolean unsafeNoFsync) {
  public static final EmbeddedWalOptions DEFAULT =
      new EmbeddedWalOptions(
          /* segmentBytes= */ 64 << 20,
          /* groupBytes= */ 6 << 20,
          /* maxQueuedBytes= */ 256 << 20,
          /* maxRecordBytes= */ 128 << 20,
          /* unsafeNoFsync= */ false);

  public EmbeddedWalOptions withSegmentBytes(long bytes) {
    return new EmbeddedWalOptions(bytes, groupBytes, maxQueuedBytes, maxRecordBytes, unsafeNoFsync);
  }

  public EmbeddedWalOptions withUnsafeNoFsync(boolean unsafe) {
    return new EmbeddedWalOptions(segmentBytes, groupBytes, maxQueuedBytes, maxRecordBytes, unsafe);
  }
}
