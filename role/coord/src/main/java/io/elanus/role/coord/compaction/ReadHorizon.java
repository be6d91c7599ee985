package io.elanus.role.coord.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.Timeline;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.History;
import java.util.function.Supplier;

/// Determines which deleted and expired rows a compaction must keep: those that an iterator or a
/// read of the past may see, and those that only a wrong clock lets expire.
///
/// Confined to the coordinator's data loop.
final class ReadHorizon {
  private final DataLoop loop;
  private final CatalogView catalog;
  private final DataCoordConfig.Compaction config;
  private final Supplier<Timeline> timeline;
  private final ReadPins pins;

  ReadHorizon(SchedulerDeps deps, DataCoordConfig.Compaction config, Supplier<Timeline> timeline) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.config = config;
    this.timeline = timeline;
    this.pins = new ReadPins(config.iteratorIdleTimeout(), loop::nanoTime);
  }

  /// Keeps the rows that are visible at `readTs` in all later plans, until the pin expires.
  ///
  /// @throws DbException PARAMETER_INVALID if a client's timestamp is too old to be pinned
  void pin(CollectionMeta collection, HybridTs readTs, boolean fromClient) {
    long nowMs = loop.wallMs();
    History.checkEra(readTs, timeline.get().at(nowMs));
    boolean seesRows = readTs.isAtLeast(collection.createdTs());
    HybridTs oldest = oldestPinnable(collection, nowMs);
    if (seesRows && oldest.isAfter(readTs)) {
      throw DbException.invalid(
          History.tooOld(readTs, oldest) + " by elanus.iterator.maxAge; start a new iterator");
    }
    if (fromClient) {
      History.checkPage(
          collection,
          readTs,
          HybridTs.min(oldest(collection.id(), nowMs), timeline.get().floor(nowMs + 1)));
    }
    if (seesRows) {
      pins.pin(collection.id(), readTs);
    }
  }

  /// The age of a pin is derived from its timestamp, so that neither another iterator nor a restart
  /// resets it. It counts from the start of the history, where a new iterator may begin.
  private HybridTs oldestPinnable(CollectionMeta collection, long nowMs) {
    long historyMs = PropertyKeys.historyMs(collection.options().properties());
    return timeline
        .get()
        .floor(Math.max(0, nowMs - historyMs - config.iteratorMaxAge().toMillis()));
  }

  /// Returns the oldest timestamp that an iterator or a read of the past may use.
  HybridTs oldest(CollectionId id, long nowMs) {
    CollectionMeta collection = catalog.collection(id);
    if (collection == null) {
      return HybridTs.MAX;
    }
    Timeline times = timeline.get();
    HybridTs pin = HybridTs.max(pins.oldest(id), oldestPinnable(collection, nowMs));
    // A pin of an earlier era can have a future time, by which no rows may expire.
    return HybridTs.min(
        pin.era() < times.at(loop.wallMs()).era() ? HybridTs.min(pin, pin.atMs(nowMs)) : pin,
        History.start(collection, nowMs, times::floor));
  }

  /// Returns the time of day without a downtime that may be a wrong clock instead.
  long trustedMs() {
    return timeline.get().trustedMs(loop.wallMs());
  }

  /// Returns the timestamp after which automatic compactions keep deleted and expired rows.
  HybridTs retainedFrom(CollectionMeta collection) {
    long nowMs = hasExpiry(collection) ? trustedMs() : loop.wallMs();
    return timeline.get().floor(nowMs - config.retention().toMillis());
  }

  /// Returns whether `plan` would expire rows by a timestamp that stems from a wrong clock.
  boolean isPremature(CompactionPlan plan, long nowMs) {
    CollectionMeta collection = catalog.collection(plan.collection());
    return collection != null
        && hasExpiry(collection)
        && plan.readTs().physicalMs() - nowMs > HybridTs.MAX_LEAD_MS;
  }

  static boolean hasExpiry(CollectionMeta collection) {
    return collection.ttlMs() > 0 || collection.expiryField() != null;
  }
}
