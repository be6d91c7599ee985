package io.elanus.role.query.load;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.trace.Span;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairPool;
import io.elanus.base.work.WorkCounts;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.reduce.SegmentReduction;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.reduce.MergedHits;
import io.elanus.role.query.reduce.MergedRows;
import io.elanus.role.query.search.FilterCache;
import io.elanus.role.query.search.OutputMaterializer;
import io.elanus.role.query.search.ParallelRunner;
import io.elanus.role.query.search.RowSlice;
import io.elanus.role.query.search.SearchStrategy;
import io.elanus.role.query.search.SegmentPins;
import io.elanus.role.query.search.SegmentScan;
import io.elanus.role.query.search.SegmentSearch;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.role.query.search.SegmentWork;
import io.elanus.role.query.search.TermExpansionScan;
import io.elanus.role.query.search.TermStatsScan;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.ApplyDeletes;
import io.elanus.wire.service.QueryNodeService.FetchRows;
import io.elanus.wire.service.QueryNodeService.FetchedRows;
import io.elanus.wire.service.QueryNodeService.HeldSegments;
import io.elanus.wire.service.QueryNodeService.ListHeldSegments;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.QuerySegments;
import io.elanus.wire.service.QueryNodeService.ReadSnapshot;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.QueryNodeService.RowRef;
import io.elanus.wire.service.QueryNodeService.SearchSegments;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import io.elanus.wire.service.QueryNodeService.SegmentRows;
import io.elanus.wire.service.QueryNodeService.SegmentTerms;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.TermExpansion;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Serves reads on sealed segments. A QueryNode has no cluster state beyond the segments it was
/// instructed to load (rule R-22).
///
/// A delegator in the same process reads segments directly through [#acquire]. Other delegators use
/// [QueryNodeService].
///
/// Thread-safe.
public final class QueryNode implements QueryNodeService, AutoCloseable {

  /// The size of a response row without its key: the [RowRef], timestamp and score.
  private static final long ROW_REF_BYTES = 40;

  private final SealedSegmentManager segments;
  private final FairPool pool;
  private final FilterCache filters;
  private final QueryMetrics metrics;
  private final HitWindowCache windows;
  private final CacheHandover handover;
  private final @Nullable Cluster cluster;

  /// What a node needs to take part in the moves of segments.
  ///
  /// @param peers the other QueryNodes
  /// @param isUrgent as in [HeldSegments#urgent]; must not block
  public record Cluster(ServiceRegistry<QueryNodeService> peers, BooleanSupplier isUrgent) {}

  /// Creates a node that has no peers.
  public QueryNode(
      SegmentLoader loader,
      Threads threads,
      FairPool pool,
      FilterCache filters,
      HitWindowCache windows,
      QueryMetrics metrics) {
    this(loader, threads, pool, filters, windows, metrics, /* cluster= */ null);
  }

  public QueryNode(
      SegmentLoader loader,
      Threads threads,
      FairPool pool,
      FilterCache filters,
      HitWindowCache windows,
      QueryMetrics metrics,
      @Nullable Cluster cluster) {
    this.segments = new SealedSegmentManager(loader, threads, metrics);
    this.handover = new CacheHandover(segments, threads.clock());
    this.cluster = cluster;
    this.pool = pool;
    this.filters = filters;
    this.metrics = metrics;
    this.windows = windows;
  }

  @Override
  public CompletableFuture<SegmentLoaded> load(CallContext context, LoadSegment request) {
    return segments.load(request);
  }

  @Override
  public CompletableFuture<WarmupProgress> warm(CallContext context, WarmSegment request) {
    return handover.warm(context, request, cluster == null ? null : cluster.peers());
  }

  @Override
  public CompletableFuture<CachedPages> cachedPages(CallContext context, ListCachedPages request) {
    return handover.list(request);
  }

  @Override
  public CompletableFuture<Done> release(CallContext context, ReleaseSegments request) {
    return segments.release(request);
  }

  @Override
  public CompletableFuture<Done> quarantine(CallContext context, SegmentMeta segment) {
    return segments.quarantine(segment.id());
  }

  @Override
  public CompletableFuture<HeldSegments> segments(CallContext context, ListHeldSegments request) {
    boolean isUrgent = cluster != null && cluster.isUrgent().getAsBoolean();
    return CompletableFuture.completedFuture(new HeldSegments(segments.list(request), isUrgent));
  }

  /// Releases the segments that cannot match the filter and returns the rest.
  private static List<LoadedSegment> keepMatching(
      List<LoadedSegment> acquired, @Nullable SegmentFilter filter, Span span) {
    Map<Boolean, List<LoadedSegment>> parts =
        FilterProfile.bind(
            span,
            () ->
                acquired.stream()
                    .collect(Collectors.partitioningBy(s -> s.segment().mayMatch(filter))));
    LoadedSegment.releaseAll(parts.getOrDefault(false, List.of()));
    return parts.getOrDefault(true, List.of());
  }

  @Override
  public CompletableFuture<Done> applyDeletes(CallContext context, ApplyDeletes request) {
    // Not on the read pool, since reads wait for deletes.
    return Futures.done().thenComposeAsync(_ -> applyDeletes(request), LoopThread::offload);
  }

  private CompletableFuture<Done> applyDeletes(ApplyDeletes request) {
    try {
      HashedKeys keys = new HashedKeys(request.keys());
      for (SegmentId id : request.segments()) {
        LoadedSegment segment = acquire(id);
        if (segment == null) {
          throw DbException.withFields(ErrorCode.SEGMENT_NOT_LOADED, "segment", id);
        }
        try {
          if (Message.Delete.appliesTo(request.partition(), segment.partition())) {
            segment.segment().applyDeletes(keys, request.ticks());
          }
        } finally {
          segment.segment().release();
        }
      }
      return CompletableFuture.completedFuture(Done.INSTANCE);
    } catch (RuntimeException | InternalError e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static List<SegmentTarget> targets(List<LoadedSegment> acquired, ReadSnapshot snapshot) {
    ReadPoint readPoint =
        ReadPoint.of(snapshot.readTs(), snapshot.ttlMs()).hidingRowsUpTo(snapshot.truncationTick());
    List<SegmentTarget> targets = new ArrayList<>(acquired.size());
    for (LoadedSegment segment : acquired) {
      segment.segment().updateSchema(snapshot.schema());
      targets.add(new SegmentTarget(segment.id(), segment.segment(), readPoint));
    }
    return targets;
  }

  /// Returns the compiler of a request's filters, which stay reserved until the request ends.
  private Function<String, @Nullable SegmentFilter> filters(
      CallContext context, List<LoadedSegment> acquired, ReadSnapshot snapshot) {
    Execution execution = context.execution(pool, this);
    return text -> {
      try (var _ = execution.enter()) {
        return acquired.isEmpty()
            ? null
            : filters.get(acquired.get(0).collection(), snapshot.schema(), text);
      }
    };
  }

  private static boolean hasStringKeys(ReadSnapshot snapshot) {
    return snapshot.schema().primaryKey().type() != DataType.INT64;
  }

  /// Starts a read, but not on an event loop if it compiles a filter or may build the analyzers of
  /// functions.
  private <T> CompletableFuture<T> plan(
      CallContext context,
      ReadSnapshot snapshot,
      boolean hasFilter,
      Supplier<CompletableFuture<T>> start) {
    if (!LoopThread.isCurrent() || (!hasFilter && snapshot.schema().functions().isEmpty())) {
      return start.get();
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    Supplier<CompletableFuture<T>> unlessCancelled =
        () -> {
          context.cancellation().check();
          return start.get();
        };
    Tasks.executeOrFail(
        context.execution(pool, snapshot.schema().name())::execute,
        () -> Futures.forward(Futures.call(unlessCancelled), result),
        result::completeExceptionally);
    return result;
  }

  /// Runs a job on the read pool and releases the segments when it completes.
  private <T> CompletableFuture<T> read(
      CallContext context, List<LoadedSegment> acquired, Supplier<Job<T>> planner) {
    Execution execution = execution(context, acquired);
    // A job may choose its indexes when it is created, so they must be pinned by then.
    SegmentPins indexes = new SegmentPins(acquired.stream().map(LoadedSegment::segment));
    Job<T> job;
    try {
      job = planner.get();
    } catch (RuntimeException | InternalError e) {
      indexes.close();
      throw e;
    }
    CompletableFuture<Done> scanned = new CompletableFuture<>();
    CompletableFuture<T> result =
        scanned.thenCompose(_ -> execution.run(job.mergeBytes(), () -> job.result(execution)));
    Consumer<@Nullable Throwable> onComplete =
        failure -> Futures.complete(scanned, Done.INSTANCE, failure);
    execution.whenReserved(
        /* expectedBytes= */ 0,
        /* inline= */ false,
        () -> ParallelRunner.run(execution, job.work(), onComplete),
        onComplete);
    return execution
        .finishAfter(indexes.validate(result), job::sizeBytes)
        .whenComplete((_, _) -> indexes.close())
        .whenComplete((_, _) -> finish(execution, acquired));
  }

  private void finish(Execution execution, List<LoadedSegment> acquired) {
    LoadedSegment.releaseAll(acquired);
    metrics.recordWork(execution.counts());
  }

  /// Returns the work of an execution, including that of its step on the calling thread.
  private static WorkCounts workSoFar(Execution execution) {
    return execution.counts().plus(WorkScope.counts());
  }

  /// Schedules fairly by user and collection. Reads without segments share one lane.
  private Execution execution(CallContext context, List<LoadedSegment> acquired) {
    return context
        .execution(pool, acquired.isEmpty() ? this : acquired.getFirst().collection())
        .countingDiskReads();
  }

  /// The per-segment work of a read and the merge that builds its response.
  private interface Job<T> {
    SegmentWork work();

    /// Returns the bytes to reserve before calling [#result].
    long mergeBytes();

    T result(Execution execution);

    long sizeBytes(T result);
  }

  @Override
  public CompletableFuture<SegmentHits> search(CallContext context, SearchSegments request) {
    boolean hasFilter = !request.search().filter().isEmpty() || request.search().boosting() != null;
    return plan(context, request.snapshot(), hasFilter, () -> startSearch(context, request));
  }

  private CompletableFuture<SegmentHits> startSearch(CallContext context, SearchSegments request) {
    List<LoadedSegment> acquired = List.of();
    try {
      ReadRequest.Search search = request.search();
      acquired = segments.acquireAll(request.segments(), search.scope().partitions());
      SearchSpec spec = SearchStrategy.spec(search);
      var compiler = filters(context, acquired, request.snapshot());
      SearchStrategy strategy = SearchStrategy.of(search, compiler, windows);
      SegmentFilter filter = compiler.apply(search.filter());
      acquired = keepMatching(acquired, filter, context.span());
      List<SegmentTarget> targets =
          RowSlice.restrict(search, targets(acquired, request.snapshot()));
      SegmentSearch.checkBackfilled(request.snapshot().schema(), spec.field(), targets);
      List<LoadedSegment> searched = acquired;
      return read(
          context,
          searched,
          () -> {
            SegmentSearch work =
                new SegmentSearch(
                    spec,
                    request.snapshot().schema(),
                    strategy,
                    filter,
                    targets,
                    pool.threads(),
                    context.span());
            return new SearchJob(
                work, searched, targets, strategy, hasStringKeys(request.snapshot()));
          });
    } catch (RuntimeException | InternalError e) {
      LoadedSegment.releaseAll(acquired);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record SearchJob(
      SegmentSearch work,
      List<LoadedSegment> acquired,
      List<SegmentTarget> targets,
      SearchStrategy strategy,
      boolean hasStringKeys)
      implements Job<SegmentHits> {
    @Override
    public long mergeBytes() {
      return 2 * work.mergeBytes(work.hits()); // The merged hits and their references.
    }

    @Override
    public long sizeBytes(SegmentHits hits) {
      return ROW_REF_BYTES * hits.rows().length
          + hits.keys().heapBytes()
          + hits.groups().sizeBytes();
    }

    @Override
    public SegmentHits result(Execution execution) {
      MergedHits merged = work.merge(work.hits(), partitionsOf(acquired), hasStringKeys);
      work.clear();
      return new SegmentHits(
          merged.counts(),
          merged.keys(),
          merged.scores(),
          merged.rowTs(),
          refs(acquired, merged.sources(), merged.rows()),
          merged.withElements(strategy.groupsOf(merged, targets)),
          work.searchedRows(),
          workSoFar(execution));
    }
  }

  private static RowPartitions partitionsOf(List<LoadedSegment> acquired) {
    return (source, _) -> acquired.get(source).partition().value();
  }

  /// Returns a reference to row `rows[i]` of segment `acquired.get(sources[i])` for each `i`.
  private static RowRef[] refs(List<LoadedSegment> acquired, int[] sources, int[] rows) {
    WorkScope.reserve(ROW_REF_BYTES * rows.length);
    RowRef[] refs = new RowRef[rows.length];
    for (int i = 0; i < refs.length; i++) {
      refs[i] = new RowRef(acquired.get(sources[i]).id(), rows[i]);
    }
    return refs;
  }

  @Override
  public CompletableFuture<SegmentRows> query(CallContext context, QuerySegments request) {
    return plan(
        context,
        request.snapshot(),
        !request.filter().isEmpty(),
        () -> startQuery(context, request));
  }

  private CompletableFuture<SegmentRows> startQuery(CallContext context, QuerySegments request) {
    List<LoadedSegment> acquired = List.of();
    try {
      List<PartitionId> partitions = request.partitionIds().stream().map(PartitionId::new).toList();
      acquired = segments.acquireAll(request.segments(), partitions);
      SegmentFilter filter = filters(context, acquired, request.snapshot()).apply(request.filter());

      acquired = keepMatching(acquired, filter, context.span());
      SegmentScan work =
          new SegmentScan(
              filter,
              targets(acquired, request.snapshot()),
              request.limit(),
              request.countOnly(),
              context.span());
      if (request.reduction() != null) {
        work.keepMatches();
      }
      ScanJob job = new ScanJob(work, acquired, request);
      return read(context, acquired, () -> job);
    } catch (RuntimeException | InternalError e) {
      LoadedSegment.releaseAll(acquired);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record ScanJob(SegmentScan work, List<LoadedSegment> acquired, QuerySegments request)
      implements Job<SegmentRows> {
    @Override
    public long mergeBytes() {
      return request.countOnly() ? 0 : work.mergeBytes(/* remoteRows= */ 0);
    }

    @Override
    public long sizeBytes(SegmentRows rows) {
      ReducedRows reduced = rows.reduced();
      return ROW_REF_BYTES * rows.rows().length
          + rows.keys().heapBytes()
          + (reduced == null ? 0 : Columns.sizeBytes(reduced.columns()));
    }

    private @Nullable ReducedRows reduce() {
      Reduction reduction = request.reduction();
      if (reduction == null) {
        return null;
      }
      Map<SegmentId, PartitionId> partitions = new TreeMap<>();
      acquired.forEach(segment -> partitions.put(segment.id(), segment.partition()));
      List<Column> columns =
          SegmentReduction.run(
              reduction, work.matches(id -> Objects.requireNonNull(partitions.get(id))));
      return columns == null ? null : new ReducedRows(columns);
    }

    @Override
    public SegmentRows result(Execution execution) {
      boolean stringKeys = hasStringKeys(request.snapshot());
      if (request.countOnly()) {
        PrimaryKeys none = stringKeys ? PrimaryKeys.of(new String[0]) : PrimaryKeys.of(new long[0]);
        ReducedRows reduced = reduce();
        return new SegmentRows(
            none, new long[0], new RowRef[0], work.count(), workSoFar(execution), reduced);
      }
      MergedRows merged = work.merge(List.of(), partitionsOf(acquired), stringKeys);
      work.clear();
      return new SegmentRows(
          merged.keys(),
          merged.rowTs(),
          refs(acquired, merged.sources(), merged.rows()),
          merged.size(),
          workSoFar(execution));
    }
  }

  @Override
  public CompletableFuture<SegmentTerms> countTerms(
      CallContext context, CountSegmentTerms request) {
    return plan(
        context,
        request.snapshot(),
        !request.filter().isEmpty(),
        () -> startCount(context, request));
  }

  private CompletableFuture<SegmentTerms> startCount(
      CallContext context, CountSegmentTerms request) {
    List<LoadedSegment> acquired = List.of();
    try {
      acquired = segments.acquireAll(request.segments(), request.request().scope().partitions());
      TermsJob job =
          new TermsJob(
              new TermStatsScan(
                  request.request(),
                  filters(context, acquired, request.snapshot()).apply(request.filter()),
                  targets(acquired, request.snapshot())));
      return read(context, acquired, () -> job);
    } catch (RuntimeException | InternalError e) {
      LoadedSegment.releaseAll(acquired);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record TermsJob(TermStatsScan work) implements Job<SegmentTerms> {
    @Override
    public long mergeBytes() {
      return 0;
    }

    @Override
    public long sizeBytes(SegmentTerms terms) {
      return (long) Long.BYTES * terms.rowsWithTerm().length;
    }

    @Override
    public SegmentTerms result(Execution execution) {
      TermStatistics total = work.total();
      return new SegmentTerms(total.docCount(), total.sumTotalTermFreq(), total.docFreqs());
    }
  }

  @Override
  public CompletableFuture<SegmentExpansions> expandTerms(
      CallContext context, ExpandSegmentTerms request) {
    return plan(
        context,
        request.snapshot(),
        !request.request().filter().isEmpty(),
        () -> startExpansion(context, request));
  }

  private CompletableFuture<SegmentExpansions> startExpansion(
      CallContext context, ExpandSegmentTerms request) {
    List<LoadedSegment> acquired = List.of();
    try {
      acquired = segments.acquireAll(request.segments(), request.request().scope().partitions());
      ExpansionJob job =
          new ExpansionJob(
              new TermExpansionScan(
                  request.request(),
                  request.snapshot().schema(),
                  filters(context, acquired, request.snapshot()).apply(request.request().filter()),
                  targets(acquired, request.snapshot())));
      return read(context, acquired, () -> job);
    } catch (RuntimeException | InternalError e) {
      LoadedSegment.releaseAll(acquired);
      return CompletableFuture.failedFuture(e);
    }
  }

  private record ExpansionJob(TermExpansionScan work) implements Job<SegmentExpansions> {
    @Override
    public long mergeBytes() {
      return 0;
    }

    @Override
    public long sizeBytes(SegmentExpansions expansions) {
      return TermExpansion.sizeBytes(expansions.words());
    }

    @Override
    public SegmentExpansions result(Execution execution) {
      return new SegmentExpansions(work.merge(/* remote= */ List.of()));
    }
  }

  @Override
  public CompletableFuture<FetchedRows> fetch(CallContext context, FetchRows request) {

    // Numbers the segments by first appearance; the number is their index in `acquired`.
    Map<SegmentId, Integer> sourceIndexes = new TreeMap<>();
    for (RowRef ref : request.rows()) {
      sourceIndexes.putIfAbsent(ref.segment(), sourceIndexes.size());
    }
    List<SegmentId> ids = new ArrayList<>(sourceIndexes.keySet());
    ids.sort(Comparator.comparing(sourceIndexes::get));
    List<LoadedSegment> acquired;
    try {
      acquired = segments.acquireAll(ids, List.of());
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    Execution execution = execution(context, acquired);
    SegmentPins pin = new SegmentPins(acquired.stream().map(LoadedSegment::segment));
    CompletableFuture<ColumnBatch> fields =
        execution
            .submit(0, () -> outputs(request, acquired, sourceIndexes))
            .thenCompose(outputs -> outputs.fetchIn(execution));
    return execution
        .finishAfter(pin.validate(fields), ColumnBatch::sizeBytes)
        .whenComplete((_, _) -> pin.close())
        .whenComplete((_, _) -> finish(execution, acquired))
        .thenApply(batch -> new FetchedRows(batch, execution.counts()));
  }

  private static OutputMaterializer outputs(
      FetchRows request, List<LoadedSegment> acquired, Map<SegmentId, Integer> sourceIndexes) {
    int[] sources = new int[request.rows().length];
    int[] rows = new int[sources.length];
    for (int i = 0; i < rows.length; i++) {
      // The default is never used: every segment of the request was numbered.
      sources[i] = sourceIndexes.getOrDefault(request.rows()[i].segment(), -1);
      rows[i] = request.rows()[i].offset();
    }
    List<OutputMaterializer.RowSource> rowSources = new ArrayList<>();
    for (LoadedSegment each : acquired) {
      rowSources.add(OutputMaterializer.RowSource.of(each.segment()).inPartition(each.partition()));
    }
    List<FieldSchema> fields = acquired.isEmpty() ? List.of() : request.fields();
    return new OutputMaterializer(fields, sources, rows, rowSources, request.limit());
  }

  /// Acquires a reference to a segment, which the caller must release.
  ///
  /// @return the segment, or null if it is not loaded on this node
  public @Nullable LoadedSegment acquire(SegmentId id) {
    return segments.acquire(id);
  }

  /// Returns whether the node holds no segment.
  public boolean isIdle() {
    return segments.stream().findAny().isEmpty();
  }

  /// Releases all segments and stops the loader threads. Idempotent.
  @Override
  public void close() {
    segments.close();
  }
}
