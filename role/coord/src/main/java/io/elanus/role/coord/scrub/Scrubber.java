package io.elanus.role.coord.scrub;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.DamagedFile;
import io.elanus.wire.service.DataCoordService.ScrubStatus;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.ServiceRegistry;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Verifies all flushed data periodically and on request, one file at a time. It has damaged
/// indexes rebuilt and damaged segments quarantined, and reports other damage until the file is
/// intact or unreferenced. The next coordinator inherits that damage and an unfinished pass.
///
/// A file that is missing or that the store fails to read is *doubtful*, because a gateway may
/// answer 404 for a while. It is verified again every few seconds, until it is intact or corrupt.
///
/// Confined to the coordinator's data loop, except for [#verifyAll], [#problems] and [#duty].
public final class Scrubber {
  private static final Logger log = LoggerFactory.getLogger(Scrubber.class);

  /// The end of the last pass that found nothing, in epoch milliseconds.
  private static final String LAST_PASS_KEY = "coord/last-scrub";

  /// Keeps a pass from competing with recovery, and spaces the passes while there is damage.
  private static final Duration MIN_DELAY = Duration.ofHours(1);

  /// Much shorter than [#MIN_DELAY], so that frequent restarts cannot keep a pass from finishing.
  private static final Duration RESUME_DELAY = Duration.ofMinutes(1);

  private static final Duration POSITION_INTERVAL = Duration.ofSeconds(1);

  /// How long a pass stays unthrottled after it was polled.
  private static final Duration ATTENTION = Duration.ofSeconds(10);

  private static final Duration PRUNE_INTERVAL = Duration.ofSeconds(5);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(5);

  /// The failures that end a round of rechecks, which bounds the cost of files that are lost.
  private static final int MAX_FAILED_RECHECKS = 8;

  /// The task that is pending while the store fails to read a doubtful file. Each running
  /// verification is a task too, and only the end of a pass is a success.
  private static final String UNREADABLE = "unreadable";

  /// The cost of a small file, which bounds the rate of requests.
  private static final long MIN_FILE_BYTES = 256 << 10;

  private static final int MAX_REPORTED = 1000;
  private static final Duration QUARANTINE_TIMEOUT = Duration.ofMinutes(1);

  /// Stands for the owner of the file resources.
  private static final CollectionId NO_COLLECTION = new CollectionId(-1);

  private final DataLoop loop;
  private final SchedulerDeps deps;
  private final FencedStore store;
  private final ScrubStore saved;
  private final ObjectVerifier verifier;
  private final DataCoordConfig.Scrub config;
  private final BiConsumer<SegmentMeta, String> rebuildIndex;
  private final Counter readBytes;
  private final Map<String, Finding> findings = new ConcurrentSkipListMap<>();
  private final ServiceRegistry<QueryNodeService> queryNodes;

  /// The paths of the suspect files, which are verified one after the other.
  private final Set<String> suspects = new HashSet<>();

  /// The paths of the doubtful files, in the order of their next verification.
  private final SequencedSet<String> doubtful = new LinkedHashSet<>();

  private final Duty duty;
  private boolean isRechecking;
  private CompletableFuture<?> lastSuspect = CompletableFuture.completedFuture(null);

  private Pass pass = new Pass();
  private Timers.Cancellable nextPass = () -> {};
  private long attendedUntilNanos;
  private CompletableFuture<Void> pruning = CompletableFuture.completedFuture(null);

  record Finding(CollectionId collection, DataFile file, DbException error) {
    boolean isRebuilt() {
      return file.format() == Format.INDEX && ObjectVerifier.isDamage(error);
    }

    boolean isLoss() {
      return file.format() != Format.INDEX && ObjectVerifier.isDamage(error);
    }

    boolean isUnreadable() {
      return !ObjectVerifier.isDamage(error);
    }

    DamagedFile report() {
      return new DamagedFile(
          file.path(), String.valueOf(error.getMessage()), file.contents().get(), isRebuilt());
    }
  }

  /// Creates an idle scrubber.
  ///
  /// @param rebuildIndex receives a segment and the path of its damaged index file
  public Scrubber(
      CoordinatorContext context,
      SchedulerDeps deps,
      DataCoordConfig.Scrub config,
      BiConsumer<SegmentMeta, String> rebuildIndex) {
    this.loop = deps.loop();
    this.deps = deps;
    this.duty = new Duty(Duty.Kind.SCRUB, loop.clock());
    this.store = context.store();
    this.saved = new ScrubStore(store, loop, findings);
    this.verifier = context.deps().stores().verifier();
    this.config = config;
    this.queryNodes = context.deps().nodes().queryNodes();
    this.rebuildIndex = rebuildIndex;
    this.attendedUntilNanos = loop.nanoTime();
    MeterRegistry metrics = context.deps().runtime().metrics();
    this.readBytes =
        Counter.builder("elanus_scrub_read_bytes")
            .description("Bytes that the scrub has verified.")
            .register(metrics);
    Gauge.builder("elanus_scrub_damaged_files", this, scrubber -> scrubber.losses().size())
        .description(
            "Segments, delta logs and file resources that are known to be corrupt or missing.")
        .register(metrics);
  }

  /// Reads what the previous coordinator has stored, and returns the action that starts the
  /// scrubber once the catalogs are loaded.
  public CompletableFuture<Runnable> open() {
    return saved.load().thenApply(stored -> () -> start(stored));
  }

  private void start(ScrubStore.Stored stored) {
    restore(stored.damage());
    ScrubStore.Entry position = stored.position();
    if (position != null) {
      scheduleAfter(RESUME_DELAY, () -> beginPass(position));
      return;
    }
    loop.finish(
        store
            .get(LAST_PASS_KEY)
            .thenApply(
                found -> found.map(entry -> WireJson.read(entry.value(), Long.class)).orElse(0L)),
        (lastMs, error) -> {
          duty.inherit(error == null ? lastMs : 0);
          if (!pass.isRunning) {
            long elapsedMs = Math.abs(loop.wallMs() - (error == null ? lastMs : 0));
            schedulePass(config.interval().minusMillis(elapsedMs));
          }
        });
  }

  /// Reports the stored damage at once, and verifies it again, since a file may have been put back.
  private void restore(List<ScrubStore.Entry> damage) {
    if (damage.isEmpty()) {
      return;
    }
    Map<CollectionId, Map<String, DataFile>> referenced = new TreeMap<>();
    for (ScrubStore.Entry entry : damage) {
      DataFile file =
          referenced.computeIfAbsent(entry.collection(), this::filesOf).get(entry.path());
      if (file != null) {
        DbException error = DbException.withExactMessage(ErrorCode.DATA_INTEGRITY, entry.problem());
        findings.put(file.path(), new Finding(entry.collection(), file, error));
        addSuspect(entry.collection(), file);
      }
    }
    saved.saveDamage();
    startPruning();
  }

  /// Cancels the current pass and the next one.
  public void stop() {
    nextPass.cancel();
    pass.cancellation.cancel(DbException.of(ErrorCode.CANCELED));
  }

  private void schedulePass(Duration due) {
    scheduleAfter(Collections.max(List.of(due, MIN_DELAY)), () -> beginPass(/* position= */ null));
  }

  private void scheduleAfter(Duration delay, Runnable begin) {
    nextPass.cancel();
    if (config.interval().isPositive()) {
      nextPass = loop.schedule(Collections.min(List.of(delay, config.interval())), begin);
    }
  }

  private void beginPass(ScrubStore.@Nullable Entry position) {
    stop();
    findings.values().removeIf(finding -> !finding.isLoss());
    pass = new Pass();
    pass.begin(position);
  }

  /// Returns the state of the pass, which first starts over if `restart` is set.
  public ScrubStatus poll(boolean restart) {
    attendedUntilNanos = loop.nanoTime() + ATTENTION.toNanos();
    if (restart) {
      beginPass(/* position= */ null);
    }
    List<DamagedFile> damaged =
        findings.values().stream()
            .sorted(Comparator.comparing(Finding::isRebuilt))
            .limit(MAX_REPORTED)
            .map(Finding::report)
            .toList();
    return new ScrubStatus(
        store.term(),
        pass.isRunning,
        pass.fileCount,
        pass.bytes.get(),
        pass.totalBytes,
        findings.size(),
        damaged);
  }

  /// Runs an unthrottled pass and returns its result. Fails with CANCELED if the call is cancelled.
  public CompletableFuture<ScrubStatus> verifyAll(CallContext context) {
    return loop.submit(() -> {
      poll(/* restart= */ true);
      return loop.scheduler()
          .poll(
              POLL_INTERVAL,
              () -> !poll(/* restart= */ false).running(),
              context.cancellation()::isCancelled)
          .thenApply(isFinished -> {
            if (!isFinished) {
              throw DbException.of(ErrorCode.CANCELED);
            }
            return poll(/* restart= */ false);
          });
    });
  }

  /// Verifies the file that `error`, the failure of the load `request`, blames. If it blames none,
  /// all files of the load are verified.
  public void suspect(CollectionId collection, LoadSegment request, DbException error) {
    String key = error.objectKey();
    if (key != null) {
      suspect(collection, (DataFile file) -> (key + "/").startsWith(file.path() + "/"));
      return;
    }
    suspect(collection, Set.of(request.segment().id()));
    Set<String> deltas =
        request.deltas().stream().map(DeltaLogMeta::path).collect(Collectors.toSet());
    suspect(collection, (DataFile file) -> deltas.contains(file.path()));
  }

  /// Verifies the `segments` of a failed read with their indexes, unless known damage explains the
  /// failure.
  public void suspect(CollectionId collection, Set<SegmentId> segments) {
    Predicate<DataFile> isSuspect =
        file -> file.segment() != null && segments.contains(file.segment().id());
    if (losses().stream().map(Finding::file).noneMatch(isSuspect)) {
      suspect(collection, isSuspect);
    }
  }

  private void suspect(CollectionId collection, Predicate<DataFile> isSuspect) {
    if (suspects.size() + findings.size() >= MAX_REPORTED) {
      return;
    }
    for (DataFile file : filesOf(collection).values()) {
      if (isSuspect.test(file) && !findings.containsKey(file.path())) {
        addSuspect(collection, file);
      }
    }
  }

  private void addSuspect(CollectionId collection, DataFile file) {
    if (suspects.add(file.path())) {
      lastSuspect =
          lastSuspect
              .thenCompose(_ -> verify(collection, file, _ -> {}))
              .handle((_, _) -> suspects.remove(file.path()));
    }
  }

  /// Verifies a damaged file once more. Fails with PARAMETER_INVALID unless it is still damaged.
  CompletableFuture<Finding> confirmLoss(String path) {
    Finding known = requireLoss(path);
    return verify(known.collection(), known.file(), _ -> {}).thenApply(_ -> requireLoss(path));
  }

  private Finding requireLoss(String path) {
    Finding finding = findings.get(path);
    if (finding == null || !finding.isLoss()) {
      throw DbException.invalid("path", "a file that has failed verification", path);
    }
    return finding;
  }

  /// Summarizes the damage for health checks; empty if none is known. It names no collection,
  /// because they need no login.
  public List<String> problems() {
    List<Finding> losses = losses();
    return losses.isEmpty()
        ? List.of()
        : List.of(
            "%d of the stored files failed verification, including %s; run 'elanus verify'"
                .formatted(losses.size(), losses.getFirst().file().path()));
  }

  public Duty duty() {
    return duty;
  }

  /// Returns the losses that affect clients, which those of a retained collection do not.
  private List<Finding> losses() {
    return findings.values().stream()
        .filter(Finding::isLoss)
        .filter(each ->
            each.collection().equals(NO_COLLECTION)
                || deps.catalog().collection(each.collection()) != null)
        .toList();
  }

  private Map<String, DataFile> filesOf(CollectionId id) {
    if (id.equals(NO_COLLECTION)) {
      Map<String, DataFile> files = new TreeMap<>();
      deps.catalog()
          .fileResources()
          .forEach(each -> files.put(each.contentPath(), DataFile.of(each)));
      return files;
    }
    CollectionMeta collection = deps.catalog().storedCollection(id);
    if (collection == null) {
      return Map.of();
    }
    CollectionSegments state = deps.segments().of(id);
    return DataFile.listAll(
        collection, state.records(), state.deltas(), deps.catalog().snapshots(id));
  }

  /// Verifies a file. The future completes on the loop, once a change of its state is recorded.
  private CompletableFuture<?> verify(CollectionId collection, DataFile file, LongConsumer onRead) {
    CompletableFuture<Boolean> hasChanged = new CompletableFuture<>();
    Object task = new Object();
    LongConsumer onProgress =
        onRead.andThen(readBytes::increment).andThen(_ -> duty.progress(task));
    duty.begin(task);
    loop.finish(
        loop.blocking(() -> {
          verifier.verify(file.format(), file.path(), file.summary(), onProgress);
          return true;
        }),
        (_, error) -> {
          duty.cancel(task);
          hasChanged.complete(
              error == null
                  ? findings.remove(file.path()) != null
                  : onFailure(new Finding(collection, file, error)));
        });
    return hasChanged.thenCompose(
        changed -> changed ? quarantine(file).thenCompose(_ -> saved.saveDamage()) : hasChanged);
  }

  /// Tells all QueryNodes of a damaged segment, until they have responded or left. The future
  /// completes after the first attempt.
  private CompletableFuture<Void> quarantine(DataFile file) {
    CompletableFuture<Void> attempted = new CompletableFuture<>();
    Repeat.untilDone(
        loop.scheduler(),
        "quarantining " + file.path(),
        PRUNE_INTERVAL,
        () -> attemptQuarantine(file).whenComplete((_, _) -> attempted.complete(null)));
    return attempted;
  }

  private CompletableFuture<Boolean> attemptQuarantine(DataFile file) {
    Finding finding = findings.get(file.path());
    SegmentMeta segment = file.segment();
    if (finding == null || !finding.isLoss() || segment == null) {
      return CompletableFuture.completedFuture(true);
    }
    return loop.rpc(
        "quarantine segment " + segment.id(),
        QUARANTINE_TIMEOUT,
        context ->
            Futures.allOf(
                    queryNodes.nodes(), node -> queryNodes.node(node).quarantine(context, segment))
                .thenApply(_ -> true));
  }

  /// Records a failed verification, and returns false if it has revealed nothing new.
  private boolean onFailure(Finding finding) {
    DataFile file = finding.file();
    // Garbage collection may have deleted the file since it was listed.
    if (finding.error().code() == ErrorCode.CANCELED || !isReferenced(finding)) {
      return false;
    }
    Finding known = findings.get(file.path());
    // An outage of the store must not hide known damage.
    boolean keepsKnown = known != null && known.isLoss() && !finding.isLoss();
    if (!keepsKnown) {
      findings.put(file.path(), finding);
    }
    if (!finding.isRebuilt() && finding.error().code() != ErrorCode.DATA_INTEGRITY) {
      if (finding.isUnreadable() && !keepsKnown) {
        duty.end(UNREADABLE, finding.error());
      }
      doubtful.add(file.path());
      recheckLater();
      if (keepsKnown || (known != null && known.error().code() == finding.error().code())) {
        return false;
      }
    }
    (finding.isLoss() ? log.atError() : log.atWarn())
        .addKeyValue("reason", finding.error().getMessage())
        .addKeyValue("contents", file.contents().get())
        .log("file failed verification");
    if (finding.isRebuilt()) {
      rebuildIndex.accept(Objects.requireNonNull(file.segment()), file.path());
    } else if (pruning.isDone()) {
      // A successor repeats the pass soon, because only some of the findings are stored.
      Futures.detach("deleting the time of the last scrub", store.delete(LAST_PASS_KEY));
      if (!pass.isRunning) {
        schedulePass(MIN_DELAY);
      }
      startPruning();
    }
    return true;
  }

  private void recheckLater() {
    if (!isRechecking) {
      isRechecking = true;
      loop.schedule(
          RECHECK_INTERVAL,
          () -> {
            doubtful.retainAll(findings.keySet());
            recheck(Math.min(MAX_FAILED_RECHECKS, doubtful.size()));
          });
    }
  }

  /// Verifies doubtful files until `failures` of them have remained so.
  private void recheck(int failures) {
    while (failures > 0 && !doubtful.isEmpty()) {
      String path = doubtful.removeFirst();
      Finding known = findings.get(path);
      if (known != null) {
        loop.finish(
            verify(known.collection(), known.file(), _ -> {}),
            (_, _) -> recheck(doubtful.contains(path) ? failures - 1 : failures));
        return;
      }
    }
    if (doubtful.stream()
        .map(findings::get)
        .noneMatch(each -> each != null && each.isUnreadable())) {
      duty.cancel(UNREADABLE);
    }
    isRechecking = false;
    if (!doubtful.isEmpty()) {
      recheckLater();
    }
  }

  private void startPruning() {
    pruning =
        Repeat.untilDone(
            loop.scheduler(),
            "pruning the damage",
            PRUNE_INTERVAL,
            () -> CompletableFuture.completedFuture(prune()));
  }

  private boolean isReferenced(Finding finding) {
    SegmentMeta segment = finding.file().segment();
    if (segment != null && deps.catalog().storedCollection(finding.collection()) != null) {
      // Listing the collection for each of many missing segments would stall the loop.
      SegmentRecord record = deps.segments().of(finding.collection()).record(segment.id());
      if (record != null && record.isLive() && record.meta().equals(segment)) {
        return true;
      }
    }
    return filesOf(finding.collection()).containsKey(finding.file().path());
  }

  /// Forgets the damage in dropped data, and returns whether none remains.
  boolean prune() {
    Map<CollectionId, Map<String, DataFile>> referenced = new TreeMap<>();
    Predicate<Finding> isDropped =
        each ->
            !each.isRebuilt()
                && !referenced
                    .computeIfAbsent(each.collection(), this::filesOf)
                    .containsKey(each.file().path());
    if (findings.values().removeIf(isDropped)) {
      saved.saveDamage();
    }
    return findings.values().stream().noneMatch(Finding::isLoss);
  }

  /// One walk through all collections in the order of their ids. It lists the files of each only
  /// when it reaches it.
  private final class Pass {
    final Cancellation cancellation = new Cancellation();
    final AtomicLong bytes = new AtomicLong();
    long fileCount;
    long totalBytes;
    boolean isRunning;
    private final NavigableSet<CollectionId> collections = new TreeSet<>();
    private CollectionId current = NO_COLLECTION;
    private Iterator<DataFile> files = Collections.emptyIterator();
    private long savedNanos;

    /// Starts with the file after `position`, or with the first one if it is null.
    void begin(ScrubStore.@Nullable Entry position) {
      isRunning = true;
      savedNanos = loop.nanoTime();
      current = position == null ? NO_COLLECTION : position.collection();
      files =
          new TreeMap<>(filesOf(current))
              .tailMap(position == null ? "" : position.path(), /* inclusive= */ false)
              .values()
              .iterator();
      for (CollectionMeta collection : deps.catalog().storedCollections()) {
        collections.add(collection.id());
        totalBytes +=
            filesOf(collection.id()).values().stream().mapToLong(DataFile::sizeBytes).sum();
      }
      collections.headSet(current, /* inclusive= */ true).clear();
      verifyNext();
    }

    private void verifyNext() {
      if (cancellation.isCancelled()) {
        return;
      }
      while (!files.hasNext() && !collections.isEmpty()) {
        current = collections.removeFirst();
        files = filesOf(current).values().iterator();
      }
      if (files.hasNext()) {
        long before = bytes.get();
        DataFile file = files.next();
        loop.finish(
            verify(current, file, this::onRead), (_, _) -> onVerified(file, bytes.get() - before));
      } else {
        finish();
      }
    }

    private void onRead(long length) {
      cancellation.check();
      bytes.addAndGet(length);
    }

    private void onVerified(DataFile file, long fileBytes) {
      fileCount++;
      long delayMs = 1000 * Math.max(MIN_FILE_BYTES, fileBytes) / ((long) config.rateMb() << 20);
      boolean isAttended = loop.nanoTime() - attendedUntilNanos < 0;
      Duration pause = Duration.ofMillis(isAttended ? 0 : delayMs);
      if (!cancellation.isCancelled()
          && pause.plusNanos(loop.nanoTime() - savedNanos).compareTo(POSITION_INTERVAL) >= 0) {
        savedNanos = loop.nanoTime();
        saved.savePosition(new ScrubStore.Entry(current, file.path(), /* problem= */ ""));
      }
      loop.schedule(pause, this::verifyNext);
    }

    private void finish() {
      isRunning = false;
      saved.savePosition(null);
      prune();
      log.atInfo()
          .addKeyValue("files", fileCount)
          .addKeyValue("bytes", bytes.get())
          .addKeyValue("failed", findings.size())
          .log("scrub finished");
      if (findings.values().stream().noneMatch(Finding::isUnreadable)) {
        duty.end(UNREADABLE, /* failure= */ null);
      }
      boolean isClean = findings.values().stream().allMatch(Finding::isRebuilt);
      if (isClean) {
        Futures.detach(
            "storing the time of the last scrub",
            store.put(LAST_PASS_KEY, WireJson.write(loop.wallMs())));
      }
      schedulePass(isClean ? config.interval() : MIN_DELAY);
    }
  }
}
