package io.elanus.role.query.load;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Clock;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairPool;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TermStatistics;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.reduce.MergedHits;
import io.elanus.role.query.reduce.RowMerge;
import io.elanus.role.query.search.FilterCache;
import io.elanus.role.query.search.HitRules;
import io.elanus.role.query.search.Outputs;
import io.elanus.role.query.search.ParallelRunner;
import io.elanus.role.query.search.SegmentScan;
import io.elanus.role.query.search.SegmentSearch;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.role.query.search.Target;
import io.elanus.role.query.search.TermCount;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds sealed segments, as they were loaded from the object store, and reads them. It knows no
/// more of the cluster than what it was told to load (rule R-22).
///
/// A delegator in the same process takes hold of segments directly ([#hold]) and needs no call for
/// a read; others use the service.
///
/// Thread-safe: a segment is loaded and released on one of a few blocking loops, chosen by its id;
/// the map of segments is concurrent.
public final class QueryNode implements QueryNodeService, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(QueryNode.class);
  private static final int LOADERS = 4;
  private static final int LOADER_MAILBOX = 16_384;

  /// A row of a response without its key: its [RowRef], timestamp and score.
  private static final long ROW_REF_BYTES = 40;

  private final SegmentLoader loader;
  private final FairPool pool;
  private final FilterCache filters;
  private final QueryMetrics metrics;
  private final Clock clock;
  private final List<Loop> loops = new ArrayList<>();
  private final WorkPool warmups;
  private final Map<SegmentId, LoadedSegment> segments = new ConcurrentHashMap<>();

  public QueryNode(
      SegmentLoader loader,
      Threads threads,
      FairPool pool,
      FilterCache filters,
      QueryMetrics metrics) {
    this.loader = loader;
    this.pool = pool;
    this.filters = filters;
    this.metrics = metrics;
    this.clock = threads.clock();
    for (int i = 0; i < LOADERS; i++) {
      loops.add(threads.blockingLoop("query/load/" + i, LOADER_MAILBOX));
    }
    this.warmups = threads.pool("query/warmup", 1, LOADER_MAILBOX);
  }

  private Loop loopOf(SegmentId id) {
    return loops.get((int) Long.remainderUnsigned(id.value(), LOADERS));
  }

  private static <T> CompletableFuture<T> on(
      java.util.concurrent.Executor executor, Supplier<T> work) {
    CompletableFuture<T> answer = new CompletableFuture<>();
    try {
      executor.execute(() -> {
        try {
          answer.complete(work.get());
        } catch (RuntimeException e) {
          answer.completeExceptionally(e);
        }
      });
    } catch (RejectedExecutionException e) {
      answer.completeExceptionally(DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(e));
    }
    return answer;
  }

  @Override
  public CompletableFuture<SegmentLoaded> load(CallContext context, LoadSegment request) {
    return on(loopOf(request.segment().id()), () -> loadNow(request));
  }

  private SegmentLoaded loadNow(LoadSegment request) {
    SegmentId id = request.segment().id();
    long start = clock.nanoTime();
    LoadedSegment known = segments.get(id);
    if (known != null) {
      loader.refresh(known, request);
      warmUp(known);
      return loaded(known);
    }
    LoadedSegment fresh = loader.load(request);
    fresh.countedBytes = fresh.segment().memoryBytes();
    segments.put(id, fresh);
    warmUp(fresh);
    long nanos = clock.nanoTime() - start;
    metrics.segments(1, fresh.segment().rows(), fresh.countedBytes);
    metrics.loaded(nanos);
    LOG.atInfo()
        .addKeyValue("segment", id)
        .addKeyValue("rows", fresh.segment().rows())
        .addKeyValue("tookUs", nanos / 1000)
        .log("segment loaded");
    return loaded(fresh);
  }

  /// Reads in the background what the load left for that. When too much waits already, the first
  /// use reads it.
  private void warmUp(LoadedSegment segment) {
    List<Runnable> reads = segment.takeWarmups();
    if (reads.isEmpty()) {
      return;
    }
    try {
      warmups.execute(() -> reads.forEach(read -> whileLoaded(segment, read)));
    } catch (RejectedExecutionException e) {
      LOG.atInfo().addKeyValue("segment", segment.id()).log("too many warm-ups, left to first use");
    }
  }

  private void whileLoaded(LoadedSegment segment, Runnable read) {
    if (segments.get(segment.id()) != segment || !segment.segment().retain()) {
      return;
    }
    try {
      read.run();
    } catch (DbException e) {
      // The reads that need this file fail with the same reason.
      LOG.atWarn()
          .addKeyValue("segment", segment.id())
          .addKeyValue("reason", e.getMessage())
          .log("loaded file can't be read");
    } finally {
      segment.segment().release();
    }
  }

  private static SegmentLoaded loaded(LoadedSegment segment) {
    return new SegmentLoaded(
        segment.id(), segment.segment().rows(), segment.segment().memoryBytes());
  }

  @Override
  public CompletableFuture<Done> release(CallContext context, ReleaseSegments request) {
    List<CompletableFuture<Done>> parts = new ArrayList<>();
    for (SegmentId id : request.segments()) {
      parts.add(on(loopOf(id), () -> releaseNow(id)));
    }
    return CompletableFuture.allOf(parts.toArray(new CompletableFuture<?>[0]))
        .thenApply(all -> Done.INSTANCE);
  }

  private Done releaseNow(SegmentId id) {
    LoadedSegment gone = segments.remove(id);
    if (gone != null) {
      metrics.segments(-1, -gone.segment().rows(), -gone.countedBytes);
      gone.segment().release();
      LOG.atInfo().addKeyValue("segment", id).log("segment released");
    }
    return Done.INSTANCE;
  }

  @Override
  public CompletableFuture<HeldSegments> segments(CallContext context, ListHeldSegments request) {
    return CompletableFuture.completedFuture(
        new HeldSegments(
            segments.values().stream()
                .map(segment -> new HeldSegment(segment.id(), segment.place()))
                .sorted(Comparator.comparing(HeldSegment::id))
                .toList()));
  }

  /// Takes hold of a loaded segment: release it after use. Null when it is not loaded here.
  public @Nullable LoadedSegment hold(SegmentId id) {
    LoadedSegment found = segments.get(id);
    return found != null && found.segment().retain() ? found : null;
  }

  /// Holds the segments that are in the partitions, or fails with 601 and holds none.
  private List<LoadedSegment> holdAll(List<SegmentId> ids, List<PartitionId> partitions) {
    List<LoadedSegment> held = new ArrayList<>(ids.size());
    for (SegmentId id : ids) {
      LoadedSegment segment = hold(id);
      if (segment == null) {
        releaseAll(held);
        throw DbException.withFields(ErrorCode.SEGMENT_NOT_LOADED, "segment", id);
      }
      held.add(segment);
    }
    if (partitions.isEmpty()) {
      return held;
    }
    List<LoadedSegment> wanted = new ArrayList<>(held.size());
    for (LoadedSegment segment : held) {
      if (partitions.contains(segment.partition())) {
        wanted.add(segment);
      } else {
        segment.segment().release();
      }
    }
    return wanted;
  }

  /// Lets go of the segments in which no row passes the filter, and answers the others.
  private static List<LoadedSegment> keepMatching(
      List<LoadedSegment> held, @Nullable SegmentFilter filter) {
    Map<Boolean, List<LoadedSegment>> parts =
        held.stream().collect(Collectors.partitioningBy(s -> s.segment().mayMatch(filter)));
    releaseAll(parts.getOrDefault(false, List.of()));
    return parts.getOrDefault(true, List.of());
  }

  private static void releaseAll(List<LoadedSegment> held) {
    held.forEach(segment -> segment.segment().release());
  }

  @Override
  public CompletableFuture<Done> applyDeletes(CallContext context, ApplyDeletes request) {
    try {
      for (SegmentId id : request.segments()) {
        LoadedSegment segment = hold(id);
        if (segment == null) {
          throw DbException.withFields(ErrorCode.SEGMENT_NOT_LOADED, "segment", id);
        }
        try {
          if (Message.Delete.concerns(request.partition(), segment.partition())) {
            segment.segment().applyDeletes(request.keys(), request.ticks());
          }
        } finally {
          segment.segment().release();
        }
      }
      return CompletableFuture.completedFuture(Done.INSTANCE);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static List<Target> targets(List<LoadedSegment> held, Moment moment) {
    ReadPoint at = ReadPoint.of(moment.readTs(), moment.ttlMs()).after(moment.truncatedTo());
    List<Target> targets = new ArrayList<>(held.size());
    for (LoadedSegment segment : held) {
      segment.segment().updateSchema(moment.schema());
      targets.add(new Target(segment.id(), segment.segment(), at));
    }
    return targets;
  }

  private @Nullable SegmentFilter filter(List<LoadedSegment> held, Moment moment, String text) {
    return held.isEmpty() ? null : filters.get(held.get(0).collection(), moment.schema(), text);
  }

  private static boolean hasTextKeys(Moment moment) {
    return moment.schema().primaryKey().type() != DataType.INT64;
  }

  /// Runs work over held segments on the pool, with helpers, and lets go of them at the end.
  private <T> CompletableFuture<T> read(CallContext context, List<LoadedSegment> held, Job<T> job) {
    Execution execution = execution(context, held);
    CompletableFuture<Done> scanned = new CompletableFuture<>();
    CompletableFuture<T> result =
        scanned.thenCompose(_ -> execution.run(job.mergeBytes(), job::result));
    Consumer<@Nullable Throwable> onEnded =
        failure -> {
          if (failure == null) {
            scanned.complete(Done.INSTANCE);
          } else {
            scanned.completeExceptionally(failure);
          }
        };
    execution.whenReserved(
        0, false, () -> ParallelRunner.run(execution, job.run(), onEnded), onEnded);
    return execution.finishAfter(result, job::sizeBytes).whenComplete((_, _) -> releaseAll(held));
  }

  private Execution execution(CallContext context, List<LoadedSegment> held) {
    return context.execution(pool, held.isEmpty() ? this : held.getFirst().collection());
  }

  private interface Job<T> {
    SegmentWork run();

    /// Returns the memory to wait for before [#result].
    long mergeBytes();

    T result();

    long sizeBytes(T result);
  }

  @Override
  public CompletableFuture<SegmentHits> search(CallContext context, SearchSegments request) {
    List<LoadedSegment> held = List.of();
    try {
      ReadRequest.Search search = request.search();
      held = holdAll(request.segments(), search.scope().partitions());
      SearchSpec spec = HitRules.spec(search);
      List<LoadedSegment> all = held;
      HitRules rules = HitRules.of(search, text -> filter(all, request.moment(), text));
      SegmentFilter filter = filter(held, request.moment(), search.filter());
      held = keepMatching(held, filter);
      List<Target> targets = targets(held, request.moment());
      SegmentSearch run =
          new SegmentSearch(
              spec.withSchema(request.moment().schema()),
              rules,
              filter,
              targets,
              pool.threads(),
              context.span());
      boolean hasTextKeys = hasTextKeys(request.moment());
      return read(context, held, new SearchJob(run, held, targets, rules, hasTextKeys));
    } catch (RuntimeException e) {
      releaseAll(held);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record SearchJob(
      SegmentSearch run,
      List<LoadedSegment> held,
      List<Target> targets,
      HitRules rules,
      boolean hasTextKeys)
      implements Job<SegmentHits> {
    @Override
    public long mergeBytes() {
      return 2 * run.mergeBytes(run.hits()); // The merged hits and their references.
    }

    @Override
    public long sizeBytes(SegmentHits hits) {
      return ROW_REF_BYTES * hits.rows().length
          + hits.keys().heapBytes()
          + hits.groups().sizeBytes();
    }

    @Override
    public SegmentHits result() {
      MergedHits merged = run.merge(run.hits(), hasTextKeys);
      run.clear();
      return new SegmentHits(
          merged.counts(),
          merged.keys(),
          merged.scores(),
          merged.rowTs(),
          refs(held, merged.sources(), merged.rows()),
          merged.withElements(rules.groupsOf(merged, targets)),
          run.searched());
    }
  }

  private static RowRef[] refs(List<LoadedSegment> held, int[] sources, int[] rows) {
    WorkScope.reserve(ROW_REF_BYTES * rows.length);
    RowRef[] refs = new RowRef[rows.length];
    for (int i = 0; i < refs.length; i++) {
      refs[i] = new RowRef(held.get(sources[i]).id(), rows[i]);
    }
    return refs;
  }

  @Override
  public CompletableFuture<SegmentRows> query(CallContext context, QuerySegments request) {
    List<LoadedSegment> held = List.of();
    try {
      List<PartitionId> partitions = request.partitionIds().stream().map(PartitionId::new).toList();
      held = holdAll(request.segments(), partitions);
      SegmentFilter filter = filter(held, request.moment(), request.filter());
      held = keepMatching(held, filter);
      SegmentScan run =
          new SegmentScan(
              filter,
              targets(held, request.moment()),
              request.limit(),
              request.countOnly(),
              context.span());
      return read(context, held, new ScanJob(run, held, request));
    } catch (RuntimeException e) {
      releaseAll(held);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record ScanJob(SegmentScan run, List<LoadedSegment> held, QuerySegments request)
      implements Job<SegmentRows> {
    @Override
    public long mergeBytes() {
      return request.countOnly() ? 0 : run.mergeBytes(0);
    }

    @Override
    public long sizeBytes(SegmentRows rows) {
      return ROW_REF_BYTES * rows.rows().length + rows.keys().heapBytes();
    }

    @Override
    public SegmentRows result() {
      boolean textKeys = hasTextKeys(request.moment());
      if (request.countOnly()) {
        PrimaryKeys none = textKeys ? PrimaryKeys.of(new String[0]) : PrimaryKeys.of(new long[0]);
        return new SegmentRows(none, new long[0], new RowRef[0], run.count());
      }
      RowMerge.Merged merged = run.merge(List.of(), textKeys);
      run.clear();
      return new SegmentRows(
          merged.keys(),
          merged.rowTs(),
          refs(held, merged.sources(), merged.rows()),
          merged.size());
    }
  }

  @Override
  public CompletableFuture<SegmentTerms> countTerms(
      CallContext context, CountSegmentTerms request) {
    List<LoadedSegment> held = List.of();
    try {
      held = holdAll(request.segments(), request.request().scope().partitions());
      return read(
          context,
          held,
          new TermsJob(new TermCount(request.request(), targets(held, request.moment()))));
    } catch (RuntimeException e) {
      releaseAll(held);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record TermsJob(TermCount run) implements Job<SegmentTerms> {
    @Override
    public long mergeBytes() {
      return 0;
    }

    @Override
    public long sizeBytes(SegmentTerms terms) {
      return 8L * terms.rowsWithTerm().length;
    }

    @Override
    public SegmentTerms result() {
      TermStatistics total = run.total();
      return new SegmentTerms(total.rows(), total.length(), total.rowsWithTerm());
    }
  }

  @Override
  public CompletableFuture<FetchedRows> fetch(CallContext context, FetchRows request) {

    Map<SegmentId, Integer> places = new TreeMap<>();
    for (RowRef ref : request.rows()) {
      places.putIfAbsent(ref.segment(), places.size());
    }
    List<SegmentId> ids = new ArrayList<>(places.keySet());
    ids.sort(java.util.Comparator.comparing(places::get));
    List<LoadedSegment> held;
    try {
      held = holdAll(ids, List.of());
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    Execution execution = execution(context, held);
    CompletableFuture<ColumnBatch> fields =
        execution
            .submit(0, () -> outputs(request, held, places))
            .thenCompose(outputs -> outputs.fetchIn(execution));
    return execution
        .finishAfter(fields, ColumnBatch::sizeBytes)
        .whenComplete((_, _) -> releaseAll(held))
        .thenApply(FetchedRows::new);
  }

  private static Outputs outputs(
      FetchRows request, List<LoadedSegment> held, Map<SegmentId, Integer> places) {
    int[] sources = new int[request.rows().length];
    int[] rows = new int[sources.length];
    for (int i = 0; i < rows.length; i++) {
      sources[i] = places.getOrDefault(request.rows()[i].segment(), -1);
      rows[i] = request.rows()[i].offset();
    }
    List<Outputs.Place> from = new ArrayList<>();
    held.forEach(segment -> from.add(Outputs.Place.of(segment.segment())));
    List<FieldSchema> fields = held.isEmpty() ? List.of() : request.fields();
    return new Outputs(fields, sources, rows, from, request.limit());
  }

  /// Releases every segment and ends the loops. Idempotent.
  @Override
  public void close() {
    warmups.cancel();
    List.copyOf(segments.keySet()).forEach(this::releaseNow);
    warmups.close();
    loops.forEach(Loop::close);
  }
}
