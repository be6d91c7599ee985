package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.broadcast.BroadcastHandle;
import io.elanus.role.coord.broadcast.BroadcastMessage;
import io.elanus.role.coord.broadcast.BroadcastResult;
import io.elanus.role.coord.broadcast.BroadcastRouter;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.access.Caller;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Runs the steps common to all DDL: lock, deduplicate, validate, admit and broadcast.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class DdlRunner {
  /// Bounds the retries when an alias keeps moving between resolving the keys and acquiring them.
  private static final int MAX_RELOCKS = 16;

  private final Catalog catalog;
  private final Broadcaster broadcaster;
  private final TsoService tso;
  private final BroadcastRouter router;
  private final Threads threads;
  private final MetadataBudget budget;
  private final Set<String> repeating = ConcurrentHashMap.newKeySet();

  DdlRunner(
      Catalog catalog,
      Broadcaster broadcaster,
      TsoService tso,
      BroadcastRouter router,
      Threads threads,
      MetadataBudget budget) {
    this.budget = budget;
    this.catalog = catalog;
    this.threads = threads;
    this.broadcaster = broadcaster;
    this.tso = tso;
    this.router = router;
  }

  /// Returns a scheduler on the broadcaster's event loop.
  Scheduler scheduler() {
    return Scheduler.onLoop(threads, broadcaster.executor());
  }

  /// [Repeats][Repeat#untilDone] `step` on the broadcaster's event loop, starting after `interval`,
  /// while it `isNeeded`. Does nothing if a step with this `description` is being repeated.
  void repeatWhile(
      String description,
      Duration interval,
      BooleanSupplier isNeeded,
      Supplier<CompletableFuture<Void>> step) {
    if (!repeating.contains(description) && isNeeded.getAsBoolean() && repeating.add(description)) {
      Supplier<CompletableFuture<Boolean>> attempt =
          () -> step.get().thenApply(_ -> !isNeeded.getAsBoolean());
      Futures.detach(
          description,
          scheduler()
              .delay(interval)
              .thenCompose(_ -> Repeat.untilDone(scheduler(), description, interval, attempt))
              .thenRun(() -> repeating.remove(description))
              .thenRun(() -> repeatWhile(description, interval, isNeeded, step)));
    }
  }

  MetadataBudget budget() {
    return budget;
  }

  /// Runs one operation. A retry with a known idempotency key returns the original response without
  /// validation, because the catalog has changed since.
  ///
  /// @param check validates the request with the locks held; its exception fails the request
  /// @return completes when the change is visible on all proxies. Fails with DEADLINE_EXCEEDED at
  ///   the deadline, but a broadcast that has started still completes.
  <R extends DdlRequest> CompletableFuture<DdlResponse> run(
      CallContext context, R request, Function<R, DdlPlan> check) {
    return run(context, request, DdlScope.of(request), check);
  }

  /// Like the other `run`, for a request that does not determine its `scope`.
  <R extends DdlRequest> CompletableFuture<DdlResponse> run(
      CallContext context, R request, DdlScope scope, Function<R, DdlPlan> check) {
    Ddl ddl = new Ddl(context, request, scope, () -> check.apply(request));
    // The TSO reports a lasting fault of the metadata store, whose end a broadcast would wait for.
    CompletableFuture<DdlResponse> response =
        tso.allocTimestamp(context, new AllocTimestamp(1, /* tickFor= */ null))
            .thenCompose(_ -> run(ddl, /* relocks= */ 0))
            .exceptionallyCompose(DdlRunner::translateFailure);
    return withDeadline(context.deadline(), response);
  }

  /// Returns a future that mirrors `work` but fails with DEADLINE_EXCEEDED at the deadline.
  <T> CompletableFuture<T> withDeadline(Deadline deadline, CompletableFuture<T> work) {
    return scheduler().withDeadline(deadline, work);
  }

  /// Unwraps a failure and reports a rejection by the event loop as a closed coordinator.
  private static CompletableFuture<DdlResponse> translateFailure(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    return CompletableFuture.failedFuture(
        cause instanceof RejectedExecutionException
            ? DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "coordinator is closed")
                .causedBy(cause)
            : cause);
  }

  private record Ddl(
      CallContext context, DdlRequest request, DdlScope scope, Supplier<DdlPlan> check) {}

  /// Acquires the locks, and starts over if the names resolve to other keys once they are held.
  private CompletableFuture<DdlResponse> run(Ddl ddl, int relocks) {
    List<ResourceKey> keys = ddl.scope().locks().resolve(catalog);
    return lock(ddl, keys)
        .thenComposeAsync(
            handle -> {
              try {
                if (relocks < MAX_RELOCKS && !ddl.scope().locks().resolve(catalog).equals(keys)) {
                  handle.close();
                  return run(ddl, relocks + 1);
                }
                return execute(ddl, handle);
              } catch (RuntimeException e) {
                handle.close();
                return CompletableFuture.failedFuture(e);
              }
            },
            broadcaster.executor());
  }

  /// A force promotion requires a secondary cluster; all other operations require a primary.
  private CompletableFuture<BroadcastHandle> lock(Ddl ddl, List<ResourceKey> keys) {
    return ddl.request() instanceof DdlRequest.AlterReplication alter && alter.forcePromote()
        ? broadcaster.withSecondaryClusterResourceKey(ddl.context())
        : broadcaster.withResourceKeys(ddl.context(), keys);
  }

  /// Deduplicates, validates and broadcasts a request whose locks `handle` holds.
  private CompletableFuture<DdlResponse> execute(Ddl ddl, BroadcastHandle handle) {
    CallContext context = ddl.context();
    DdlIdempotency idempotency = ddl.scope().idempotency();
    Map<String, String> properties = idempotency.properties(catalog, context, ddl.request());
    if (!properties.isEmpty()) {
      for (MessageType type : idempotency.types()) {
        CompletableFuture<BroadcastResult> original = handle.findOriginal(type, properties);
        if (original != null) {
          return original.thenApply(DdlRunner::responseOf);
        }
      }
    }
    verifyBindings(context.caller());
    MigrationGuard.check(catalog, ddl.request(), context.requestId());
    return switch (ddl.check().get()) {
      case DdlPlan.NoOp() -> {
        handle.close();
        yield noOpResponse(context);
      }
      case DdlPlan.Change change -> broadcast(context, handle, change, properties);
    };
  }

  /// Throws [ErrorReason#NAME_REASSIGNED] if a name no longer resolves to the id that the proxy
  /// authorized. The names cannot move while the DDL's locks are held.
  void verifyBindings(Caller caller) {
    caller
        .bindings()
        .forEach((name, id) -> {
          if (resolve(name) != id) {
            throw DbException.withMessagePrefix(
                    ErrorCode.COLLECTION_SCHEMA_MISMATCH,
                    "a name changed after the request was authorized")
                .withReason(ErrorReason.NAME_REASSIGNED);
          }
        });
  }

  private long resolve(Caller.Name name) {
    DatabaseMeta database = catalog.database(name.database());
    String collection = name.collection();
    if (database == null) {
      return Caller.ABSENT;
    }
    if (collection == null) {
      return database.id().value();
    }
    CollectionMeta meta = catalog.resolve(database, collection);
    return meta == null ? Caller.ABSENT : meta.id().value();
  }

  /// Returns the response to a request that changes nothing.
  CompletableFuture<DdlResponse> noOpResponse(CallContext context) {
    return tso.allocTimestamp(context, new AllocTimestamp(1, /* tickFor= */ null))
        .thenApply(range -> new DdlResponse(range.first()));
  }

  /// Allocates the ids that the change needs, then builds and broadcasts its message.
  private CompletableFuture<DdlResponse> broadcast(
      CallContext context,
      BroadcastHandle handle,
      DdlPlan.Change change,
      Map<String, String> properties) {
    CompletableFuture<Long> first =
        change.idCount() == 0
            ? CompletableFuture.completedFuture(0L)
            : tso.allocId(context, new AllocId(change.idCount()))
                .thenApply(TsoService.IdRange::first);
    return first
        .thenComposeAsync(
            id ->
                admitAndBroadcast(
                    handle, route(change.message().apply(id)).withProperties(properties)),
            broadcaster.executor())
        .whenCompleteAsync(
            (_, _) -> {
              handle.close(); // Releases the locks if the broadcast never started.
              change.onFinished().run();
            },
            broadcaster.executor());
  }

  private CompletableFuture<DdlResponse> admitAndBroadcast(
      BroadcastHandle handle, BroadcastMessage message) {
    Runnable release =
        isAlwaysAdmitted(message.body())
            ? () -> {}
            : budget.admit(broadcaster.preview(message), databaseOf(handle));
    return handle
        .broadcast(message)
        .whenComplete((_, _) -> release.run())
        .thenApply(result -> responseOf(result, message.body()));
  }

  /// Returns the database that a DDL has locked, or null if it is cluster-wide or creates one.
  private @Nullable DatabaseId databaseOf(BroadcastHandle handle) {
    return handle.keys().stream()
        .filter(key -> key.domain() == ResourceKey.Domain.DB_NAME)
        .flatMap(key -> Stream.ofNullable(catalog.database(key.key())))
        .map(DatabaseMeta::id)
        .findFirst()
        .orElse(null);
  }

  /// Returns whether a change may exceed the [MetadataBudget]. These add at most a small record to
  /// an existing object, and a full server needs them to free memory, serve reads or fail over.
  private static boolean isAlwaysAdmitted(Message.Broadcast message) {
    return message instanceof Message.TruncateCollection
        || message instanceof Message.DropPartition
        || message instanceof Message.DropCollection
        || message instanceof Message.EndImport
        || message instanceof Message.CommitImport
        || message instanceof Message.AlterLoadConfig
        || message instanceof Message.AlterReplicateConfig;
  }

  /// Builds the response to a deduplicated request.
  private static DdlResponse responseOf(BroadcastResult original) {
    return responseOf(original, Objects.requireNonNull(original.duplicated()));
  }

  /// Builds the response to a finished broadcast. Its `jobId` is the id of an import job, a restore
  /// job or a snapshot pin. A change of one user also returns the stored password hash, against
  /// which the proxy checks the password of a retry.
  private static DdlResponse responseOf(BroadcastResult result, Message sent) {
    Message message = result.duplicated() == null ? sent : result.duplicated();
    long jobId =
        switch (message) {
          case Message.Import started -> started.jobId();
          case Message.PinSnapshot pinned when !pinned.pins().isEmpty() ->
              pinned.pins().getLast().id();
          case Message.CreateCollection created when created.restore() != null ->
              created.restore().jobId();
          default -> 0;
        };
    return new DdlResponse(
        result.largestTick(),
        jobId,
        result.copies().stream()
            .map(copy -> new DdlResponse.Copy(copy.vchannel(), copy.position(), copy.tick()))
            .toList(),
        message instanceof Message.AlterAccess access && access.users().size() == 1
            ? access.users().getFirst().passwordHash()
            : null);
  }

  /// Routes a message, if its type requires so, to the shards of the collection that it changes.
  private BroadcastMessage route(Message.Broadcast message) {
    CollectionMeta collection =
        switch (message) {
          case Message.CreateCollection m -> m.collection();
          case Message.AlterCollection m -> m.after();
          case Message.DropCollection m -> catalog.storedCollection(m.collectionId());
          case Message.TruncateCollection m -> catalog.collection(m.collectionId());
          case Message.CreatePartition m -> catalog.collection(m.collectionId());
          case Message.DropPartition m -> catalog.collection(m.collectionId());
          case Message.Import m -> catalog.collection(m.collectionId());
          case Message.CommitImport m -> catalog.collection(m.collectionId());
          default -> null;
        };
    return router.route(message, collection == null ? List.of() : collection.vchannels());
  }
}
