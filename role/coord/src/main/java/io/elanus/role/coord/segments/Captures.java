package io.elanus.role.coord.segments;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Finds where the rows of one moment lie, for a snapshot, and says what snapshots need.
///
/// The moment is the tick of a flush: once every shard has stored what lies before it, the live
/// segments and their delta logs hold it all. A compaction that has applied later deletes meanwhile
/// would lose rows of that moment, and so would a truncation; then there is a later one.
///
/// Owned by: the coordinator's data loop.
final class Captures {
  private static final Duration PAUSE = Duration.ofMillis(20);

  /// How long a capture is kept for a snapshot that is on its way into the catalog.
  private static final Duration HELD = Duration.ofHours(1);

  /// A snapshot is one value of the metadata store and one message of the log.
  static final int MAX_OBJECTS = 2_000;

  private final LoopWork work;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final Flushes flushes;
  private final Supplier<Set<SegmentId>> unready;
  private final TreeMap<Long, Capture> held = new TreeMap<>();
  private long last;

  private record Capture(CollectionId collection, SnapshotMeta.Contents contents) {}

  /// `unready` are segments of imports that reads don't find yet.
  Captures(
      LoopWork work,
      CatalogView catalog,
      SegmentCatalog segments,
      Flushes flushes,
      Supplier<Set<SegmentId>> unready) {
    this.work = work;
    this.catalog = catalog;
    this.segments = segments;
    this.flushes = flushes;
    this.unready = unready;
  }

  /// Everything that was acknowledged before the call is in it.
  CompletableFuture<SnapshotMeta.Contents> take(CallContext context, CollectionMeta collection) {
    return flushes
        .seal(context, collection)
        .thenCompose(sealed -> whenStored(context, collection, sealed.tick()));
  }

  private CompletableFuture<SnapshotMeta.Contents> whenStored(
      CallContext context, CollectionMeta collection, HybridTs ts) {
    return work.submit(() -> {
      CollectionSegments state = segments.of(collection.id());
      if (catalog.collection(collection.id()) == null) {
        throw DbException.withFields(
            ErrorCode.COLLECTION_NOT_FOUND, "collection", collection.name());
      }
      if (!collection.vchannels().stream().allMatch(v -> state.storedTo(v).isAtLeast(ts))) {
        return later(context, collection, ts);
      }
      if (collection.vchannels().stream().anyMatch(v -> state.truncatedTo(v).isAfter(ts))) {
        return take(context, collection);
      }
      List<SegmentMeta> rows = new ArrayList<>();
      for (SegmentRecord record : state.live()) {
        SegmentMeta meta = record.meta();
        if (state.truncatedTo(meta.place().vchannel()).isAtLeast(meta.stats().maxTs())) {
          continue; // Will be marked as dropped.
        }
        if (meta.deletesAppliedTs().isAfter(ts)) {
          return take(context, collection);
        }
        if (ts.isAtLeast(meta.stats().minTs()) && !unready.get().contains(record.id())) {
          rows.add(meta.withIndexes(List.of()));
        }
      }
      return CompletableFuture.completedFuture(hold(collection, contents(state, rows, ts)));
    });
  }

  private CompletableFuture<SnapshotMeta.Contents> later(
      CallContext context, CollectionMeta collection, HybridTs ts) {
    if (!context.deadline().isNone() && work.nanoTime() - context.deadline().atNanos() >= 0) {
      throw DbException.described(ErrorCode.DEADLINE_EXCEEDED, "rows are not stored yet");
    }
    CompletableFuture<Void> pause = new CompletableFuture<>();
    work.after(PAUSE, () -> pause.complete(null));
    return pause.thenCompose(_ -> whenStored(context, collection, ts));
  }

  private static SnapshotMeta.Contents contents(
      CollectionSegments state, List<SegmentMeta> rows, HybridTs ts) {
    List<DeltaLogMeta> deltas =
        state.deltas().stream()
            .filter(delta ->
                ts.isAtLeast(delta.minTs())
                    && rows.stream().anyMatch(row -> CollectionSegments.concerns(delta, row)))
            .toList();
    if (rows.size() + deltas.size() > MAX_OBJECTS) {
      throw DbException.of(
          ErrorCode.RESOURCE_INSUFFICIENT,
          "the collection has "
              + rows.size()
              + " segments and "
              + deltas.size()
              + " delta logs, a snapshot holds "
              + MAX_OBJECTS
              + "; compact it first");
    }
    return new SnapshotMeta.Contents(ts, rows, deltas);
  }

  private SnapshotMeta.Contents hold(CollectionMeta collection, SnapshotMeta.Contents contents) {
    long id = ++last;
    held.put(id, new Capture(collection.id(), contents));
    work.after(HELD, () -> held.remove(id));
    return contents;
  }

  private List<SnapshotMeta.Contents> of(CollectionId collection) {
    List<SnapshotMeta.Contents> all = new ArrayList<>();
    catalog.snapshots(collection).forEach(snapshot -> all.add(snapshot.contents()));
    held.values().stream()
        .filter(capture -> capture.collection().equals(collection))
        .forEach(capture -> all.add(capture.contents()));
    return all;
  }

  /// What the snapshots of one collection name.
  record Needed(Set<SegmentId> segments, Set<Long> deltas) {}

  /// To look at many segments and delta logs at once.
  Needed needed(CollectionId collection) {
    Needed needed = new Needed(new TreeSet<>(), new TreeSet<>());
    for (SnapshotMeta.Contents contents : of(collection)) {
      contents.segments().forEach(segment -> needed.segments().add(segment.id()));
      contents.deltas().forEach(delta -> needed.deltas().add(delta.id()));
    }
    return needed;
  }

  boolean need(CollectionId collection, SegmentId segment) {
    return of(collection).stream().anyMatch(contents -> contents.has(segment));
  }

  boolean need(DeltaLogMeta delta) {
    return of(delta.collectionId()).stream().anyMatch(contents -> contents.has(delta));
  }
}
