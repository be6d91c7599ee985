package io.elanus.role.proxy.rerank;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import io.elanus.common.inference.TextReranker;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// Applies a [Chain] to the hits of one or more searches. All steps between two calls of a model
/// run as one step of the read.
///
/// Thread-safe.
public final class ChainRunner {
  /// Estimated heap per hit for its text without the characters, and for its boxed score.
  private static final long DOCUMENT_BYTES = 96;

  private final TextReranker models;
  private final ReadStepRunner steps;

  public ChainRunner(TextReranker models, ReadStepRunner steps) {
    this.models = models;
    this.steps = steps;
  }

  /// Returns the reranked hits. Fails with FUNCTION_FAILED if a score is not a finite number, and
  /// with the errors of a model.
  ///
  /// @param searches hits that include the [fields][Chain#fields] of the chain; only one search
  ///   unless the chain merges
  /// @param depth the number of hits per query that the merge passes on
  public CompletableFuture<RankedRows> run(
      CallContext context,
      CachedCollection collection,
      Chain chain,
      List<Fusion.Input> searches,
      int depth) {
    List<RankedRows> inputs = searches.stream().map(Fusion.Input::hits).toList();

    return new Run(context, collection, chain.steps, inputs)
        .from(/* step= */ 0, () -> HitTable.start(chain, searches, depth));
  }

  /// One application of a chain. Only one thread at a time works on its table.
  private final class Run {
    private final CallContext context;
    private final CachedCollection collection;
    private final List<Chain.Step> chain;
    private final List<RankedRows> inputs;

    Run(
        CallContext context,
        CachedCollection collection,
        List<Chain.Step> chain,
        List<RankedRows> inputs) {
      this.context = context;
      this.collection = collection;
      this.chain = chain;
      this.inputs = inputs;
    }

    /// Applies the chain from `step` on to the table that `start` prepares.
    CompletableFuture<RankedRows> from(int step, Supplier<HitTable> start) {
      for (int i = step; i < chain.size(); i++) {
        if (chain.get(i) instanceof Chain.Model model) {
          int end = i;
          return steps
              .rank(
                  context,
                  collection,
                  inputs,
                  () -> Documents.of(apply(start.get(), step, end), model))
              .thenCompose(documents -> score(documents, model, end + 1));
        }
      }
      return steps.rank(
          context, collection, inputs, () -> apply(start.get(), step, chain.size()).result());
    }

    private CompletableFuture<RankedRows> score(
        Documents documents, Chain.Model model, int nextStep) {
      return models
          .scores(model.params(), model.queries(), documents.byQuery, context)
          .thenCompose(
              scores -> from(nextStep, () -> documents.withScores(model.output(), scores)));
    }

    private HitTable apply(HitTable table, int from, int to) {
      chain.subList(from, to).forEach(table::apply);
      return table;
    }
  }

  /// The texts of a table that a model is to score. A null is sent as an empty text.
  private record Documents(HitTable table, List<List<String>> byQuery) {
    static Documents of(HitTable table, Chain.Model model) {
      Column texts = table.column(model.input());
      // Java strings take up to two bytes per UTF-8 byte.
      WorkScope.reserve(DOCUMENT_BYTES * texts.rows() + 2 * texts.sizeBytes());
      List<List<String>> byQuery = new ArrayList<>();
      int start = 0;
      for (int count : table.hits().counts()) {
        byQuery.add(
            IntStream.range(start, start + count)
                .mapToObj(row -> texts.isNull(row) ? "" : texts.stringAt(row))
                .toList());
        start += count;
      }
      return new Documents(table, byQuery);
    }

    HitTable withScores(String column, List<List<Float>> scores) {
      List<Float> all = scores.stream().flatMap(List::stream).toList();
      table.set(column, row -> OptionalDouble.of(all.get(row)));
      return table;
    }
  }
}
