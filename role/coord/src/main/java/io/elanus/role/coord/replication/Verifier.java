package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.ImportHolds.Jobs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.RowChecksum;
import io.elanus.wire.service.ReplicationRequest.AwaitSyncPoint;
import io.elanus.wire.service.ReplicationRequest.ComputeChecksums;
import io.elanus.wire.service.ReplicationRequest.ExpectSyncPoint;
import io.elanus.wire.service.ReplicationResponse.Checksums;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.Verification;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Compares a primary with a secondary at a sync point, while writes continue (rule X-07). Each
/// cluster computes its checksums from its own catalog and segment files, so collections need not
/// be loaded.
///
/// Confined to the replication loop.
final class Verifier {
  private static final int MAX_REPORTED = 100;
  private static final Duration CHECKSUM_TIMEOUT = Duration.ofHours(6);

  /// How long a secondary keeps a capture whose checksums nobody requests.
  private static final Duration MAX_UNCLAIMED = SyncPoints.MAX_WAIT.multipliedBy(2);

  private final ReplicationDeps deps;
  private final SyncPoints syncPoints;
  private final Set<String> verifying = new TreeSet<>();
  private SyncPoints.@Nullable Expectation announced;
  private int nextNode;

  Verifier(ReplicationDeps deps, SyncPoints syncPoints) {
    this.deps = deps;
    this.syncPoints = syncPoints;
  }

  // On the primary.

  CompletableFuture<Verification> verify(CallContext context, Link link) {
    return withLink(
        link,
        () ->
            deps.call(context, _ -> deps.timestamp(1))
                .thenCompose(now -> compareAt(context, link, now.value())));
  }

  /// Broadcasts a sync point for the backup of a secondary.
  CompletableFuture<?> broadcastFor(CallContext caller, Link link, long id) {
    return withLink(
        link,
        () -> {
          BroadcastGate gate = link.gate();
          gate.holdAfter(id);
          return deps.call(
                  caller,
                  SyncPoints.MAX_WAIT,
                  call ->
                      syncPoints
                          .broadcast(call, id, Jobs.NONE)
                          .thenCompose(_ -> link.peer().send(call, new AwaitSyncPoint(id))))
              .whenComplete((_, _) -> gate.release());
        });
  }

  private <T> CompletableFuture<T> withLink(Link link, Supplier<CompletableFuture<T>> work) {
    LinkStatus status = link.status();
    if (status.state() != LinkState.STREAMING) {
      throw DbException.invalid(
          "the link to %s is %s, not STREAMING%s"
              .formatted(
                  link.id(),
                  status.state(),
                  status.detail().isEmpty() ? "" : ": " + status.detail()));
    }
    if (!verifying.add(link.id())) {
      throw DbException.invalid("cluster " + link.id() + " is being verified already");
    }
    return Futures.call(work).whenComplete((_, _) -> verifying.remove(link.id()));
  }

  private CompletableFuture<Verification> compareAt(CallContext caller, Link link, long id) {
    PeerClient peer = link.peer();
    BroadcastGate gate = link.gate();
    SyncPoints.Expectation point = syncPoints.expect(id, /* withRetained= */ true, Jobs.NONE);
    gate.holdAfter(id);
    CompletableFuture<SyncPoints.Capture> capture =
        deps.call(caller, context -> peer.send(context, new ExpectSyncPoint(link.epoch(), id)))
            .thenCompose(_ -> deps.call(caller, SyncPoints.MAX_WAIT, point::broadcast));
    return capture
        .thenCompose(_ ->
            deps.call(
                caller, SyncPoints.MAX_WAIT, context -> peer.send(context, new AwaitSyncPoint(id))))
        .whenComplete((_, _) -> gate.release())
        .thenCompose(_ -> compareChecksums(caller, link, peer, id, capture.join()))
        .whenComplete((_, _) -> point.close());
  }

  private CompletableFuture<Verification> compareChecksums(
      CallContext caller, Link link, PeerClient peer, long id, SyncPoints.Capture capture) {
    return deps.call(
            caller,
            CHECKSUM_TIMEOUT,
            context -> peer.call(context, new ComputeChecksums(id), Checksums.class))
        .thenCombine(
            checksums(caller, capture, link.mapping()),
            (remote, local) -> compare(capture, local, remote, link.id()));
  }

  private Verification compare(
      SyncPoints.Capture capture, Checksums local, Checksums remote, String target) {
    CatalogImage image = capture.image();
    List<String> differences = new ArrayList<>();
    List<String> inconclusive = new ArrayList<>();
    local
        .catalog()
        .forEach((name, digest) -> {
          String other = remote.catalog().get(name);
          if (!digest.equals(other)) {
            differences.add(name + (other == null ? " is missing on " : " differs on ") + target);
          }
        });
    remote.catalog().keySet().stream()
        .filter(name -> !local.catalog().containsKey(name))
        .forEach(name -> differences.add(name + " exists only on " + target));
    for (CollectionMeta collection : image.collections()) {
      String name = capture.image().uniqueNameOf(collection);
      RowChecksum ours = Objects.requireNonNull(local.rows().get(name));
      RowChecksum theirs = remote.rows().get(name);
      if (theirs != null && !theirs.equals(ours)) {
        boolean expires = mayHaveExpired(collection, capture);
        (expires ? inconclusive : differences)
            .add(
                "the rows of %s differ: %d on %s, %d on %s"
                    .formatted(name, ours.rows(), deps.clusterId(), theirs.rows(), target));
      }
    }
    return new Verification(
        local.catalog().size(),
        image.collections().size(),
        local.rows().values().stream().mapToLong(RowChecksum::rows).sum(),
        differences.stream().limit(MAX_REPORTED).toList(),
        differences.size(),
        inconclusive.stream().limit(MAX_REPORTED).toList());
  }

  /// Returns whether a row of the collection can have expired on one cluster but not on the other.
  private static boolean mayHaveExpired(CollectionMeta collection, SyncPoints.Capture capture) {
    SnapshotMeta.Contents files = capture.filesOf(collection);
    HybridTs oldest =
        files.segments().stream()
            .map(segment -> segment.stats().minTs())
            .reduce(collection.createdTs(), HybridTs::min);
    long ageMs = files.ts().physicalMs() - oldest.physicalMs();
    return collection.expiryField() != null
        || (collection.ttlMs() > 0 && ageMs + SyncPoints.MAX_WAIT.toMillis() >= collection.ttlMs());
  }

  // On the secondary.

  void expect(long id) {
    if (announced != null && announced.id() >= id) {
      return; // A duplicate, or a delayed request of an earlier verification.
    }
    if (announced != null) {
      announced.close();
    }
    SyncPoints.Expectation point = syncPoints.expect(id, /* withRetained= */ true, Jobs.NONE);
    announced = point;
    deps.loop()
        .schedule(
            MAX_UNCLAIMED,
            () -> {
              if (point.equals(announced)) {
                announced = null;
                point.close();
              }
            });
  }

  private SyncPoints.Expectation announced(long id) {
    if (announced == null || announced.id() != id) {
      throw DbException.invalid(
          "cluster "
              + deps.clusterId()
              + " has restarted or abandoned the verification; run it again");
    }
    return announced;
  }

  CompletableFuture<Checksums> checksums(CallContext context, long id) {
    SyncPoints.Expectation point = announced(id);
    announced = null;
    ChannelMapping identity = new ChannelMapping(deps.pchannels(), deps.pchannels());
    return deps.call(context, _ -> point.captured())
        .thenCompose(capture -> checksums(context, capture, identity))
        .whenComplete((_, _) -> point.close());
  }

  // On both.

  private CompletableFuture<Checksums> checksums(
      CallContext caller, SyncPoints.Capture capture, ChannelMapping mapping) {
    Map<String, RowChecksum> rows = new TreeMap<>();
    return Futures.forEach(
            capture.image().collections(),
            collection -> {
              String name = capture.image().uniqueNameOf(collection);
              rows.put(name, RowChecksum.EMPTY);
              return Futures.forEach(
                  capture.filesOf(collection).segments(),
                  segment ->
                      checksum(caller, capture, collection, segment)
                          .thenAccept(sum -> rows.merge(name, sum, RowChecksum::plus)));
            })
        .thenCompose(
            _ -> deps.loop().onLoop(deps.loop().blocking(() -> capture.image().digests(mapping))))
        .thenApply(digests -> new Checksums(digests, rows));
  }

  private CompletableFuture<RowChecksum> checksum(
      CallContext caller,
      SyncPoints.Capture capture,
      CollectionMeta collection,
      SegmentMeta segment) {
    DataNodeService.RestoreSegment.Origin request =
        new DataNodeService.RestoreSegment.Origin(
            collection,
            segment,
            capture.filesOf(collection).deltasOf(segment).stream()
                .filter(delta -> CollectionSegments.mayDeleteFrom(delta, segment))
                .toList(),
            capture.copyOn(segment.location().vchannel().pchannel()).tick());
    return deps.retry(
        caller,
        CHECKSUM_TIMEOUT,
        context -> deps.dataNode(nextNode++).checksumSegment(context, request));
  }
}
