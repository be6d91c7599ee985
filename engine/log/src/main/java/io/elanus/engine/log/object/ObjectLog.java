package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A writer's handle to a log in the object store. Records collect in an object until the
/// [UploadBudget] or their size allows its upload. They are acknowledged once that object and all
/// earlier ones are stored, and the [Fence] and the [EpochLease] have held afterwards (rule W-19).
///
/// A key always gets the same bytes, so a failed upload is simply repeated. That goes on for as
/// long as the handle is open and not fenced: a log that failed could not be reopened while a store
/// is down, and the reads of its shards would end with it. A small upload that takes far longer
/// than usual is *hedged*: one more attempt runs beside it.
///
/// For example, three appends arrive at a log whose last object is 6:
///
/// | Event | Object 7 | Object 8 | Acknowledged |
/// | --- | --- | --- | --- |
/// | A arrives, and the budget has room | `UPLOADING` with A | | |
/// | B and C arrive, and it has none | | `COLLECTING` B and C | |
/// | The budget has room again | | `UPLOADING` | |
/// | The upload of 8 completes | | `STORED` | Nothing, because 7 is not stored |
/// | The upload of 7 completes | `STORED` | | Nothing; the fence is read |
/// | The fence holds | | | A, B and C |
///
/// If another writer had raised the fence, all three would fail with an unknown outcome, because
/// that writer may have listed either object.
///
/// Thread-safe. The state is confined to the backend's event loop.
final class ObjectLog implements WalLog {
  /// The maximum number of objects that have been sent but not acknowledged.
  static final int MAX_UPLOADS = 8;

  private static final Logger LOG = LoggerFactory.getLogger(ObjectLog.class);

  /// The size from which an object is exempt from the budget.
  private static final int LARGE_BYTES = 4 << 20;

  /// The size from which an object takes no further record.
  private static final int FULL_BYTES = 8 << 20;

  private static final long MAX_BYTES_IN_FLIGHT = 256L << 20;

  /// The size from which a slow upload is not hedged. Its cause is more likely a full link than a
  /// slow server, and the store's client abandons a connection that stalls.
  private static final int MAX_HEDGED_BYTES = 512 << 10;

  /// The multiple of the usual duration after which an upload is hedged.
  private static final int HEDGE_FACTOR = 3;

  private static final int PARALLEL_DELETES = 8;
  private static final Duration CHECK_RETRY_DELAY = Duration.ofMillis(200);
  private static final ExponentialBackoff REPEAT =
      new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofSeconds(4));

  /// The executors, budget and caches that all logs of a backend share.
  ///
  /// @param packingCache has the objects that were just uploaded. Readers do not use it, so that
  ///   they notice damage.
  record Deps(
      Loop loop,
      Scheduler scheduler,
      Executor blocking,
      WorkPool packing,
      UploadBudget budget,
      DownloadCache cache,
      DownloadCache packingCache) {}

  private enum State {
    /// Appends are accepted.
    OPEN,
    /// Appends are rejected. Those in flight complete, unless a store fails.
    DRAINING,
    /// No append is in flight, and nothing more is uploaded or deleted.
    CLOSED
  }

  /// The states of an object, in their order. It is forgotten once it is acknowledged.
  private enum UploadState {
    /// It takes records, or waits for the budget or for earlier uploads.
    COLLECTING,
    /// Its content is fixed. An attempt is running, or waits to be repeated.
    UPLOADING,
    /// It is in the store, and waits for the earlier objects and for the fence.
    STORED
  }

  private static final class Upload {
    final long sequence;
    final List<ByteBuffer> records = new ArrayList<>();
    long bytes;
    int attempts;
    int running;
    UploadState state = UploadState.COLLECTING;

    /// Encoded for the first attempt, and shared by all.
    byte[] content = new byte[0];

    Timers.Cancellable repeat = () -> {};

    Upload(long sequence) {
      this.sequence = sequence;
    }

    boolean takesRecords() {
      return state == UploadState.COLLECTING
          && bytes < FULL_BYTES
          && records.size() < LogObject.MAX_RECORDS;
    }

    boolean isStored() {
      return state == UploadState.STORED;
    }

    void transition(UploadState from, UploadState to) {
      Invariant.check(state == from, "object %s is %s instead of %s", sequence, state, from);
      state = to;
    }
  }

  /// An append, which completes when the object `sequence` is acknowledged.
  private record Append(
      long sequence, List<MessageId> ids, CompletableFuture<List<MessageId>> ack) {}

  private final Deps deps;
  private final LogDirectory directory;
  private final Fence fence;
  private final EpochLease lease;
  private final PackIndex packs;
  private final LogPacker packer;
  private final ArrayDeque<Upload> uploads = new ArrayDeque<>();
  private final ArrayDeque<Append> appends = new ArrayDeque<>();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile Manifest manifest;
  private volatile MessageId last;
  private volatile State state = State.OPEN;

  /// Null while the log is open.
  private @Nullable DbException closeReason;

  private CompletableFuture<Void> truncating = Futures.done();
  private long bytesInFlight;
  private boolean awaitsBudget;
  private boolean isChecking;

  /// The start of the log when its obsolete objects were last deleted.
  private volatile long swept;

  /// Creates the handle for a stored manifest, after which `fence` has been checked.
  ObjectLog(Deps deps, LogDirectory directory, Fence fence, Manifest manifest, PackIndex packs) {
    this.deps = deps;
    this.directory = directory;
    this.fence = fence;
    this.lease = new EpochLease(deps, directory, fence);
    this.packs = packs;
    this.packer = new LogPacker(this, deps, directory);
    this.manifest = manifest;
    this.last = manifest.last();
    this.swept = manifest.start();
  }

  @Override
  public PChannel pchannel() {
    return fence.pchannel();
  }

  @Override
  public long term() {
    return fence.term();
  }

  @Override
  public int maxAppendsInFlight() {
    return 256; // They share objects, so that a write need not wait for two uploads.
  }

  private <T> CompletableFuture<T> whileOpen(Supplier<CompletableFuture<T>> request) {
    return deps.loop.submit(
        () -> state == State.OPEN ? request.get() : CompletableFuture.failedFuture(closeReason()),
        () -> WalErrors.closed(pchannel()));
  }

  private DbException closeReason() {
    return Objects.requireNonNull(closeReason);
  }

  boolean isClosed() {
    return state == State.CLOSED;
  }

  @Override
  public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
    List<ByteBuffer> copy = List.copyOf(records);
    return whileOpen(() -> collect(copy));
  }

  private CompletableFuture<List<MessageId>> collect(List<ByteBuffer> records) {
    if (bytesInFlight > MAX_BYTES_IN_FLIGHT && !records.isEmpty()) {
      return CompletableFuture.failedFuture(WalErrors.tooManyAppends(pchannel()));
    }
    List<MessageId> ids = new ArrayList<>(records.size());
    for (ByteBuffer record : records) {
      if (uploads.isEmpty() || !uploads.getLast().takesRecords()) {
        uploads.add(new Upload(LogObject.sequenceOf(last) + uploads.size() + 1));
      }
      Upload upload = uploads.getLast();
      ids.add(LogObject.idOf(upload.sequence, upload.records.size()));
      upload.records.add(record);
      upload.bytes += record.remaining();
      bytesInFlight += record.remaining();
    }
    Append append =
        new Append(LogObject.sequenceOf(last) + uploads.size(), ids, new CompletableFuture<>());
    appends.add(append);
    advance(/* hasBudget= */ false);
    return append.ack;
  }

  /// Completes the appends that are acknowledged, and starts the uploads that are allowed.
  private void advance(boolean hasBudget) {
    while (!appends.isEmpty() && appends.element().sequence <= LogObject.sequenceOf(last)) {
      Append append = appends.remove();
      append.ack.complete(append.ids);
    }
    boolean needsBudget = false;
    for (Upload upload : uploads.stream().limit(MAX_UPLOADS).toList()) {
      if (upload.state != UploadState.COLLECTING) {
        continue;
      }
      // Only the last object can be small.
      if (hasBudget || upload.bytes >= LARGE_BYTES || !upload.takesRecords()) {
        upload.content =
            LogObject.encode(keyOf(upload), LogObject.sequenceOf(last), upload.records);
        upload.transition(UploadState.COLLECTING, UploadState.UPLOADING);
        attempt(upload);
      } else {
        needsBudget = true;
      }
    }
    if (needsBudget && !awaitsBudget) {
      awaitsBudget = true;
      deps.budget.whenAllowed(() -> {
        awaitsBudget = false;
        advance(/* hasBudget= */ true);
      });
    }
    if (state == State.DRAINING && appends.isEmpty()) {
      finishClosing();
    }
  }

  private void finishClosing() {
    Invariant.check(uploads.isEmpty() && appends.isEmpty(), "%s has appends in flight", pchannel());
    state = State.CLOSED;
    drained.complete(null);
  }

  private String keyOf(Upload upload) {
    return directory.keyOf(upload.sequence, fence.epoch());
  }

  private void attempt(Upload upload) {
    if (upload.isStored() || isClosed()) {
      return;
    }
    upload.running++;
    lease.renewEarly();
    long startNanos = deps.budget.nanoTime();
    reviewLater(upload, startNanos);
    CompletableFuture.runAsync(
            () -> directory.objects().put(keyOf(upload), upload.content), deps.blocking)
        .whenCompleteAsync(
            (_, failure) -> onAttempt(upload, startNanos, failure), deps.loop.unlessClosed());
  }

  private void reviewLater(Upload upload, long startNanos) {
    upload.repeat =
        deps.scheduler.schedule(REPEAT.delay(upload.attempts++), () -> review(upload, startNanos));
  }

  /// Repeats an upload that has failed, or hedges one whose attempt has run since `startNanos`.
  private void review(Upload upload, long startNanos) {
    if (upload.isStored() || isClosed()) {
      return;
    }
    // If all uploads are slow, further attempts only make them slower.
    boolean isOutlier =
        deps.budget.nanoTime() - startNanos >= HEDGE_FACTOR * deps.budget.usualDuration().toNanos();
    if (upload.running == 0
        || (upload.running == 1 && upload.bytes < MAX_HEDGED_BYTES && isOutlier)) {
      deps.budget.whenAllowed(() -> attempt(upload));
    } else {
      reviewLater(upload, startNanos);
      check(); // A fenced writer must not wait for its uploads.
    }
  }

  private void onAttempt(Upload upload, long startNanos, @Nullable Throwable failure) {
    upload.running--;
    if (upload.isStored() || isClosed()) {
      return;
    }
    if (failure == null) {
      upload.transition(UploadState.UPLOADING, UploadState.STORED);
      upload.repeat.cancel();
      deps.budget.recordUpload(startNanos);
    } else if (state == State.DRAINING) {
      fail(closeReason());
    } else if (RetryPolicy.isWorthLogging(upload.attempts)) {
      LOG.atWarn()
          .addKeyValue("pchannel", pchannel())
          .log("WAL upload failed, retrying: {}", Futures.unwrap(failure).getMessage());
    }
    if (failure != null || upload == uploads.peek()) {
      check();
    }
  }

  /// Checks the fence, which confirms the leading objects that are stored by now.
  private void check() {
    if (isChecking || isClosed()) {
      return;
    }
    isChecking = true;
    long stored = uploads.stream().takeWhile(Upload::isStored).count();
    CompletableFuture<?> leased = stored == 0 ? Futures.done() : lease.check();
    fence
        .check()
        .thenCompose(_ -> leased)
        .whenCompleteAsync((_, failure) -> onChecked(stored, failure), deps.loop.unlessClosed());
  }

  private void onChecked(long stored, @Nullable Throwable failure) {
    isChecking = false;
    if (isClosed()) {
      return;
    }
    if (failure == null) {
      for (long i = 0; i < stored; i++) {
        acknowledge(uploads.remove());
      }
      if (!uploads.isEmpty() && uploads.element().isStored()) {
        check();
      }
      advance(/* hasBudget= */ false);
    } else if (Futures.errorOf(failure).code() == ErrorCode.CHANNEL_NOT_AVAILABLE) {
      fail(Futures.errorOf(failure));
    } else if (state == State.DRAINING) {
      fail(closeReason());
    } else {
      deps.scheduler.schedule(CHECK_RETRY_DELAY, this::check);
    }
  }

  private void acknowledge(Upload upload) {
    Invariant.check(
        upload.isStored() && upload.sequence == LogObject.sequenceOf(last) + 1,
        "acknowledging the %s object %s after the record %s",
        upload.state,
        upload.sequence,
        last);
    bytesInFlight -= upload.bytes;
    Invariant.check(
        uploads.isEmpty() ? bytesInFlight == 0 : bytesInFlight >= 0,
        "%s bytes are in flight in %s objects",
        bytesInFlight,
        uploads.size());
    last = LogObject.idOf(upload.sequence, upload.records.size() - 1);
    packer.onAcknowledged(upload.sequence, keyOf(upload), upload.content);
  }

  /// Closes the log and fails the appends in flight, whose outcome the next writer decides.
  void fail(DbException reason) {
    closeReason = reason;
    state = State.DRAINING;
    uploads.forEach(upload -> upload.repeat.cancel());
    uploads.clear();
    while (!appends.isEmpty()) {
      appends.remove().ack.completeExceptionally(reason);
    }
    finishClosing();
  }

  @Override
  public WalReader read(MessageId from) {
    MessageId first = LogObject.idOf(manifest.start(), 0);
    if (!from.isNone() && first.isAfter(from)) {
      throw WalErrors.truncated(pchannel(), from.value(), first.value());
    }
    return new ObjectLogReader(
        this, directory, deps.cache, from.isNone() ? first : from, /* limit= */ Long.MAX_VALUE);
  }

  @Override
  public MessageId positionAfterDamage(MessageId position) {
    long sequence = Math.max(manifest.start(), LogObject.sequenceOf(position) + 1);
    Set<String> page = null;
    for (; sequence <= LogObject.sequenceOf(last) && packs.covering(sequence) == null; sequence++) {
      if (page == null || sequence % LogDirectory.PAGE == 0) {
        page =
            directory.listPage(sequence / LogDirectory.PAGE).stream()
                .map(LogDirectory.Entry::key)
                .collect(Collectors.toSet());
      }
      if (page.contains(directory.keyOf(sequence, manifest.epochOf(sequence)))) {
        break;
      }
    }
    return LogObject.idOf(sequence, 0);
  }

  @Override
  public long downloadsFrom(MessageId from) {
    MessageId end = last;
    return from.isAfter(end)
        ? 0
        : packs.downloads(
            Math.max(manifest.start(), LogObject.sequenceOf(from)), LogObject.sequenceOf(end));
  }

  @Override
  public MessageId positionWithin(int downloads) {
    long first = packs.firstWithin(downloads, LogObject.sequenceOf(last));
    return first <= manifest.start() ? MessageId.NONE : LogObject.idOf(first, 0);
  }

  PackIndex packs() {
    return packs;
  }

  /// Retains the object of the last record. The future also waits for the deletions.
  @Override
  public CompletableFuture<Void> truncate(MessageId before) {
    return whileOpen(() -> {
      truncating = truncating.exceptionally(_ -> null).thenCompose(_ -> moveStart(before));
      return truncating;
    });
  }

  private CompletableFuture<Void> moveStart(MessageId before) {
    MessageId end = last;
    long start = LogObject.sequenceOf(MessageId.min(before, end));
    if (start <= manifest.start()) {
      return swept < manifest.start() ? sweep() : Futures.done();
    }
    Manifest moved = manifest.truncatedTo(start, end);
    return CompletableFuture.runAsync(() -> directory.write(moved), deps.blocking)
        .thenCompose(_ -> fence.check())
        .thenCompose(_ -> {
          manifest = moved;
          packs.removeBefore(start);
          return sweep();
        });
  }

  /// Deletes the objects that the manifest has made obsolete.
  CompletableFuture<Void> sweep() {
    Manifest confirmed = manifest;
    return Futures.submit(deps.blocking, () -> directory.findObsolete(confirmed, swept))
        .thenCompose(keys ->
            Futures.allOf(
                IntStream.range(0, Math.min(keys.size(), PARALLEL_DELETES)).boxed().toList(),
                lane -> CompletableFuture.runAsync(() -> delete(keys, lane), deps.blocking)))
        .thenRun(() -> swept = confirmed.start());
  }

  private void delete(List<String> keys, int lane) {
    for (int i = lane; i < keys.size() && !isClosed(); i += PARALLEL_DELETES) {
      directory.objects().delete(keys.get(i));
    }
  }

  /// Only waits for preceding appends; the next writer relies on its caller's high-water mark.
  @Override
  public CompletableFuture<MessageId> persistHighWater() {
    return append(List.of()).thenApply(_ -> last);
  }

  Manifest manifest() {
    return manifest;
  }

  @Override
  public MessageId firstId() {
    return last.isNone() ? MessageId.NONE : LogObject.idOf(manifest.start(), 0);
  }

  @Override
  public MessageId lastId() {
    return last;
  }

  @Override
  public void close() {
    Tasks.tryExecute(deps.loop, this::drain);
  }

  /// Closes the log, and returns a future that completes when no append is in flight. Must be
  /// called on the event loop.
  CompletableFuture<Void> drain() {
    if (state == State.OPEN) {
      closeReason = WalErrors.closed(pchannel());
      state = State.DRAINING;
    }
    advance(/* hasBudget= */ false);
    return drained;
  }
}
