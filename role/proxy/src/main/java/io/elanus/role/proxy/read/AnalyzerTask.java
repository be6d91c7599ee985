package io.elanus.role.proxy.read;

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
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.service.CallContext;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// Implements RunAnalyzer. The first use of a tokenizer may load a dictionary, so tokenization
/// never runs on the calling thread.
///
/// Thread-safe.
public final class AnalyzerTask {
  /// Estimated heap per input character, for both inline dictionaries and the tokens of typical
  /// text.
  private static final long CHAR_BYTES = 48;

  private final ProxyDeps deps;
  private final ReadStepRunner steps;

  public AnalyzerTask(ProxyDeps deps, ReadStepRunner steps) {
    this.deps = deps;
    this.steps = steps;
  }

  /// Implements [io.elanus.role.proxy.api.DataApi#runAnalyzer].
  public CompletableFuture<List<List<Token>>> run(CallContext context, AnalyzerRequest request) {
    int textCount = request.texts().size();
    if (textCount == 0) {
      return CompletableFuture.completedFuture(List.of());
    }

    if (request.collection().isEmpty()) {
      // The parameters are parsed twice: to find the files that they name, and again with those
      // files.
      long paramBytes = CHAR_BYTES * request.params().length();
      return steps
          .analyze(
              context,
              paramBytes,
              () -> {
                WorkScope.reserve(paramBytes);
                return Analyzers.of(request.params()).files();
              })
          .thenCompose(references -> deps.files().resolveContentPaths(context, references))
          .thenCompose(files ->
              analyze(
                  context,
                  () -> Collections.nCopies(textCount, Analyzers.of(request.params(), files)),
                  request.texts()));
    }
    if (!request.params().isEmpty()) {
      throw DbException.invalid(
          "run analyzer can't use analyzer params and (collection,field) in same time");
    }
    NameValidator.checkCollection(request.collection());
    return deps.resolveCollection(context, request.database(), request.collection())
        .thenCompose(collection ->
            analyze(
                context,
                () ->
                    FieldAnalyzer.of(field(collection, request.field()))
                        .forTexts(textCount, request.analyzerNames()),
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

  private CompletableFuture<List<List<Token>>> analyze(
      CallContext context, Supplier<List<Analyzer>> factory, List<String> texts) {
    return steps.analyze(
        context,
        CHAR_BYTES * texts.stream().mapToLong(String::length).sum(),
        () -> {
          List<Analyzer> analyzers = factory.get();
          // Covers the token list of each string, which even an empty string has.
          WorkScope.reserve(CHAR_BYTES * texts.size());
          return IntStream.range(0, texts.size())
              .mapToObj(i -> analyzers.get(i).tokensWithByteOffsets(texts.get(i)))
              .toList();
        });
  }
}
