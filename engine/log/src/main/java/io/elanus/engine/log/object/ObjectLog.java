package io.elanus.engine.log.object;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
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
/// If other logs wait for the budget too, the new records of the collecting object travel with
/// theirs as a *part* of a [shared upload][SharedUploads], and are acknowledged when that is
/// stored. The object is then *open*: it keeps collecting, and is uploaded as a whole within
/// seconds.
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

  /// These three bound what a new writer downloads for an open object, and the time for which the
  /// shared objects stay.
  private static final int MAX_PARTS = 64;

  private static final long MAX_SHARED_BYTES = 16 << 20;
  private static final Duration MAX_OPEN = Duration.ofSeconds(5);

  private static final int PARALLEL_REQUESTS = 8;
  private static final String FENCE_CHECK = "fence check";
  private static final Duration CHECK_RETRY_DELAY = Duration.ofMillis(200);
  private static final ExponentialBackoff REPEAT =
      new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofSeconds(4));

  /// The executors, budget and caches that all logs of a backend share.
  ///
  /// @param packingCache has the objects that were just uploaded. Readers do not use it, so that
  ///   they notice damage.
  record Deps(
      Loop loop,
      Clock clock,
      Scheduler scheduler,
      Executor blocking,
      WorkPool packing,
      UploadBudget budget,
      DownloadCache cache,
      DownloadCache packingCache) {
    /// Makes a blocking request for each item, a few at a time.
    <T> CompletableFuture<Void> inParallel(List<T> items, Consumer<T> request) {
      return Futures.allOf(
          IntStream.range(0, Math.min(items.size(), PARALLEL_REQUESTS)).boxed().toList(),
          lane ->
              CompletableFuture.runAsync(
                  () -> {
                    for (int i = lane; i < items.size(); i += PARALLEL_REQUESTS) {
                      request.accept(items.get(i));
                    }
                  },
                  blocking));
    }

    /// Passes `keys` to `delete`, the last one first and alone. The others are mostly of its kind,
    /// so a store that denies their deletion gets one request instead of several.
    CompletableFuture<Void> deleteAll(List<String> keys, Consumer<String> delete) {
      int others = Math.max(0, keys.size() - 1);
      return inParallel(keys.subList(others, keys.size()), delete)
          .thenCompose(_ -> inParallel(keys.subList(0, others), delete));
    }
  }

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
    /// It takes records, or waits for the budget or for earlier uploads. Parts of it may be shared.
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

    /// Ends the time for which it is open, and later repeats its upload.
    Timers.Cancellable timer = () -> {};

    /// The number and size of the leading records that are in parts.
    int sharedRecords;

    long sharedRecordBytes;
    int parts;

    /// The size of the shared objects that have these parts.
    long sharedObjectBytes;

    /// The end of each stored part by its start, as indexes of records.
    final Map<Integer, Integer> storedParts = new HashMap<>();

    /// Whether it must be uploaded as a whole, even without new records.
    boolean isDue;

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

    /// Returns the number of leading records that are in the store.
    int storedRecords() {
      int end = isStored() ? records.size() : 0;
      while (storedParts.containsKey(end)) {
        end = storedParts.get(end);
      }
      return end;
    }

    void transition(UploadState from, UploadState to) {
      Invariant.check(state == from, "object %s is %s instead of %s", sequence, state, from);
      state = to;
    }
  }

  /// An append, which completes when the record `end` is acknowledged.
  private record Append(
      MessageId end, List<MessageId> ids, CompletableFuture<List<MessageId>> ack) {}

  private final Deps deps;
  private final SharedUploads shared;
  private final LogDirectory directory;
  private final Fence fence;
  private final EpochLease lease;
  private final PackIndex packs;
  private final LogPacker packer;
  private final PageMarkers markers;
  private final LogTruncator truncator;

  /// Its tasks are the uploads, and the check of the fence that confirms them.
  private final Duty duty;

  private final ArrayDeque<Upload> uploads = new ArrayDeque<>();
  private final ArrayDeque<Append> appends = new ArrayDeque<>();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile Manifest manifest;
  private final Runnable turn = this::onTurn;

  /// The last record of the last object that is acknowledged as a whole.
  private volatile MessageId completeEnd;

  /// The acknowledged records of the next object. It changes after `completeEnd` and before `last`,
  /// so that a reader finds each record up to `last` either here or in a complete object.
  private volatile List<WalRecord> openRecords = List.of();

  private volatile MessageId last;
  private volatile State state = State.OPEN;

  /// Null while the log is open.
  private @Nullable DbException closeReason;

  private long bytesInFlight;
  private boolean awaitsBudget;
  private boolean isChecking;

  /// Creates the handle for a stored manifest, after which `fence` has been checked.
  ObjectLog(
      Deps deps,
      SharedUploads shared,
      LogDirectory directory,
      Fence fence,
      Manifest manifest,
      PackIndex packs,
      PageMarkers markers) {
    this.deps = deps;
    this.shared = shared;
    this.directory = directory;
    this.fence = fence;
    this.lease = new EpochLease(deps, directory, fence);
    this.packs = packs;
    this.packer = new LogPacker(this, deps, directory);
    this.markers = markers;
    this.truncator = new LogTruncator(this, deps, directory, fence, manifest.start());
    this.duty = new Duty(Duty.Kind.WAL_UPLOADS, deps.clock);
    this.manifest = manifest.truncatedTo(manifest.start(), manifest.last());
    this.completeEnd = manifest.last();
    this.last = manifest.last();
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
  public List<Duty> duties() {
    return isClosed() ? List.of() : List.of(duty, shared.deletions());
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
        uploads.add(new Upload(lastComplete() + uploads.size() + 1));
      }
      Upload upload = uploads.getLast();
      ids.add(LogObject.idOf(upload.sequence, upload.records.size()));
      upload.records.add(record);
      upload.bytes += record.remaining();
      bytesInFlight += record.remaining();
    }
    Upload newest = uploads.peekLast();
    MessageId end =
        newest == null ? last : LogObject.idOf(newest.sequence, newest.records.size() - 1);
    Append append = new Append(end, ids, new CompletableFuture<>());
    appends.add(append);
    advance(/* hasBudget= */ false);
    return append.ack;
  }

  /// Completes the appends that are acknowledged, and starts the uploads that are allowed.
  private void advance(boolean hasBudget) {
    while (!appends.isEmpty() && !appends.element().end.isAfter(last)) {
      Append append = appends.remove();
      append.ack.complete(append.ids);
    }
    if (state == State.DRAINING && appends.isEmpty()) {
      finishClosing(); // The next writer completes an open object.
      return;
    }
    boolean needsBudget = false;
    for (Upload upload : uploads.stream().limit(MAX_UPLOADS).toList()) {
      if (upload.state != UploadState.COLLECTING) {
        continue;
      }
      // Only the last object can be small.
      if (hasBudget || upload.bytes >= LARGE_BYTES || !upload.takesRecords()) {
        upload.content = LogObject.encode(keyOf(upload), lastComplete(), upload.records);
        upload.timer.cancel();
        upload.transition(UploadState.COLLECTING, UploadState.UPLOADING);
        attempt(upload);
      } else {
        needsBudget = upload.isDue || upload.sharedRecords < upload.records.size();
      }
    }
    if (needsBudget && !awaitsBudget) {
      awaitsBudget = true;
      deps.budget.whenAllowed(turn);
    }
  }

  private void onTurn() {
    if (!shared.tryUpload(this)) {
      awaitsBudget = false;
      advance(/* hasBudget= */ true);
    }
  }

  /// Returns the records that wait for the budget, or null if they must not be shared.
  SharedUploads.@Nullable Offer offer() {
    Upload upload = uploads.peekLast();
    if (!awaitsBudget
        || upload == null
        || !markers.has(fence.epoch(), shared.page())
        || state != State.OPEN
        || uploads.size() > MAX_UPLOADS
        || !upload.takesRecords()
        || upload.isDue
        || upload.sharedRecords == upload.records.size()
        || upload.bytes > SharedUploads.MAX_BYTES
        || upload.parts >= MAX_PARTS
        || upload.sharedObjectBytes >= MAX_SHARED_BYTES) {
      return null;
    }
    return new SharedUploads.Offer(
        new SharedObject.Member(pchannel(), fence.epoch(), upload.sequence),
        upload.bytes - upload.sharedRecordBytes);
  }

  /// Hands the records of the [#offer] to a shared object with `objectBytes` of records, and gives
  /// up this log's turn in the budget.
  SharedUploads.Share share(long objectBytes) {
    awaitsBudget = false;
    deps.budget.withdraw(turn);
    lease.renewEarly();
    Upload upload = uploads.getLast();
    int from = upload.sharedRecords;
    int to = upload.records.size();
    List<ByteBuffer> records = upload.records.subList(from, to);
    // They are needed after their acknowledgment, when the caller may reuse its buffers.
    records.replaceAll(it -> ByteBuffer.allocate(it.remaining()).put(it.duplicate()).flip());
    upload.sharedRecords = to;
    upload.sharedRecordBytes = upload.bytes;
    upload.sharedObjectBytes += objectBytes;
    if (upload.parts++ == 0) {
      upload.timer = deps.scheduler.schedule(MAX_OPEN, () -> complete(upload));
    }
    return new SharedUploads.Share(
        new SharedObject.Part(from, last, List.copyOf(records)),
        isStored -> {
          if (isStored) {
            upload.storedParts.put(from, to);
            checkIfStored();
          } else {
            complete(upload);
          }
        });
  }

  /// Uploads an open object as a whole in this log's next turn.
  private void complete(Upload upload) {
    upload.isDue = true;
    advance(/* hasBudget= */ false);
  }

  private void finishClosing() {
    Invariant.check(appends.isEmpty(), "%s has appends in flight", pchannel());
    uploads.forEach(upload -> upload.timer.cancel());
    uploads.clear();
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
    duty.begin(upload);
    lease.renewEarly();
    long startNanos = deps.budget.nanoTime();
    reviewLater(upload, startNanos);
    Futures.onComplete(
        CompletableFuture.runAsync(
            () -> directory.objects().put(keyOf(upload), upload.content), deps.blocking),
        (_, failure) -> onAttempt(upload, startNanos, failure),
        deps.loop.unlessClosed());
  }

  private void reviewLater(Upload upload, long startNanos) {
    upload.timer =
        deps.scheduler.schedule(REPEAT.delay(upload.attempts++), () -> review(upload, startNanos));
  }

  /// Repeats an upload that has failed, or hedges one whose attempt has run since `startNanos`.
  private void review(Upload upload, long startNanos) {
    if (upload.isStored() || isClosed()) {
      return;
    }
    // If all uploads are slow, further attempts only make them slower.
    boolean isOutlier = deps.budget.nanoTime() - startNanos >= deps.budget.slowDuration().toNanos();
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
    duty.end(upload, failure);
    if (failure == null) {
      upload.transition(UploadState.UPLOADING, UploadState.STORED);
      upload.timer.cancel();
      deps.budget.recordUpload(startNanos);
    } else if (state == State.DRAINING) {
      fail(closeReason());
    } else if (RetryPolicy.isWorthLogging(upload.attempts)) {
      LOG.atWarn()
          .addKeyValue("pchannel", pchannel())
          .log("WAL upload failed, retrying: {}", Futures.unwrap(failure).getMessage());
    }
    if (failure != null) {
      check();
    } else {
      checkIfStored();
    }
  }

  /// Checks the fence if that would acknowledge something.
  private void checkIfStored() {
    Upload first = uploads.peek();
    if (first != null && (first.isStored() || first.storedRecords() > openRecords.size())) {
      check();
    }
  }

  /// Checks the fence, which confirms the leading objects that are stored by now, and the leading
  /// parts of the next one.
  private void check() {
    if (isChecking || isClosed()) {
      return;
    }
    isChecking = true;
    duty.begin(FENCE_CHECK);
    long stored = uploads.stream().takeWhile(Upload::isStored).count();
    int inParts = uploads.stream().skip(stored).findFirst().map(Upload::storedRecords).orElse(0);
    CompletableFuture<?> leased =
        stored == 0 && inParts == openRecords.size() ? Futures.done() : lease.check();
    Futures.onComplete(
        shared.check(fence).thenCompose(_ -> leased),
        (_, failure) -> onChecked(stored, inParts, failure),
        deps.loop.unlessClosed());
  }

  private void onChecked(long stored, int inParts, @Nullable Throwable failure) {
    isChecking = false;
    if (isClosed()) {
      return;
    }
    if (failure == null) {
      duty.cancel(FENCE_CHECK);
      for (long i = 0; i < stored; i++) {
        acknowledge(uploads.remove());
      }
      if (inParts > openRecords.size()) {
        acknowledgeParts(uploads.element(), inParts);
      }
      checkIfStored();
      advance(/* hasBudget= */ false);
    } else if (Futures.errorOf(failure).code() == ErrorCode.CHANNEL_NOT_AVAILABLE) {
      fail(Futures.errorOf(failure));
    } else if (state == State.DRAINING) {
      fail(closeReason());
    } else {
      duty.end(FENCE_CHECK, failure);
      deps.scheduler.schedule(CHECK_RETRY_DELAY, this::check);
    }
  }

  private void acknowledge(Upload upload) {
    Invariant.check(
        upload.isStored() && upload.sequence == lastComplete() + 1,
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
    completeEnd = LogObject.idOf(upload.sequence, upload.records.size() - 1);
    openRecords = List.of();
    last = completeEnd;
    packer.onAcknowledged(upload.sequence, keyOf(upload), upload.content);
  }

  /// Acknowledges the first `count` records of the open object.
  private void acknowledgeParts(Upload upload, int count) {
    Invariant.check(
        upload.sequence == lastComplete() + 1 && count <= upload.sharedRecords,
        "acknowledging %s records of the object %s after the record %s",
        count,
        upload.sequence,
        last);
    List<WalRecord> records = new ArrayList<>(openRecords);
    for (int index = records.size(); index < count; index++) {
      byte[] copy = upload.records.get(index).array();
      records.add(new WalRecord(LogObject.idOf(upload.sequence, index), copy, 0, copy.length));
    }
    openRecords = records;
    last = records.getLast().id();
  }

  /// Returns the sequence number of the last object that is acknowledged as a whole, or -1.
  long lastComplete() {
    return LogObject.sequenceOf(completeEnd);
  }

  /// Returns the acknowledged records after the [#lastComplete] object. The caller must not modify
  /// the list.
  List<WalRecord> openRecords() {
    return openRecords;
  }

  /// Closes the log and fails the appends in flight, whose outcome the next writer decides.
  void fail(DbException reason) {
    closeReason = reason;
    state = State.DRAINING;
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
    long own = LogObject.sequenceOf(position);
    Optional<MessageId> inObject =
        own < manifest.start()
            ? Optional.empty()
            : directory.findAfterLost(position, manifest.epochOf(own));
    if (inObject.isPresent()) {
      return inObject.get();
    }
    long sequence = Math.max(manifest.start(), LogObject.sequenceOf(position) + 1);
    Set<String> page = null;
    for (; sequence <= lastComplete() && packs.covering(sequence) == null; sequence++) {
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

  PageMarkers markers() {
    return markers;
  }

  /// Retains the last complete object. The future also waits for the deletions, unless
  /// [LogTruncator] postpones them.
  @Override
  public CompletableFuture<Void> truncate(MessageId before) {
    return whileOpen(() -> truncator.truncate(before));
  }

  /// Returns the last record of the [#lastComplete] object.
  MessageId completeEnd() {
    return completeEnd;
  }

  /// Adopts a stored manifest with a later start, after which the fence has held.
  void onTruncated(Manifest moved) {
    manifest = moved;
    packs.removeBefore(moved.start());
  }

  /// Deletes the objects that the manifest has made obsolete.
  CompletableFuture<Void> sweep() {
    return truncator.sweep();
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
  @CanIgnoreReturnValue // It never fails.
  CompletableFuture<Void> drain() {
    if (state == State.OPEN) {
      closeReason = WalErrors.closed(pchannel());
      state = State.DRAINING;
    }
    advance(/* hasBudget= */ false);
    return drained;
  }
}
