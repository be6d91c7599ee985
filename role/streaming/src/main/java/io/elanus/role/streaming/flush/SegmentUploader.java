package io.elanus.role.streaming.flush;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.work.MemoryGate;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes buffered segments and deletes to the object store and reports them to the coordinator.
///
/// Failures are retried until the upload succeeds or its collection is dropped. If a report is so
/// late that the coordinator has garbage-collected the files as orphans, they are rewritten under a
/// new path, because the deletion of the old one may still be in progress.
///
/// Confined to the flusher's event loop, on which all futures complete.
final class SegmentUploader {
  private static final Logger log = LoggerFactory.getLogger(SegmentUploader.class);

  private final DataCoordService dataCoord;
  private final TsoService tso;
  private final MemoryGate gate;
  private final Executor writers;
  private final FlushFileWriter files;
  private final FlushMetrics metrics;
  private final Clock clock;
  private final FlushRetrier retry;
  private final ChannelTail tail;

  SegmentUploader(FlusherDeps.Services services, FlushRetrier retry, ChannelTail tail) {
    this.dataCoord = services.coordinator().dataCoord();
    this.tso = services.coordinator().tso();
    this.gate = services.memory().wal().flushes();
    this.writers = services.writers();
    this.files = new FlushFileWriter(services.objects(), services.memory().wal().budget());
    this.metrics = services.memory().metrics();
    this.clock = services.threads().clock();
    this.retry = retry;
    this.tail = tail;
  }

  /// Uploads a sealed segment, then releases its buffer.
  CompletableFuture<?> flushSegment(ShardFlushState shard, SegmentBuffer buffer) {
    return ignoreIfDropped(shard, uploadSegment(shard, buffer, clock.nanoTime(), /* rewrites= */ 0))
        .thenRun(() -> shard.release(buffer));
  }

  /// Uploads the shard's buffered deletes, if any, as delta logs, then clears the buffer.
  CompletableFuture<?> flushDeltas(ShardFlushState shard) {
    DeltaBuffer deltas = shard.deltas();
    CompletableFuture<?> uploaded = CompletableFuture.completedFuture(null);
    if (deltas.isEmpty()) {
      return uploaded;
    }
    for (DeltaBuffer part : deltas.split()) {
      uploaded = uploaded.thenCompose(_ -> uploadDeltaLog(shard, part));
    }
    return ignoreIfDropped(shard, uploaded)
        .thenRun(() -> {
          metrics.recordDeltaFlush(deltas.entries());
          shard.markDeltasFlushed(deltas);
        });
  }

  private CompletableFuture<Void> uploadSegment(
      ShardFlushState shard, SegmentBuffer buffer, long startedNanos, int rewrites) {
    String name = "segment " + buffer.id();
    Cancellation drop = tail.dropOf(shard.vchannel());
    return write(
            shard,
            name,
            buffer.heapBytesToWrite(),
            () -> files.write(shard, buffer, rewrites, drop))
        .thenCompose(meta ->
            report(
                name,
                context -> dataCoord.reportFlushed(context, meta),
                () -> recordFlush(meta, startedNanos),
                () -> uploadSegment(shard, buffer, startedNanos, rewrites + 1)));
  }

  private CompletableFuture<Void> uploadDeltaLog(ShardFlushState shard, DeltaBuffer deltas) {
    String name = "deletes of " + shard.vchannel();
    return retry
        .callCoordinator(
            "allocating a delta log id",
            _ -> false,
            context -> tso.allocId(context, new AllocId(1)))
        .thenCompose(ids ->
            write(
                shard,
                name,
                deltas.heapBytesToWrite(),
                () -> files.write(shard, deltas, ids.first())))
        .thenCompose(meta ->
            report(
                name,
                context -> dataCoord.reportDelta(context, meta),
                () -> {},
                () -> uploadDeltaLog(shard, deltas)));
  }

  private <T> CompletableFuture<T> write(
      ShardFlushState shard, String name, long heapBytes, Supplier<T> writer) {
    return retry.call(
        "writing " + name,
        _ -> tail.isDropped(shard.vchannel()),
        () -> gate.run(heapBytes, writers, writer));
  }

  /// Sends a report, and runs `rewrite` if the coordinator no longer finds the files.
  private CompletableFuture<Void> report(
      String name,
      Function<CallContext, CompletableFuture<Done>> rpc,
      Runnable onReported,
      Supplier<CompletableFuture<Void>> rewrite) {
    return retry
        .callCoordinator(
            "reporting " + name, e -> FlushRetrier.isCollectionMissing(e) || isFileMissing(e), rpc)
        .thenRun(onReported)
        .exceptionallyCompose(failure ->
            isFileMissing(failure) ? rewrite.get() : CompletableFuture.failedFuture(failure));
  }

  private static boolean isFileMissing(Throwable failure) {
    return Futures.unwrap(failure) instanceof DbException e
        && e.code() == ErrorCode.IO_KEY_NOT_FOUND;
  }

  private void recordFlush(SegmentMeta meta, long startedNanos) {
    metrics.recordSegmentFlush(meta.stats().rows(), meta.stats().sizeBytes());
    log.atInfo()
        .addKeyValue("vchannel", meta.location().vchannel())
        .addKeyValue("segment", meta.id())
        .addKeyValue("rows", meta.stats().rows())
        .addKeyValue("bytes", meta.stats().sizeBytes())
        .addKeyValue("ms", (clock.nanoTime() - startedNanos) / 1_000_000)
        .log("segment flushed");
  }

  /// Suppresses the failure of `work` if the shard's collection has been dropped.
  CompletableFuture<?> ignoreIfDropped(ShardFlushState shard, CompletableFuture<?> work) {
    return work.handle((value, failure) -> {
      Throwable cause = failure == null ? null : Futures.unwrap(failure);
      if (cause == null
          || (cause instanceof DbException e
              && (FlushRetrier.isCollectionMissing(e) || tail.isDropped(shard.vchannel())))) {
        return value;
      }
      throw new CompletionException(cause);
    });
  }
}
