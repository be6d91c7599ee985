package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/// The primary key hashes of a PChannel's latest writes, which detect conflicts with a
/// read-modify-write. Bounded to about 256 KiB: for ticks that were evicted or precede the current
/// owner, every key is assumed to have been written.
///
/// Confined to the sequencer's event loop.
final class RecentWrites {
  /// Capacity in keys.
  static final int CAPACITY = 1 << 15;

  /// The heap overhead of an entry, expressed as a number of 8-byte key hashes.
  private static final int ENTRY_OVERHEAD = 16;

  private record Entry(VChannel vchannel, @Nullable WriteKeyHashes keys, HybridTs tick) {
    int weight() {
      return ENTRY_OVERHEAD + (keys == null ? 0 : keys.size());
    }
  }

  private final ArrayDeque<Entry> entries = new ArrayDeque<>();
  private HybridTs unknownUpTo;
  private long weight;

  RecentWrites(HybridTs recoveredTick) {
    this.unknownUpTo = recoveredTick;
  }

  /// Records the next write; null `keys` means every key of the VChannel.
  void add(VChannel vchannel, @Nullable WriteKeyHashes keys, HybridTs tick) {
    Entry entry = new Entry(vchannel, keys, tick);
    entries.addLast(entry);
    weight += entry.weight();
    while (weight > CAPACITY) {
      Entry evicted = entries.removeFirst();
      weight -= evicted.weight();
      unknownUpTo = evicted.tick();
    }
  }

  /// Returns false only if none of `keys` was written after `since`.
  boolean mayHaveChanged(WriteKeyHashes keys, HybridTs since) {
    if (unknownUpTo.isAfter(since)) {
      return true;
    }
    for (Entry entry : entries.reversed()) {
      if (!entry.tick().isAfter(since)) {
        break;
      }
      WriteKeyHashes written = entry.keys();
      if (written == null ? entry.vchannel().equals(keys.vchannel()) : written.overlaps(keys)) {
        return true;
      }
    }
    return false;
  }
}
