package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.runner.AttemptLog;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.runner.Task;
import io.elanus.role.coord.runner.TaskKind;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.CheckFile;
import io.elanus.wire.service.DataNodeService.FileChecked;
import io.elanus.wire.service.DataNodeService.FileImported;
import io.elanus.wire.service.DataNodeService.FindFileProgress;
import io.elanus.wire.service.DataNodeService.ImportFile;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.elanus.wire.service.DataNodeService.StampSegments;
import io.elanus.wire.service.TsoService.IdRange;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Plans the per-file tasks of one import job, and persists their attempts and results. Each file
/// has at most one task at a time.
///
/// A file is identified by its `index` in the request. In a snapshot restore, each segment of the
/// snapshot counts as a file.
///
/// Confined to the coordinator's data loop.
final class FileTasks {
  static final TaskKind KIND =
      new TaskKind(
          "import",
          Duration.ofHours(3),
          new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofMinutes(1)));

  private static final Duration PROGRESS_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(1);

  /// The number of segment ids reserved for one attempt to write a file.
  private static final int SEGMENTS_PER_FILE = 4096;

  /// Keeps the size of a file's id range, one id per row plus the segment ids, within an `int`.
  private static final long MAX_ROWS_PER_FILE = 1L << 30;

  /// The number of equal errors that fails a file, so that a job ends during a lasting outage.
  private static final int MAX_ERRORS = 10;

  /// The same limit for timeouts, after which a retry is unlikely to be faster.
  private static final int MAX_TIMEOUTS = 2;

  /// Bounds the waiting tasks of a restore, which can have any number of files.
  private static final int MAX_PLANNED = 2048;

  /// A part is read into memory. This is enough for about 80,000 delta logs in one shard.
  private static final long MAX_PART_BYTES = 16 << 20;

  /// A file has one task at a time, so its history needs no id.
  private static final TaskAttempts NO_ATTEMPTS = TaskAttempts.none(/* task= */ 0);

  private final ImportDeps deps;
  private final ImportProgress progress;
  private final Supplier<ImportJob> job;
  private final Runnable onChange;
  private final Set<Integer> planned = new TreeSet<>();
  private final Map<Integer, TaskAttempts> histories = new TreeMap<>();
  private @Nullable String failure;
  private boolean cancelled;

  /// Creates an instance without tasks.
  ///
  /// @param progress receives each result once it is durable
  /// @param job supplies the job's current record
  /// @param onChange runs when a task has finished or failed
  FileTasks(ImportDeps deps, ImportProgress progress, Supplier<ImportJob> job, Runnable onChange) {
    this.deps = deps;
    this.progress = progress;
    this.job = job;
    this.onChange = onChange;
  }

  /// Fails the job if a file has no attempts left, because it may be what stops the server.
  void recover(InFlightFile file) {
    if (file.times() > 0) {
      TaskAttempts interrupted =
          new TaskAttempts(
              NO_ATTEMPTS.task(),
              file.times() - 1,
              /* reason= */ "",
              /* running= */ true,
              /* rejected= */ false);
      histories.put(file.index(), interrupted);
      String reason = interrupted.assumingStopped().failure();
      if (reason != null) {
        failure = "file " + nameOf(file.index()) + " was abandoned: it " + reason;
      }
    }
  }

  /// Returns why a file has failed permanently, or null if none has.
  @Nullable String failure() {
    return failure;
  }

  /// Cancels the waiting and running tasks and starts no more.
  void cancel() {
    cancelled = true;
    deps.dataCoord().runner().cancelObsolete(collectionId());
  }

  /// Starts validating the remaining files, and returns whether all are validated.
  boolean ensureValidated(CollectionMeta collection) {
    return ensure(progress::isValidated, index -> new Check(collection, index));
  }

  /// Starts writing the remaining files as segments, and returns whether all are written.
  boolean ensureWritten(CollectionMeta collection) {
    SnapshotMeta snapshot = job.get().snapshot(deps.catalog());
    return ensure(
        progress::isWritten,
        index ->
            snapshot == null
                ? new Write(collection, index)
                : new Restore(collection, index, snapshot));
  }

  /// Starts applying the final timestamps to the remaining files, and returns whether all have
  /// them.
  boolean ensureStamped(CollectionMeta collection) {
    Map<SegmentId, HybridTs> due = progress.unstamped(job.get());
    return ensure(
        index -> progress.file(index).segments().stream().noneMatch(s -> due.containsKey(s.id())),
        index -> new Stamp(collection, index, due));
  }

  /// Runs a task for each file that is not done and has none, and returns whether all are done.
  private boolean ensure(IntPredicate isDone, IntFunction<FileTask> plan) {
    boolean allDone = true;
    for (int index = 0; index < job.get().fileCount(); index++) {
      if (!isDone.test(index)) {
        if (planned.size() == MAX_PLANNED) {
          return false;
        }
        allDone = false;
        if (!cancelled && planned.add(index)) {
          run(plan.apply(index));
        }
      }
    }
    return allDone;
  }

  private void run(FileTask task) {
    deps.loop()
        .finish(
            deps.dataCoord().runner().run(task),
            (_, error) -> {
              planned.remove(task.index);
              if (error != null && failure == null) {
                failure = String.valueOf(error.getMessage());
              }
              onChange.run();
            });
  }

  private CollectionId collectionId() {
    return job.get().request().target().collectionId();
  }

  /// Schedules the deletion of segments that will never be registered.
  void discard(List<SegmentMeta> segments) {
    segments.forEach(segment -> deps.dataCoord().discard(segment.path()));
  }

  private String nameOf(int index) {
    return job.get().unit(index).name();
  }

  /// Persists the attempts on a file as its [InFlightFile]. A committed job must complete, so its
  /// attempts are not limited.
  private final class FileAttemptLog implements AttemptLog {
    private final int index;

    FileAttemptLog(int index) {
      this.index = index;
    }

    @Override
    public CollectionId collection() {
      return collectionId();
    }

    @Override
    public Map<?, TaskAttempts> read() {
      return cancelled
          ? Map.of()
          : Map.of(
              List.of(job.get().id(), index), job.get().isCommitted() ? NO_ATTEMPTS : history());
    }

    private TaskAttempts history() {
      return histories.getOrDefault(index, NO_ATTEMPTS);
    }

    @Override
    public CompletableFuture<?> update(UnaryOperator<TaskAttempts> next) {
      TaskAttempts updated = next.apply(history());
      if (cancelled || updated.equals(history())) {
        return CompletableFuture.completedFuture(null);
      }
      histories.put(index, updated);
      return deps.store()
          .putInFlight(
              job.get().id(), new InFlightFile(index, updated.assumingStopped().failures()));
    }
  }

  /// A task whose result is the new record of its file.
  private abstract class FileTask extends Task<ImportedFile> {
    final int index;
    private final CollectionMeta original;

    FileTask(String action, CollectionMeta collection, int index) {
      super(KIND, new FileAttemptLog(index), action + " " + nameOf(index));
      this.original = collection;
      this.index = index;
    }

    /// Returns the current definition, since a function may have been altered after a failure.
    CollectionMeta collection() {
      return Objects.requireNonNullElse(deps.catalog().storedCollection(collectionId()), original);
    }

    @Override
    protected boolean isNeeded() {
      return !cancelled;
    }

    /// Returns `response`, and asks `node` for its progress until it completes.
    <T> CompletableFuture<T> withProgress(
        DataNodeService node, CallContext task, CompletableFuture<T> response) {
      DataLoop loop = deps.loop();
      FindFileProgress request = new FindFileProgress(collectionId(), nameOf(index));
      BooleanSupplier hasEnded = () -> response.isDone() || task.cancellation().isCancelled();
      Supplier<CompletableFuture<Boolean>> poll =
          () ->
              hasEnded.getAsBoolean()
                  ? CompletableFuture.completedFuture(true)
                  : loop.rpc(
                          "import progress",
                          PROGRESS_TIMEOUT,
                          context -> node.fileProgress(context, request))
                      .thenApply(read -> {
                        if (!hasEnded.getAsBoolean()) {
                          progress.advance(index, read.fraction());
                        }
                        return false;
                      });
      loop.schedule(
          PROGRESS_INTERVAL,
          () ->
              Repeat.untilDone(
                  loop.scheduler(), "reading the progress of an import", PROGRESS_INTERVAL, poll));
      return response;
    }

    /// Returns the record with the new segments, which are discarded if they arrive too late.
    CompletableFuture<ImportedFile> written(
        CallContext context, CompletableFuture<FileImported> response) {
      ImportedFile file = progress.file(index);
      return response.thenApply(result -> {
        context.cancellation().onCancel(_ -> deps.loop().post(() -> discard(result.segments())));
        return file.withSegments(result.segments());
      });
    }

    @Override
    protected CompletableFuture<?> commit(ImportedFile file) {
      // The records of a finished job may already have been deleted. A write that fails may have
      // been applied, so its segments are kept, and the retry overwrites it.
      CompletableFuture<Void> stored =
          job.get().phase().isFinished()
              ? CompletableFuture.completedFuture(null)
              : deps.loop().onLoop(deps.store().putFile(job.get().id(), file));
      return stored.whenComplete((_, error) -> {
        if (job.get().phase().isFinished()) {
          discard(file.segments());
        } else if (error == null) {
          progress.put(file);
          histories.remove(index);
        }
      });
    }

    @Override
    protected DbException classify(DbException error) {
      return job.get().isCommitted() ? AttemptTracker.asOutage(error) : error;
    }

    @Override
    protected boolean onFailure(DbException error, int times) {
      deps.loop().post(onChange); // The job may have another reason to end.
      int limit =
          switch (error.code()) {
            case DATA_INTEGRITY -> 1;
            case DEADLINE_EXCEEDED -> MAX_TIMEOUTS;
            case RATE_LIMIT -> Integer.MAX_VALUE; // Other tasks temporarily hold the memory.
            default -> MAX_ERRORS;
          };
      return job.get().isCommitted()
          || (times < limit && histories.getOrDefault(index, NO_ATTEMPTS).failure() == null);
    }
  }

  private final class Check extends FileTask {
    Check(CollectionMeta collection, int index) {
      super("check", collection, index);
    }

    @Override
    protected @Nullable ImportedFile knownResult() {
      // The progress of a restore counts segments, whose metadata may not have been read yet.
      return job.get().source() == null
          ? null
          : ImportedFile.checked(index, /* sizeBytes= */ 0, /* rows= */ 1);
    }

    @Override
    protected CompletableFuture<ImportedFile> send(
        DataNodeService node, CallContext context, long unusedId) {
      CheckFile request = new CheckFile(collection(), job.get().unit(index));
      return withProgress(node, context, node.checkFile(context, request))
          .thenApply(result -> {
            if (result.rows() > MAX_ROWS_PER_FILE) {
              throw ImportRequestValidator.rejection(
                  "file " + nameOf(index) + " has more than " + MAX_ROWS_PER_FILE + " rows");
            }
            return ImportedFile.checked(index, result.sizeBytes(), result.rows());
          });
    }
  }

  private final class Write extends FileTask {
    Write(CollectionMeta collection, int index) {
      super("import", collection, index);
    }

    /// The ids are for auto-generated keys, and then for segments.
    @Override
    protected int idCount() {
      return (int) progress.file(index).rows() + SEGMENTS_PER_FILE;
    }

    @Override
    protected CompletableFuture<ImportedFile> send(
        DataNodeService node, CallContext context, long firstId) {
      ImportedFile file = progress.file(index);
      ImportFile request =
          new ImportFile(
              collection(),
              job.get().request().partitionId(),
              job.get().unit(index),
              new FileChecked(file.rows(), file.sizeBytes()),
              new ImportFile.Destination(
                  job.get().ts(),
                  firstId,
                  new IdRange(firstId + file.rows(), SEGMENTS_PER_FILE),
                  deps.dataCoord().maxSegmentBytes()));
      return written(context, withProgress(node, context, node.importFile(context, request)));
    }
  }

  /// Copies one segment of a snapshot. Shards are matched by position and partitions by name.
  private final class Restore extends FileTask {
    private final SnapshotMeta snapshot;

    Restore(CollectionMeta collection, int index, SnapshotMeta snapshot) {
      super("restore", collection, index);
      this.snapshot = snapshot;
    }

    @Override
    protected CompletableFuture<ImportedFile> send(
        DataNodeService node, CallContext context, long newId) {
      SnapshotMeta.Parts parts = snapshot.contents().parts();
      return parts == null
          ? copy(node, context, newId, snapshot.contents().part(index))
          : deps.loop()
              .onLoop(deps.loop().blocking(() -> read(parts)))
              .thenCompose(part -> copy(node, context, newId, part));
    }

    /// Blocks.
    private SnapshotMeta.Contents read(SnapshotMeta.Parts parts) {
      String key = parts.keyOf(index);
      long bytes = deps.objects().sizeOrFail(key);
      if (bytes > MAX_PART_BYTES) {
        throw DbException.outOfRange("size of " + key, bytes, 1, MAX_PART_BYTES);
      }
      SnapshotMeta.Contents part =
          WireJson.read(deps.objects().get(key), SnapshotMeta.Contents.class);
      if (part.segments().size() != 1 || shardOf(part.segments().getFirst()) < 0) {
        throw DbException.withMessageSuffix(
            ErrorCode.DATA_INTEGRITY, key + " must list one segment of the snapshot's shards");
      }
      return part.relocate(path -> parts.directory() + path);
    }

    private int shardOf(SegmentMeta segment) {
      return snapshot.collection().vchannels().indexOf(segment.location().vchannel());
    }

    private CompletableFuture<ImportedFile> copy(
        DataNodeService node, CallContext context, long newId, SnapshotMeta.Contents part) {
      CollectionMeta collection = collection();
      SegmentMeta segment = part.segments().getFirst();
      PartitionMeta source = snapshot.collection().partition(segment.location().partitionId());
      PartitionMeta target = source == null ? null : collection.partition(source.name());
      // The partition has been dropped, even if a new one has its name.
      if (target == null || target.createdTs().isAfter(collection.createdTs())) {
        return CompletableFuture.completedFuture(progress.file(index).withSegments(List.of()));
      }
      RestoreSegment request =
          new RestoreSegment(
              collection,
              new RestoreSegment.Origin(
                  snapshot.collection(), segment, part.deltas(), snapshot.contents().ts()),
              new SegmentId(newId),
              new SegmentMeta.Location(
                  collection.id(), target.id(), collection.vchannels().get(shardOf(segment))),
              collection.createdTs());
      return written(context, node.restoreSegment(context, request));
    }
  }

  /// Stamps the segments of a file that share a timestamp. [#ensureStamped] continues with the
  /// rest.
  private final class Stamp extends FileTask {
    private final Map<SegmentId, HybridTs> due;

    Stamp(CollectionMeta collection, int index, Map<SegmentId, HybridTs> due) {
      super("commit", collection, index);
      this.due = due;
    }

    @Override
    protected CompletableFuture<ImportedFile> send(
        DataNodeService node, CallContext context, long unusedId) {
      ImportedFile file = progress.file(index);
      HybridTs ts =
          file.segments().stream()
              .map(s -> due.get(s.id()))
              .filter(Objects::nonNull)
              .findFirst()
              .orElseThrow();
      StampSegments request =
          new StampSegments(
              collection(),
              file.segments().stream().filter(segment -> ts.equals(due.get(segment.id()))).toList(),
              ts,
              job.get().commit().isEmpty() ? 0 : job.get().commit().getFirst().sourceTimeMs());
      return node.stampSegments(context, request)
          .thenApply(result -> {
            Map<SegmentId, SegmentMeta> segments = new LinkedHashMap<>();
            file.segments().forEach(segment -> segments.put(segment.id(), segment));
            result.segments().forEach(segment -> segments.put(segment.id(), segment));
            return file.withSegments(List.copyOf(segments.values()));
          });
    }
  }
}
