package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.Analyzers;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.check.Names;
import io.elanus.wire.service.CallContext;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// RunAnalyzer: shows what an analyzer makes of texts. The first text of a kind may load a
/// dictionary, so this never runs on the caller's thread.
///
/// Thread-safe.
final class AnalyzerTask {
  /// The heap per character of the parameters, as dictionaries, and of typical texts, as tokens.
  private static final long CHAR_BYTES = 48;

  private final ProxyDeps parts;
  private final ReadSteps steps;

  AnalyzerTask(ProxyDeps parts, ReadSteps steps) {
    this.parts = parts;
    this.steps = steps;
  }

  CompletableFuture<List<List<Token>>> run(CallContext context, AnalyzerRequest request) {
    int texts = request.texts().size();
    if (texts == 0) {
      return CompletableFuture.completedFuture(List.of());
    }

    if (request.collection().isEmpty()) {
      long paramBytes = CHAR_BYTES * request.params().length();
      return steps
          .analyze(
              context,
              paramBytes,
              () -> {
                WorkScope.reserve(paramBytes);
                return Analyzers.of(request.params()).files();
              })
          .thenCompose(uses -> parts.files().contents(context, uses))
          .thenCompose(files ->
              analyse(
                  context,
                  () -> Collections.nCopies(texts, Analyzers.of(request.params(), files)),
                  request.texts()));
    }
    if (!request.params().isEmpty()) {
      throw DbException.invalid(
          "run analyzer can't use analyzer params and (collection,field) in same time");
    }
    Names.collection(request.collection());
    return parts
        .collection(context, request.database(), request.collection())
        .thenCompose(collection ->
            analyse(
                context,
                () ->
                    FieldAnalyzer.of(field(collection, request.field()))
                        .forTexts(texts, request.analyzerNames()),
                request.texts()));
  }

  private static FieldSchema field(CachedCollection collection, String name) {
    FieldSchema field = collection.schema().field(name);
    if (field == null) {
      throw DbException.withFields(ErrorCode.FIELD_NOT_FOUND, "field", name).asInput();
    }
    if (!FieldAnalyzer.isEnabled(field)) {
      throw DbException.invalid("field " + name + " does not enable analyzer");
    }
    return field;
  }

  private CompletableFuture<List<List<Token>>> analyse(
      CallContext context, Supplier<List<Analyzer>> factory, List<String> texts) {
    return steps.analyze(
        context,
        CHAR_BYTES * texts.stream().mapToLong(String::length).sum(),
        () -> {
          List<Analyzer> analyzers = factory.get();
          WorkScope.reserve(CHAR_BYTES * texts.size());
          return IntStream.range(0, texts.size())
              .mapToObj(i -> analyzers.get(i).tokensWithByteOffsets(texts.get(i)))
              .toList();
        });
  }
}
