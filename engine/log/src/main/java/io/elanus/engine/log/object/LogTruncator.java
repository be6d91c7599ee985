package io.elanus.engine.log.object;

import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.object.LogDirectory.Entry;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Moves the start of an [ObjectLog], and deletes the objects before it.
///
/// Each truncation replaces the manifest. In a bucket with versioning or soft delete, each listing
/// of the manifests steps over the replaced ones, so their rate is limited: to about 3,000 in a
/// writer's first week, which one request steps over.
///
/// Confined to the backend's event loop.
final class LogTruncator {
  private static final Logger LOG = LoggerFactory.getLogger(LogTruncator.class);

  /// A writer may truncate this often, and once more in each [#INTERVAL].
  static final int BURST = 1000;

  static final Duration INTERVAL = Duration.ofMinutes(5);

  private final ObjectLog log;
  private final ObjectLog.Deps deps;
  private final LogDirectory directory;
  private final Fence fence;

  private CompletableFuture<Void> truncating = Futures.done();

  /// When all truncations so far are paid for, at one per [#INTERVAL].
  private long paidUntilNanos;

  /// The position of the truncation that waits for its turn, or [MessageId#NONE].
  private MessageId postponed = MessageId.NONE;

  /// The start of the log when its obsolete objects were last deleted. The I/O threads write it.
  private volatile long swept;

  LogTruncator(
      ObjectLog log, ObjectLog.Deps deps, LogDirectory directory, Fence fence, long start) {
    this.log = log;
    this.deps = deps;
    this.directory = directory;
    this.fence = fence;
    this.paidUntilNanos = deps.clock().nanoTime();
    this.swept = start;
  }

  /// Returns a completed future if the truncation is postponed.
  CompletableFuture<Void> truncate(MessageId before) {
    if (startFor(before) > log.manifest().start()) {
      long now = deps.clock().nanoTime();
      long debtNanos = Math.max(0, paidUntilNanos - now);
      if (debtNanos >= BURST * INTERVAL.toNanos()) {
        postpone(before);
        return Futures.done();
      }
      paidUntilNanos = now + debtNanos + INTERVAL.toNanos();
    }
    truncating = truncating.exceptionally(_ -> null).thenCompose(_ -> moveStart(before));
    return truncating;
  }

  private long startFor(MessageId before) {
    return LogObject.sequenceOf(MessageId.min(before, log.completeEnd()));
  }

  private void postpone(MessageId before) {
    if (postponed.isNone()) {
      deps.scheduler().schedule(INTERVAL, this::resume);
    }
    postponed = before;
  }

  private void resume() {
    MessageId before = postponed;
    postponed = MessageId.NONE;
    Futures.onComplete(
        log.truncate(before),
        (_, failure) -> {
          if (failure != null && !log.isClosed()) {
            LOG.atWarn()
                .addKeyValue("pchannel", log.pchannel())
                .log("WAL truncation failed, retrying: {}", Futures.unwrap(failure).getMessage());
            postpone(postponed.isNone() ? before : postponed);
          }
        },
        deps.loop().unlessClosed());
  }

  /// May run on any thread, but never beside another call.
  private CompletableFuture<Void> moveStart(MessageId before) {
    Manifest manifest = log.manifest();
    long start = startFor(before);
    if (start <= manifest.start()) {
      return swept < manifest.start() ? sweep() : Futures.done();
    }
    Manifest moved = manifest.truncatedTo(start, log.completeEnd());
    return CompletableFuture.runAsync(() -> directory.write(moved), deps.blocking())
        .thenCompose(_ -> fence.check())
        .thenCompose(_ -> {
          log.onTruncated(moved);
          return sweep();
        });
  }

  /// Deletes the objects that the log's manifest has made obsolete.
  CompletableFuture<Void> sweep() {
    Manifest confirmed = log.manifest();
    return Futures.submit(deps.blocking(), () -> directory.findObsolete(confirmed))
        .thenCompose(obsolete ->
            delete(obsolete, /* manifests= */ false)
                .thenCompose(_ -> delete(obsolete, /* manifests= */ true)))
        .thenRun(() -> swept = confirmed.start());
  }

  private CompletableFuture<Void> delete(List<Entry> obsolete, boolean manifests) {
    return deps.deleteAll(
        obsolete.stream().filter(it -> it.isManifest() == manifests).map(Entry::key).toList(),
        key -> {
          if (!log.isClosed()) {
            directory.objects().deleteListed(key);
          }
        });
  }
}
