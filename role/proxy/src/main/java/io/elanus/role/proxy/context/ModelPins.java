package io.elanus.role.proxy.context;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Deadline;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.common.inference.TextEmbeddings;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// [Pins][ModelId] the installed weights in the functions that have no digest. Those were created
/// before their model was installed.
///
/// Thread-safe.
public final class ModelPins {
  private static final Logger log = LoggerFactory.getLogger(ModelPins.class);

  /// Each attempt reads the whole model, and on a secondary, each one fails.
  private static final Duration RETRY_INTERVAL = Duration.ofMinutes(1);

  private final CatalogService catalog;
  private final InferenceRuntime models;
  private final RequestRetrier retry;

  /// The collections whose adoption is running or has just failed.
  private final Set<CollectionId> attempted = ConcurrentHashMap.newKeySet();

  public ModelPins(CatalogService catalog, InferenceRuntime models, RequestRetrier retry) {
    this.catalog = catalog;
    this.models = models;
    this.retry = retry;
  }

  /// Starts the adoption for all collections if this process has models, so that the next backup
  /// has the digests even of unused ones. After a failure, their first use makes up for it.
  public void adoptAll() {
    CallContext context = CallContext.background("model adoption");
    Futures.detach(
        "pinning the models",
        models
            .installer()
            .hasLocalFiles()
            .thenCompose(hasFiles ->
                hasFiles
                    ? retry.onError(context, DbException::isRetriable, () -> adoptAll(context))
                    : Futures.done()));
  }

  /// Pins the unpinned functions of `collection` whose models are installed. Never fails.
  @CanIgnoreReturnValue
  public CompletableFuture<Void> adopt(CollectionMeta collection) {
    List<FunctionSchema> functions = collection.schema().functions();
    if (functions.isEmpty()
        || functions.stream().noneMatch(TextEmbeddings::isUnpinned)
        || !attempted.add(collection.id())) {
      return Futures.done();
    }
    return Futures.forEach(functions, function -> adopt(collection, function))
        .handle((_, failure) -> {
          if (failure == null) {
            attempted.remove(collection.id());
          } else {
            log.atInfo()
                .addKeyValue("collection", collection.name())
                .log("cannot pin a model: {}", Futures.errorOf(failure).getMessage());
            retry.schedule(RETRY_INTERVAL, () -> attempted.remove(collection.id()));
          }
          return null;
        });
  }

  private CompletableFuture<?> adopt(CollectionMeta collection, FunctionSchema function) {
    CallContext context =
        new CallContext(Deadline.after(retry.clock(), RETRY_INTERVAL), "model adoption");
    return models
        .embeddings()
        .pin(function, context)
        .thenCompose(pinned -> {
          if (pinned.equals(function)) {
            return Futures.done();
          }
          ModelId model = Objects.requireNonNull(ModelId.of(pinned.params()));
          var request =
              new DdlRequest.PinModel(
                  collection.owner().databaseName(), collection.name(), function, model);
          return catalog
              .ddl(context, request)
              .thenRun(() ->
                  log.atInfo()
                      .addKeyValue("collection", collection.name())
                      .addKeyValue("model", model.versionedName())
                      .log("pinned a model"));
        });
  }

  private CompletableFuture<Void> adoptAll(CallContext context) {
    return catalog
        .databases(context, new CatalogService.ListDatabases())
        .thenCompose(all ->
            Futures.forEach(
                all.databases(),
                database ->
                    catalog
                        .collections(context, new CatalogService.ListCollections(database.name()))
                        .thenCompose(list ->
                            Futures.forEach(list.collections(), view -> adopt(view.meta())))));
  }
}
