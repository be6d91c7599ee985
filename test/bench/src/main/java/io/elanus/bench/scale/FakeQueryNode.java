package io.elanus.bench.scale;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.work.WorkCounts;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/// A QueryNode that loads instantly and whose segments have no rows.
///
/// Thread-safe.
final class FakeQueryNode implements QueryNodeService {
  private final Map<SegmentId, HeldSegment> held = new ConcurrentHashMap<>();

  @Override
  public CompletableFuture<SegmentLoaded> load(CallContext context, LoadSegment request) {
    SegmentMeta segment = request.segment();
    SegmentState state =
        new SegmentState(
            segment.indexes().stream()
                .map(SegmentIndexMeta::path)
                .filter(path -> !path.isEmpty())
                .toList(),
            request.deltas().stream().map(DeltaLogMeta::id).toList(),
            segment.stats().rows(),
            segment.stats().sizeBytes());
    held.put(
        segment.id(),
        new HeldSegment(segment.id(), segment.location(), state, List.of(), /* suspect= */ false));
    return CompletableFuture.completedFuture(
        new SegmentLoaded(segment.id(), segment.stats().rows(), segment.stats().sizeBytes()));
  }

  @Override
  public CompletableFuture<Done> release(CallContext context, ReleaseSegments request) {
    request.segments().forEach(held::remove);
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public CompletableFuture<HeldSegments> segments(CallContext context, ListHeldSegments request) {
    return CompletableFuture.completedFuture(
        new HeldSegments(
            held.values().stream()
                .map(copy ->
                    request.withState()
                        ? copy
                        : new HeldSegment(
                            copy.id(),
                            copy.location(),
                            /* state= */ null,
                            List.of(),
                            /* suspect= */ false))
                .toList(),
            /* urgent= */ false));
  }

  @Override
  public CompletableFuture<WarmupProgress> warm(CallContext context, WarmSegment request) {
    return CompletableFuture.completedFuture(new WarmupProgress(/* finished= */ true));
  }

  @Override
  public CompletableFuture<CachedPages> cachedPages(CallContext context, ListCachedPages request) {
    return CompletableFuture.completedFuture(new CachedPages(List.of()));
  }

  @Override
  public CompletableFuture<Done> applyDeletes(CallContext context, ApplyDeletes request) {
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public CompletableFuture<SegmentRows> query(CallContext context, QuerySegments request) {
    return CompletableFuture.completedFuture(
        new SegmentRows(
            PrimaryKeys.of(new long[0]),
            new long[0],
            new RowRef[0],
            /* count= */ 0,
            WorkCounts.NONE));
  }

  @Override
  public CompletableFuture<SegmentHits> search(CallContext context, SearchSegments request) {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED));
  }

  @Override
  public CompletableFuture<SegmentExpansions> expandTerms(
      CallContext context, ExpandSegmentTerms request) {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED));
  }

  @Override
  public CompletableFuture<SegmentTerms> countTerms(
      CallContext context, CountSegmentTerms request) {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED));
  }

  @Override
  public CompletableFuture<FetchedRows> fetch(CallContext context, FetchRows request) {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED));
  }

  @Override
  public CompletableFuture<Done> quarantine(CallContext context, SegmentMeta segment) {
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }
}
