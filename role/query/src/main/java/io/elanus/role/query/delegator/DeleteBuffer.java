package io.elanus.role.query.delegator;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.ColumnCodec;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.QueryNodeService.ApplyDeletes;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Buffers, in time tick order, the deletes that the view's delta logs do not cover yet. They are
/// replayed on each segment that joins the view.
///
/// The query view's *delta tick* is the time tick up to which its segments have loaded deletes from
/// delta logs.
///
/// The buffer is trimmed when the view's delta tick advances, so it holds the deletes between two
/// flush checkpoints. That volume is unbounded, so entries are kept off-heap in blocks that can
/// spill to disk.
///
/// Confined to the delegator's event loop.
final class DeleteBuffer {
  private static final int MIN_BLOCK_BYTES = 4 << 10;
  private static final int MAX_BLOCK_BYTES = 1 << 20;

  record Entry(PartitionId partition, PrimaryKeys keys, HybridTs tick) {
    boolean appliesTo(PartitionId target) {
      return Message.Delete.appliesTo(partition, target);
    }

    ApplyDeletes toRequest(List<SegmentId> segments) {
      return new ApplyDeletes(segments, partition, keys, ticks());
    }

    /// Returns the entry's time tick once per key, the form in which segments take deletes.
    long[] ticks() {
      long[] ticks = new long[keys.size()];
      Arrays.fill(ticks, tick.value());
      return ticks;
    }
  }

  /// Encoded entries that are freed together.
  private static final class Block {
    final Arena arena;
    final MemorySegment bytes;
    int used;
    HybridTs lastTick = HybridTs.ZERO;

    Block(Arena arena, long sizeBytes) {
      this.arena = arena;
      try {
        this.bytes = arena.allocate(sizeBytes);
      } catch (DbException e) {
        arena.close();
        throw e;
      }
    }
  }

  /// The entries that a block held when [#chunks] was called.
  record Chunk(MemorySegment encoded, HybridTs after) {
    /// Returns a copy that does not depend on the buffer.
    Chunk copy() {
      return new Chunk(MemorySegment.ofArray(encoded.toArray(ValueLayout.JAVA_BYTE)), after);
    }

    /// Returns the entries in order.
    List<Entry> decode() {
      List<Entry> entries = new ArrayList<>();
      ByteReader in = new ByteReader(encoded.toArray(ValueLayout.JAVA_BYTE));
      while (in.remaining() > 0) {
        PartitionId partition = new PartitionId(in.i64());
        HybridTs tick = new HybridTs(in.i64());
        PrimaryKeys keys = ColumnCodec.readKeys(in);
        // Trimming frees whole blocks only, so discarded entries may remain.
        if (tick.isAfter(after)) {
          entries.add(new Entry(partition, keys, tick));
        }
      }
      return entries;
    }
  }

  private final MemoryBudget budget;
  private final ArrayDeque<Block> blocks = new ArrayDeque<>();
  private HybridTs trimmedTo = HybridTs.ZERO;
  private long sizeBytes;

  DeleteBuffer(MemoryBudget budget) {
    this.budget = budget;
  }

  void add(Entry entry) {
    // Only an initial capacity: the partition, time tick and key header, plus INT64 keys.
    ByteWriter out =
        new ByteWriter(32 + Long.BYTES * entry.keys.size())
            .i64(entry.partition.value())
            .i64(entry.tick.value());
    ColumnCodec.write(entry.keys, out);
    Block block = blocks.peekLast();
    if (block == null || block.used + out.size() > block.bytes.byteSize()) {
      // Each new block is as large as the whole buffer, within the limits.
      block =
          new Block(
              budget.arena(MemoryUse.SEGMENTS, "a delete buffer"),
              Math.max(out.size(), Math.clamp(sizeBytes, MIN_BLOCK_BYTES, MAX_BLOCK_BYTES)));
      blocks.add(block);
    }
    MemorySegment.copy(out.buffer(), 0, block.bytes, ValueLayout.JAVA_BYTE, block.used, out.size());
    block.used += out.size();
    block.lastTick = entry.tick;
    sizeBytes += out.size();
  }

  /// Discards the deletes up to and including `deltaTick`, which are persisted in delta logs.
  void trim(HybridTs deltaTick) {
    trimmedTo = HybridTs.max(trimmedTo, deltaTick);
    while (!blocks.isEmpty() && trimmedTo.isAtLeast(blocks.getFirst().lastTick)) {
      Block block = blocks.removeFirst();
      sizeBytes -= block.used;
      block.arena.close();
    }
  }

  /// Returns the time tick up to which deletes have been discarded.
  HybridTs trimmedTo() {
    return trimmedTo;
  }

  /// Returns the current entries in order, without decoding them. Valid until the next [#trim].
  List<Chunk> chunks() {
    return blocks.stream()
        .map(block -> new Chunk(block.bytes.asSlice(0, block.used), trimmedTo))
        .toList();
  }

  long sizeBytes() {
    return sizeBytes;
  }
}
