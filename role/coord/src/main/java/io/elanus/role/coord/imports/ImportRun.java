package io.elanus.role.coord.imports;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataNodeSlots;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.CheckFile;
import io.elanus.wire.service.DataNodeService.FileChecked;
import io.elanus.wire.service.DataNodeService.FileImported;
import io.elanus.wire.service.DataNodeService.FileUnit;
import io.elanus.wire.service.DataNodeService.ImportFile;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.elanus.wire.service.DataNodeService.StampSegments;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.IdRange;
import io.elanus.wire.service.TsoService.TimestampRange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One import job on its way (states: [io.elanus.wire.meta.ImportPhase]). Each step is durable
/// before the next begins: after a restart the job goes on behind the last one. What a lost step
/// had written is under ids that nothing names.
///
/// Owned by: the coordinator's data loop.
final class ImportRun {
  private static final Logger LOG = LoggerFactory.getLogger(ImportRun.class);

  /// For one file.
  private static final Duration TIMEOUT = Duration.ofHours(3);

  private static final Duration SERVED_PAUSE = Duration.ofMillis(100);
  private static final Duration STORE_PAUSE = Duration.ofSeconds(1);

  /// Coordinators that ended while a file was worked on. A file may be what ends its process, and
  /// would do so for ever.
  static final int MAX_INTERRUPTED = 5;

  private static final String ABORTED = "aborted by user";

  private static final int SEGMENTS_PER_FILE = 4096;
  private static final long MAX_ROWS_PER_FILE = 1L << 30;

  /// Segments that become live in one transaction; etcd takes 128 operations.
  static final int MAX_SEGMENTS_PER_TXN = 100;

  private final ImportDeps world;
  private final DataNodeSlots slots;
  private final Consumer<ImportRun> finished;
  private final TreeMap<Integer, ImportedFile> files = new TreeMap<>();
  private final TreeSet<Integer> underWay = new TreeSet<>();
  private final FileAttempts attempts = new FileAttempts();
  private final Cancellation cancellation = new Cancellation();

  /// How many earlier coordinators had begun a file's next step.
  private final TreeMap<Integer, Integer> interrupted = new TreeMap<>();

  private ImportJob job;
  private @Nullable CompletableFuture<Void> stamped;
  private @Nullable String failure;
  private CompletableFuture<Void> afterSaving = CompletableFuture.completedFuture(null);
  private boolean saving;
  private boolean registering;

  /// A client has said so; the phase follows.
  private boolean committing;

  private boolean ready;
  private boolean closed;
  private Timers.@Nullable Cancellable wake;

  /// `finished` hears once of the job's end.
  ImportRun(ImportDeps world, DataNodeSlots slots, ImportJob job, Consumer<ImportRun> finished) {
    this.world = world;
    this.slots = slots;
    this.job = job;
    this.finished = finished;
  }

  ImportJob job() {
    return job;
  }

  CollectionId collection() {
    return job.order().target().collectionId();
  }

  void restore(ImportedFile file) {
    files.put(file.index(), file);
  }

  void restore(InFlightFile begun) {
    interrupted.put(begun.index(), begun.times());
    if (begun.times() >= MAX_INTERRUPTED) {
      failure =
          "file "
              + path(begun.index())
              + " was given up: the server stopped "
              + begun.times()
              + " times while it was being imported";
    }
  }

  /// What a client had said to an earlier coordinator, which may not have got to do it.
  void restoreEnd(boolean commit) {
    if (commit) {
      committing = true;
    } else {
      failure = ABORTED;
    }
  }

  /// Whether deletes from now on may concern its rows. Those of a manual job are written, as far as
  /// deletes go, when it is committed.
  boolean needsDeltaLogs() {
    return !job.phase().isFinished() && (!job.isManual() || committing || isCommitted());
  }

  void close() {
    closed = true;
    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
    if (wake != null) {
      wake.cancel();
    }
  }

  /// Gives the job its timestamp, durably, once however often it is asked for. Deletes made later
  /// hit its rows.
  CompletableFuture<Void> stamp() {
    if (stamped == null || stamped.isCompletedExceptionally()) {
      stamped =
          job.ts().equals(HybridTs.ZERO)
              ? world
                  .tso()
                  .allocTimestamp(CallContext.background("import"), new AllocTimestamp(1, null))
                  .thenCompose((TimestampRange range) -> stamp(job.withTimestamp(range.first())))
              : CompletableFuture.completedFuture(null);
    }
    return stamped;
  }

  private CompletableFuture<Void> stamp(ImportJob next) {
    return world
        .store()
        .put(ImportKeys.job(job.id()), WireJson.write(next))
        .thenCompose(_ ->
            world
                .loop()
                .submit(() -> {
                  job = next;
                  return CompletableFuture.completedFuture(null);
                }));
  }

  /// Starts what comes next; may be called at any time.
  void step() {
    if (closed || saving || job.phase().isFinished() || job.ts().equals(HybridTs.ZERO)) {
      return;
    }
    CollectionMeta collection = world.catalog().collection(collection());
    String reason = hindrance(collection);
    if (collection == null || reason != null) {
      save(job.finished(ImportPhase.FAILED, String.valueOf(reason), world.loop().wallMs()));
      return;
    }
    int wanted = job.order().files().size();
    switch (job.phase()) {
      case PENDING -> save(job.withPhase(ImportPhase.PRE_IMPORTING));
      case PRE_IMPORTING -> {
        if (files.size() == wanted) {
          save(job.withPhase(ImportPhase.IMPORTING));
        } else {
          startFiles(index -> !files.containsKey(index), index -> check(collection, index));
        }
      }
      case IMPORTING -> {
        if (files.values().stream().allMatch(ImportedFile::written)) {
          if (job.isManual()) {
            save(job.withPhase(ImportPhase.UNCOMMITTED));
          } else {
            register();
          }
        } else {
          startFiles(index -> !file(index).written(), index -> write(collection, index));
        }
      }
      case UNCOMMITTED -> {
        if (committing) {
          commit();
        }
      }
      case COMMITTING -> {
        if (files.values().stream().allMatch(this::isStamped)) {
          register();
        } else {
          startFiles(index -> !isStamped(file(index)), index -> stamp(collection, index));
        }
      }
      case INDEX_BUILDING -> {
        if (!ready && segments().stream().allMatch(this::isReady)) {
          ready = true;
          world.dataCoord().onImportReady(collection());
        }
        if (ready && segments().stream().allMatch(this::isServed)) {
          save(job.finished(ImportPhase.COMPLETED, "", world.loop().wallMs()));
        } else {
          wakeIn(SERVED_PAUSE);
        }
      }
      case COMPLETED, FAILED -> {}
    }
  }

  /// Why the job can't go on; null when it can. Once rows are live only the collection's end stops
  /// it.
  private @Nullable String hindrance(@Nullable CollectionMeta collection) {
    if (collection == null) {
      return "the collection was dropped";
    }
    if (registering || isCommitted()) {
      return null;
    }
    if (job.source() != null && snapshot() == null) {
      return "the snapshot was dropped";
    }
    boolean named = !job.order().partitionId().equals(Message.Import.HASHED);
    if (named && collection.partition(job.order().partitionId()) == null) {
      return "the partition was dropped";
    }
    long deadline = job.order().deadlineMs();
    if (deadline > 0 && failure == null) {
      long left = deadline - world.loop().wallMs();
      if (left <= 0) {
        return "import timeout";
      }
      wakeIn(Duration.ofMillis(left));
    }
    return failure;
  }

  /// What is restored; null when it is gone, or when files are imported.
  private @Nullable SnapshotMeta snapshot() {
    ImportJob.SnapshotSource source = job.source();
    if (source == null || source.exported() != null) {
      return source == null ? null : source.exported();
    }
    for (SnapshotMeta snapshot : world.catalog().snapshots(source.collection())) {
      if (snapshot.id() == source.snapshotId()) {
        return snapshot;
      }
    }
    return null;
  }

  /// From here on the rows will be there.
  private boolean isCommitted() {
    return job.registered() > 0
        || job.phase() == ImportPhase.COMMITTING
        || job.phase() == ImportPhase.INDEX_BUILDING
        || job.phase() == ImportPhase.COMPLETED;
  }

  // The client's word.

  /// Whether there is something to commit or abort yet; error 2100 when that can't be.
  boolean validateEnd(boolean commit) {
    boolean aborted = job.phase() == ImportPhase.FAILED && job.reason().equals(ABORTED);
    if (commit ? isCommitted() : aborted) {
      return false;
    }
    if (!job.isManual()) {
      throw ImportRequestValidator.rejection(
          "job " + job.id() + " is auto-commit, manual commit/abort not allowed");
    }
    if (commit && job.phase() != ImportPhase.UNCOMMITTED) {
      throw ImportRequestValidator.rejection(
          "job " + job.id() + " is in state " + job.phase().text() + ", expected Uncommitted");
    }
    if (isCommitted()) {
      throw ImportRequestValidator.rejection(
          "job "
              + job.id()
              + " is in terminal/committed state "
              + job.phase().text()
              + ", abort not allowed");
    }
    return job.phase() != ImportPhase.FAILED;
  }

  /// Commits or aborts, durably; does nothing when the job's state doesn't allow it.
  CompletableFuture<Void> end(boolean commit) {
    if (saving && !job.phase().isFinished()) {
      return afterSaving.thenCompose(_ -> end(commit));
    }
    if (commit && job.phase() == ImportPhase.UNCOMMITTED) {
      return commit();
    }
    if (!commit && !job.phase().isFinished() && !isCommitted()) {
      save(job.finished(ImportPhase.FAILED, ABORTED, world.loop().wallMs()));
      return afterSaving;
    }
    return CompletableFuture.completedFuture(null);
  }

  /// The rows count as written now: earlier deletes don't concern them.
  private CompletableFuture<Void> commit() {
    committing = true; // First: no delta log goes that the timestamp may turn out to be below.
    beginSaving();
    CompletableFuture<Void> stored = afterSaving;
    world
        .loop()
        .whenComplete(
            world
                .tso()
                .allocTimestamp(CallContext.background("import"), new AllocTimestamp(1, null)),
            outcome -> {
              switch (outcome) {
                case CallOutcome.Success<TimestampRange>(var range) ->
                    save(job.withTimestamp(range.first()).withPhase(ImportPhase.COMMITTING));
                case CallOutcome.Failure<TimestampRange> _ -> saved(job, outcome);
              }
            });
    return stored;
  }

  private ImportedFile file(int index) {
    return Objects.requireNonNull(files.get(index));
  }

  private void wakeIn(Duration delay) {
    if (wake != null) {
      wake.cancel();
    }
    wake =
        world
            .loop()
            .schedule(
                delay,
                () -> {
                  wake = null;
                  step();
                });
  }

  // The job's record.

  /// Tried again until it is stored; a deposed coordinator never gets there.
  private void save(ImportJob next) {
    beginSaving();
    world
        .loop()
        .whenComplete(
            world.store().put(ImportKeys.job(job.id()), WireJson.write(next)),
            outcome -> saved(next, outcome));
  }

  private void beginSaving() {
    saving = true;
    if (afterSaving.isDone()) {
      afterSaving = new CompletableFuture<>();
    }
  }

  private void saved(ImportJob next, CallOutcome<?> outcome) {
    CompletableFuture<Void> ended = afterSaving;
    afterSaving = CompletableFuture.completedFuture(null);
    saving = false;
    if (outcome instanceof CallOutcome.Failure<?>(var error)) {
      storeFailed(error);
      ended.completeExceptionally(error);
    } else {
      became(next);
      ended.complete(null);
    }
  }

  private void storeFailed(DbException error) {
    LOG.atWarn()
        .addKeyValue("job", job.id())
        .addKeyValue("reason", error.getMessage())
        .log("import job not stored");
    if (!world.store().isDeposed() && !closed) {
      wakeIn(STORE_PAUSE);
    }
  }

  private void became(ImportJob next) {
    boolean changed = next.phase() != job.phase();
    job = next;
    if (changed) {
      LOG.atInfo()
          .addKeyValue("job", job.id())
          .addKeyValue("collection", collection())
          .addKeyValue("phase", job.phase())
          .addKeyValue("reason", job.reason())
          .log("import job goes on");
    }
    if (job.phase().isFinished()) {
      cancellation.cancel(DbException.of(ErrorCode.CANCELED));
      finished.accept(this);
    } else {
      step();
    }
  }

  // Files.

  private void startFiles(IntPredicate wanted, IntConsumer start) {
    for (int index = 0; index < job.order().files().size(); index++) {
      if (wanted.test(index) && underWay.add(index)) {
        start.accept(index);
      }
    }
  }

  private FileUnit unit(int index) {
    return new FileUnit(job.order().files().get(index), job.order().options());
  }

  private String path(int index) {
    return unit(index).name();
  }

  private void check(CollectionMeta collection, int index) {
    SnapshotMeta snapshot = snapshot();
    if (snapshot != null) {
      SegmentStats stats = snapshot.contents().segments().get(index).stats();
      save(ImportedFile.checked(index, stats.sizeBytes(), stats.rows()));
      return;
    }
    CheckFile request = new CheckFile(collection, unit(index));
    call(
        "check " + path(index),
        index,
        (node, context) -> node.checkFile(context, request),
        (FileChecked found) -> {
          if (found.rows() <= MAX_ROWS_PER_FILE) {
            save(ImportedFile.checked(index, found.sizeBytes(), found.rows()));
          } else {
            failed(
                index,
                ImportRequestValidator.rejection(
                    "file " + path(index) + " has more than " + MAX_ROWS_PER_FILE + " rows"));
          }
        });
  }

  /// Ids first: for automatic keys and for segments.
  private void write(CollectionMeta collection, int index) {
    SnapshotMeta snapshot = snapshot();
    int rows = snapshot == null ? (int) file(index).rows() : 0;
    world
        .loop()
        .call(
            "ids for " + path(index),
            Duration.ofSeconds(10),
            context -> world.tso().allocId(context, new AllocId(rows + SEGMENTS_PER_FILE)),
            (CallOutcome<IdRange> outcome) -> {
              switch (outcome) {
                case CallOutcome.Failure<IdRange>(var error) -> failed(index, error);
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
            job.ts(),
            ids.first(),
            new IdRange(ids.first() + rows, SEGMENTS_PER_FILE),
            world.dataCoord().maxSegmentBytes());
    FileChecked checked = new FileChecked(rows, file(index).sizeBytes());
    ImportFile request =
        new ImportFile(collection, job.order().partitionId(), unit(index), checked, output);
    call(
        "import " + path(index),
        index,
        (node, context) -> node.importFile(context, request),
        (FileImported made) -> written(index, made));
  }

  private void written(int index, FileImported made) {
    if (job.phase().isFinished()) {
      discard(made.segments());
    } else {
      save(file(index).withSegments(made.segments()));
    }
  }

  /// The new collection has the same shards, in the same order, and its partitions by name.
  private void restore(
      CollectionMeta collection, int index, SnapshotMeta snapshot, SegmentId newId) {
    SegmentMeta segment = snapshot.contents().segments().get(index);
    PartitionMeta before = snapshot.collection().partition(segment.location().partitionId());
    PartitionMeta now = before == null ? null : collection.partition(before.name());
    if (now == null) {
      save(file(index).withSegments(List.of())); // Dropped since.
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
            new SegmentMeta.Location(collection.id(), now.id(), collection.vchannels().get(shard)),
            job.ts());
    call(
        "restore " + path(index),
        index,
        (node, context) -> node.restoreSegment(context, request),
        (FileImported made) -> written(index, made));
  }

  private boolean isStamped(ImportedFile file) {
    return file.segments().stream().allMatch(s -> s.stats().maxTs().equals(job.ts()));
  }

  private void stamp(CollectionMeta collection, int index) {
    StampSegments request = new StampSegments(collection, file(index).segments(), job.ts());
    call(
        "commit " + path(index),
        index,
        (node, context) -> node.stampSegments(context, request),
        (FileImported made) -> save(file(index).withSegments(made.segments())));
  }

  private interface Call<T> {
    CompletableFuture<T> on(DataNodeService node, CallContext context);
  }

  private <T> void call(String description, int index, Call<T> call, Consumer<T> answered) {
    slots.submit(node -> {
      if (closed || job.phase().isFinished()) {
        slots.release(node);
        return;
      }
      send(description, index, node, call, answered);
    });
  }

  private <T> void send(
      String description, int index, NodeId node, Call<T> call, Consumer<T> answered) {
    Function<CallContext, CompletableFuture<T>> onNode =
        context -> {
          DataNodeService service = world.nodes().node(node);
          return begin(index).thenCompose(_ -> call.on(service, context));
        };
    Cancellation attempt = new Cancellation();
    Cancellation.Registration link = cancellation.onCancel(attempt::cancel);
    world
        .loop()
        .callTask(
            description,
            TIMEOUT,
            attempt,
            onNode,
            (CallOutcome<T> outcome) -> {
              link.close();
              slots.release(node);
              switch (outcome) {
                case CallOutcome.Success<T>(var value) -> answered.accept(value);
                case CallOutcome.Failure<T>(var error) ->
                    failed(
                        index,
                        error,
                        error.code() == ErrorCode.DEADLINE_EXCEEDED
                            ? FileAttempts.TIMEOUT_WEIGHT
                            : 1);
              }
            });
  }

  /// Durable before a node hears of the file.
  private CompletableFuture<Void> begin(int index) {
    InFlightFile begun = new InFlightFile(index, interrupted.getOrDefault(index, 0) + 1);
    return world.store().put(ImportKeys.inFlight(job.id(), index), WireJson.write(begun));
  }

  private void failed(int index, DbException error) {
    failed(index, error, 1);
  }

  private void failed(int index, DbException error, int asAttempts) {
    if (closed || job.phase().isFinished()) {
      return;
    }
    if (attempts.recordFailure(index, error, asAttempts) && !isCommitted()) {
      failure = failure == null ? String.valueOf(error.getMessage()) : failure;
      step();
      return;
    }
    LOG.atWarn()
        .addKeyValue("job", job.id())
        .addKeyValue("file", path(index))
        .addKeyValue("reason", error.getMessage())
        .log("file not imported, will try again");
    world.loop().schedule(attempts.retryDelay(index), () -> ended(index));
  }

  private void ended(int index) {
    underWay.remove(index);
    step();
  }

  /// Before this is durable the file counts as not done.
  private void save(ImportedFile file) {
    world
        .loop()
        .whenComplete(
            world
                .store()
                .commit(
                    Txn.builder()
                        .put(ImportKeys.file(job.id(), file.index()), WireJson.write(file))
                        .delete(ImportKeys.inFlight(job.id(), file.index()))),
            outcome -> {
              if (job.phase().isFinished()) {
                discard(file.segments());
              } else if (outcome instanceof CallOutcome.Failure<?>(var error)) {
                // It may be stored all the same: what it names stays, another one replaces it.
                failed(file.index(), error);
              } else {
                files.put(file.index(), file);
                interrupted.remove(file.index());
                ended(file.index());
              }
            });
  }

  // Segments.

  private void discard(List<SegmentMeta> segments) {
    segments.forEach(segment -> world.dataCoord().discard(segment.path()));
  }

  /// Removes what a failed job had written.
  void discardAll() {
    discard(segments());
  }

  List<SegmentMeta> segments() {
    return files.values().stream().flatMap(file -> file.segments().stream()).toList();
  }

  /// Makes the rows part of the collection, in one transaction with the job's record; more than
  /// [#MAX_SEGMENTS_PER_TXN] segments take several.
  private void register() {
    List<SegmentMeta> all = segments();
    int to = Math.min(all.size(), job.registered() + MAX_SEGMENTS_PER_TXN);
    ImportJob registered = job.withRegistered(to);
    ImportJob next =
        to == all.size() ? registered.withPhase(ImportPhase.INDEX_BUILDING) : registered;
    beginSaving();
    registering = true; // Whatever the answer is, the rows may be live from now on.
    world
        .loop()
        .whenComplete(
            world
                .dataCoord()
                .addImported(
                    collection(),
                    all.subList(job.registered(), to),
                    ImportKeys.job(job.id()),
                    WireJson.write(next)),
            outcome -> saved(next, outcome));
  }

  /// Segments that wait for the others: the shards of a loaded collection get the rows in the same
  /// moment, not one as soon as its own are indexed and loaded and another much later.
  List<SegmentMeta> unreadySegments() {
    return ready || job.phase().isFinished() ? List.of() : segments();
  }

  /// The live segments that have the rows of `segment` now.
  private List<SegmentRecord> now(SegmentMeta segment) {
    CollectionSegments stored = world.dataCoord().segmentCatalog().of(collection());
    return stored.successors(segment.id()).stream()
        .map(stored::record)
        .filter(Objects::nonNull)
        .toList();
  }

  private boolean isReady(SegmentMeta segment) {
    return now(segment).stream()
        .allMatch(r -> world.dataCoord().isIndexed(r) && world.queryCoord().isReady(r));
  }

  private boolean isServed(SegmentMeta segment) {
    return world.queryCoord().isServed(segment.location(), segment.id())
        || now(segment).stream()
            .allMatch(record -> world.queryCoord().isServed(segment.location(), record.id()));
  }

  // What clients see.

  ImportStatus status() {
    CollectionMeta collection = world.catalog().collection(collection());
    ImportStatus.Target target =
        collection == null
            ? job.order().target()
            : new ImportStatus.Target(collection.id(), collection.name());
    List<ImportStatus.File> list = new ArrayList<>();
    for (int index = 0; index < job.order().files().size(); index++) {
      ImportedFile file = files.get(index);
      list.add(
          file == null
              ? new ImportStatus.File(path(index), 0, 0, 0)
              : new ImportStatus.File(
                  path(index), file.sizeBytes(), file.rows(), file.written() ? file.rows() : 0));
    }
    return new ImportStatus(
        job.id(),
        target,
        shownPhase(),
        progress(),
        job.reason(),
        new ImportStatus.Times(job.order().createdMs(), job.finishedMs()),
        list);
  }

  /// A client that commits hears of nothing but the commit until all is done.
  private ImportPhase shownPhase() {
    boolean commits = job.isManual() && job.phase() == ImportPhase.INDEX_BUILDING;
    return commits ? ImportPhase.COMMITTING : job.phase();
  }

  /// 10 for a job that began, 40 once all files are checked, 70 once all rows are written, 100 when
  /// reads find them.
  private int progress() {
    return switch (shownPhase()) {
      case PENDING, FAILED -> 0;
      case PRE_IMPORTING -> 10 + 30 * files.size() / Math.max(1, job.order().files().size());
      case IMPORTING -> {
        long total = files.values().stream().mapToLong(ImportedFile::rows).sum();
        long written =
            files.values().stream()
                .filter(ImportedFile::written)
                .mapToLong(ImportedFile::rows)
                .sum();
        yield (int) (40 + 30 * written / Math.max(1, total));
      }
      case UNCOMMITTED, COMMITTING -> 99;
      case INDEX_BUILDING -> {
        List<SegmentMeta> all = segments();
        long done = all.stream().filter(this::isReady).count();
        yield (int) (70 + 29 * done / Math.max(1, all.size()));
      }
      case COMPLETED -> 100;
    };
  }
}
