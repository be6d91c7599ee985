package io.elanus.role.streaming.flush;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Buffers the deletes of one VChannel until they are flushed to a delta log.
///
/// Confined to the flusher's event loop.
final class DeltaBuffer {
  /// Size of the tick and partition id stored with each key.
  private static final long ENTRY_BYTES = 16;

  /// The estimated heap overhead of one [Part].
  private static final long PART_BYTES = 96;

  /// Bounds a delta log, because it is written and read as a whole on the heap.
  private static final long MAX_LOG_BYTES = 4 << 20;

  private final List<Part> parts = new ArrayList<>();
  private MessageId firstPosition = MessageId.NONE;
  private HybridTs firstTick = HybridTs.ZERO;
  private HybridTs lastTick = HybridTs.ZERO;
  private int entries;
  private long bytes;

  /// The keys of one Delete message.
  private record Part(PrimaryKeys keys, HybridTs tick, long partition) {}

  /// Adds a delete; `from` is the log position of the message, or of the start of its transaction.
  void add(Message.Delete delete, HybridTs tick, MessageId from) {
    if (parts.isEmpty()) {
      firstPosition = from;
      firstTick = tick;
    }
    lastTick = tick;
    add(new Part(delete.keys(), tick, delete.partitionId().value()));
  }

  private void add(Part part) {
    parts.add(part);
    entries += part.keys.size();
    bytes += sizeOf(part.keys);
  }

  /// Divides the deletes into the contents of one or more delta logs.
  List<DeltaBuffer> split() {
    List<DeltaBuffer> logs = new ArrayList<>();
    for (Part part : parts) {
      if (logs.isEmpty() || logs.getLast().bytes + sizeOf(part.keys) > MAX_LOG_BYTES) {
        logs.add(new DeltaBuffer());
      }
      logs.getLast().add(part);
    }
    return logs;
  }

  /// Returns the heap needed to write the deletes: as arrays, encoded, and as the object's content.
  long heapBytesToWrite() {
    return 3 * bytes;
  }

  private static long sizeOf(PrimaryKeys keys) {
    return PART_BYTES + ENTRY_BYTES * keys.size() + keys.heapBytes();
  }

  boolean isEmpty() {
    return parts.isEmpty();
  }

  /// Returns the log position of the oldest delete, or [MessageId#NONE] if the buffer is empty.
  MessageId firstPosition() {
    return firstPosition;
  }

  HybridTs firstTick() {
    return firstTick;
  }

  HybridTs lastTick() {
    return lastTick;
  }

  int entries() {
    return entries;
  }

  long bytes() {
    return bytes;
  }

  /// Returns all deletes in tick order.
  DeltaLog toDeltaLog() {
    long[] ticks = new long[entries];
    long[] partitions = new long[entries];
    int offset = 0;
    for (Part part : parts) {
      int to = offset + part.keys.size();
      Arrays.fill(ticks, offset, to, part.tick.value());
      Arrays.fill(partitions, offset, to, part.partition);
      offset = to;
    }
    return new DeltaLog(keys(), ticks, partitions);
  }

  private PrimaryKeys keys() {
    return switch (parts.getFirst().keys) {
      case PrimaryKeys.Longs _ -> {
        long[] all = new long[entries];
        int offset = 0;
        for (Part part : parts) {
          long[] values = ((PrimaryKeys.Longs) part.keys).values();
          System.arraycopy(values, 0, all, offset, values.length);
          offset += values.length;
        }
        yield new PrimaryKeys.Longs(all);
      }
      case PrimaryKeys.Strings _ -> {
        String[] all = new String[entries];
        int offset = 0;
        for (Part part : parts) {
          String[] values = ((PrimaryKeys.Strings) part.keys).values();
          System.arraycopy(values, 0, all, offset, values.length);
          offset += values.length;
        }
        yield new PrimaryKeys.Strings(all);
      }
    };
  }
}
