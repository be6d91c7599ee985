package io.elanus.role.coord.compaction;

import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/// The timestamps that open iterators read at (rule C-08). Clients never close an iterator, so a
/// pin expires when no page has renewed it for the idle timeout.
///
/// A pin protects all later timestamps too. Beyond [#MAX_PER_COLLECTION] the two closest pins are
/// therefore merged, so iterators never evict each other's snapshots.
///
/// Confined to the coordinator's data loop.
final class ReadPins {
  static final int MAX_PER_COLLECTION = 32;

  /// Represents the pages fetched between `firstNanos` and `renewedNanos`, whose oldest timestamp
  /// is `readTs`.
  private record Pin(HybridTs readTs, long firstNanos, long renewedNanos) {}

  private final long idleNanos;
  private final LongSupplier nanoTime;

  /// Least recently pinned collection first; each list ascends in both timestamp and renewal.
  private final LinkedHashMap<CollectionId, List<Pin>> byCollection = new LinkedHashMap<>();

  ReadPins(Duration idleTimeout, LongSupplier nanoTime) {
    this.idleNanos = TimeUnit.NANOSECONDS.convert(idleTimeout);
    this.nanoTime = nanoTime;
  }

  /// Protects `readTs` for the idle timeout. This supersedes the pins at or after it, which expire
  /// sooner.
  void pin(CollectionId collection, HybridTs readTs) {
    while (!byCollection.isEmpty() && isExpired(byCollection.firstEntry().getValue().getLast())) {
      byCollection.pollFirstEntry();
    }
    List<Pin> pins = byCollection.computeIfAbsent(collection, _ -> new ArrayList<>());
    byCollection.putLast(collection, pins);
    pins.removeIf(pin -> isExpired(pin) || pin.readTs().isAtLeast(readTs));
    long now = nanoTime.getAsLong();
    pins.add(new Pin(readTs, now, now));
    if (pins.size() > MAX_PER_COLLECTION) {
      mergeClosest(pins);
    }
  }

  /// Merges the neighbors that span the shortest time, which prolongs a pin the least.
  private static void mergeClosest(List<Pin> pins) {
    int closest = 0;
    for (int i = 1; i < pins.size() - 1; i++) {
      if (gapNanos(pins, i) < gapNanos(pins, closest)) {
        closest = i;
      }
    }
    Pin later = pins.remove(closest + 1);
    Pin earlier = pins.get(closest);
    pins.set(closest, new Pin(earlier.readTs(), earlier.firstNanos(), later.renewedNanos()));
  }

  private static long gapNanos(List<Pin> pins, int index) {
    return pins.get(index + 1).renewedNanos() - pins.get(index).firstNanos();
  }

  /// Returns the oldest pinned timestamp, or [HybridTs#MAX] if there is none.
  HybridTs oldest(CollectionId collection) {
    for (Pin pin : byCollection.getOrDefault(collection, List.of())) {
      if (!isExpired(pin)) {
        return pin.readTs();
      }
    }
    return HybridTs.MAX;
  }

  private boolean isExpired(Pin pin) {
    return nanoTime.getAsLong() - pin.renewedNanos() > idleNanos;
  }
}
