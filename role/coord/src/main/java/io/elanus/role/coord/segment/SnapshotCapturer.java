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

  /// The time for which a capture is protected from garbage collection, so that its snapshot can be
  /// written to the catalog.
  private static final Duration HOLD_TIME = Duration.ofHours(1);

  private static final Duration MAX_JOB_WAIT = Duration.ofSeconds(10);

  /// A snapshot must fit in one metadata value and one WAL message.
  static final int MAX_OBJECTS = 2_000;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final SegmentSealer sealer;
  private final Supplier<ImportHolds> imports;
  private final TreeMap<CollectionId, Held> held = new TreeMap<>();
  private final TreeMap<CollectionId, List<Pin>> pinned = new TreeMap<>();

  /// The files of a collection at a sync point, and the snapshots that it had then.
  private record Pin(SnapshotMeta.Contents contents, List<SnapshotMeta> snapshots) {}

  /// The objects of a collection's recent captures, each with the time in nanoseconds at which its
  /// protection ends. Its size does not depend on the number of captures.
  private record Held(Map<SegmentId, Long> segments, Map<Long, Long> deltas) {
    static final Held NONE = new Held(Map.of(), Map.of());
  }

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
    return loop.submit(() -> {
      CollectionSegments state = segments.of(collection.id());
      if (catalog.collection(collection.id()) == null) {
        throw DbException.withFields(
            ErrorCode.COLLECTION_NOT_FOUND, "collection", collection.name());
      }
      if (!collection.vchannels().stream().allMatch(v -> state.checkpointTick(v).isAtLeast(ts))) {
        return pollAgain(context, collection, ts, isPast);
      }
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
      return CompletableFuture.completedFuture(hold(collection, contents(state, captured, ts)));
    });
  }

  private CompletableFuture<SnapshotMeta.Contents> pollAgain(
      CallContext context, CollectionMeta collection, HybridTs ts, boolean isPast) {
    if (!context.deadline().isNone() && loop.nanoTime() - context.deadline().atNanos() >= 0) {
      throw DbException.withMessageSuffix(
          ErrorCode.DEADLINE_EXCEEDED, "the flush for the snapshot has not finished");
    }
    return loop.scheduler()
        .delay(POLL_INTERVAL)
        .thenCompose(_ -> captureWhenFlushed(context, collection, ts, isPast));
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

  /// Protects `contents` from garbage collection for [#HOLD_TIME].
  private SnapshotMeta.Contents hold(CollectionMeta collection, SnapshotMeta.Contents contents) {
    Held objects = held.get(collection.id());
    if (objects == null) {
      objects = new Held(new TreeMap<>(), new TreeMap<>());
      held.put(collection.id(), objects);
      loop.schedule(HOLD_TIME, () -> expireHolds(collection.id()));
    }
    long untilNanos = loop.nanoTime() + HOLD_TIME.toNanos();
    for (SegmentMeta segment : contents.segments()) {
      objects.segments().put(segment.id(), untilNanos);
    }
    for (DeltaLogMeta delta : contents.deltas()) {
      objects.deltas().put(delta.id(), untilNanos);
    }
    return contents;
  }

  private void expireHolds(CollectionId collection) {
    Held objects = Objects.requireNonNull(held.get(collection));
    long now = loop.nanoTime();
    objects.segments().values().removeIf(until -> until - now <= 0);
    objects.deltas().values().removeIf(until -> until - now <= 0);
    Stream.concat(objects.segments().values().stream(), objects.deltas().values().stream())
        .mapToLong(until -> until - now)
        .min()
        .ifPresentOrElse(
            delay -> loop.schedule(Duration.ofNanos(delay), () -> expireHolds(collection)),
            () -> held.remove(collection));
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
    SnapshotMeta.Contents contents =
        new SnapshotMeta.Contents(Collections.max(ticks.values()), before, deltas);
    pinned
        .computeIfAbsent(collection.id(), _ -> new ArrayList<>())
        .add(new Pin(contents, catalog.snapshots(collection.id())));
    return contents;
  }

  /// Undoes one [#pin].
  public void unpin(CollectionId collection, SnapshotMeta.Contents contents) {
    pinned.computeIfPresent(
        collection,
        (_, all) ->
            all.removeIf(pin -> pin.contents().equals(contents)) && all.isEmpty() ? null : all);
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
    Held recent = held.getOrDefault(collection, Held.NONE);
    References references =
        new References(
            new TreeSet<>(recent.segments().keySet()), new TreeSet<>(recent.deltas().keySet()));
    for (SnapshotMeta.Contents contents : retainedContents(collection)) {
      contents.segments().forEach(segment -> references.segments().add(segment.id()));
      contents.deltas().forEach(delta -> references.deltas().add(delta.id()));
    }
    return references;
  }

  /// Returns whether a snapshot or a recent capture references the segment.
  public boolean isReferenced(CollectionId collection, SegmentId segment) {
    return held.getOrDefault(collection, Held.NONE).segments().containsKey(segment)
        || retainedContents(collection).stream().anyMatch(contents -> contents.contains(segment));
  }

  /// Returns whether a snapshot or a recent capture references the delta log.
  public boolean isReferenced(DeltaLogMeta delta) {
    return held.getOrDefault(delta.collectionId(), Held.NONE).deltas().containsKey(delta.id())
        || retainedContents(delta.collectionId()).stream()
            .anyMatch(contents -> contents.contains(delta));
  }
}
