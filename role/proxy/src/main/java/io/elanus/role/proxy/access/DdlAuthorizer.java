package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.proxy.api.DdlDescriptor;
import io.elanus.role.proxy.validation.IndexParamsResolver;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;

/// Authorizes the objects of a DDL and runs it. The coordinator verifies under its locks that the
/// names still resolve to the authorized ids; if one moved, the DDL is authorized again.
///
/// @param ddl runs a request without authorizing it
/// @param importJobs finds an import job by its id, without authorizing it
public record DdlAuthorizer(
    Authorizer authorizer,
    BiFunction<CallContext, DdlRequest, CompletableFuture<DdlResponse>> ddl,
    BiFunction<CallContext, Long, CompletableFuture<ImportStatus>> importJobs) {
  private static final int MAX_ATTEMPTS = 8;
  private static final String CREATE_COLLECTION = "CreateCollection";

  /// Runs `request` if the caller may, or if authorization is disabled.
  public CompletableFuture<DdlResponse> run(CallContext context, DdlRequest request) {
    if (request instanceof DdlRequest.Import job
        && job.options().containsKey(WritePolicy.ON_CONFLICT)) {
      return CompletableFuture.failedFuture(
          DbException.invalid(
              WritePolicy.ON_CONFLICT + " is a property of the collection, not of an import job"));
    }

    if (!authorizer.isEnabled()) {
      return ddl.apply(context, request);
    }
    return authorizer
        .privileges(context)
        .thenCompose(privileges ->
            privileges.isAdmin()
                ? ddl.apply(context, request)
                : run(context, request, /* attempt= */ 1));
  }

  private CompletableFuture<DdlResponse> run(
      CallContext original, DdlRequest request, int attempt) {
    // Each attempt starts without name-to-id bindings, so that it resolves the names again.
    CallContext context = original.withCaller(original.caller().unbound());
    return authorize(context, request)
        .thenCompose(_ -> authorizeBypass(context, request))
        .thenCompose(_ -> restrict(context, request))
        .thenCompose(allowed -> ddl.apply(context, allowed))
        .exceptionallyCompose(failure -> {
          DbException error = WireStatus.classify(failure);
          if (error.reason() != ErrorReason.NAME_REASSIGNED) {
            throw error;
          }
          if (attempt == MAX_ATTEMPTS) {
            throw DbException.withMessageSuffix(
                    ErrorCode.SERVICE_UNAVAILABLE,
                    "the names in the request keep being reassigned; retry the request")
                .causedBy(error)
                .asRetriable();
          }
          authorizer.evict(context.caller());
          return run(original, request, attempt + 1);
        });
  }

  /// Requires the privilege to skip row policies for a request that reads, writes or removes the
  /// rows of all principals, and the privilege to manage them for one that switches them.
  private CompletableFuture<Void> authorizeBypass(CallContext context, DdlRequest request) {
    DdlDescriptor target = DdlDescriptor.of(request);
    Function<String, CompletableFuture<Void>> skip =
        name -> authorizer.requireSkipIfEnforced(context, target.database(), name);
    return switch (request) {
      case DdlRequest.Import _,
          DdlRequest.CreateSnapshot _,
          DdlRequest.RestoreSnapshot _,
          DdlRequest.TruncateCollection _,
          DdlRequest.DropCollection _,
          DdlRequest.DropPartition _,
          DdlRequest.FieldDrops _ ->
          skip.apply(Objects.requireNonNull(target.collection()));
      case DdlRequest.ReplaceCollection r ->
          skip.apply(r.name()).thenCompose(_ -> skip.apply(r.successor()));
      case DdlRequest.EndImport r ->
          importJobs
              .apply(context, r.jobId())
              .thenCompose(
                  job -> authorizer.requireSkipIfEnforced(context, job.target().collectionId()));
      case DdlRequest.AlterCollection r ->
          (alters(r, List.of(PropertyKeys.TTL_SECONDS, PropertyKeys.TTL_FIELD))
                  ? skip.apply(r.name())
                  : Futures.done())
              .thenCompose(_ ->
                  alters(r, RowSecurity.KEYS)
                      ? authorizer.requireAlso(
                          context, Operation.UPDATE_ROW_POLICY, r.database(), r.name())
                      : Futures.done());
      default -> Futures.done();
    };
  }

  private static boolean alters(DdlRequest.AlterCollection request, List<String> keys) {
    return keys.stream()
        .anyMatch(key -> request.set().containsKey(key) || request.deleteKeys().contains(key));
  }

  /// Keeps the import job of a user who may not upsert from replacing rows.
  private CompletableFuture<DdlRequest> restrict(CallContext context, DdlRequest request) {
    if (!(request instanceof DdlRequest.Import job)) {
      return CompletableFuture.completedFuture(request);
    }
    Long id = context.caller().boundId(job.database(), job.collection());
    Map<String, String> options = new TreeMap<>(job.options());
    options.put(WritePolicy.ON_CONFLICT, "error");
    return authorizer
        .mayUpsert(context, new CollectionId(id == null ? Caller.ABSENT : id))
        .thenApply(may ->
            may
                ? job
                : new DdlRequest.Import(
                    job.database(), job.collection(), job.partition(), job.files(), options));
  }

  /// Authorizes the objects of a request. By default, that is the target of its [DdlDescriptor].
  private CompletableFuture<Void> authorize(CallContext context, DdlRequest request) {
    return switch (request) {
      // A secondary receives all rows and password hashes.
      case DdlRequest.AlterReplication _ -> authorizer.requireAdmin(context);
      case DdlRequest.AlterDatabase r ->
          authorizer.requireDatabase(context, r.name(), "AlterDatabase");
      case DdlRequest.CreateCollection r -> requireCreateIn(context, r.database());
      case DdlRequest.CreateIndex r -> authorizeIndex(context, r);
      case DdlRequest.RenameCollection r -> authorizeRename(context, r);
      case DdlRequest.ReplaceCollection r -> authorizeReplace(context, r);
      case DdlRequest.CreateAlias r ->
          authorizeAlias(context, r.database(), r.alias(), r.collection());
      case DdlRequest.AlterAlias r ->
          authorizeAlias(context, r.database(), r.alias(), r.collection());
      case DdlRequest.DropAlias r ->
          authorizer.requireAliasTarget(context, r.database(), r.alias());
      case DdlRequest.RestoreSnapshot r -> authorizeRestore(context, r);
      case DdlRequest.RestoreExternalSnapshot r ->
          authorizer
              .requireCluster(context)
              .thenCompose(_ -> requireCreateIn(context, r.targetDatabase()));
      case DdlRequest.EndImport r ->
          importJobs
              .apply(context, r.jobId())
              .thenCompose(
                  job -> authorizer.requireCollectionById(context, job.target().collectionId()));
      default -> authorizeTarget(context, DdlDescriptor.of(request));
    };
  }

  private CompletableFuture<Void> authorizeTarget(CallContext context, DdlDescriptor target) {
    String name = target.collection();
    return name == null
        ? authorizer.requireCluster(context)
        : authorizer.requireCollection(context, target.database(), name);
  }

  private CompletableFuture<Void> requireCreateIn(CallContext context, String database) {
    return authorizer.requireDatabase(context, database, CREATE_COLLECTION);
  }

  /// A replacement discards the current index.
  private CompletableFuture<Void> authorizeIndex(
      CallContext context, DdlRequest.CreateIndex request) {
    String database = request.database();
    return authorizer
        .requireCollection(context, database, request.collection())
        .thenCompose(_ ->
            IndexParamsResolver.asksToReplace(request.userParams())
                ? authorizer.requireAlso(
                    context, Operation.DROP_INDEX, database, request.collection())
                : Futures.done());
  }

  private CompletableFuture<Void> authorizeAlias(
      CallContext context, String database, String alias, String target) {
    return authorizer
        .requireCollection(context, database, target)
        .thenCompose(_ -> authorizer.requireAliasTarget(context, database, alias));
  }

  /// Requires the privileges with which the caller could copy the rows and drop both collections.
  /// With fewer, the grants on one collection would open the rows of the other.
  private CompletableFuture<Void> authorizeReplace(
      CallContext context, DdlRequest.ReplaceCollection request) {
    String database = request.database();
    return authorizer
        .requireCollection(context, database, request.name())
        .thenCompose(_ -> authorizer.requireCollection(context, database, request.successor()))
        .thenCompose(
            _ -> requireCopy(context, database, request.successor(), database, request.name()));
  }

  /// Requires the privileges to create `target`, copy the rows of `source` to it and drop `source`.
  private CompletableFuture<Void> requireCopy(
      CallContext context, String database, String source, String targetDatabase, String target) {
    return authorizer
        .requireAlso(context, Operation.QUERY, database, source)
        .thenCompose(
            _ -> authorizer.requireAlso(context, Operation.DROP_COLLECTION, database, source))
        .thenCompose(_ ->
            authorizer.requireAlso(context, Operation.CREATE_COLLECTION, targetDatabase, target))
        .thenCompose(
            _ -> authorizer.requireAlso(context, Operation.INSERT, targetDatabase, target));
  }

  /// A restore under a name with wider grants needs the privileges to copy the rows there. Any
  /// grant counts, because even a delete reveals values, through its count.
  private CompletableFuture<Void> authorizeRestore(
      CallContext context, DdlRequest.RestoreSnapshot request) {
    String database = request.database();
    var target = new Caller.Name(request.targetDatabase(), request.target());
    return authorizer
        .requireCollection(context, database, request.collection())
        .thenCompose(_ -> requireCreateIn(context, request.targetDatabase()))
        .thenCompose(_ -> authorizer.exposed(context, database, request.collection(), target))
        .thenCompose(exposed ->
            exposed.isPresent()
                ? authorizer
                    .requireAlso(context, Operation.QUERY, database, request.collection())
                    .thenCompose(_ ->
                        authorizer.requireAlso(
                            context, Operation.INSERT, request.targetDatabase(), request.target()))
                : Futures.done());
  }

  /// Moving a collection to another database requires the privilege in all databases.
  private CompletableFuture<Void> authorizeRename(
      CallContext context, DdlRequest.RenameCollection request) {
    String database = request.database();
    String newDatabase = request.newDatabase().isEmpty() ? database : request.newDatabase();
    var target = new Caller.Name(newDatabase, request.newName());
    return authorizer
        .require(
            context,
            GrantMeta.ANY,
            privileges ->
                newDatabase.equals(database)
                    || privileges.permits(
                        Privileges.RENAME_COLLECTION, GrantMeta.ANY, GrantMeta.ANY))
        .thenCompose(_ -> authorizer.requireCollection(context, database, request.name()))
        .thenCompose(_ -> authorizer.exposed(context, database, request.name(), target))
        .thenCompose(exposed ->
            exposed
                .map(meta -> authorizeExposure(context, request, meta, newDatabase))
                .orElseGet(Futures::done));
  }

  /// A rename that brings a collection under wider grants is treated like a replacement: the caller
  /// must be able to do the same with a copy, which would have no aliases, snapshots or imports.
  private CompletableFuture<Void> authorizeExposure(
      CallContext context,
      DdlRequest.RenameCollection request,
      CollectionMeta meta,
      String newDatabase) {
    return requireCopy(context, request.database(), request.name(), newDatabase, request.newName())
        .thenCompose(_ -> authorizer.hasDependents(context, meta))
        .thenAccept(has -> {
          if (has) {
            throw DbException.invalid(
                "%s has aliases, snapshots or unfinished imports, which the grants on %s would open to other users; drop or finish them first"
                    .formatted(request.name(), request.newName()));
          }
        });
  }
}
