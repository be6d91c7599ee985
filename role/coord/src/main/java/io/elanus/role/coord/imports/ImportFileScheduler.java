package io.elanus.role.coord.imports;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataNodeSlots;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.CheckFile;
import io.elanus.wire.service.DataNodeService.FileChecked;
import io.elanus.wire.service.DataNodeService.FileImported;
import io.elanus.wire.service.DataNodeService.FileProgress;
import io.elanus.wire.service.DataNodeService.FindFileProgress;
import io.elanus.wire.service.DataNodeService.ImportFile;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.elanus.wire.service.DataNodeService.StampSegments;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.IdRange;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the per-file tasks of one import job on DataNodes, retries them, and persists their
/// results. Each file has at most one task in flight.
///
/// A file is identified by its `index` in the request. In a snapshot restore, each segment of the
/// snapshot counts as a file.
///
/// Confined to the coordinator's data loop.
final class ImportFileScheduler {
  private static final Logger log = LoggerFactory.getLogger(ImportFileScheduler.class);
  private static final Duration TASK_TIMEOUT = Duration.ofHours(3);
  private static final Duration ID_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(1);

  /// The number of segment ids reserved for one attempt to write a file.
  private static final int SEGMENTS_PER_FILE = 4096;

  /// Keeps the size of a file's id range, one id per row plus the segment ids, within an `int`.
  private static final long MAX_ROWS_PER_FILE = 1L << 30;

  /// The number of coordinator restarts during one task that fails the job. The file may be the
  /// cause of the crashes, which would otherwise repeat forever.
  static final int MAX_INTERRUPTED = 5;

  private interface NodeCall<T> {
    CompletableFuture<T> send(DataNodeService node, CallContext context);
  }

  private final ImportDeps deps;
  private final DataNodeSlots slots;
  private final ImportProgress progress;
  private final Supplier<ImportJob> job;
  private final Runnable onChange;
  private final TreeSet<Integer> inFlight = new TreeSet<>();
  private final FileAttempts attempts = new FileAttempts();
  private final Cancellation cancellation = new Cancellation();

  /// The number of earlier coordinators that started a file's current task, by file index.
  private final TreeMap<Integer, Integer> interruptions = new TreeMap<>();

  private @Nullable String failure;

  /// Creates an idle scheduler.
  ///
  /// @param progress receives each result once it is durable
  /// @param job supplies the job's current record
  /// @param onChange runs when a task has finished, is due for a retry, or has failed permanently
  ImportFileScheduler(
      ImportDeps deps,
      DataNodeSlots slots,
      ImportProgress progress,
      Supplier<ImportJob> job,
      Runnable onChange) {
    this.deps = deps;
    this.slots = slots;
    this.progress = progress;
    this.job = job;
    this.onChange = onChange;
  }

  void recover(InFlightFile file) {
    interruptions.put(file.index(), file.times());
    if (file.times() >= MAX_INTERRUPTED) {
      failure =
          "file "
              + nameOf(file.index())
              + " was abandoned: the server stopped "
              + file.times()
              + " times while it was being imported";
    }
  }

  /// Returns why a file has failed permanently, or null if none has.
  @Nullable String failure() {
    return failure;
  }

  /// Cancels the running tasks and starts no more.
  void cancel() {
    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
  }

  /// Starts validating the remaining files, and returns whether all are validated.
  boolean ensureValidated(CollectionMeta collection) {
    return ensure(progress::isValidated, index -> validate(collection, index));
  }

  /// Starts writing the remaining files as segments, and returns whether all are written.
  boolean ensureWritten(CollectionMeta collection) {
    return ensure(progress::isWritten, index -> allocateIdsAndWrite(collection, index));
  }

  /// Starts applying the final timestamps to the remaining files, and returns whether all have
  /// them.
  boolean ensureStamped(CollectionMeta collection) {
    Map<SegmentId, HybridTs> due = progress.unstamped(job.get());
    return ensure(
        index -> progress.file(index).segments().stream().noneMatch(s -> due.containsKey(s.id())),
        index -> stamp(collection, index, due));
  }

  /// Starts a task for each file that is neither done nor in flight, and returns whether all are
  /// done.
  private boolean ensure(IntPredicate isDone, IntConsumer start) {
    boolean allDone = true;
    for (int index = 0; index < job.get().fileCount(); index++) {
      if (!isDone.test(index)) {
        allDone = false;
        if (inFlight.add(index)) {
          start.accept(index);
        }
      }
    }
    return allDone;
  }

  private void validate(CollectionMeta collection, int index) {
    SnapshotMeta snapshot = job.get().snapshot(deps.catalog());
    if (snapshot != null) {
      SegmentStats stats = snapshot.contents().segments().get(index).stats();
      persist(ImportedFile.checked(index, stats.sizeBytes(), stats.rows()));
      return;
    }
    CheckFile request = new CheckFile(collection, job.get().unit(index));
    submit(
        "check " + nameOf(index),
        index,
        (node, context) -> node.checkFile(context, request),
        (FileChecked result) -> {
          if (result.rows() <= MAX_ROWS_PER_FILE) {
            persist(ImportedFile.checked(index, result.sizeBytes(), result.rows()));
          } else {
            onFailure(
                index,
                ImportRequestValidator.rejection(
                    "file " + nameOf(index) + " has more than " + MAX_ROWS_PER_FILE + " rows"));
          }
        });
  }

  /// Each attempt gets a new range of ids: first for auto-generated keys, then for segments.
  private void allocateIdsAndWrite(CollectionMeta collection, int index) {
    SnapshotMeta snapshot = job.get().snapshot(deps.catalog());
    int rows = snapshot == null ? (int) progress.file(index).rows() : 0;
    deps.loop()
        .call(
            "ids for " + nameOf(index),
            ID_TIMEOUT,
            context -> deps.tso().allocId(context, new AllocId(rows + SEGMENTS_PER_FILE)),
            (CallOutcome<IdRange> outcome) -> {
              switch (outcome) {
                case CallOutcome.Failure<IdRange>(var error) -> onFailure(index, error);
                case CallOutcome.Success<IdRange>(var ids) -> {
                  if (snapshot == null) {
                    write(collection, index, rows, ids);
                  } else {
                    restore(collection, index, snapshot, new SegmentId(ids.first()));
                  }
                }
              }
            });
  }

  private void write(CollectionMeta collection, int index, int rows, IdRange ids) {
    ImportFile.Destination output =
        new ImportFile.Destination(
            job.get().ts(),
            ids.first(),
            new IdRange(ids.first() + rows, SEGMENTS_PER_FILE),
            deps.dataCoord().maxSegmentBytes());
    FileChecked checked = new FileChecked(rows, progress.file(index).sizeBytes());
    ImportFile request =
        new ImportFile(
            collection, job.get().request().partitionId(), job.get().unit(index), checked, output);
    submit(
        "import " + nameOf(index),
        index,
        (node, context) -> node.importFile(context, request),
        (FileImported result) -> onWritten(index, result));
  }

  /// Copies one segment of a snapshot. Shards are matched by position and partitions by name.
  private void restore(
      CollectionMeta collection, int index, SnapshotMeta snapshot, SegmentId newId) {
    SegmentMeta segment = snapshot.contents().segments().get(index);
    PartitionMeta source = snapshot.collection().partition(segment.location().partitionId());
    PartitionMeta target = source == null ? null : collection.partition(source.name());
    // The partition has been dropped, even if a new one has its name.
    if (target == null || target.createdTs().isAfter(collection.createdTs())) {
      persist(progress.file(index).withSegments(List.of()));
      return;
    }
    int shard = snapshot.collection().vchannels().indexOf(segment.location().vchannel());
    RestoreSegment request =
        new RestoreSegment(
            collection,
            new RestoreSegment.Origin(
                snapshot.collection(),
                segment,
                snapshot.contents().deltasOf(segment),
                snapshot.contents().ts()),
            newId,
            new SegmentMeta.Location(
                collection.id(), target.id(), collection.vchannels().get(shard)),
            collection.createdTs());
    submit(
        "restore " + nameOf(index),
        index,
        (node, context) -> node.restoreSegment(context, request),
        (FileImported result) -> onWritten(index, result));
  }

  private void onWritten(int index, FileImported result) {
    persist(progress.file(index).withSegments(result.segments()));
  }

  /// Stamps the segments of a file that share a timestamp. [#ensureStamped] continues with the
  /// rest.
  private void stamp(CollectionMeta collection, int index, Map<SegmentId, HybridTs> due) {
    List<SegmentMeta> written = progress.file(index).segments();
    HybridTs ts =
        written.stream()
            .map(s -> due.get(s.id()))
            .filter(Objects::nonNull)
            .findFirst()
            .orElseThrow();
    StampSegments request =
        new StampSegments(
            collection,
            written.stream().filter(segment -> ts.equals(due.get(segment.id()))).toList(),
            ts,
            job.get().commit().isEmpty() ? 0 : job.get().commit().getFirst().sourceTimeMs());
    submit(
        "commit " + nameOf(index),
        index,
        (node, context) -> node.stampSegments(context, request),
        (FileImported result) -> {
          Map<SegmentId, SegmentMeta> segments = new LinkedHashMap<>();
          progress.file(index).segments().forEach(segment -> segments.put(segment.id(), segment));
          result.segments().forEach(segment -> segments.put(segment.id(), segment));
          persist(progress.file(index).withSegments(List.copyOf(segments.values())));
        });
  }

  private CollectionId collectionId() {
    return job.get().request().target().collectionId();
  }

  private <T> void submit(String description, int index, NodeCall<T> call, Consumer<T> onSuccess) {
    slots.submit(
        collectionId(),
        node -> {
          if (cancellation.isCancelled()) {
            slots.release(collectionId(), node);
          } else {
            send(description, index, node, call, onSuccess);
          }
        });
  }

  private <T> void send(
      String description, int index, NodeId node, NodeCall<T> call, Consumer<T> onSuccess) {
    Function<CallContext, CompletableFuture<T>> markAndSend =
        context -> {
          DataNodeService service = deps.nodes().node(node);
          // Persist the marker first, so that a crash caused by this file is counted.
          InFlightFile marker = new InFlightFile(index, interruptions.getOrDefault(index, 0) + 1);
          return deps.store()
              .putInFlight(job.get().id(), marker)
              .thenCompose(_ -> call.send(service, context));
        };
    Cancellation attempt = new Cancellation();
    Cancellation.Registration link = cancellation.onCancel(attempt::cancel);
    Cancellation polling = new Cancellation();
    pollProgress(index, node, polling);
    deps.loop()
        .callTask(
            description,
            TASK_TIMEOUT,
            attempt,
            markAndSend,
            (CallOutcome<T> outcome) -> {
              link.close();
              polling.cancel(DbException.of(ErrorCode.CANCELED));
              slots.release(collectionId(), node);
              switch (outcome) {
                case CallOutcome.Success<T>(var value) -> onSuccess.accept(value);
                case CallOutcome.Failure<T>(var error) ->
                    onFailure(
                        index,
                        error,
                        error.code() == ErrorCode.DEADLINE_EXCEEDED
                            ? FileAttempts.TIMEOUT_WEIGHT
                            : 1);
              }
            });
  }

  /// Asks `node` for the progress of its task until `polling` is cancelled.
  private void pollProgress(int index, NodeId node, Cancellation polling) {
    FindFileProgress request = new FindFileProgress(collectionId(), nameOf(index));
    Consumer<CallOutcome<FileProgress>> onResponse =
        outcome -> {
          if (outcome instanceof CallOutcome.Success<FileProgress>(var read)
              && !polling.isCancelled()) {
            progress.advance(index, read.fraction());
          }
          pollProgress(index, node, polling);
        };
    deps.loop()
        .schedule(
            PROGRESS_INTERVAL,
            () -> {
              if (!polling.isCancelled() && !cancellation.isCancelled()) {
                deps.loop()
                    .call(
                        "import progress",
                        ID_TIMEOUT,
                        context -> deps.nodes().node(node).fileProgress(context, request),
                        onResponse);
              }
            });
  }

  private void onFailure(int index, DbException error) {
    onFailure(index, error, /* weight= */ 1);
  }

  private void onFailure(int index, DbException error, int weight) {
    if (cancellation.isCancelled()) {
      return;
    }
    // A committed job must complete, so its tasks are retried indefinitely.
    if (attempts.recordFailure(index, error, weight) && !job.get().isCommitted()) {
      failure = failure == null ? String.valueOf(error.getMessage()) : failure;
      onChange.run();
      return;
    }
    log.atWarn()
        .addKeyValue("job", job.get().id())
        .addKeyValue("file", nameOf(index))
        .addKeyValue("reason", error.getMessage())
        .log("failed to import file; retrying");
    deps.loop().schedule(attempts.retryDelay(index), () -> endAttempt(index));
  }

  private void persist(ImportedFile file) {
    if (job.get().phase().isFinished()) {
      discard(file.segments()); // The job's records may already have been deleted.
      return;
    }
    deps.loop()
        .whenComplete(
            deps.store().putFile(job.get().id(), file),
            outcome -> {
              if (job.get().phase().isFinished()) {
                discard(file.segments());
              } else if (outcome instanceof CallOutcome.Failure<?>(var error)) {
                // The write may have been applied, so keep its segments. The retry overwrites it.
                onFailure(file.index(), error);
              } else {
                progress.put(file);
                interruptions.remove(file.index());
                endAttempt(file.index());
              }
            });
  }

  private void endAttempt(int index) {
    inFlight.remove(index);
    onChange.run();
  }

  /// Schedules the deletion of segments that will never be registered.
  void discard(List<SegmentMeta> segments) {
    segments.forEach(segment -> deps.dataCoord().discard(segment.path()));
  }

  private String nameOf(int index) {
    return job.get().unit(index).name();
  }
}
