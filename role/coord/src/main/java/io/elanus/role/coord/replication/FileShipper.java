package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.AllocateIds;
import io.elanus.wire.service.ReplicationRequest.Heartbeat;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.StageImport;
import io.elanus.wire.service.ReplicationRequest.StagedFile;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Uploads immutable files to a secondary: those of the initial copy, and those that a message in
/// the log refers to.
///
/// Confined to the replication loop.
final class FileShipper implements Upload.Sender {

  /// Allows for the verification of the largest segment.
  private static final Duration IO_TIMEOUT = Duration.ofHours(1);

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
      ReplicationDeps deps,
      CallContext caller,
      PeerClient peer,
      ChannelMapping mapping,
      long epoch,
      Consumer<@Nullable DbException> onRetried) {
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
          unlessRemoved(copyFilesOf(message), () -> !deps.catalog().fileResources().contains(file));
      case Message.CreateSnapshot(var snapshot) ->
          unlessRemoved(
              copyFilesOf(message),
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
    return retry(
        ReplicationDeps.TIMEOUT,
        context ->
            deps.timestamp(1)
                .thenCompose(
                    now -> peer.send(context, new Heartbeat(epoch, now, /* advanceIds= */ true))));
  }

  /// Tolerates the missing files of an object whose removal follows in the log.
  private static CompletableFuture<Void> unlessRemoved(
      CompletableFuture<Void> upload, BooleanSupplier isRemoved) {
    return upload.exceptionallyCompose(failure ->
        Futures.errorOf(failure).code() == ErrorCode.IO_KEY_NOT_FOUND && isRemoved.getAsBoolean()
            ? Futures.done()
            : CompletableFuture.failedFuture(failure));
  }

  private CompletableFuture<Void> stageImport(long jobId) {
    return retry(
            ReplicationDeps.TIMEOUT,
            _ -> deps.imports().export(jobId, ReplicationDeps.TIMEOUT.dividedBy(2)))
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

  private CompletableFuture<Void> copyFilesOf(Message definition) {
    return copy(BackupLayout.filesOf(definition), BackupLayout.filesOf(mapping.map(definition)));
  }

  /// Uploads segments under new ids of the secondary, and returns their metadata there.
  CompletableFuture<List<SegmentMeta>> copySegments(List<SegmentMeta> segments) {
    return copyWithNewIds(
        segments, (segment, id) -> mapping.map(segment, new SegmentId(id)), FileCopy::of);
  }

  /// Like [#copySegments].
  CompletableFuture<List<DeltaLogMeta>> copyDeltas(List<DeltaLogMeta> deltas) {
    return copyWithNewIds(deltas, mapping::map, FileCopy::of);
  }

  private <T> CompletableFuture<List<T>> copyWithNewIds(
      List<T> originals, BiFunction<T, Long, T> withId, Function<T, FileCopy> fileOf) {
    return send(new AllocateIds(epoch, Math.max(1, originals.size())), /* bytes= */ 0)
        .thenCompose(ids -> {
          long first = ((AllocatedIds) ids).first();
          List<T> copies = new ArrayList<>();
          originals.forEach(each -> copies.add(withId.apply(each, first + copies.size())));
          return copy(originals.stream().map(fileOf).toList(), copies.stream().map(fileOf).toList())
              .thenApply(_ -> copies);
        });
  }

  private CompletableFuture<Void> copy(List<FileCopy> from, List<FileCopy> to) {
    return Futures.forEach(
        IntStream.range(0, from.size()).boxed().toList(),
        i -> copy(from.get(i).between(from.get(i).from(), to.get(i).to())));
  }

  /// During a rolling upgrade, an older secondary rejects verifications after its initial copy. Any
  /// other reason for that error also fails the second attempt, or the message that follows it.
  private CompletableFuture<Void> copy(FileCopy file) {
    Upload upload = new Upload(deps.objects(), deps.verifier(), epoch, this);
    return file.run(upload)
        .exceptionallyCompose(failure ->
            Futures.errorOf(failure).code() == ErrorCode.PARAMETER_INVALID
                ? file.transfer(upload)
                : CompletableFuture.failedFuture(failure));
  }

  /// Sends a request until the secondary accepts it.
  @Override
  public CompletableFuture<ReplicationResponse> send(ReplicationRequest request, long bytes) {
    return retry(
            ReplicationDeps.timeoutFor(bytes),
            context -> peer.call(context, request, ReplicationResponse.class))
        .thenApply(response -> {
          sentBytes += request instanceof PutObject put ? put.data().length : 0;
          return response;
        });
  }

  @Override
  public <T> CompletableFuture<T> read(Supplier<T> task) {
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
