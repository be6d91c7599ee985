package io.elanus.common.inference;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.ModelId;
import io.elanus.engine.model.LocalModels;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Evaluates TextEmbedding functions with remote providers or local models.
///
/// Invalid function parameters or input are rejected with PARAMETER_INVALID, possibly by throwing.
/// A future fails with SERVICE_UNAVAILABLE if the provider is unreachable, and with FUNCTION_FAILED
/// if it rejects the call or returns a vector that does not fit the field.
///
/// Thread-safe.
public final class TextEmbeddings implements AutoCloseable {
  /// Retries for over two minutes, because a failed import task has to embed all its rows again.
  private static final int IMPORT_MAX_ATTEMPTS = 8;

  private final ModelConfig config;
  private final ModelHttpClient http;
  private final ModelHttpClient importHttp;
  private final LocalModels local;
  private final UnaryOperator<Embedder> embedders;

  /// Creates the service. The caller retains ownership of `local`.
  ///
  /// @param embedders returns the model to call in place of a configured one
  public TextEmbeddings(
      ModelConfig config, Threads threads, LocalModels local, UnaryOperator<Embedder> embedders) {
    this.embedders = embedders;
    this.config = config;
    this.local = local;
    this.http = new ModelHttpClient(threads);
    this.importHttp = new ModelHttpClient(threads, IMPORT_MAX_ATTEMPTS);
  }

  /// Returns the TextEmbedding function that produces `output`, or null if there is none.
  public static @Nullable FunctionSchema functionOf(CollectionSchema schema, FieldSchema output) {
    FunctionSchema function = schema.functionOf(output);
    return function != null && function.type() == FunctionType.TEXT_EMBEDDING ? function : null;
  }

  private static List<FunctionSchema> functions(CollectionSchema schema) {
    return schema.functions().stream()
        .filter(function -> function.type() == FunctionType.TEXT_EMBEDDING)
        .toList();
  }

  /// Returns whether `function` embeds with a local model that it has not pinned.
  public static boolean isUnpinned(FunctionSchema function) {
    ModelId model =
        function.type() == FunctionType.TEXT_EMBEDDING ? ModelId.of(function.params()) : null;
    return model != null && !model.isPinned();
  }

  /// Pins a function that [is unpinned][#isUnpinned] to the installed weights. Returns it unchanged
  /// if there are none, which [#check] and each use report.
  public CompletableFuture<FunctionSchema> pin(FunctionSchema function, CallContext context) {
    if (!isUnpinned(function)) {
      return CompletableFuture.completedFuture(function);
    }
    ModelId wanted = Objects.requireNonNull(ModelId.of(function.params()));
    return Futures.call(() -> local.identify(wanted.name(), LocalEmbedder.callOf(context)))
        .handle((installed, failure) -> {
          if (failure != null) {
            return function;
          }
          if (!wanted.revision().isEmpty() && !wanted.revision().equals(installed.revision())) {
            throw DbException.invalid(
                "the installed model [%s] is not known to have the %s %s; omit it, or add %s"
                    .formatted(
                        wanted.name(),
                        ModelId.REVISION_PARAM,
                        wanted.revision(),
                        ModelId.DIGEST_PARAM));
          }
          return installed.pin(function);
        });
  }

  /// Embeds a probe string with each function of the schema, to verify that the model is available
  /// and matches the output field.
  public CompletableFuture<Void> check(CollectionSchema schema, CallContext context) {
    return Futures.forEach(
        functions(schema), function -> check(function, output(schema, function), context));
  }

  private CompletableFuture<Void> check(
      FunctionSchema function, FieldSchema output, CallContext context) {
    return CompletableFuture.completedFuture(List.of("check"))
        .thenCompose(texts -> embed(function, output, texts, /* areQueries= */ false, context))
        .handle((_, failure) -> {
          if (failure != null) {
            throw WireStatus.classify(failure)
                .inContext("check function [" + function.name() + ":TextEmbedding] failed");
          }
          return null;
        });
  }

  private static FieldSchema output(CollectionSchema schema, FunctionSchema function) {
    return Objects.requireNonNull(schema.field(function.outputs().getFirst()));
  }

  /// Returns `rows` with the output of each embedding function. A row that already has its vector
  /// keeps it, and its text is not sent to the model.
  public CompletableFuture<ColumnBatch> complete(
      CollectionSchema schema, ColumnBatch rows, CallContext context) {
    return complete(
        schema,
        rows,
        (function, output, texts) ->
            embed(function, output, texts, /* areQueries= */ false, context));
  }

  /// Adds the embeddings for an import. Unlike [#complete], it accepts any number of rows and
  /// tolerates a provider outage of about two minutes.
  public CompletableFuture<ColumnBatch> completeImported(
      CollectionSchema schema, ColumnBatch rows, CallContext context) {
    return complete(
        schema,
        rows,
        (function, output, texts) ->
            embedder(function, output, importHttp)
                .embed(texts, /* areQueries= */ false, context)
                .thenApply(vectors -> encode(vectors, output)));
  }

  private interface FunctionRunner {
    CompletableFuture<List<byte[]>> run(
        FunctionSchema function, FieldSchema output, List<String> texts);
  }

  private static CompletableFuture<ColumnBatch> complete(
      CollectionSchema schema, ColumnBatch rows, FunctionRunner runner) {
    List<FunctionSchema> functions =
        functions(schema).stream()
            .filter(function -> !rows.isComplete(output(schema, function).id()))
            .toList();
    if (functions.isEmpty()) {
      return CompletableFuture.completedFuture(rows);
    }
    Map<FieldId, CompletableFuture<Column>> columns = new TreeMap<>();
    for (FunctionSchema function : functions) {
      FieldSchema output = output(schema, function);
      FieldSchema input = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
      Column column = Objects.requireNonNull(rows.columns().get(input.id()));
      Column kept = rows.column(output.id());
      // A nullable field has null instead of a vector for an empty text.
      IntPredicate isEmbedded =
          row ->
              (kept == null || kept.isNull(row))
                  && (!output.isNullable() || column.lengthBytesAt(row) > 0);
      List<String> texts =
          IntStream.range(0, rows.rows()).filter(isEmbedded).mapToObj(column::stringAt).toList();
      CompletableFuture<List<byte[]>> embedded =
          texts.isEmpty()
              ? CompletableFuture.completedFuture(List.of())
              : runner.run(function, output, texts);
      columns.put(
          output.id(), embedded.thenApply(vectors -> column(output, rows, isEmbedded, vectors)));
    }
    return Futures.allOf(columns.values())
        .thenApply(_ -> {
          Map<FieldId, Column> all = new TreeMap<>(rows.columns());
          columns.forEach((id, column) -> all.put(id, column.join()));
          return new ColumnBatch(rows.rows(), all);
        });
  }

  /// Merges the `vectors` of the embedded rows with those that `rows` already has.
  private static Column column(
      FieldSchema field, ColumnBatch rows, IntPredicate isEmbedded, List<byte[]> vectors) {
    Column kept = rows.column(field.id());
    ColumnBuilder out = new ColumnBuilder(field.type(), field.dim(), rows.rows());
    for (int row = 0, next = 0; row < rows.rows(); row++) {
      if (isEmbedded.test(row)) {
        out.addBytes(vectors.get(next++));
      } else if (kept == null) {
        out.addNull();
      } else {
        out.addFrom(kept, row);
      }
    }
    return out.build();
  }

  /// Embeds texts with one function.
  ///
  /// @param texts non-empty strings; at most [Embedder#maxTexts]
  /// @param areQueries true for search queries and false for documents
  /// @return one vector per text, as little-endian float32 or int8 values according to `output`
  public CompletableFuture<List<byte[]>> embed(
      FunctionSchema function,
      FieldSchema output,
      List<String> texts,
      boolean areQueries,
      CallContext context) {
    Embedder embedder = embedder(function, output, http);
    if (texts.contains("")) {
      throw DbException.invalid(
          "there is an empty string in the "
              + (areQueries ? "queries" : "input data")
              + ", TextEmbedding function does not support empty text");
    }
    if (texts.size() > embedder.maxTexts()) {
      throw DbException.invalid(
          "embedding supports up to [%d] pieces of data at a time, got [%d]"
              .formatted(embedder.maxTexts(), texts.size()));
    }
    return embedder.embed(texts, areQueries, context).thenApply(vectors -> encode(vectors, output));
  }

  private Embedder embedder(FunctionSchema function, FieldSchema output, ModelHttpClient client) {
    EmbeddingParams params = new EmbeddingParams(function, output, config);
    if (!params.isLocal()) {
      return embedders.apply(
          new RemoteEmbedder(
              client,
              EmbeddingProvider.of(params),
              params.batchSize(/* defaultValue= */ Integer.MAX_VALUE)));
    }
    params.requireFloats();
    return embedders.apply(new LocalEmbedder(local, params, output.dim()));
  }

  private static List<byte[]> encode(List<float[]> vectors, FieldSchema field) {
    return vectors.stream().map(vector -> encode(vector, field.type(), field.dim())).toList();
  }

  static float[] checkDimension(float[] vector, int dim) {
    if (vector.length != dim) {
      throw DbException.withMessagePrefix(
          ErrorCode.FUNCTION_FAILED,
          "the required embedding dim is [%d], but the embedding obtained from the model is [%d]"
              .formatted(dim, vector.length));
    }
    return vector;
  }

  private static byte[] encode(float[] vector, DataType type, int dim) {
    checkDimension(vector, dim);
    ByteBuffer out = ByteBuffer.allocate(type.widthBytes(dim)).order(ByteOrder.LITTLE_ENDIAN);
    for (float number : vector) {
      if (type == DataType.INT8_VECTOR) {
        if (number != (byte) number) {
          throw DbException.withMessagePrefix(
              ErrorCode.FUNCTION_FAILED,
              "get embedding failed, the model returned " + number + ", which is not an int8");
        }
        out.put((byte) number);
      } else {
        out.putFloat(number);
      }
    }
    return out.array();
  }

  @Override
  public void close() {
    http.close();
    importHttp.close();
  }
}
