package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.role.proxy.access.AccessRule;
import io.elanus.role.proxy.access.Authorizer;
import io.elanus.role.proxy.api.DdlDescriptor;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.role.proxy.ddl.DdlTask;
import io.elanus.role.proxy.quota.QuotaManager;
import io.elanus.role.proxy.quota.QuotaRequest;
import io.elanus.role.proxy.running.RunningRequests;
import io.elanus.role.proxy.write.UpdateTask;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.RequestService.Summary;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/// Applies the stages that surround every request, outermost first: authorization, metrics, the
/// list of running requests, quota admission and, for reads, retries. A request is therefore
/// measured and charged once, however many attempts it takes, and a denied one is not charged.
/// Writes retry inside their tasks, which know whether an attempt may have been applied.
///
/// The `run` methods convert exceptions thrown by `work` into failed futures.
///
/// Thread-safe.
final class RequestPipeline {
  private final ProxyDeps deps;
  private final Authorizer authorizer;
  private final ProxyMetrics metrics;
  private final QuotaManager quotas;
  private final RunningRequests running;

  RequestPipeline(
      ProxyDeps deps,
      Authorizer authorizer,
      ProxyMetrics metrics,
      QuotaManager quotas,
      RunningRequests running) {
    this.deps = deps;
    this.authorizer = authorizer;
    this.metrics = metrics;
    this.quotas = quotas;
    this.running = running;
  }

  /// Authorizes, measures and runs an operation without charging a quota.
  ///
  /// @param operation names the call in metrics. The privilege is always that of the caller's
  ///   operation, for which a frontend may make several calls.
  <T> CompletableFuture<T> run(
      Operation operation,
      CallContext context,
      AccessRule<T> rule,
      Supplier<CompletableFuture<T>> work) {
    return authorize(context, rule, () -> metrics.measure(operation, context, work));
  }

  /// Applies only the authorization stage, for operations whose steps are measured separately.
  <T> CompletableFuture<T> authorize(
      CallContext context, AccessRule<T> rule, Supplier<CompletableFuture<T>> work) {
    metrics.watchForError(context);
    return authorizer.enforce(context, rule, work);
  }

  /// Runs a DDL request that is already authorized, charging the quota of its operation if that has
  /// one.
  CompletableFuture<CatalogService.DdlResponse> runAuthorizedDdl(
      CallContext context, DdlRequest request, DdlTask task) {
    DdlDescriptor descriptor = DdlDescriptor.of(request);
    Operation operation = descriptor.operation();
    String name = descriptor.collection();
    // Some DDL resolves its collection only on the coordinator.
    CollectionId cached =
        name == null ? null : deps.caches().collections().cachedId(descriptor.database(), name);
    if (cached != null) {
      context.caller().account().chargeTo(cached);
    }
    return metrics.measure(
        operation,
        context,
        () ->
            operation.rateClass() == null
                ? task.run(context, request)
                : admit(
                    context,
                    QuotaRequest.ofDdl(descriptor, request),
                    () -> task.run(context, request)));
  }

  /// Authorizes and runs a write whose quota cost is `bytes`.
  CompletableFuture<WriteResponse> runWrite(
      Operation operation,
      CallContext context,
      WriteRequest request,
      long bytes,
      Supplier<CompletableFuture<WriteResponse>> work) {
    Supplier<CompletableFuture<WriteResponse>> listed =
        listed(
            operation,
            context,
            () -> SlowQueryLog.targetOf(request),
            () -> admit(context, QuotaRequest.ofWrite(operation, request, bytes), work));
    return authorize(
        context,
        AccessRule.write(request),
        () -> metrics.measureWrite(operation, context, request, listed));
  }

  /// Runs an update as an upsert whose quota cost is known only once its rows have been read.
  CompletableFuture<WriteResponse> runUpdate(
      CallContext context, WriteRequest.Update request, UpdateTask task) {
    LongFunction<CompletableFuture<Void>> charge =
        bytes ->
            admit(context, QuotaRequest.ofWrite(Operation.UPSERT, request, bytes), Futures::done);
    return runWrite(
        Operation.UPSERT,
        context,
        request,
        /* bytes= */ 0,
        () -> task.run(context, request, charge));
  }

  /// Authorizes a search or query, runs it with retries, and logs it if it is slow.
  ///
  /// @param cost the number of query vectors, or 1 for a query
  /// @param longestWait extracts from the response the longest wait for the guarantee timestamp
  <T> CompletableFuture<T> runRead(
      Operation operation,
      CallContext context,
      ReadTarget target,
      int cost,
      Function<T, ReadResponse.Wait> longestWait,
      Supplier<CompletableFuture<T>> work) {
    Supplier<CompletableFuture<T>> admitted =
        () ->
            admit(
                context,
                QuotaRequest.ofRead(operation, target, cost),
                () ->
                    deps.retry()
                        .onError(
                            context,
                            RequestRetrier::isDroppedField,
                            () -> read(context, target, work)));
    Supplier<CompletableFuture<T>> listed =
        listed(operation, context, () -> SlowQueryLog.targetOf(target, cost), admitted);
    return authorize(
        context,
        AccessRule.collection(target.database(), target.collection()),
        () -> metrics.measureRead(operation, context, target, cost, longestWait, listed));
  }

  /// Wraps `work`, so that it can be seen and cancelled while it runs.
  private <T> Supplier<CompletableFuture<T>> listed(
      Operation operation,
      CallContext context,
      Supplier<SlowQuery.Target> target,
      Supplier<CompletableFuture<T>> work) {
    return () -> running.run(context, () -> summarize(operation, context, target.get()), work);
  }

  private static Summary summarize(
      Operation operation, CallContext context, SlowQuery.Target target) {
    return new Summary(
        SlowQueryLog.shorten(context.requestId()),
        context.caller().user(),
        context.caller().claim().principal(),
        operation.wireName(),
        target.database(),
        target.collection(),
        target.filter());
  }

  /// Forgets the cached schema if a shard has a later one, so that a retry is planned anew.
  private <T> CompletableFuture<T> read(
      CallContext context, ReadTarget target, Supplier<CompletableFuture<T>> work) {
    return deps.retry()
        .runRead(context, work)
        .exceptionallyCompose(failure ->
            RequestRetrier.isDroppedField(WireStatus.classify(failure))
                ? deps.resolveCollection(context, target.database(), target.collection())
                    .thenCompose(stale -> {
                      deps.caches()
                          .collections()
                          .invalidate(target.database(), List.of(target.collection()), stale.id());
                      return CompletableFuture.failedFuture(failure);
                    })
                : CompletableFuture.failedFuture(failure));
  }

  /// Applies only the quota stage, for operations that resolve their collection before it.
  <T> CompletableFuture<T> admit(
      CallContext context, QuotaRequest quota, Supplier<CompletableFuture<T>> work) {
    return quotas.runIfAdmitted(
        context,
        quota,
        () ->
            quota.rateClass().kind() == RateClass.Kind.WRITE
                ? findWritableCollection(context, quota)
                : findCollection(context, quota),
        work);
  }

  /// Fails with MEMORY_LIMIT_EXCEEDED if the coordinator has no room for more segments of the
  /// collection, and like a secondary if the cluster is fenced. A cached denial may be outdated, so
  /// it is looked up again.
  private CompletableFuture<CatalogService.CollectionView> findWritableCollection(
      CallContext context, QuotaRequest quota) {
    return findCollection(context, quota)
        .thenCompose(cached -> {
          if (cached.writeDenial() == null && cached.fence() == null && !cached.awaitsRestore()) {
            return CompletableFuture.completedFuture(cached);
          }
          Supplier<CompletableFuture<CatalogService.CollectionView>> lookup =
              () -> reload(context, quota, cached);
          return (cached.awaitsRestore()
                  ? deps.retry().onRoutingErrorOrLoading(context, _ -> {}, lookup)
                  : lookup.get())
              .thenApply(current -> {
                if (current.fence() != null) {
                  throw DbException.withExactMessage(ErrorCode.UNEXPECTED, current.fence());
                }
                String denial = current.writeDenial();
                if (denial != null) {
                  throw DbException.withMessageSuffix(ErrorCode.MEMORY_LIMIT_EXCEEDED, denial);
                }
                return current;
              });
        });
  }

  private CompletableFuture<CatalogService.CollectionView> reload(
      CallContext context, QuotaRequest quota, CatalogService.CollectionView cached) {
    deps.caches().collections().invalidate(quota.database(), List.of(), cached.meta().id());
    return findCollection(context, quota).thenApply(CatalogService.CollectionView::requireRestored);
  }

  /// Resolves the collection of a request, retrying if the proxy has too many lookups waiting.
  private CompletableFuture<CatalogService.CollectionView> findCollection(
      CallContext context, QuotaRequest quota) {
    Supplier<CompletableFuture<CachedCollection>> lookup =
        () -> deps.resolveCollection(context, quota.database(), quota.collection());
    return lookup
        .get()
        .exceptionallyCompose(failure ->
            WireStatus.classify(failure).code() == ErrorCode.RATE_LIMIT
                ? deps.retry().runRead(context, lookup)
                : CompletableFuture.failedFuture(failure))
        .thenApply(CachedCollection::view);
  }
}
