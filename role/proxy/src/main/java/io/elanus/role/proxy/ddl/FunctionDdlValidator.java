package io.elanus.role.proxy.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.CollectionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.engine.text.function.MinHashFunctionParams;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.validation.FunctionValidator;
import io.elanus.role.proxy.validation.SchemaValidator;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.FlushState;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/// Validates requests that add, alter or drop a function against the collection's schema, and
/// probes the model of a new or altered embedding function.
///
/// Thread-safe.
final class FunctionDdlValidator {
  /// Time and memory grow with the shingle size. An insert fails if they run out, but rows that are
  /// already stored would make searches and compactions fail for good.
  private static final int MAX_ADDED_SHINGLE_SIZE = 256;

  private final ProxyDeps deps;
  private final SchemaValidator schemaValidator;

  FunctionDdlValidator(ProxyDeps deps, SchemaValidator schemaValidator) {
    this.deps = deps;
    this.schemaValidator = schemaValidator;
  }

  /// Validates a request and sends it to the coordinator with `submit`.
  <T> CompletableFuture<T> validateAndSubmit(
      CallContext context,
      DdlRequest.Functions request,
      BiFunction<CallContext, DdlRequest, CompletableFuture<T>> submit) {
    return switch (request) {
      case DdlRequest.AddFunction add -> {
        requireTextEmbedding(add.function(), "adding");
        yield deps.models()
            .embeddings()
            .pin(add.function(), context)
            .thenCompose(pinned ->
                checkWithModel(
                    context,
                    new DdlRequest.AddFunction(add.database(), add.collection(), pinned),
                    pinned,
                    submit));
      }
      case DdlRequest.AddFunctionField add ->
          deps.resolveCollection(context, add.database(), add.collection())
              .thenCompose(collection ->
                  submit.apply(
                      context,
                      prepareFunctionField(
                          add,
                          DdlTask.beforeAdding(
                              context,
                              collection.schema(),
                              add.field().name(),
                              add.function().name()))));
      case DdlRequest.AlterFunction alter -> {
        requireTextEmbedding(alter.function(), "alter");
        yield deps.models()
            .embeddings()
            .pin(alter.function(), context)
            .thenCompose(pinned ->
                checkWithModel(
                    context,
                    new DdlRequest.AlterFunction(alter.database(), alter.collection(), pinned),
                    pinned,
                    submit));
      }
      case DdlRequest.PinModel _ -> throw new InvariantViolation("no client can pin a model");
      case DdlRequest.DropFunction drop ->
          deps.resolveCollection(context, drop.database(), drop.collection())
              .thenCompose(collection -> {
                for (FunctionSchema function : collection.schema().functions()) {
                  if (function.name().equals(drop.name())) {
                    requireTextEmbedding(function, "droping");
                    return requireBackfilled(context, collection, function)
                        .thenCompose(_ -> submit.apply(context, drop));
                  }
                }
                return submit.apply(context, drop);
              });
    };
  }

  /// Fails while rows await the function's backfill, because nothing else marks its output as
  /// incomplete (rule C-12). Only flushed segments are listed, so it flushes first, and fails
  /// during an import or a restore.
  private CompletableFuture<Void> requireBackfilled(
      CallContext context, CachedCollection collection, FunctionSchema function) {
    if (!function.needsBackfillOf(/* schemaVersion= */ 0)) {
      return CompletableFuture.completedFuture(null);
    }
    DataCoordService data = deps.services().data();
    CollectionId id = collection.id();
    return deps.requireNoJobs(context, collection)
        .thenCompose(_ -> data.flush(context, new DataCoordService.FlushCollection(id)))
        .thenApply(flush -> new DataCoordService.FindFlushState(id, List.of(), flush.flushTs()))
        .thenCompose(state ->
            deps.retry()
                .pollUntil(
                    context, () -> data.flushState(context, state).thenApply(FlushState::flushed)))
        .thenCompose(_ -> data.segments(context, new DataCoordService.ListSegments(id)))
        .thenCompose(live -> {
          if (live.segments().stream()
              .anyMatch(segment -> function.needsBackfillOf(segment.stats().schemaVersion()))) {
            throw DbException.invalid(
                "cannot drop function "
                    + function.name()
                    + " during its backfill; wait for that, or drop its field too with"
                    + " drop_function_field");
          }
          if (live.segments().stream().allMatch(each -> each.stats().backfilledRows() == 0)) {
            return CompletableFuture.completedFuture(null);
          }
          if (mayReturnSkippedRows(collection.meta())) {
            throw DbException.invalid(
                "cannot drop function "
                    + function.name()
                    + " while rows that a backfill skipped as deleted or expired are stored; call"
                    + " compact once they have left the history, or use drop_function_field");
          }
          return embedReturnedRows(context, id, function);
        });
  }

  /// Compacts the collection, which embeds the skipped rows that the removal of a TTL brought back.
  private CompletableFuture<Void> embedReturnedRows(
      CallContext context, CollectionId id, FunctionSchema function) {
    DataCoordService data = deps.services().data();
    return data.compact(context, new CompactCollection(id, CompactionOptions.DEFAULT))
        .thenApply(started -> new DataCoordService.FindCompaction(started.compactionId()))
        .thenCompose(job ->
            deps.retry()
                .pollUntil(
                    context,
                    () ->
                        data.compactionStatus(context, job)
                            .thenApply(status -> hasSucceeded(status, function))));
  }

  private static boolean hasSucceeded(CompactionStatus status, FunctionSchema function) {
    if (status.failed() > 0) {
      throw DbException.invalid(
          "cannot drop function %s, because the compaction that completes its output failed; correct that, or use drop_function_field"
              .formatted(function.name()));
    }
    return status.completed();
  }

  /// Returns whether a read of the past or a longer TTL could show a deleted or expired row.
  private static boolean mayReturnSkippedRows(CollectionMeta collection) {
    return PropertyKeys.historyMs(collection.options().properties()) > 0
        || collection.ttlMs() > 0
        || collection.expiryField() != null;
  }

  /// Validates a function that is added together with its output field, and resolves the field's
  /// index.
  private DdlRequest prepareFunctionField(
      DdlRequest.AddFunctionField add, CollectionSchema schema) {
    FunctionSchema function = DdlTask.normalize(add.function());
    if (function.type() != FunctionType.BM25 && function.type() != FunctionType.MIN_HASH) {
      throw DbException.invalid(
          "For now, only BM25 and MinHash functions are supported in add_function_field interface");
    }
    FieldSchema field = add.field().withName(add.field().name().strip());
    field = field.withFlags(field.flags().withFunctionOutput(true));
    if (!function.outputs().equals(List.of(field.name()))) {
      throw DbException.invalid(
          "function output field must be the newly-added field",
          field.name(),
          String.join(", ", function.outputs()));
    }
    schemaValidator.checkAddedField(field, schema);
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.add(field);
    List<FunctionSchema> functions = new ArrayList<>(schema.functions());
    functions.add(function);
    CollectionSchema after = schema.nextVersion(fields, schema.structs(), functions);
    FunctionValidator.check(after);
    if (function.type() == FunctionType.MIN_HASH) {
      int size = MinHashFunctionParams.read(function, field).shingleSize();
      if (size > MAX_ADDED_SHINGLE_SIZE) {
        throw DbException.invalid(
            "shingle_size of an added function", "at most " + MAX_ADDED_SHINGLE_SIZE, size);
      }
    }
    return new DdlRequest.AddFunctionField(
        field, function, DdlTask.resolveIndex(add.index(), after));
  }

  private static void requireTextEmbedding(FunctionSchema function, String action) {
    if (function.type() != FunctionType.TEXT_EMBEDDING) {
      throw DbException.invalid(
          "currently does not support " + action + " " + function.type().wireName() + " function");
    }
  }

  /// Validates the schema that results from the request, then probes the model of `added` only.
  private <T> CompletableFuture<T> checkWithModel(
      CallContext context,
      DdlRequest.Functions request,
      FunctionSchema added,
      BiFunction<CallContext, DdlRequest, CompletableFuture<T>> submit) {
    return deps.resolveCollection(context, request.database(), request.collection())
        .thenCompose(collection -> {
          CollectionSchema schema =
              DdlTask.beforeAdding(context, collection.schema(), /* field= */ "", added.name());
          List<FunctionSchema> functions = new ArrayList<>(schema.functions());
          functions.removeIf(old ->
              request instanceof DdlRequest.AlterFunction && old.name().equals(added.name()));
          functions.add(added);
          FunctionValidator.check(withFunctions(schema, functions));
          return deps.models()
              .embeddings()
              .check(withFunctions(schema, List.of(added)), context)
              .thenCompose(_ ->
                  new EmbeddingChangeValidator(deps, context, collection)
                      .checkAndSubmit(request, added, call -> submit.apply(call, request)));
        });
  }

  private static CollectionSchema withFunctions(
      CollectionSchema schema, List<FunctionSchema> functions) {
    return schema.nextVersion(schema.fields(), schema.structs(), functions);
  }
}
