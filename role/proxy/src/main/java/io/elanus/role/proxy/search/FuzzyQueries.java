package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.sparse.SparseQueryBuilder;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.fuzzy.FuzzyTerm;
import io.elanus.engine.text.fuzzy.FuzzyTerm.Match;
import io.elanus.engine.text.fuzzy.Tolerance;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.TermExpansion;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// The BM25 queries of a search that tolerates typos or a prefix, and the weights of the terms that
/// their words match (decision 0011).
///
/// A word scores in a row with the best of its terms. Its *lead* is the closest term and, among
/// several, the most frequent. No other term weighs more than the lead, however rare it is.
///
/// Immutable.
final class FuzzyQueries {
  /// The factor on the lead's weight by its [Match]. It only breaks ties, so that a misspelled
  /// query finds what the correct one does.
  private static final double[] LEAD_FACTORS = {1, 0.99, 0.99, 0.98};

  /// How likely an edit is. It is so low that the neighbors of a correct word rarely change its
  /// best hits, unless they are far more frequent than the word.
  private static final double EDIT_PROBABILITY = 0.001;

  /// The highest weight of a term with more edits than the lead, relative to the lead's.
  private static final double MAX_CORRECTION_FACTOR = 0.25;

  /// The same for a completion of a word that occurs itself.
  private static final double COMPLETION_FACTOR = 0.5;

  private static final int WORD_BYTES = 160;

  /// The heap size of a term while the weights of its query are computed.
  private static final int TERM_BYTES = 96;

  private final List<List<Word>> queries;
  private final List<ReadRequest.Word> fuzzyWords;

  /// A distinct word of a query.
  ///
  /// @param count how often the query has it
  /// @param fuzzyIndex its position in `fuzzyWords`, or -1 if it matches only itself
  private record Word(int term, int count, int fuzzyIndex) {}

  private FuzzyQueries(List<List<Word>> queries, List<ReadRequest.Word> fuzzyWords) {
    this.queries = queries;
    this.fuzzyWords = fuzzyWords;
  }

  /// Analyzes the queries. Returns null if all their words match only themselves.
  static @Nullable FuzzyQueries analyze(
      List<String> texts, Analyzer analyzer, Tolerance tolerance) {
    Map<ReadRequest.Word, Integer> fuzzy = new LinkedHashMap<>();
    List<List<Word>> queries = new ArrayList<>();
    for (String text : texts) {
      Map<Integer, Word> words = new LinkedHashMap<>();
      // Backwards, because only the last occurrence of a word can be a prefix.
      for (FuzzyTerm each : tolerance.analyze(analyzer, text).reversed()) {
        int term = (int) TermId.of(each.term());
        Word known = words.get(term);
        if (known != null) {
          words.put(term, new Word(term, known.count + 1, known.fuzzyIndex));
          continue;
        }
        WorkScope.reserve(WORD_BYTES);
        var word = new ReadRequest.Word(each.term(), each.maxEdits(), each.isPrefix());
        int index = each.isExact() ? -1 : fuzzy.computeIfAbsent(word, _ -> fuzzy.size());
        words.put(term, new Word(term, /* count= */ 1, index));
      }
      queries.add(List.copyOf(words.values()));
    }
    return fuzzy.isEmpty() ? null : new FuzzyQueries(queries, List.copyOf(fuzzy.keySet()));
  }

  /// Returns the distinct words whose terms the shards must find.
  List<ReadRequest.Word> fuzzyWords() {
    return fuzzyWords;
  }

  /// Returns the number of terms in all queries, given those of each of the [#fuzzyWords].
  long termCount(List<TermExpansion> expansions) {
    return queries.stream()
        .flatMap(List::stream)
        .mapToLong(word -> word.fuzzyIndex < 0 ? 1 : expansions.get(word.fuzzyIndex).size())
        .sum();
  }

  /// Returns the terms whose IDF [#weigh] needs.
  int[] termsToCount(List<TermExpansion> expansions) {
    IntStream.Builder terms = IntStream.builder();
    queries.forEach(words -> words.forEach(word -> terms.add(word.term)));
    for (TermExpansion found : expansions) {
      int lead = leadOf(found);
      for (int i = 0; i < found.size(); i++) {
        if (i == lead || found.docFreqs()[i] > found.docFreqs()[lead]) {
          terms.add(found.terms()[i]);
        }
      }
    }
    return TermStatistics.sorted(terms.build());
  }

  private static int leadOf(TermExpansion found) {
    return IntStream.range(0, found.size()).boxed().min(found.bestFirst()).orElse(-1);
  }

  /// Returns the weighted query vectors, in the form of [SparseQueryBuilder].
  Column weigh(List<TermExpansion> expansions, TermStatistics statistics) {
    ColumnBuilder out =
        new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, /* dim= */ 0, queries.size());
    for (List<Word> words : queries) {
      byte[] query;
      try (var _ = WorkScope.temporary()) {
        query = encode(words.stream().map(word -> weigh(word, expansions, statistics)).toList());
      }
      out.addBytes(query);
    }
    return out.build();
  }

  /// The terms of a word, and their weights.
  private record Weighted(int[] terms, float[] weights) {
    float maxWeight() {
      return (float)
          IntStream.range(0, weights.length).mapToDouble(i -> weights[i]).max().orElse(0);
    }
  }

  private static Weighted weigh(
      Word word, List<TermExpansion> expansions, TermStatistics statistics) {
    if (word.fuzzyIndex < 0) {
      return new Weighted(
          new int[] {word.term}, new float[] {(float) (word.count * statistics.idf(word.term))});
    }
    TermExpansion found = expansions.get(word.fuzzyIndex);
    WorkScope.reserve((long) TERM_BYTES * found.size());
    float[] weights = new float[found.size()];
    int lead = leadOf(found);
    if (lead >= 0) {
      double leadIdf = statistics.idf(found.terms()[lead]);
      double logMaxDocFreq =
          Math.log1p((double) Arrays.stream(found.docFreqs()).max().orElseThrow());
      for (int i = 0; i < weights.length; i++) {
        double idf =
            found.docFreqs()[i] > found.docFreqs()[lead]
                ? Math.min(leadIdf, statistics.idf(found.terms()[i]))
                : leadIdf;
        double factor = LEAD_FACTORS[found.matches()[lead]] * factor(found, i, lead, logMaxDocFreq);
        weights[i] = Math.max(Float.MIN_NORMAL, (float) (word.count * idf * factor));
      }
    }
    return new Weighted(found.terms(), weights);
  }

  /// Returns the weight of term `i` relative to that of the lead, apart from their IDFs.
  private static double factor(TermExpansion found, int i, int lead, double logMaxDocFreq) {
    Match match = Match.ofCode(found.matches()[i]);
    Match leadMatch = Match.ofCode(found.matches()[lead]);
    double docFreq = (double) found.docFreqs()[i];
    double leadDocFreq = (double) found.docFreqs()[lead];
    if (match == Match.COMPLETION) {
      // Any completion may be meant, so the other words of the query should decide between them.
      return leadMatch == Match.EXACT
          ? COMPLETION_FACTOR * Math.log1p(docFreq) / logMaxDocFreq
          : Math.log1p(docFreq) / Math.log1p(leadDocFreq);
    }
    double odds = docFreq / leadDocFreq;
    int edits = match.edits() - leadMatch.edits();
    return edits == 0
        ? odds
        : Math.min(MAX_CORRECTION_FACTOR, odds * Math.pow(EDIT_PROBABILITY, edits));
  }

  /// A term that several words match counts once, for the word in which it weighs most.
  private static byte[] encode(List<Weighted> words) {
    record Claim(int word, float weight) {}
    Map<Integer, Claim> claims = new HashMap<>();
    for (int w = 0; w < words.size(); w++) {
      Weighted word = words.get(w);
      for (int i = 0; i < word.terms.length; i++) {
        claims.merge(
            word.terms[i], new Claim(w, word.weights[i]), (a, b) -> b.weight > a.weight ? b : a);
      }
    }
    SparseQueryBuilder query = new SparseQueryBuilder(claims.size() + words.size());
    for (boolean asGroup : List.of(false, true)) {
      for (int w = 0; w < words.size(); w++) {
        Weighted word = words.get(w);
        if ((word.terms.length > 1) != asGroup) {
          continue;
        }
        if (asGroup) {
          query.startGroup(word.maxWeight());
        }
        for (int i = 0; i < word.terms.length; i++) {
          if (Objects.requireNonNull(claims.get(word.terms[i])).word == w) {
            query.add(word.terms[i], word.weights[i]);
          }
        }
      }
    }
    return query.build();
  }
}
