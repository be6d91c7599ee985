package io.elanus.role.streaming.flush;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingRows;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;

/// Buffers the rows of one growing segment until it is flushed, and tracks their first log
/// position.
///
/// Confined to the flusher's event loop.
final class SegmentBuffer implements AutoCloseable {
  private static final long WRITER_BYTES = 4 << 20;

  private final SegmentId id;
  private final PartitionId partition;
  private final WalMemory memory;
  private final GrowingRows content;
  private final long shardOffset;
  private MessageId firstPosition = MessageId.NONE;
  private HybridTs firstTick = HybridTs.ZERO;
  private long bytes;
  private long latestShardOffset;

  SegmentBuffer(
      SegmentId id,
      PartitionId partition,
      GrowingRows content,
      WalMemory memory,
      long shardOffset) {
    this.shardOffset = shardOffset;
    this.id = id;
    this.partition = partition;
    this.memory = memory;
    this.content = content;
  }

  SegmentId id() {
    return id;
  }

  PartitionId partition() {
    return partition;
  }

  /// Adds an insert of `unit`. Safe to retry if it throws.
  void add(Message.Insert insert, HybridTs rowTs, WalUnit unit, long offset) {
    latestShardOffset = offset;
    if (firstPosition.isNone()) {
      firstPosition = unit.first();
      firstTick = unit.tick();
    }
    content.append(insert.rows(), rowTs, unit.messages().getFirst().sourceTimeMs());
    bytes += insert.rows().sizeBytes();
    memory.bufferedRowBytes().addAndGet(insert.rows().sizeBytes());
  }

  /// Returns the log position of the first row, or [MessageId#NONE] if the buffer is empty.
  MessageId firstPosition() {
    return firstPosition;
  }

  HybridTs firstTick() {
    return firstTick;
  }

  /// Returns the bytes of the rows that the flusher had read for the shard before the first row.
  long shardOffset() {
    return shardOffset;
  }

  /// Like [#shardOffset], but before the latest insert.
  long latestShardOffset() {
    return latestShardOffset;
  }

  long bytes() {
    return bytes;
  }

  int rows() {
    return content.rows();
  }

  /// Estimates the heap needed to write the segment's files: 1 to 4 MB for the writer, depending on
  /// the segment's size, plus a fixed amount per row.
  long heapBytesToWrite() {
    return Math.min(WRITER_BYTES, WRITER_BYTES / 4 + bytes)
        + (long) WalMemory.WRITE_BYTES_PER_ROW * rows();
  }

  void addTo(SegmentWriter writer) {
    content.forEachChunk(writer::add);
  }

  /// Frees the rows unless the delegator still serves them. Idempotent.
  @Override
  public void close() {
    content.close();
    memory.bufferedRowBytes().addAndGet(-bytes);
    bytes = 0;
  }
}
