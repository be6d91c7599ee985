package io.elanus.role.coord.segment;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.segment.ImportHolds.Jobs;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.History;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Determines the segments and delta logs of a snapshot, and tracks which of them snapshots
/// reference.
///
/// The snapshot timestamp is the tick of a flush. Once every shard's checkpoint has passed it, the
/// live segments and their delta logs contain all earlier writes. If a truncation or a compaction
/// with later deletes has removed rows by then, or an import has begun, the capture restarts with a
/// new flush.
///
/// Confined to the coordinator's data loop.
public final class SnapshotCapturer {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private static final Duration MAX_JOB_WAIT = Duration.ofSeconds(10);

  /// A snapshot must fit in one metadata value and one WAL message.
  static final int MAX_OBJECTS = 2_000;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final SegmentSealer sealer;
  private final Supplier<ImportHolds> imports;
  private final TreeMap<CollectionId, List<Pin>> pinned = new TreeMap<>();

  /// Files of a collection that are in use. At a sync point, so are the `snapshots` that it had.
  private record Pin(SnapshotMeta.Contents contents, List<SnapshotMeta> snapshots) {}

  public SnapshotCapturer(
      DataLoop loop,
      CatalogView catalog,
      SegmentCatalog segments,
      SegmentSealer sealer,
      Supplier<ImportHolds> imports) {
    this.loop = loop;
    this.catalog = catalog;
    this.segments = segments;
    this.sealer = sealer;
    this.imports = imports;
  }

  /// Captures all writes acknowledged before this call, or those up to `asOf` unless that is null.
  /// The files are protected until [#unpin].
  ///
  /// @return the contents. Fails with COLLECTION_NOT_FOUND if the collection was dropped, with
  ///   DEADLINE_EXCEEDED if the flush does not finish in time, or with RESOURCE_INSUFFICIENT if
  ///   there are too many segments and delta logs. See also [#awaitJobs].
  public CompletableFuture<SnapshotMeta.Contents> capture(
      CallContext context, CollectionMeta collection, @Nullable HybridTs asOf) {
    return awaitJobs(context, () -> List.of(collection), Jobs.ALL)
        .thenCompose(_ -> sealer.seal(context, collection))
        .thenCompose(sealed ->
            captureWhenFlushed(
                context,
                collection,
                asOf == null ? sealed.tick() : History.resolve(collection, asOf, sealed.tick()),
                asOf != null));
  }

  /// Waits until `jobs` have registered their segments in `collections`. Fails with
  /// PARAMETER_INVALID and the name of a collection after ten seconds, or after half the time to
  /// the deadline. May be called from any thread.
  public CompletableFuture<Void> awaitJobs(
      CallContext context, Supplier<? extends Collection<CollectionMeta>> collections, Jobs jobs) {
    long patienceNanos =
        context.deadline().isNone()
            ? MAX_JOB_WAIT.toNanos()
            : Math.clamp(
                (context.deadline().atNanos() - loop.nanoTime()) / 2, 0, MAX_JOB_WAIT.toNanos());
    Supplier<Optional<DbException>> obstacle =
        () ->
            collections.get().stream()
                .flatMap(each -> Stream.ofNullable(imports.get().copyObstacle(each, jobs)))
                .findFirst();
    return loop.poll(
            POLL_INTERVAL,
            Duration.ofNanos(patienceNanos),
            () -> obstacle.get().isEmpty() || context.cancellation().isCancelled())
        .thenCompose(_ -> loop.supply(obstacle))
        .thenAccept(found ->
            found.ifPresent(error -> {
              throw error;
            }));
  }

  /// Selects the contents as of `ts` once all checkpoints have reached it. Starts over if rows that
  /// were visible at `ts` may have been removed, or fails if the client chose it.
  private CompletableFuture<SnapshotMeta.Contents> captureWhenFlushed(
      CallContext context, CollectionMeta collection, HybridTs ts, boolean isPast) {
    return whenFlushed(
        context,
        collection,
        ts,
        state -> {
          if (imports.get().copyObstacle(collection, Jobs.ALL) != null) {
            return capture(context, collection, isPast ? ts : null);
          }
          HybridTs readableFrom =
              Stream.concat(
                      collection.vchannels().stream().map(state::readableFrom),
                      state.live().stream().map(record -> record.meta().deletesAppliedTs()))
                  .reduce(HybridTs.ZERO, HybridTs::max);
          if (readableFrom.isAfter(ts)) {
            if (isPast) {
              throw DbException.invalid(History.tooOld(ts, readableFrom));
            }
            return capture(context, collection, /* asOf= */ null);
          }
          List<SegmentMeta> captured = segmentsUpTo(state, _ -> ts).toList();
          return CompletableFuture.completedFuture(
              protect(collection, contents(state, captured, ts), List.of()));
        });
  }

  /// Runs `select` on the loop once the checkpoints of all shards have reached `ts`.
  private CompletableFuture<SnapshotMeta.Contents> whenFlushed(
      CallContext context,
      CollectionMeta collection,
      HybridTs ts,
      Function<CollectionSegments, CompletableFuture<SnapshotMeta.Contents>> select) {
    return loop.submit(() -> {
      CollectionSegments state = segments.of(collection.id());
      if (catalog.collection(collection.id()) == null) {
        throw DbException.withFields(
            ErrorCode.COLLECTION_NOT_FOUND, "collection", collection.name());
      }
      if (collection.vchannels().stream().allMatch(v -> state.checkpointTick(v).isAtLeast(ts))) {
        return select.apply(state);
      }
      if (!context.deadline().isNone() && loop.nanoTime() - context.deadline().atNanos() >= 0) {
        throw DbException.withMessageSuffix(
            ErrorCode.DEADLINE_EXCEEDED, "the flush of the collection has not finished");
      }
      return loop.scheduler()
          .delay(POLL_INTERVAL)
          .thenCompose(_ -> whenFlushed(context, collection, ts, select));
    });
  }

  private static SnapshotMeta.Contents contents(
      CollectionSegments state, List<SegmentMeta> captured, HybridTs ts) {
    List<DeltaLogMeta> deltas =
        deltasFor(state, captured).filter(delta -> ts.isAtLeast(delta.minTs())).toList();
    if (captured.size() + deltas.size() > MAX_OBJECTS) {
      throw DbException.withMessagePrefix(
          ErrorCode.RESOURCE_INSUFFICIENT,
          "the collection has "
              + captured.size()
              + " segments and "
              + deltas.size()
              + " delta logs, but a snapshot holds at most "
              + MAX_OBJECTS
              + "; compact it first");
    }
    return new SnapshotMeta.Contents(ts, captured, deltas);
  }

  /// Returns the live segments that have a row up to the tick of their shard, without their
  /// indexes. It omits truncated ones, which may not be marked as dropped yet.
  private static Stream<SegmentMeta> segmentsUpTo(
      CollectionSegments state, Function<VChannel, HybridTs> tickOf) {
    return state.live().stream()
        .map(record -> record.meta().withIndexes(List.of()))
        .filter(meta -> tickOf.apply(meta.location().vchannel()).isAtLeast(meta.stats().minTs()))
        .filter(
            meta -> meta.stats().maxTs().isAfter(state.truncationTick(meta.location().vchannel())));
  }

  private static Stream<DeltaLogMeta> deltasFor(
      CollectionSegments state, List<SegmentMeta> segments) {
    return segments.stream()
        .flatMap(segment -> state.deltasFor(segment).stream())
        .distinct()
        .sorted(Comparator.comparingLong(DeltaLogMeta::id));
  }

  private SnapshotMeta.Contents protect(
      CollectionMeta collection, SnapshotMeta.Contents contents, List<SnapshotMeta> snapshots) {
    pinned
        .computeIfAbsent(collection.id(), _ -> new ArrayList<>())
        .add(new Pin(contents, snapshots));
    return contents;
  }

  /// Flushes the collection, and selects and protects its files like [#pin]. Unlike a [#capture],
  /// they have no limit and do not wait for jobs, but may lack rows that were deleted since.
  public CompletableFuture<SnapshotMeta.Contents> pinFlushed(
      CallContext context, CollectionMeta collection) {
    return sealer
        .seal(context, collection)
        .thenCompose(sealed ->
            whenFlushed(
                context,
                collection,
                sealed.tick(),
                _ -> {
                  Map<PChannel, HybridTs> ticks = new TreeMap<>();
                  collection
                      .vchannels()
                      .forEach(shard -> ticks.put(shard.pchannel(), sealed.tick()));
                  return CompletableFuture.completedFuture(pin(collection, ticks));
                }));
  }

  /// Selects the files that precede a sync point, and protects them until [#unpin], even if the
  /// collection is dropped. The point must be flushed, and no compaction may have crossed it.
  ///
  /// @param ticks the time tick of the sync point on each PChannel
  public SnapshotMeta.Contents pin(CollectionMeta collection, Map<PChannel, HybridTs> ticks) {
    CollectionSegments state = segments.of(collection.id());
    Function<VChannel, HybridTs> tickOf =
        vchannel -> Objects.requireNonNull(ticks.get(vchannel.pchannel()));
    List<SegmentMeta> before =
        segmentsUpTo(state, tickOf)
            .filter(meta -> collection.partition(meta.location().partitionId()) != null)
            .toList();
    List<DeltaLogMeta> deltas =
        deltasFor(state, before)
            .filter(delta -> tickOf.apply(delta.vchannel()).isAtLeast(delta.minTs()))
            .toList();
    return protect(
        collection,
        new SnapshotMeta.Contents(Collections.max(ticks.values()), before, deltas),
        catalog.snapshots(collection.id()));
  }

  /// Undoes one [#pin] or [#capture]. Others with equal contents stay.
  public void unpin(CollectionId collection, SnapshotMeta.Contents contents) {
    List<Pin> all = pinned.getOrDefault(collection, List.of());
    all.stream()
        .filter(pin -> pin.contents().equals(contents))
        .min(Comparator.comparingInt(pin -> pin.snapshots().size()))
        .ifPresent(all::remove);
    if (all.isEmpty()) {
      pinned.remove(collection);
    }
  }

  /// Returns whether [#pin] protects files of the collection.
  public boolean isPinned(CollectionId collection) {
    return pinned.containsKey(collection);
  }

  private List<SnapshotMeta.Contents> retainedContents(CollectionId collection) {
    List<SnapshotMeta.Contents> all = new ArrayList<>();
    for (Pin pin : pinned.getOrDefault(collection, List.of())) {
      all.add(pin.contents());
      pin.snapshots().forEach(snapshot -> all.add(snapshot.contents()));
    }
    catalog.snapshots(collection).forEach(snapshot -> all.add(snapshot.contents()));
    return all;
  }

  /// The ids of the segments and delta logs that the snapshots of one collection reference.
  public record References(Set<SegmentId> segments, Set<Long> deltas) {}

  /// Returns all references of a collection, which is cheaper than testing many objects singly.
  public References references(CollectionId collection) {
    References references = new References(new TreeSet<>(), new TreeSet<>());
    for (SnapshotMeta.Contents contents : retainedContents(collection)) {
      contents.segments().forEach(segment -> references.segments().add(segment.id()));
      contents.deltas().forEach(delta -> references.deltas().add(delta.id()));
    }
    return references;
  }

  /// Returns whether a snapshot or a pin references the segment.
  public boolean isReferenced(CollectionId collection, SegmentId segment) {
    return retainedContents(collection).stream().anyMatch(contents -> contents.contains(segment));
  }

  /// Returns whether a snapshot or a pin references the delta log.
  public boolean isReferenced(DeltaLogMeta delta) {
    return retainedContents(delta.collectionId()).stream()
        .anyMatch(contents -> contents.contains(delta));
  }
}
