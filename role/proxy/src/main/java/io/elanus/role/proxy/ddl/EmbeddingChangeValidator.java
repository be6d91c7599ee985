package io.elanus.role.proxy.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Deadline;
import io.elanus.common.inference.TextEmbeddings;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;

/// Rejects an embedding function whose vectors could not be compared with those that another one
/// has stored. Rows are never embedded again, so searches would silently miss them.
///
/// Immutable; serves one request.
record EmbeddingChangeValidator(ProxyDeps deps, CallContext context, CachedCollection collection) {
  private static final String ENDPOINT = "endpoint";

  /// The parameters that say how a model is called, rather than what it returns. `dim` can only
  /// repeat the field's dimension.
  private static final Set<String> CONNECTION_PARAMS =
      Set.of(
          ENDPOINT,
          "url",
          "credential",
          "api_key",
          "integration_id",
          "timeout_ms",
          "max_client_batch_size",
          "region",
          "location",
          "projectid",
          "user",
          ModelId.REVISION_PARAM,
          "dim");

  /// The parameters that decide whether a text that is too long is an error.
  private static final Set<String> TRUNCATION_SWITCHES = Set.of("truncate", "truncation");

  private static final String PROBE_TEXT =
      "The harbor froze in January, and no ship left until spring.";
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(3);

  /// Limits how long the requests of a collection wait if this proxy fails.
  private static final Duration FENCE_TIMEOUT = Duration.ofSeconds(10);

  /// One model's vectors differ slightly between processors and precisions.
  private static final double MIN_PROBE_COSINE = 0.98;

  /// Checks a valid function that `request` adds, or that replaces the one with its name, and then
  /// sends the request with `submit`.
  ///
  /// @return fails with PARAMETER_INVALID if the collection has rows that another model embedded
  <T> CompletableFuture<T> checkAndSubmit(
      DdlRequest.Functions request,
      FunctionSchema function,
      Function<CallContext, CompletableFuture<T>> submit) {
    FieldSchema output =
        Objects.requireNonNull(collection.schema().field(function.outputs().getFirst().strip()));
    FunctionSchema old =
        collection.schema().functions().stream()
            .filter(other -> other.name().equals(function.name()))
            .findFirst()
            .orElse(output.formerFunction());
    if (old == null) {
      return submit.apply(context); // The client has supplied any vectors so far.
    }
    // The first count spares a collection with rows the fence.
    return isEquivalent(old, DdlTask.normalize(function), output)
        .thenCompose(same ->
            same
                ? submit.apply(context)
                : requireNoRows(function)
                    .thenCompose(_ -> submitFenced(request, function, submit)));
  }

  /// Counts the rows again and submits the change while no insert can add the first ones. All steps
  /// share the deadline at which the fence expires.
  private <T> CompletableFuture<T> submitFenced(
      DdlRequest.Functions request,
      FunctionSchema function,
      Function<CallContext, CompletableFuture<T>> submit) {
    Deadline deadline =
        context.deadline().earlier(Deadline.after(deps.retry().clock(), FENCE_TIMEOUT));
    CallContext fenced = context.withDeadline(deadline);
    CompletableFuture<T> done =
        fence(request, deadline, /* lift= */ false)
            .thenCompose(
                _ -> new EmbeddingChangeValidator(deps, fenced, collection).requireNoRows(function))
            .thenCompose(_ -> submit.apply(fenced));
    return done.handle((_, _) -> true)
        .thenCompose(_ -> fence(request, deadline, /* lift= */ true))
        .handle((_, _) -> true) // A fence that cannot be lifted expires.
        .thenCompose(_ -> done);
  }

  /// The client's idempotency key is left out, because it belongs to the change itself.
  private CompletableFuture<?> fence(
      DdlRequest.Functions request, Deadline deadline, boolean lift) {
    return deps.services()
        .catalog()
        .ddl(
            new CallContext(deadline, context.requestId()),
            new DdlRequest.FenceWrites(request.database(), request.collection(), lift));
  }

  private CompletableFuture<Void> requireNoRows(FunctionSchema function) {
    return hasRows()
        .thenAccept(conflicts -> {
          if (conflicts) {
            throw DbException.invalid(
                "function "
                    + function.name()
                    + " would produce other vectors than the model that embedded the rows of collection "
                    + collection.meta().name()
                    + "; only its endpoint, credential and connection parameters may change. To change the model, its prompts or its fields, add a nullable vector field with its own function, copy the rows to a new"
                    + " collection, or truncate this one first");
          }
        });
  }

  private CompletableFuture<Boolean> isEquivalent(
      FunctionSchema old, FunctionSchema function, FieldSchema output) {
    Map<String, String> newParams = modelParams(function);
    if (TextEmbeddings.isUnpinned(old)) {
      newParams.remove(ModelId.DIGEST_PARAM);
    }
    if (!old.inputs().equals(function.inputs())
        || !old.outputs().equals(function.outputs())
        || !modelParams(old).equals(newParams)) {
      return CompletableFuture.completedFuture(false);
    }
    if (Objects.equals(params(old).get(ENDPOINT), params(function).get(ENDPOINT))) {
      return CompletableFuture.completedFuture(true);
    }
    // An endpoint has no model name, so only its output identifies the model. If the old one is
    // gone, which is the usual reason to move, the client's word has to do.
    return probe(function, output, context.deadline())
        .thenCompose(vector ->
            probe(old, output, Deadline.after(deps.retry().clock(), PROBE_TIMEOUT))
                .handle((oldVector, failure) ->
                    failure != null || areSimilar(oldVector, vector, output)));
  }

  private static Map<String, String> params(FunctionSchema function) {
    Map<String, String> params = new TreeMap<>();
    function.params().forEach((key, value) -> params.put(key.toLowerCase(Locale.ROOT), value));
    return params;
  }

  /// Returns the parameters that determine the vectors, including any that are unknown.
  private static Map<String, String> modelParams(FunctionSchema function) {
    Map<String, String> params = params(function);
    params.computeIfPresent("provider", (_, name) -> name.toLowerCase(Locale.ROOT));
    params
        .entrySet()
        .removeIf(param ->
            CONNECTION_PARAMS.contains(param.getKey())
                || param.getValue().isEmpty()
                || (TRUNCATION_SWITCHES.contains(param.getKey())
                    && Stream.of("true", "false").anyMatch(param.getValue()::equalsIgnoreCase)));
    return params;
  }

  private CompletableFuture<byte[]> probe(
      FunctionSchema function, FieldSchema output, Deadline deadline) {
    return CompletableFuture.completedFuture(List.of(PROBE_TEXT))
        .thenCompose(texts ->
            deps.models()
                .embeddings()
                .embed(
                    function,
                    output,
                    texts,
                    /* areQueries= */ false,
                    context.withDeadline(deadline)))
        .thenApply(List::getFirst);
  }

  private static boolean areSimilar(byte[] first, byte[] second, FieldSchema field) {
    ByteBuffer a = ByteBuffer.wrap(first).order(ByteOrder.LITTLE_ENDIAN);
    ByteBuffer b = ByteBuffer.wrap(second).order(ByteOrder.LITTLE_ENDIAN);
    boolean isInt8 = field.type() == DataType.INT8_VECTOR;
    double product = 0;
    double squaresA = 0;
    double squaresB = 0;
    while (a.hasRemaining()) {
      double x = isInt8 ? a.get() : a.getFloat();
      double y = isInt8 ? b.get() : b.getFloat();
      product += x * y;
      squaresA += x * x;
      squaresB += y * y;
    }
    return product >= MIN_PROBE_COSINE * Math.sqrt(squaresA * squaresB);
  }

  /// Returns whether the collection has rows, or a job that is writing some. Jobs are listed first,
  /// so that the rows of one that finishes meanwhile are counted.
  private CompletableFuture<Boolean> hasRows() {
    CatalogService catalog = deps.services().catalog();
    var jobs = new CatalogService.FindImports(/* jobId= */ 0, collection.id());
    return catalog
        .imports(context, jobs)
        .thenCombine(
            catalog.restores(context, jobs),
            (imports, restores) ->
                Stream.concat(
                        imports.imports().stream(),
                        restores.restores().stream().map(CatalogService.RestoreStatus::job))
                    .anyMatch(job -> !job.phase().isFinished()))
        .thenCompose(
            running -> running ? CompletableFuture.completedFuture(true) : hasStoredRows());
  }

  private CompletableFuture<Boolean> hasStoredRows() {
    return deps.countRows(context, collection.id(), /* partition= */ null)
        .thenApply(count -> count.rows() > 0);
  }
}
