package io.elanus.role.proxy.access;

import io.elanus.base.error.ErrorText;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The error in the status `T` of a background task. Any part of it may quote a row, directly or in
/// the response of a model, so only users who may query the collection see it. Others learn only
/// that the task failed.
///
/// Immutable.
public final class StoredError<T> {
  public static final StoredError<IndexStatus> INDEX =
      new StoredError<>(
          "the index build or the backfill of its field",
          status -> status.failReason().isEmpty() ? null : status.index().collectionId(),
          (s, reason) ->
              new IndexStatus(
                  s.index(), s.state(), reason, s.totalRows(), s.indexedRows(), s.pendingRows()));

  public static final StoredError<CompactionStatus> COMPACTION =
      new StoredError<>(
          "the compaction",
          status -> status.failReason().isEmpty() ? null : status.collectionId(),
          (s, reason) ->
              new CompactionStatus(
                  s.collectionId(),
                  s.completed(),
                  s.executing(),
                  s.failed(),
                  s.done(),
                  s.merges(),
                  reason));

  public static final StoredError<ImportStatus> IMPORT =
      new StoredError<>(
          "the import",
          job -> job.reason().isEmpty() ? null : job.target().collectionId(),
          (s, reason) ->
              new ImportStatus(
                  s.jobId(), s.target(), s.phase(), s.progress(), reason, s.times(), s.files()));

  public static final StoredError<RestoreStatus> RESTORE =
      new StoredError<>(
          "the restore",
          restore -> IMPORT.failedIn.apply(restore.job()),
          (s, reason) ->
              new RestoreStatus(
                  IMPORT.withReason.apply(s.job(), reason), s.database(), s.snapshot()));

  private final String publicPart;

  /// Returns the collection of a status that has an error, and otherwise null.
  private final Function<T, @Nullable CollectionId> failedIn;

  private final BiFunction<T, String, T> withReason;

  private StoredError(
      String task,
      Function<T, @Nullable CollectionId> failedIn,
      BiFunction<T, String, T> withReason) {
    this.publicPart =
        ErrorText.withoutDetails(task) + ", as does this call with the Query privilege";
    this.failedIn = failedIn;
    this.withReason = withReason;
  }

  /// Returns a rule that applies `rule`, and then withholds the details of each result.
  public AccessRule<List<T>> withheldFromAll(AccessRule<List<T>> rule) {
    return (authorizer, context, work) ->
        rule.apply(authorizer, context, work)
            .thenCompose(items -> {
              Map<CollectionId, CompletableFuture<Boolean>> mayQuery = new HashMap<>();
              return Futures.allAsList(
                  items.stream()
                      .map(item ->
                          withhold(
                              item,
                              id ->
                                  mayQuery.computeIfAbsent(
                                      id, _ -> authorizer.mayQuery(context, id))))
                      .toList());
            });
  }

  /// Like [#withheldFromAll], for one result.
  public AccessRule<T> withheldFrom(AccessRule<T> rule) {
    return (authorizer, context, work) ->
        rule.apply(authorizer, context, work)
            .thenCompose(item -> withhold(item, id -> authorizer.mayQuery(context, id)));
  }

  private CompletableFuture<T> withhold(
      T item, Function<CollectionId, CompletableFuture<Boolean>> mayQuery) {
    CollectionId id = failedIn.apply(item);
    return id == null
        ? CompletableFuture.completedFuture(item)
        : mayQuery.apply(id).thenApply(may -> may ? item : withReason.apply(item, publicPart));
  }
}
