package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.AllocateIds;
import io.elanus.wire.service.ReplicationRequest.Heartbeat;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.StageImport;
import io.elanus.wire.service.ReplicationRequest.StagedFile;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Verifies and uploads immutable files to a secondary: those of the initial copy, and those that a
/// message in the log refers to.
///
/// Confined to the replication loop.
final class FileShipper {
  private static final int PARALLEL_PARTS = 4;
  private static final Duration IO_TIMEOUT = Duration.ofMinutes(10);

  private final ReplicationDeps deps;
  private final CallContext caller;
  private final PeerClient peer;
  private final ChannelMapping mapping;
  private final long epoch;
  private final Consumer<@Nullable DbException> onRetried;
  private long sentBytes;

  /// Creates a shipper that stops when `caller` is cancelled.
  ///
  /// @param onRetried receives each error that is retried, and null when a retry succeeds
  FileShipper(
      ReplicationDeps deps, CallContext caller, PeerClient peer, ChannelMapping mapping, long epoch, Consumer<@Nullable DbException> onRetried) {
 this.onRetried = onRetried;
 this.deps = deps;
    this.caller = caller;
    this.peer = peer;
    this.mapping = mapping;
    this.epoch = epoch;
  }

  long sentBytes() {
    return sentBytes;
  }

  /// Returns whether [#prepare] has work to do for `message`.
  static boolean needsPreparation(Message message) {
    return message instanceof Message.CommitImport
        || message instanceof Message.AddFileResource
        || message instanceof Message.CreateSnapshot
        || (message instanceof Message.CreateCollection create && create.restore() != null)
        || message instanceof Message.AlterReplicateConfig;
  }

  /// Gives the secondary what it needs to apply `message` without this cluster.
  CompletableFuture<?> prepare(Message message) {
    return switch (message) {
      case Message.CommitImport commit -> stageImport(commit.jobId());
      case Message.AddFileResource(var file) ->
          unlessRemoved(
              copyObject(Format.FILE_RESOURCE, file.contentPath(), file.contentPath()),
              () -> !deps.catalog().fileResources().contains(file));
      case Message.CreateSnapshot(var snapshot) ->
          unlessRemoved(
              copySnapshot(snapshot),
              () ->
                  deps.catalog().snapshots(snapshot.collection().id()).stream()
                      .noneMatch(each -> each.id() == snapshot.id()));
      case Message.AlterReplicateConfig _ -> advanceClock();
      // Restored rows keep their timestamps, and later writes must follow them there too.
      case Message.CreateCollection create when create.restore() != null -> advanceClock();
      default -> Futures.done();
    };
  }

  /// Advances the secondary's timestamps and ids beyond all that this cluster has allocated.
  CompletableFuture<?> advanceClock() {
    return retry(ReplicationDeps.TIMEOUT, context ->
            deps.timestamp(1)
                .thenCompose(
                    now -> peer.send(context, new Heartbeat(epoch, now, /* advanceIds= */ true))));
  }

  /// Tolerates the missing files of an object whose removal follows in the log.
  private static CompletableFuture<Void> unlessRemoved(
      CompletableFuture<Void> upload, BooleanSupplier isRemoved) {
    return upload.exceptionallyCompose(failure ->
        Futures.errorOf(failure).code() == ErrorCode.IO_KEY_NOT_FOUND
                && isRemoved.getAsBoolean()
            ? Futures.done()
            : CompletableFuture.failedFuture(failure));
  }

  private CompletableFuture<Void> stageImport(long jobId) {
    return retry(ReplicationDeps.TIMEOUT, _ -> deps.imports().export(jobId, ReplicationDeps.TIMEOUT.dividedBy(2)))
        .thenCompose(export -> Futures.forEach(export.files(), file -> stage(export.job(), file)));
  }

  private CompletableFuture<?> stage(String job, StagedFile file) {
    return copySegments(file.segments())
        .thenCompose(copied ->
            send(
                new StageImport(
                    epoch,
                    job,
                    new StagedFile(file.index(), file.sizeBytes(), file.rows(), copied)),
                job.length()));
  }

  private CompletableFuture<Void> copySnapshot(SnapshotMeta snapshot) {
    SnapshotMeta.Contents from = snapshot.contents();
    SnapshotMeta.Contents to = mapping.map(snapshot).contents();
    return copyDirectories(from.segments(), to.segments())
        .thenCompose(_ -> copyObjects(from.deltas(), to.deltas()));
  }

  /// Uploads segments under new ids of the secondary, and returns their metadata there.
  CompletableFuture<List<SegmentMeta>> copySegments(List<SegmentMeta> segments) {
    CompletableFuture<List<SegmentMeta>> copies =
        allocateIds(segments.size())
            .thenApply(first ->
                indexesOf(segments).stream()
                    .map(i -> mapping.map(segments.get(i), new SegmentId(first + i)))
                    .toList());
    return copies.thenCompose(to -> copyDirectories(segments, to)).thenCompose(_ -> copies);
  }

  /// Uploads delta logs under new ids of the secondary, and returns their metadata there.
  CompletableFuture<List<DeltaLogMeta>> copyDeltas(List<DeltaLogMeta> deltas) {
    CompletableFuture<List<DeltaLogMeta>> copies =
        allocateIds(deltas.size())
            .thenApply(first ->
                indexesOf(deltas).stream()
                    .map(i -> mapping.map(deltas.get(i), first + i))
                    .toList());
    return copies.thenCompose(to -> copyObjects(deltas, to)).thenCompose(_ -> copies);
  }

  private static List<Integer> indexesOf(List<?> items) {
    return IntStream.range(0, items.size()).boxed().toList();
  }

  private CompletableFuture<Long> allocateIds(int count) {
    return retry(ReplicationDeps.TIMEOUT, context ->
                peer.call(context, new AllocateIds(epoch, Math.max(1, count)), AllocatedIds.class))
        .thenApply(AllocatedIds::first);
  }

  private CompletableFuture<Void> copyObjects(List<DeltaLogMeta> from, List<DeltaLogMeta> to) {
    return Futures.forEach(
        indexesOf(from), i -> copyObject(Format.DELTA_LOG, from.get(i).path(), to.get(i).path()));
  }

  private CompletableFuture<Void> copyDirectories(List<SegmentMeta> from, List<SegmentMeta> to) {
    return Futures.forEach(
        indexesOf(from),
        i ->
            copyDirectory(
                ObjectPaths.asDirectory(from.get(i).path()),
                ObjectPaths.asDirectory(to.get(i).path())));
  }

  private CompletableFuture<Void> copyDirectory(String from, String to) {
    return blocking(() -> {
          deps.verifier().verify(Format.SEGMENT, from, /* expected= */ null);
          return deps.objects().list(from);
        })
        .thenCompose(listed -> {
          if (listed.isEmpty()) {
            throw ObjectKeys.notFound(from);
          }
          return Futures.forEach(
              listed.stream().filter(file -> !ObjectAssembler.isPart(file.key())).toList(),
              file -> upload(file, to + file.key().substring(from.length())));
        });
  }

  private CompletableFuture<Void> copyObject(Format format, String from, String to) {
    return blocking(() -> {
          deps.verifier().verify(format, from, /* expected= */ null);
          return deps.objects().sizeOrFail(from);
        })
        .thenCompose(size -> upload(new ObjectStat(from, size), to));
  }

  private CompletableFuture<Void> upload(ObjectStat file, String to) {
    int last = PutObject.partCount(file.sizeBytes()) - 1;
    return Futures.forEach(
            IntStream.range(0, last).boxed().gather(Gatherers.windowFixed(PARALLEL_PARTS)).toList(),
            parts -> Futures.allOf(parts, part -> uploadPart(file, to, part)))
        .thenCompose(_ -> uploadPart(file, to, last));
  }

  private CompletableFuture<Void> uploadPart(ObjectStat file, String to, int part) {
    long offset = (long) part * PutObject.PART_BYTES;
    int length = (int) Math.min(PutObject.PART_BYTES, file.sizeBytes() - offset);
    // Parts share the connection, and the last one waits while the secondary joins them.
    long work =
        (long) PARALLEL_PARTS * length + (offset + length == file.sizeBytes() ? offset / 100 : 0);
    return blocking(
            () -> length == 0 ? new byte[0] : deps.objects().getRange(file.key(), offset, length))
        .thenCompose(data -> send(new PutObject(epoch, to, file.sizeBytes(), part, data), work))
        .thenRun(() -> sentBytes += length);
  }

  /// Sends a request of about `bytes` until the secondary accepts it.
  CompletableFuture<Accepted> send(ReplicationRequest request, long bytes) {
    return retry(ReplicationDeps.timeoutFor(bytes), context -> peer.send(context, request));
  }

  private <T> CompletableFuture<T> blocking(Supplier<T> task) {
    return retry(IO_TIMEOUT, _ -> deps.loop().blocking(task));
  }

  private <T> CompletableFuture<T> retry(
      Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    AtomicBoolean isRetried = new AtomicBoolean();
    return deps.retry(
        caller,
        () ->
            deps.call(caller, timeout, call)
                .whenComplete((_, failure) -> {
                  if (failure != null && deps.mayRetry(caller, Futures.errorOf(failure))) {
                    isRetried.set(true);
                    onRetried.accept(Futures.errorOf(failure));
                  } else if (failure == null && isRetried.get()) {
                    onRetried.accept(null);
                  }
                }));
  }
}
