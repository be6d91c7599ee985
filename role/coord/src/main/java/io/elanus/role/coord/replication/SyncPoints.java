package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.segment.ImportHolds.Jobs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;

/// Captures the catalog and the data files at a SyncPoint message (rule X-03).
///
/// The message holds the exclusive cluster key and is acknowledged by the flushers. When its
/// callback runs, the catalog therefore has exactly the earlier DDL, and the earlier writes are in
/// files of their own. Compaction pauses until then, so that it does not mix them with later ones.
/// Captures exist only in memory; a sync point that nobody expects merely flushes.
///
/// Thread-safe.
final class SyncPoints {
  /// Bounds the pause of compaction when a primary announces a sync point and then fails.
  static final Duration MAX_WAIT = Duration.ofMinutes(10);

  /// The state at a sync point. Its files exist until [Expectation#close].
  ///
  /// @param copies the message on each PChannel
  record Capture(
      CatalogImage image,
      Map<CollectionId, SnapshotMeta.Contents> files,
      Map<PChannel, AckedBroadcast.Copy> copies) {
    SnapshotMeta.Contents filesOf(CollectionMeta collection) {
      return Objects.requireNonNull(files.get(collection.id()));
    }

    AckedBroadcast.Copy copyOn(PChannel pchannel) {
      return Objects.requireNonNull(copies.get(pchannel));
    }
  }

  /// The interest in one sync point.
  final class Expectation implements AutoCloseable {
    private final long id;
    private final boolean withRetained;
    private final Jobs jobs;
    private final boolean omitsIncomplete;
    private final CompletableFuture<Capture> captured = new CompletableFuture<>();
    private final AtomicBoolean closed = new AtomicBoolean();

    private Expectation(long id, boolean withRetained, Jobs jobs, boolean omitsIncomplete) {
      this.omitsIncomplete = omitsIncomplete;
      this.withRetained = withRetained;
      this.jobs = jobs;
      this.id = id;
    }

    long id() {
      return id;
    }

    CompletableFuture<Capture> captured() {
      return captured.copy();
    }

    /// Broadcasts the sync point, which only a primary can do, and returns its capture.
    CompletableFuture<Capture> broadcast(CallContext context) {
      return SyncPoints.this.broadcast(context, id, jobs).thenCompose(_ -> captured);
    }

    @Override
    public void close() {
      if (closed.compareAndSet(false, true)) {
        captured.completeExceptionally(DbException.invalid("sync point " + id + " was abandoned"));
        Futures.onSuccess(captured, capture -> deps.segments().unpin(capture.files()));
      }
    }
  }

  private final ReplicationDeps deps;
  private final Map<Long, Expectation> expected = new ConcurrentSkipListMap<>();

  SyncPoints(ReplicationDeps deps) {
    this.deps = deps;
  }

  /// Prepares for the sync point `id`, which must not be in the log yet.
  ///
  /// @param jobs the jobs that make the capture fail if they have yet to add their rows
  Expectation expect(long id, boolean withRetained, Jobs jobs) {
    return register(new Expectation(id, withRetained, jobs, /* omitsIncomplete= */ false));
  }

  /// Like [#expect], but no job makes the capture fail, because any user can start one. The capture
  /// has no files for a collection to which a job has added only some of its rows.
  Expectation expectForBackup(long id) {
    return register(
        new Expectation(id, /* withRetained= */ false, Jobs.NONE, /* omitsIncomplete= */ true));
  }

  private Expectation register(Expectation expectation) {
    long id = expectation.id;
    deps.segments().pauseCompaction();
    expected.put(id, expectation);
    Timers.Cancellable timeout = deps.loop().schedule(MAX_WAIT, expectation::close);
    Futures.onComplete(
        expectation.captured,
        (_, _) -> {
          timeout.cancel();
          expected.remove(id, expectation);
          deps.segments().resumeCompaction();
        });
    return expectation;
  }

  /// Waits for `jobs` before it locks the cluster, because they may need a broadcast to finish.
  CompletableFuture<?> broadcast(CallContext context, long id, Jobs jobs) {
    return deps.segments()
        .awaitJobs(context, jobs)
        .thenCompose(_ ->
            deps.broadcaster().withResourceKeys(context, List.of(ResourceKey.exclusiveCluster())))
        .thenCompose(
            handle -> handle.broadcast(deps.router().route(new Message.SyncPoint(id), List.of())));
  }

  /// Returns a future that completes once the sync point `id` is no longer expected.
  CompletableFuture<?> settled(long id) {
    Expectation expectation = expected.get(id);
    return expectation == null ? Futures.done() : expectation.captured();
  }

  /// The ack callback of the message.
  Effect onAcked(Message.SyncPoint message, AckedBroadcast acked) {
    Expectation expectation = expected.get(message.id());
    return expectation == null
        ? Effect.none()
        : new Effect(Txn.builder(), () -> capture(expectation, acked));
  }

  private CompletableFuture<Void> capture(Expectation expectation, AckedBroadcast acked) {
    CatalogImage image = CatalogImage.of(deps.catalog(), expectation.withRetained);
    Map<PChannel, AckedBroadcast.Copy> copies = new TreeMap<>();
    Map<PChannel, HybridTs> ticks = new TreeMap<>();
    for (AckedBroadcast.Copy copy : acked.copies()) {
      copies.put(copy.vchannel().pchannel(), copy);
      ticks.put(copy.vchannel().pchannel(), copy.tick());
    }
    CompletableFuture<Map<CollectionId, SnapshotMeta.Contents>> pinned =
        expectation.omitsIncomplete
            ? deps.segments().pinComplete(image.collections(), ticks)
            : deps.segments().pin(image.collections(), ticks, expectation.jobs);
    return pinned.handle((files, failure) -> {
      if (failure != null) {
        expectation.captured.completeExceptionally(failure);
      } else if (!expectation.captured.complete(new Capture(image, files, copies))) {
        deps.segments().unpin(files);
      }
      return null;
    });
  }
}
