package io.elanus.engine.segment.growing;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Stores the rows of a process's growing segments once, however many consumers of the WAL need
/// them.
///
/// Consumers that start at the same insert of a segment receive the same rows in the same order.
/// Each appends them to its own [GrowingRows] as if it were alone, but only the first to reach a
/// row copies it. No consumer waits for another to make progress, and the rows are freed when the
/// last one closes.
///
/// Appending can move the rows of a segment's last chunk, so they may be read only under a [#pin]
/// until the segment has all its rows.
///
/// Thread-safe.
public final class GrowingRowStore {
  private final MemoryBudget budget;
  private final ReadEpochs epochs = new ReadEpochs();

  @GuardedBy("this")
  private final Map<Key, Shared> segments = new HashMap<>();

  /// A replay may start in the middle of a flushed segment, or use a schema that has since lost a
  /// field. Such a consumer has other rows than the rest, and gets a copy of its own.
  private record Key(SegmentId segment, HybridTs firstTick, List<FieldId> fields) {}

  private static final class Shared {
    final SegmentArena arena;
    final GrowingChunks chunks;
    int consumers;

    Shared(SegmentArena arena, GrowingChunks chunks) {
      this.arena = arena;
      this.chunks = chunks;
    }
  }

  /// Creates a store that reserves from `budget`, and spills to disk beyond it.
  public GrowingRowStore(MemoryBudget budget) {
    this.budget = budget;
  }

  /// Opens an initially empty view of a segment's rows, which the caller must close.
  ///
  /// @param firstTick the time tick of the first insert that the caller will append; it must append
  ///   all of the segment's inserts from that tick on, in order
  /// @param schema has the fields to store
  public synchronized GrowingRows open(
      SegmentId segment, HybridTs firstTick, CollectionSchema schema) {
    List<FieldId> fields = schema.fields().stream().map(FieldSchema::id).sorted().toList();
    Key key = new Key(segment, firstTick, fields);
    Shared shared = segments.get(key);
    if (shared == null) {
      SegmentArena arena = new SegmentArena(budget);
      shared = new Shared(arena, new GrowingChunks(schema.fields(), arena, epochs));
      segments.put(key, shared);
    }
    shared.consumers++;
    return new GrowingRows(this, schema, shared.chunks, () -> release(key));
  }

  private void release(Key key) {
    Shared shared;
    synchronized (this) {
      shared = Objects.requireNonNull(segments.get(key));
      if (--shared.consumers > 0) {
        return;
      }
      segments.remove(key);
    }
    shared.arena.close();
  }

  /// Starts a read of any growing segments of this store. Columns and addresses that it obtains
  /// from them are valid until the pin is closed, provided that the segment is retained.
  public ReadEpochs.Pin pin() {
    return epochs.pin();
  }

  ReadEpochs epochs() {
    return epochs;
  }

  public MemoryBudget budget() {
    return budget;
  }
}
