package io.elanus.role.query.delegator;

import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/// Wraps a QueryNode so that delegators treat it as remote. Records calls and can pause or fail
/// them.
///
/// Not thread-safe.
final class InterceptedQueryNode implements QueryNodeService {
  private final QueryNodeService node;
  private final Set<String> pausedMethods = new TreeSet<>();
  private final List<PausedCall<?>> waiting = new ArrayList<>();
  private final List<String> calls = new ArrayList<>();

  /// Sees the response of each query, and may fail it.
  BiFunction<CallContext, SegmentRows, SegmentRows> afterQuery = (_, rows) -> rows;

  private record PausedCall<T>(Supplier<CompletableFuture<T>> call, CompletableFuture<T> result) {
    void resume() {
      call.get()
          .whenComplete((value, error) -> {
            if (error != null) {
              result.completeExceptionally(error);
            } else {
              result.complete(value);
            }
          });
    }
  }

  InterceptedQueryNode(QueryNodeService node) {
    this.node = node;
  }

  /// Holds later calls of the method with this name until [#resumeAll] or [#failPaused].
  void pause(String call) {
    pausedMethods.add(call);
  }

  void resumeAll() {
    pausedMethods.clear();
    List<PausedCall<?>> pending = List.copyOf(waiting);
    waiting.clear();
    pending.forEach(PausedCall::resume);
  }

  void failPaused() {
    pausedMethods.clear();
    List<PausedCall<?>> pending = List.copyOf(waiting);
    waiting.clear();
    pending.forEach(
        h -> h.result.completeExceptionally(new IllegalStateException("connection lost")));
  }

  List<String> calls() {
    return calls;
  }

  private <T> CompletableFuture<T> intercept(String name, Supplier<CompletableFuture<T>> call) {
    calls.add(name);
    if (!pausedMethods.contains(name)) {
      return call.get();
    }
    PausedCall<T> paused = new PausedCall<>(call, new CompletableFuture<>());
    waiting.add(paused);
    return paused.result;
  }

  @Override
  public CompletableFuture<SegmentLoaded> load(CallContext context, LoadSegment request) {
    return intercept("load", () -> node.load(context, request));
  }

  @Override
  public CompletableFuture<WarmupProgress> warm(CallContext context, WarmSegment request) {
    return node.warm(context, request);
  }

  @Override
  public CompletableFuture<CachedPages> cachedPages(CallContext context, ListCachedPages request) {
    return node.cachedPages(context, request);
  }

  @Override
  public CompletableFuture<Done> release(CallContext context, ReleaseSegments request) {
    return intercept("release", () -> node.release(context, request));
  }

  @Override
  public CompletableFuture<HeldSegments> segments(CallContext context, ListHeldSegments request) {
    return intercept("segments", () -> node.segments(context, request));
  }

  @Override
  public CompletableFuture<Done> applyDeletes(CallContext context, ApplyDeletes request) {
    return intercept("applyDeletes", () -> node.applyDeletes(context, request));
  }

  @Override
  public CompletableFuture<SegmentHits> search(CallContext context, SearchSegments request) {
    return intercept("search", () -> node.search(context, request));
  }

  @Override
  public CompletableFuture<SegmentRows> query(CallContext context, QuerySegments request) {
    return intercept("query", () -> node.query(context, request))
        .thenApply(rows -> afterQuery.apply(context, rows));
  }

  @Override
  public CompletableFuture<SegmentExpansions> expandTerms(
      CallContext context, ExpandSegmentTerms request) {
    return intercept("expandTerms", () -> node.expandTerms(context, request));
  }

  @Override
  public CompletableFuture<SegmentTerms> countTerms(
      CallContext context, CountSegmentTerms request) {
    return intercept("countTerms", () -> node.countTerms(context, request));
  }

  @Override
  public CompletableFuture<FetchedRows> fetch(CallContext context, FetchRows request) {
    return intercept("fetch", () -> node.fetch(context, request));
  }

  @Override
  public CompletableFuture<Done> quarantine(CallContext context, SegmentMeta segment) {
    return node.quarantine(context, segment);
  }
}
