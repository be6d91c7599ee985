package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.imports.ImportRequestValidator;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest.EndImport;
import io.elanus.wire.service.DdlRequest.Import;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/// Starts, commits and aborts imports. The collection name (rule B-23) and the job limit (rule
/// B-24) are checked before deduplication, so both can reject a retry.
///
/// Requests are passed to [DdlIdempotency] with empty database and collection names, so that a
/// retry still matches after a rename.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class ImportDdl {
  private final Catalog catalog;
  private final DdlRunner runner;
  private final ImportCoord imports;
  private final DiskBudget disk;

  ImportDdl(Catalog catalog, DdlRunner runner, ImportCoord imports, DiskBudget disk) {
    this.disk = disk;
    this.catalog = catalog;
    this.runner = runner;
    this.imports = imports;
  }

  CompletableFuture<DdlResponse> start(CallContext context, Import request) {
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    resolvePartition(collection, request.partition());
    ImportRequestValidator.validate(
        request.files(), request.options(), imports.config().maxFiles());
    imports.admission().acquire(collection.id());
    // Stays 0 if the request is a retry, which receives the original job's id.
    AtomicLong createdJobId = new AtomicLong();
    return runner
        .run(context, request, _ -> check(request, createdJobId))
        .whenComplete((response, failure) -> {
          imports.admission().release(collection.id());
          if (failure == null && response.jobId() != createdJobId.get()) {
            imports.logDuplicateRequest(response.jobId());
          }
        });
  }

  /// Commits or aborts a job. Its state is checked again after the broadcast because the job may
  /// have failed concurrently.
  CompletableFuture<DdlResponse> end(CallContext context, EndImport request) {
    return imports
        .validateEnd(request.jobId(), request.commit())
        .thenCompose(collectionId ->
            collectionId.isEmpty()
                ? runner.noOpResponse(context)
                : end(context, request, collectionId.get()));
  }

  private CompletableFuture<DdlResponse> end(
      CallContext context, EndImport request, CollectionId collection) {
    CompletableFuture<DdlResponse> ended = broadcastEnd(context, request, collection);
    return ended
        .thenCompose(_ -> imports.validateEnd(request.jobId(), request.commit()))
        .thenCompose(_ -> ended);
  }

  private CompletableFuture<DdlResponse> broadcastEnd(
      CallContext context, EndImport request, CollectionId collection) {
    DdlLocks locks = _ -> DdlLocks.keysOf(require(collection));
    return runner.run(
        context,
        request,
        DdlScope.inCluster(MessageType.END_IMPORT, locks),
        _ ->
            DdlPlan.change(
                request.commit() && isCommittedByLog(require(collection))
                    ? new Message.CommitImport(request.jobId(), collection)
                    : new Message.EndImport(request.jobId(), collection, request.commit())));
  }

  private boolean isCommittedByLog(CollectionMeta collection) {
    return catalog.replicationState().hasSecondaries() || RowSecurity.of(collection).isEnabled();
  }

  private CollectionMeta require(CollectionId id) {
    CollectionMeta meta = catalog.collection(id);
    if (meta == null) {
      throw DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, "the collection was dropped");
    }
    return meta;
  }

  private DdlPlan check(Import request, AtomicLong createdJobId) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    Map<String, String> options = withConflictRule(meta, request.options());
    if (imports.mayBeDropped(meta.id())) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED, "the collection is being restored; import after the restore");
    }
    imports.admission().checkRoomForJob(meta.id());
    disk.problem()
        .ifPresent(shortage -> {
          throw DbException.withMessageSuffix(ErrorCode.DISK_LIMIT_EXCEEDED, shortage);
        });
    PartitionId partition = resolvePartition(meta, request.partition());
    return DdlPlan.withNewId(id -> {
      createdJobId.set(id);
      return new Message.Import(id, meta.id(), partition, request.files(), options);
    });
  }

  /// Returns the options with the job's [rule for conflicts][WritePolicy#ofImport], which is thus
  /// the same on every cluster, whenever the collection is altered.
  private Map<String, String> withConflictRule(CollectionMeta meta, Map<String, String> requested) {
    Map<String, String> options = new TreeMap<>(requested);
    if (!WritePolicy.checksKeys(meta)) {
      options.remove(WritePolicy.ON_CONFLICT);
      return options;
    }
    WritePolicy policy = WritePolicy.of(meta);
    if (policy.onConflict() != WritePolicy.OnConflict.REPLACE || policy.versionField() != null) {
      throw DbException.invalid(
          "an import job cannot enforce a version field, or "
              + WritePolicy.ON_CONFLICT
              + " other than replace; insert the rows, for example with 'elanus import', or set the property to allow during the job");
    }
    ClusterVersion.require(
        ClusterVersion.UNIQUE_KEYS, imports.clusterVersion(), "an import job that replaces rows");
    boolean mayReplace = options.putIfAbsent(WritePolicy.ON_CONFLICT, "replace") == null;
    // Its keys could be taken between their check and the commit.
    if (!mayReplace && ImportRequestValidator.needsExplicitCommit(options)) {
      throw DbException.invalid(
          "a job with auto_commit=false can replace rows, so it requires the Upsert privilege");
    }
    if (!mayReplace && RowSecurity.of(meta).isEnabled()) {
      throw DbException.invalid(
          "a job under row policies can replace rows, so it requires the Upsert privilege");
    }
    return options;
  }

  /// Returns the target partition, or `HASHED` if the partition key distributes the rows. An empty
  /// name means the default partition.
  private static PartitionId resolvePartition(CollectionMeta meta, String name) {
    if (SchemaAssembler.hasPartitionKey(meta.schema())) {
      if (!name.isEmpty()) {
        throw DbException.withMessagePrefix(
            ErrorCode.IMPORT_FAILED,
            "not allow to set partition name for collection with partition key");
      }
      return Message.Import.HASHED;
    }
    String partitionName = name.isEmpty() ? PartitionMeta.DEFAULT_NAME : name;
    PartitionMeta partition = meta.partition(partitionName);
    if (partition == null) {
      throw CatalogErrors.partitionNotFound(partitionName);
    }
    return partition.id();
  }
}
