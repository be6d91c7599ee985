package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/// A [WalBackend] that stores records in an object store, and keeps only a [Fence] per log in the
/// metadata store. It needs no conditional write and no clock, but listings must show every object
/// whose upload has completed. It closes neither store.
///
/// Thread-safe. The state is confined to one event loop, on which appends complete.
public final class ObjectWal implements WalBackend {
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);
  private static final long CACHE_BYTES = 16 << 20;
  private static final long PACKING_CACHE_BYTES = 4 << 20;
  private static final int MAX_QUEUED_PACKS = 256;

  /// How often the search for the end of a log is repeated before its failure counts as damage.
  private static final int RECOVERY_RETRIES = 2;

  private record Opened(ObjectLog log, List<String> formerPages) {}

  private final ObjectStore objects;
  private final MetaStore meta;
  private final ObjectLog.Deps deps;
  private final Map<PChannel, ObjectLog> logs = new TreeMap<>();
  private final SharedUploads shared;
  private boolean closed;

  public ObjectWal(ObjectStore objects, MetaStore meta, Threads threads, ObjectWalConfig config) {
    this.objects = objects;
    this.meta = meta;
    Loop loop = threads.loop("wal/objects", /* mailboxBound= */ 1 << 20);
    Scheduler scheduler = Scheduler.onLoop(threads, loop);
    UploadBudget budget =
        new UploadBudget(config.maxObjectsPerSecond(), threads.clock(), scheduler);
    Executor blocking = threads.blocking("wal/io");
    this.deps =
        new ObjectLog.Deps(
            loop,
            threads.clock(),
            scheduler,
            blocking,
            threads.pool("wal/pack", /* threads= */ 1, MAX_QUEUED_PACKS),
            budget,
            new DownloadCache(scheduler, blocking, CACHE_BYTES),
            new DownloadCache(scheduler, blocking, PACKING_CACHE_BYTES));
    this.shared = new SharedUploads(objects, deps, logs);
  }

  /// First lets the appends of an earlier handle of this backend complete, because fencing it would
  /// leave their outcome unknown.
  @Override
  public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options) {
    LogDirectory directory = new LogDirectory(objects, pchannel);
    return deps.loop()
        .submit(() -> drainEarlier(pchannel, term), () -> WalErrors.closed(pchannel))
        .thenCompose(_ -> takeOver(directory, term, /* above= */ 0, options))
        .thenCompose(
            opened -> deps.loop().submit(() -> register(opened), () -> WalErrors.closed(pchannel)));
  }

  private CompletableFuture<Void> drainEarlier(PChannel pchannel, long term) {
    ObjectLog earlier = logs.get(pchannel);
    return closed
        ? CompletableFuture.failedFuture(WalErrors.closed(pchannel))
        : earlier == null || earlier.term() > term ? Futures.done() : earlier.drain();
  }

  private CompletableFuture<Opened> takeOver(
      LogDirectory directory, long term, long above, WalOpenOptions options) {
    return Fence.raise(meta, directory.pchannel(), term, above)
        .thenCompose(fence -> {
          CompletableFuture<Opened> recovered =
              recover(directory, fence, options, RECOVERY_RETRIES);
          // What a later writer has deleted looks like a loss.
          return recovered.exceptionallyCompose(_ -> fence.check().thenCompose(_ -> recovered));
        });
  }

  /// Ends the former epoch and stores the manifest of the new one.
  @SuppressWarnings("FutureReturnValueIgnored") // The nested future is flattened.
  private CompletableFuture<Opened> recover(
      LogDirectory directory, Fence fence, WalOpenOptions options, int retries) {
    return Futures.submit(deps.blocking(), () -> tryRecover(directory, fence, options))
        .thenCompose(log -> log)
        .exceptionallyCompose(failure ->
            // The former writer, or an overtaken opener, may have changed the objects meanwhile.
            retries > 0 && Futures.errorOf(failure).code() == ErrorCode.DATA_INTEGRITY
                ? recover(directory, fence, options, retries - 1)
                : CompletableFuture.failedFuture(failure));
  }

  /// Blocks.
  private CompletableFuture<Opened> tryRecover(
      LogDirectory directory, Fence fence, WalOpenOptions options) {
    LogEnd end = new LogEnd(deps, directory, options);
    Manifest former = end.former();
    if (former.term() > fence.term() || directory.readOwners().lowestTerm() > fence.term()) {
      // The fence may hold nevertheless, in a metadata store that a recovery has replaced.
      throw WalErrors.fenced(fence.pchannel(), fence.term());
    }
    if (former.epoch() >= fence.epoch()) {
      // If the fence holds, the metadata is an earlier copy that does not know the latest epochs.
      return fence
          .check()
          .thenCompose(_ -> takeOver(directory, fence.term(), former.epoch(), options));
    }
    return end.continueWith(fence)
        .thenCompose(manifest -> {
          end.markers().add(fence.epoch(), shared.page());
          directory.write(manifest);
          directory.writeTail(manifest);
          PackIndex packs = new PackIndex();
          directory.listPacks(manifest).forEach(packs::add);
          return fence
              .check()
              .thenApply(_ ->
                  new Opened(
                      new ObjectLog(deps, shared, directory, fence, manifest, packs, end.markers()),
                      end.pages()));
        });
  }

  private CompletableFuture<WalLog> register(Opened opened) {
    ObjectLog log = opened.log();
    ObjectLog other = logs.get(log.pchannel());
    if (closed || (other != null && other.manifest().epoch() > log.manifest().epoch())) {
      return CompletableFuture.failedFuture(WalErrors.closed(log.pchannel()));
    }
    if (other != null) {
      other.fail(WalErrors.fenced(other.pchannel(), other.term()));
    }
    logs.put(log.pchannel(), log);
    // The next sweep finds what a failure leaves behind.
    Futures.detach("deleting obsolete WAL objects", log.sweep());
    opened.formerPages().forEach(page -> shared.sweepLater(log.pchannel(), page));
    return CompletableFuture.completedFuture(log);
  }

  @Override
  public CompletableFuture<Void> revokeLeases(PChannel pchannel, long term) {
    return CompletableFuture.runAsync(
        () -> new LogDirectory(objects, pchannel).setLowestTerm(term), deps.blocking());
  }

  @Override
  public WalIdentity identity(String channelPrefix) {
    return new ObjectWalIdentity(objects, channelPrefix);
  }

  @Override
  public CompletableFuture<Void> checkReachable(Duration timeout) {
    return deps.scheduler()
        .withTimeout(
            timeout,
            CompletableFuture.runAsync(objects::probe, deps.blocking()),
            () ->
                DbException.withMessageSuffix(ErrorCode.IO_FAILED, "the bucket does not respond")
                    .asRetriable());
  }

  /// Closes all logs, and fails the appends that do not complete in time. The future never fails.
  CompletableFuture<?> drain() {
    DbException reason =
        DbException.withMessageSuffix(ErrorCode.CHANNEL_NOT_AVAILABLE, "the log is closed");
    return deps.loop()
        .submit(
            () -> {
              closed = true;
              deps.scheduler()
                  .schedule(CLOSE_TIMEOUT, () -> logs.values().forEach(log -> log.fail(reason)));
              return Futures.allOf(logs.values(), ObjectLog::drain);
            },
            () -> reason)
        .exceptionally(_ -> null);
  }

  @Override
  public void close() {
    drain().join();
    deps.packing().cancel();
    deps.packing().close();
    deps.loop().close();
  }
}
