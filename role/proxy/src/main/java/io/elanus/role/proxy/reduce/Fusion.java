package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Fuses the hits of one or more searches into a single ranking.
public final class Fusion {
  /// Estimated heap for an [Entry], its boxed key and its slots in the per-query collections.
  private static final long ENTRY_BYTES = 160;

  private static final long BOXED_SCORE_BYTES = 28;

  private Fusion() {}

  /// Defines the contribution of each search to the fused score of a hit.
  public sealed interface Scorer permits Scorer.Rrf, Scorer.Weighted, Scorer.Model, DecayScorer {
    /// Returns the field that the scorer reads, or null if it reads none.
    default @Nullable FieldSchema field() {
      return null;
    }

    /// Sums `1 / (k + rank)`, with ranks starting at 1. See Cormack, Clarke and Büttcher,
    /// "Reciprocal Rank Fusion outperforms Condorcet and individual Rank Learning Methods", SIGIR
    /// 2009.
    record Rrf(double k) implements Scorer {}

    /// Sums the scores with one weight per search. If `normalized` is set, scores are first mapped
    /// to the range 0 to 1. Otherwise only distances are, and only if they are mixed with
    /// similarities.
    record Weighted(List<Double> weights, boolean normalized) implements Scorer {
      public Weighted {
        weights = List.copyOf(weights);
      }
    }

    /// Ranks by a model's relevance of `field` to `queries`. The model, which `params` selects,
    /// must already have replaced the scores of the inputs.
    record Model(FieldSchema field, List<String> queries, Map<String, String> params)
        implements Scorer {
      public Model {
        queries = List.copyOf(queries);
        params = Map.copyOf(params);
      }
    }
  }

  /// Selects `limit` hits after skipping `offset`. With `grouping`, both count groups.
  public record Page(int offset, int limit, @Nullable Grouping grouping) {}

  /// Groups hits by `key`, keeps up to `size` per group, and ranks the groups by their combined
  /// `score`.
  public record Grouping(GroupKey key, int size, ScoreMode score) {}

  /// The ways to combine several scores into one.
  public enum ScoreMode {
    /// The best score.
    MAX,
    SUM,
    AVG
  }

  /// The merged hits of one search.
  ///
  /// @param elements the index of each hit within its struct array, or null if the hits are rows
  public record Input(RankedRows hits, MetricType metric, @Nullable Column elements) {
    /// Returns an input whose hits are identified by primary key and, if `elementLevel` is set, by
    /// element index.
    public static Input of(RankedRows hits, MetricType metric, boolean elementLevel) {
      return new Input(hits, metric, elementLevel ? hits.column(CollectionSchema.ELEMENT) : null);
    }
  }

  /// A hit with its accumulated score. `source` is the index of the first search that found it, and
  /// `row` is its offset in that search's hits.
  static final class Entry {
    final int source;
    final int row;
    double score;
    private double best = Double.NEGATIVE_INFINITY;
    private int hitCount;

    Entry(int source, int row) {
      this.source = source;
      this.row = row;
    }

    /// Adds the contribution of one search.
    void add(double contribution) {
      score += contribution;
      best = Math.max(best, contribution);
      hitCount++;
    }

    double combine(ScoreMode mode) {
      return switch (mode) {
        case MAX -> best;
        case SUM -> score;
        case AVG -> score / hitCount;
      };
    }
  }

  /// Fuses `searches`, each of which has `nq` queries. The fields of a hit come from the first
  /// search that found it.
  ///
  /// @return the selected hits of each query, best first, with ties in ascending primary key order
  public static RankedRows fuse(List<Input> searches, Scorer scorer, int nq, Page page) {
    boolean mixed = isMixed(searches);
    RowReferences references = new RowReferences(nq);
    List<Double> scores = new ArrayList<>();
    int[] counts = new int[nq];
    // start[s] is the offset of the current query's first hit in search s.
    int[] start = new int[searches.size()];
    List<PrimaryKeys> keys = new ArrayList<>();
    for (Input input : searches) {
      keys.add(input.hits().keys());
    }
    Ranking ranking = new Ranking(keys, resultIsLargerBetter(searches, scorer));
    List<Column> inputs = new ArrayList<>();
    if (scorer instanceof DecayScorer decay) {
      searches.forEach(input -> inputs.add(input.hits().column(decay.field())));
    }
    Grouping grouping = page.grouping;
    FusedGroups groups = grouping == null ? null : new FusedGroups(searches, grouping, ranking);
    for (int query = 0; query < nq; query++) {
      Map<Object, Entry> entries = new LinkedHashMap<>();
      for (int s = 0; s < searches.size(); s++) {
        Input input = searches.get(s);
        int count = input.hits().counts()[query];
        int before = entries.size();
        WorkScope.reserve(ENTRY_BYTES * count);
        for (int rank = 0; rank < count; rank++) {
          int row = start[s] + rank;
          int source = s;
          Entry entry =
              entries.computeIfAbsent(
                  input.hits().identityAt(row, input.elements()), key -> new Entry(source, row));
          float score = input.hits().scores()[row];
          entry.add(contribution(scorer, s, rank, score, input.metric(), mixed));
        }
        start[s] += count;
        // Hits that already had an entry needed no new one.
        WorkScope.release(ENTRY_BYTES * (before + count - entries.size()));
      }
      List<Entry> ranked = new ArrayList<>(entries.values());
      if (scorer instanceof Scorer.Model) {
        ranked.forEach(entry -> entry.score = entry.combine(ScoreMode.MAX));
      }
      if (scorer instanceof DecayScorer decay) {
        ranked.forEach(entry ->
            entry.score =
                entry.combine(decay.mode()) * decay.factor(inputs.get(entry.source), entry.row));
      }
      ranked.sort(ranking);
      List<Entry> kept =
          groups == null ? slice(ranked, page.offset, page.limit) : groups.page(ranked, page);
      WorkScope.reserve(BOXED_SCORE_BYTES * kept.size());
      for (Entry entry : kept) {
        references.add(entry.source, entry.row);
        scores.add(entry.score);
      }
      counts[query] = kept.size();
      WorkScope.release(ENTRY_BYTES * entries.size());
    }
    return result(searches, references, scores, counts);
  }

  static <T> List<T> slice(List<T> ranked, int offset, int limit) {
    int to = (int) Math.min(ranked.size(), (long) offset + limit);
    return ranked.subList(Math.min(offset, to), to);
  }

  /// Orders hits best first, breaking ties by ascending primary key.
  record Ranking(List<PrimaryKeys> keys, boolean largerIsBetter) implements Comparator<Entry> {
    @Override
    public int compare(Entry a, Entry b) {
      int byScore = compareScores(a.score, b.score);
      return byScore != 0 ? byScore : compareKeys(a, b);
    }

    int compareScores(double a, double b) {
      // Adding zero makes -0.0 equal to 0.0. A decay to zero yields both.
      int order = Double.compare(a + 0.0, b + 0.0);
      return largerIsBetter ? -order : order;
    }

    int compareKeys(Entry a, Entry b) {
      return PrimaryKeys.compare(keys.get(a.source), a.row, keys.get(b.source), b.row);
    }
  }

  private static RankedRows result(
      List<Input> searches, RowReferences references, List<Double> scores, int[] counts) {
    float[] values = new float[scores.size()];
    for (int i = 0; i < values.length; i++) {
      values[i] = Scores.saturate(scores.get(i));
    }
    return RankedRows.gather(
        searches.stream().map(Input::hits).toList(), references, counts, values);
  }

  /// Returns whether some searches use a distance and others a similarity.
  private static boolean isMixed(List<Input> searches) {
    boolean larger = searches.get(0).metric().isLargerBetter();
    return searches.stream().anyMatch(s -> s.metric().isLargerBetter() != larger);
  }

  private static boolean resultIsLargerBetter(List<Input> searches, Scorer scorer) {
    return switch (scorer) {
      case Scorer.Rrf rrf -> true;
      case Scorer.Model model -> true;
      case DecayScorer decay -> true;
      case Scorer.Weighted weighted ->
          weighted.normalized() || isMixed(searches) || searches.get(0).metric().isLargerBetter();
    };
  }

  /// Returns the part of a hit's fused score that comes from one search. `rank` starts at 0.
  private static double contribution(
      Scorer scorer, int search, int rank, float score, MetricType metric, boolean mixed) {
    return switch (scorer) {
      case Scorer.Rrf(double k) -> 1 / (k + rank + 1);
      case Scorer.Model model -> score;
      case Scorer.Weighted weighted ->
          weighted.weights().get(search) * adjustScore(score, metric, weighted.normalized(), mixed);
      case DecayScorer decay ->
          adjustScore(score, metric, decay.normalized(), /* alignDirection= */ true);
    };
  }

  /// Normalizes a score if requested. With `alignDirection`, distances are always normalized, so
  /// that larger is better.
  private static double adjustScore(
      float score, MetricType metric, boolean normalized, boolean alignDirection) {
    return normalized || (alignDirection && !metric.isLargerBetter())
        ? normalize(score, metric)
        : score;
  }

  /// Maps a score to the range 0 to 1, in which larger is better, with Milvus's formulas.
  private static double normalize(float score, MetricType metric) {
    if (!metric.isLargerBetter()) {
      return 1 - 2 * Math.atan(score) / Math.PI;
    }
    return switch (metric) {
      case COSINE -> (1 + score) / 2.0;
      case BM25 -> 2 * Math.atan(score) / Math.PI;
      // This suits any range. MAX_SIM_COSINE, for example, is a sum and can exceed 1.
      default -> 0.5 + Math.atan(score) / Math.PI;
    };
  }
}
