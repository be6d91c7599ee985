package io.elanus.role.proxy.context;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.work.FairPool;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.role.proxy.access.RowPolicyEnforcer;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.ClusterVersionCache;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.role.proxy.cache.RouteCache;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.wire.access.Caller;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The services, caches and executors that all tasks of a proxy share.
///
/// Thread-safe.
///
/// @param conversionPool runs row conversion and text analysis, fairly among users and collections
public record ProxyDeps(
    ProxyServices services,
    Caches caches,
    TimestampBatcher timestamps,
    RequestRetrier retry,
    GuaranteeTs guarantees,
    ProxyConfig config,
    InferenceRuntime models,
    ModelPins modelPins,
    AnalyzerFiles files,
    FairPool conversionPool,
    RowPolicyEnforcer policies) {

  private static final long INLINE_BYTES = 1 << 20;

  /// The metadata caches. The coordinator invalidates `collections` and `routes` after a DDL.
  public record Caches(
      CollectionCache collections, RouteCache routes, ClusterVersionCache version) {}

  /// Fails with PARAMETER_INVALID while `collection` has an unfinished import or restore.
  public CompletableFuture<Void> requireNoJobs(CallContext context, CachedCollection collection) {
    CatalogService catalog = services.catalog();
    var request = new CatalogService.FindImports(/* jobId= */ 0, collection.id());
    String name = collection.meta().qualifiedName();
    return catalog
        .restores(context, request)
        .thenAcceptBoth(
            catalog.imports(context, request),
            (restores, imports) -> {
              if (restores.restores().stream().anyMatch(each -> !each.job().phase().isFinished())) {
                throw ImportStatus.restoreIsRunning(name);
              }
              for (ImportStatus job : imports.imports()) {
                if (!job.phase().isFinished()) {
                  throw ImportStatus.importIsRunning(name, job.jobId());
                }
              }
            });
  }

  /// Resolves a collection name or alias. A name that was authorized resolves to the same
  /// collection for the rest of the request. An unknown name fails with DATABASE_NOT_FOUND or
  /// COLLECTION_NOT_FOUND, marked as an input error. The request's usage is charged to the result.
  public CompletableFuture<CachedCollection> resolveCollection(
      CallContext context, String database, String name) {
    CompletableFuture<CachedCollection> found = resolve(context, database, name);
    if (found.isDone() && !found.isCompletedExceptionally()) {
      context.caller().account().chargeTo(found.join().id());
      return found;
    }
    return found.handle((collection, failure) -> {
      if (failure != null) {
        throw markUnknownNameAsInput(failure);
      }
      context.caller().account().chargeTo(collection.id());
      return collection;
    });
  }

  /// Like [#resolveCollection], for a request that reads or writes rows. The result is limited to
  /// those that the row policies allow for all `actions`, of which only the first may write.
  public CompletableFuture<CachedCollection> resolveRows(
      CallContext context, String database, String name, RowPolicy.Action... actions) {
    return resolveCollection(context, database, name)
        .thenCompose(collection -> policies.scope(context, collection, List.of(actions)));
  }

  private CompletableFuture<CachedCollection> resolve(
      CallContext context, String database, String name) {
    CollectionCache collections = caches.collections();
    // The id that authorization recorded for this name: null if none, ABSENT if the name was
    // unused.
    Long bound = context.caller().boundId(database, name);
    if (bound == null) {
      return collections.byName(context, database, name);
    }
    if (bound != Caller.ABSENT) {
      return collections.byId(context, new CollectionId(bound));
    }
    // The lookup only distinguishes a missing database from a missing collection. A collection that
    // it finds appeared after authorization and must not be used.
    return collections
        .byName(context, database, name)
        .thenApply(_ -> {
          throw DbException.withFields(
              ErrorCode.COLLECTION_NOT_FOUND, "database", database, "collection", name);
        });
  }

  /// Returns the name of the collection that `name` refers to, or `name` itself if there is none.
  public CompletableFuture<String> resolveAlias(CallContext context, String database, String name) {
    return caches
        .collections()
        .byName(context, database, name)
        .thenApply(found -> found.meta().name())
        .exceptionally(failure -> {
          DbException error = WireStatus.classify(failure);
          if (error.code() != ErrorCode.COLLECTION_NOT_FOUND) {
            throw error;
          }
          return name;
        });
  }

  /// Runs `work` on the calling thread if it processes at most 1 MiB and cannot block on an
  /// analyzer. Otherwise runs it on the conversion pool, to keep event loops responsive.
  public <T> CompletableFuture<T> runInlineOrOnPool(
      CallContext context,
      CachedCollection collection,
      long bytes,
      Supplier<CompletableFuture<T>> work) {
    if (!collection.mayBlockOnAnalyzers() && bytes <= INLINE_BYTES) {
      return work.get();
    }
    return runOnPool(context, collection.id(), work);
  }

  /// Runs `work`, whose time does not follow from the size of the request, on the conversion pool
  /// if the calling thread is that of an event loop.
  ///
  /// @param lane usually a collection id
  public <T> CompletableFuture<T> runOffLoop(
      CallContext context, Object lane, Supplier<CompletableFuture<T>> work) {
    return LoopThread.isCurrent() ? runOnPool(context, lane, work) : work.get();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // The nested future is flattened.
  private <T> CompletableFuture<T> runOnPool(
      CallContext context, Object lane, Supplier<CompletableFuture<T>> work) {
    return CompletableFuture.supplyAsync(
            () -> {
              context.cancellation().check();
              return work.get();
            },
            context.execution(conversionPool, lane)::execute)
        .thenCompose(Function.identity());
  }

  /// Runs `work` once the request has reserved the `bytes` that it allocates. It runs on the
  /// calling thread if the reservation is small and granted immediately, and on the conversion pool
  /// otherwise.
  public <T> CompletableFuture<T> withMemory(
      CallContext context,
      CachedCollection collection,
      long bytes,
      Supplier<CompletableFuture<T>> work) {
    CompletableFuture<Void> reserved = context.reserve(bytes);
    return reserved.isDone() && bytes <= INLINE_BYTES
        ? reserved.thenCompose(_ -> work.get())
        : reserved.thenCompose(_ -> runOnPool(context, collection.id(), work));
  }

  /// Classifies a failure, attributing an unknown database, collection, alias or partition to the
  /// client's input.
  public static DbException markUnknownNameAsInput(Throwable failure) {
    DbException error = WireStatus.classify(failure);
    ErrorCode code = error.code();
    boolean isUnknownName =
        code == ErrorCode.COLLECTION_NOT_FOUND
            || code == ErrorCode.DATABASE_NOT_FOUND
            || code == ErrorCode.ALIAS_NOT_FOUND
            || code == ErrorCode.PARTITION_NOT_FOUND;
    return isUnknownName ? error.asInput() : error;
  }

  /// Counts the stored rows of a partition, or of the collection if `partition` is null.
  public CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionId collection, @Nullable PartitionId partition) {
    var request = new DataCoordService.CountRows(collection, partition);
    return retry.onRoutingError(context, () -> services.data().countRows(context, request));
  }
}
