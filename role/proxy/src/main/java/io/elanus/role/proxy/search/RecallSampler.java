package io.elanus.role.proxy.search;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.SharedStrings;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.Shares;
import io.elanus.base.work.WorkCounts;
import io.elanus.base.work.WorkScope;
import io.elanus.role.proxy.api.SampledRecall;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.plan.RowScope;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.search.EffortController.Group;
import io.elanus.role.proxy.search.EffortController.Measurement;
import io.elanus.role.proxy.search.EffortController.Urgency;
import io.elanus.wire.access.Caller;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.IndexVersions;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Measures the recall of live searches, exports its moving average for each collection, and gives
/// searches the effort that an [EffortController] derives from the measurements.
///
/// A collection is tracked from its first approximate search on. Its queries are taken as they
/// arrive whenever their [sender][#senderOf] has room in its queue. One step of one [RecallSample]
/// runs at a time, and the collections take turns. The pause after a step is in proportion to its
/// duration and its disk reads. Only a live search starts a step, so an idle server does no work. A
/// search with an [Urgency] may start *urgent* steps in between.
///
/// Thread-safe.
public final class RecallSampler {
  private static final Logger log = LoggerFactory.getLogger(RecallSampler.class);

  /// Bounds the cardinality of the metrics, apart from the [reserve][Shares] for other databases.
  private static final int MAX_COLLECTIONS = 256;

  /// The time without searches after which a collection may make room for another one.
  private static final Duration IDLE = Duration.ofMinutes(10);

  /// Queries share the reads of an exact search, so a collection waits until it has this many.
  private static final int MIN_QUEUED_QUERIES = 16;

  private static final int MAX_QUEUED_QUERIES = 64;

  /// The factors by which steps exceed the time share, by [Urgency]. A sample of 16 queries over a
  /// million rows of 256 dimensions takes about 1 s, which the default share spreads over 200 s.
  private static final int LOW_FACTOR = 10;

  private static final int HIGH_FACTOR = 20;

  /// The time for which a user can run steps of high urgency on a collection. It is regained at the
  /// normal share, so in the long run urgent steps cost no more than the others.
  private static final Duration URGENT_BURST = Duration.ofMinutes(10);

  /// The heap for a partition id in a list.
  private static final int PARTITION_BYTES = 32;

  /// The heap for a hit and for the score of a missed row, at two efforts.
  private static final int HIT_BYTES = 32;

  /// The average gives each query at least the inverse of this as its weight. Its standard error is
  /// then at most 0.011, and 0.003 for a typical index.
  private static final int AVERAGED_QUERIES = 1000;

  /// Keeps sums of times from overflowing.
  private static final double MAX_PAUSE_NANOS = 1e15;

  private static final Duration MIN_PAUSE = Duration.ofMillis(1);
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(30);

  private final SearchExecutor executor;
  private final ProxyConfig.Recall config;
  private final Clock clock;
  private final MemoryPool memory;
  private final SharedCache cache;
  private final long maxQueuedBytes;
  private final MeterRegistry registry;
  private final EffortController efforts;
  private final PageEfforts pages = new PageEfforts();

  /// In the order of their turns.
  @GuardedBy("this")
  private final SequencedMap<CollectionId, Tracked> collections = new LinkedHashMap<>();

  private final Shares trackedByDatabase = new Shares();
  private final Shares bytesByUser = new Shares();

  @GuardedBy("this")
  private long queuedBytes;

  @GuardedBy("this")
  private @Nullable Step running;

  @GuardedBy("this")
  private long nextStepNanos;

  @GuardedBy("this")
  private long nextLowNanos;

  @GuardedBy("this")
  private long nextHighNanos;

  /// A sample in a collection's queue, and the heap that it may come to hold.
  private static final class Queued {
    final RecallSample sample;
    final Group group;
    long bytes;

    Queued(RecallSample sample, Group group) {
      this.sample = sample;
      this.group = group;
    }
  }

  /// Guarded by the sampler, except that the gauges read the volatile fields.
  private static final class Tracked {
    final DatabaseId database;
    volatile CachedCollection collection;
    final ArrayDeque<Queued> queue = new ArrayDeque<>();
    final List<Meter> gauges = new ArrayList<>();
    final Shares queuedBySender = new Shares();
    int queuedQueries;

    /// By user, the time at which the normal share will have made up for the user's urgent steps.
    final Map<String, Long> repaidNanos = new HashMap<>();

    int averagedQueries;
    long searchedNanos;
    HybridTs readTs = HybridTs.ZERO;
    volatile double recall;
    volatile long measuredQueries;

    /// The samples of all principals share it, and their filters include their policies.
    void setCollection(CachedCollection latest) {
      collection = latest.scopedTo(RowScope.ALL);
    }

    Tracked(CachedCollection collection) {
      this.database = collection.meta().owner().databaseId();
      this.collection = collection.scopedTo(RowScope.ALL);
    }
  }

  /// `urgentUser` is the user who is charged for an urgent step, and null for any other step.
  private record Step(
      Tracked tracked,
      RecallSample sample,
      HybridTs minTs,
      @Nullable String urgentUser,
      Cancellation cancellation) {}

  /// Creates a sampler whose queues are charged to the request cache of `budget`.
  public RecallSampler(
      ShardReader shardReader,
      ProxyConfig.Recall config,
      Clock clock,
      MemoryBudget budget,
      MeterRegistry registry) {
    this.executor = new SearchExecutor(shardReader);
    this.config = config;
    this.clock = clock;
    this.memory = budget.pool(MemoryUse.REQUESTS);
    this.cache = budget.requestCache();
    this.maxQueuedBytes = cache.capacityBytes() / 2;
    this.registry = registry;
    this.efforts = new EffortController(config.initialEffort(), clock);
    this.nextStepNanos = clock.nanoTime();
    this.nextLowNanos = nextStepNanos;
    this.nextHighNanos = nextStepNanos;
  }

  /// Returns `plan` with the current effort of its group, or with that of its first page. An
  /// iterator is exact and needs none.
  SearchPlan withEffort(CallContext context, CachedCollection collection, SearchPlan plan) {
    if (plan.options().iterating()) {
      return plan;
    }
    Caller caller = context.caller();
    double current = efforts.effortOf(Group.of(caller, collection, plan));
    return plan.withEffort(
        pages.effortOf(caller.user(), collection.id(), plan, current, clock.nanoTime()));
  }

  /// Notes a successful search, and starts a step if one is due. Does not wait for the step.
  void onSearch(
      CallContext context, CachedCollection collection, SearchPlan plan, ReducedHits result) {
    if (config.timeShare() == 0
        || plan.options().iterating()
        || !RecallTarget.appliesTo(plan.field(), result.index(), result.metric())) {
      return;
    }
    Step step;
    synchronized (this) {
      long now = clock.nanoTime();
      Tracked tracked = collections.get(collection.id());
      // A raised effort can make a search exact, and must still be lowered some day.
      boolean isRaised = plan.effort() > EffortController.START_EFFORT;
      if (tracked == null && (result.stats().work().scannedCandidates() > 0 || isRaised)) {
        tracked = track(collection, now);
      }
      if (tracked == null) {
        return;
      }
      Group group = Group.of(context.caller(), collection, plan);
      Urgency urgency = efforts.onSearch(group, now);
      tracked.setCollection(collection);
      tracked.searchedNanos = now;
      tracked.readTs = result.readTs();
      enqueue(tracked, plan, group, result.index());
      step = running == null && now - nextStepNanos >= 0 ? nextStep() : null;
      if (running == null && mayHurry(tracked, group.user(), urgency, now)) {
        step = start(tracked, group.user());
      }
    }
    if (step != null) {
      run(step);
    }
  }

  @GuardedBy("this")
  private boolean mayHurry(Tracked tracked, String user, Urgency urgency, long now) {
    return urgency != Urgency.NONE
        && now - (urgency == Urgency.HIGH ? nextHighNanos : nextLowNanos) >= 0
        && isReady(tracked)
        && tracked.repaidNanos.getOrDefault(user, now) - now < HIGH_FACTOR * URGENT_BURST.toNanos();
  }

  @GuardedBy("this")
  private @Nullable Tracked track(CachedCollection collection, long now) {
    Tracked tracked = new Tracked(collection);
    if (!trackedByDatabase.hasRoom(tracked.database, 1, MAX_COLLECTIONS)) {
      // Looks at one candidate per search, to keep the cost of a search constant.
      Tracked candidate = collections.firstEntry().getValue();
      collections.putLast(candidate.collection.id(), candidate);
      if (now - candidate.searchedNanos < IDLE.toNanos()) {
        return null;
      }
      remove(candidate);
    }
    trackedByDatabase.add(tracked.database, 1);
    collections.put(collection.id(), tracked);
    return tracked;
  }

  /// Each kind of search of a user has its own share of a queue, so that a rare one is measured
  /// too.
  private static Object senderOf(Group group) {
    return List.of(group.user(), group.kind());
  }

  @GuardedBy("this")
  private void enqueue(Tracked tracked, SearchPlan plan, Group group, IndexMeta index) {
    int own = (int) tracked.queuedBySender.of(senderOf(group));
    // A sender gets half of the room that the others leave, so that floods do not fill the queue.
    int limit = Math.ceilDiv(MAX_QUEUED_QUERIES - (tracked.queuedQueries - own), 2);
    if (tracked.measuredQueries == 0) {
      limit = Math.min(limit, MIN_QUEUED_QUERIES); // A small first sample yields an early result.
    }
    // A batch with a high limit is taken in part, because all of it might never fit.
    long hitBytes = HIT_BYTES * plan.maxHitsPerQuery();
    int affordable = Math.clamp(maxQueuedBytes / 2 / hitBytes, 1, MAX_QUEUED_QUERIES);
    int count = Math.min(Math.min(plan.nq(), affordable), limit - own);
    if (count <= 0) {
      return;
    }
    GroupPlan grouping = plan.grouping();
    // The buffer of the vectors grows by doubling.
    long bytes =
        IntStream.range(0, count).mapToLong(q -> 2L * plan.queries().dataBytesAt(q)).sum()
            + count * hitBytes
            + 2L * plan.filter().text().length()
            + (grouping == null ? 0 : grouping.heapBytes())
            + (long) PARTITION_BYTES * plan.options().partitions().size()
            + SharedStrings.heapBytes(plan.options().params());
    if (!bytesByUser.hasRoom(group.user(), bytes, maxQueuedBytes)) {
      return;
    }
    Queued queued =
        tracked.queue.stream()
            .filter(each -> each.group.equals(group) && each.sample.accepts(plan))
            .findFirst()
            .orElse(null);
    int added = 0;
    // The copies outlive the request, so they are not charged to it.
    try (var _ = WorkScope.detached()) {
      if (queued == null) {
        boolean hasCodes = IndexVersions.hasCodes(index, plan.field());
        queued = new Queued(new RecallSample(plan, hasCodes), group);
      }
      for (; added < count; added++) {
        queued.sample.add(plan.queries(), added);
      }
    } catch (DbException _) {
      // A lack of memory for the sample must not fail the search.
    }
    if (queued != null && added > 0) {
      if (queued.bytes == 0) {
        tracked.queue.add(queued);
      }
      queued.bytes += bytes;
      tracked.queuedQueries += added;
      tracked.queuedBySender.add(senderOf(group), added);
      charge(group, bytes);
    }
  }

  @GuardedBy("this")
  private void charge(Group group, long bytes) {
    bytesByUser.add(group.user(), bytes);
    queuedBytes += bytes;
    cache.charge(bytes);
  }

  /// Claims the next step of the collection whose turn it is.
  @GuardedBy("this")
  private @Nullable Step nextStep() {
    nextStepNanos = clock.nanoTime() + MIN_PAUSE.toNanos();
    for (Tracked tracked : collections.values()) {
      if (isReady(tracked)) {
        collections.putLast(tracked.collection.id(), tracked);
        return start(tracked, /* urgentUser= */ null);
      }
    }
    return null;
  }

  @GuardedBy("this")
  private boolean isReady(Tracked tracked) {
    return tracked.queuedQueries >= (queuedBytes > maxQueuedBytes / 2 ? 1 : MIN_QUEUED_QUERIES);
  }

  @GuardedBy("this")
  private Step start(Tracked tracked, @Nullable String urgentUser) {
    RecallSample sample = tracked.queue.getFirst().sample;
    sample.seal();
    running = new Step(tracked, sample, tracked.readTs, urgentUser, new Cancellation());
    return running;
  }

  private void run(Step step) {
    long startNanos = clock.nanoTime();
    Reservation reservation = memory.open("recall sample");
    CallContext context =
        new CallContext(Deadline.after(clock, STEP_TIMEOUT), "recall sample")
            .withCancellation(step.cancellation)
            .withMemory(reservation);
    CompletableFuture<WorkCounts> work;
    try (var _ = WorkScope.detached()) {
      work =
          memory.isUnderPressure()
              ? CompletableFuture.completedFuture(WorkCounts.NONE)
              : step.sample.step(context, step.tracked.collection, executor, step.minTs);
    } catch (RuntimeException e) {
      work = CompletableFuture.failedFuture(e);
    }
    var _ =
        work.whenComplete((counts, failure) -> {
          reservation.close();
          finish(
              step,
              clock.nanoTime() - startNanos,
              counts == null ? WorkCounts.NONE : counts,
              failure);
        });
  }

  private synchronized void finish(
      Step step, long nanos, WorkCounts work, @Nullable Throwable failure) {
    running = null;
    double diskPause = 1e9 * work.diskReadBytes() / (config.maxReadMb() * (1 << 20));
    double period = nanos / config.timeShare();
    nextLowNanos = endOfPause(nextLowNanos, period / LOW_FACTOR - nanos, diskPause);
    nextHighNanos = endOfPause(nextHighNanos, period / HIGH_FACTOR - nanos, diskPause);
    // Other collections keep their turns after an urgent step, but all steps count as disk reads.
    nextStepNanos =
        endOfPause(nextStepNanos, step.urgentUser != null ? 0 : period - nanos, diskPause);
    Tracked tracked = step.tracked;
    if (step.urgentUser != null) {
      long now = clock.nanoTime();
      tracked.repaidNanos.values().removeIf(repaid -> repaid - now <= 0);
      long repaid = tracked.repaidNanos.getOrDefault(step.urgentUser, now);
      tracked.repaidNanos.put(step.urgentUser, repaid + (long) Math.min(period, MAX_PAUSE_NANOS));
    }
    if (collections.get(tracked.collection.id()) != tracked) {
      return;
    }
    if (failure != null) {
      log.atDebug()
          .addKeyValue("collection", tracked.collection.id())
          .addKeyValue("reason", Futures.unwrap(failure).getMessage())
          .log("recall sample discarded");
    }
    Measurement result = failure == null ? step.sample.result() : null;
    if (failure == null && result == null) {
      return;
    }
    Queued queued = tracked.queue.removeFirst();
    charge(queued.group, -queued.bytes);
    tracked.queuedBySender.add(senderOf(queued.group), -step.sample.queryCount());
    tracked.queuedQueries -= step.sample.queryCount();
    if (result != null) {
      result.outcomes().forEach(outcome -> record(tracked, outcome.recall()));
      if (efforts.record(queued.group, result)) {
        tracked.averagedQueries = 0; // Earlier queries would hide the effect of the change.
      }
    }
  }

  /// Returns the end of the longer pause, or `previousEnd` if that is later.
  private long endOfPause(long previousEnd, double cpuNanos, double diskNanos) {
    long now = clock.nanoTime();
    long pause = (long) Math.min(Math.max(cpuNanos, diskNanos), MAX_PAUSE_NANOS);
    return now + Math.max(Math.max(pause, previousEnd - now), MIN_PAUSE.toNanos());
  }

  private void record(Tracked tracked, float recall) {
    long count = tracked.measuredQueries + 1;
    tracked.averagedQueries = Math.min(tracked.averagedQueries + 1, AVERAGED_QUERIES);
    double average = tracked.recall;
    tracked.recall = average + (recall - average) / tracked.averagedQueries;
    tracked.measuredQueries = count;
    if (tracked.gauges.isEmpty()) {
      CollectionId id = tracked.collection.id();
      export(
          tracked,
          "sampled_recall",
          "Moving average of the recall of sampled searches",
          () -> tracked.recall);
      export(
          tracked,
          "sampled_queries",
          "Number of query vectors whose recall was measured",
          () -> tracked.measuredQueries);
      export(
          tracked,
          "recall_target",
          "Recall target of the collection",
          () -> RecallTarget.inherited(tracked.collection, config.target()));
      export(tracked, "search_effort", "Highest effort of a user", () -> efforts.maxEffort(id));
      export(
          tracked, "recall_shortfall", "Largest gap to a target", () -> efforts.maxShortfall(id));
    }
  }

  private void export(Tracked tracked, String name, String description, Supplier<Number> value) {
    // Metrics need no authentication, so they must not contain names.
    tracked.gauges.add(
        Gauge.builder("elanus_proxy_" + name, value)
            .description(description)
            .tag("collection_id", Long.toString(tracked.collection.id().value()))
            .register(registry));
  }

  @GuardedBy("this")
  private void remove(Tracked tracked) {
    collections.remove(tracked.collection.id());
    trackedByDatabase.add(tracked.database, -1);
    tracked.queue.forEach(queued -> charge(queued.group, -queued.bytes));
    tracked.gauges.forEach(registry::remove);
  }

  /// Returns the collections with a measured query, in the order of their ids.
  public synchronized List<SampledRecall> results() {
    return collections.values().stream()
        .filter(tracked -> tracked.measuredQueries > 0)
        .map(tracked ->
            new SampledRecall(
                tracked.collection.meta().owner().databaseName(),
                tracked.collection.meta().name(),
                tracked.collection.id().value(),
                tracked.recall,
                tracked.measuredQueries,
                RecallTarget.inherited(tracked.collection, config.target()),
                efforts.maxEffort(tracked.collection.id()),
                efforts.maxShortfall(tracked.collection.id())))
        .sorted(Comparator.comparingLong(SampledRecall::collectionId))
        .toList();
  }

  /// Discards the samples and the average of a collection that was changed or dropped. Its efforts
  /// remain, so that creating a partition, for example, does not lower the recall.
  public void forget(CollectionId id) {
    Step step;
    synchronized (this) {
      Tracked tracked = collections.get(id);
      if (tracked == null) {
        return;
      }
      remove(tracked);
      step = running != null && running.tracked == tracked ? running : null;
    }
    if (step != null) {
      step.cancellation.cancel(DbException.of(ErrorCode.CANCELED));
    }
  }

  /// Like [#forget] for all collections.
  public void forgetAll() {
    List<CollectionId> ids;
    synchronized (this) {
      ids = List.copyOf(collections.keySet());
    }
    ids.forEach(this::forget);
  }
}
