package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Fuses the hits of one or more searches into a single ranking.
public final class Fusion {
  /// Estimated heap for an [Entry], its boxed key and its slots in the per-query collections.
  private static final long ENTRY_BYTES = 160;

  private Fusion() {}

  /// Defines how the scores that the searches give to a hit are fused: each is converted to `scale`
  /// and weighted, and they are combined by `mode`.
  ///
  /// @param weights one per search, or empty for a weight of 1
  /// @param k the constant of [Scale#RANK]
  public record Strategy(ScoreMode mode, Scale scale, List<Double> weights, double k) {
    public Strategy {
      weights = List.copyOf(weights);
    }

    /// Returns reciprocal rank fusion.
    public static Strategy rrf(double k, List<Double> weights) {
      return new Strategy(ScoreMode.SUM, Scale.RANK, weights, k);
    }

    /// Returns the weighted sum of the scores.
    public static Strategy weighted(List<Double> weights, boolean normalized) {
      return new Strategy(
          ScoreMode.SUM, normalized ? Scale.NORMALIZED : Scale.RAW, weights, /* k= */ 0);
    }

    /// Returns a combination of the scores without weights.
    public static Strategy of(ScoreMode mode, Scale scale) {
      return new Strategy(mode, scale, List.of(), /* k= */ 0);
    }
  }

  /// The ways to convert a search's hit to its share of the fused score. Normalized scores range
  /// from 0 to 1, and larger is better.
  public enum Scale {
    /// `1 / (k + rank)`, with ranks starting at 1. See Cormack, Clarke and Büttcher, "Reciprocal
    /// Rank Fusion outperforms Condorcet and individual Rank Learning Methods", SIGIR 2009.
    RANK,
    /// The normalized score.
    NORMALIZED,
    /// The score, but distances are normalized if they are mixed with similarities.
    RAW,
    /// The score, but distances are always normalized.
    SIMILARITY,
    /// SIMILARITY if all searches have the same metric, and otherwise NORMALIZED, because BM25
    /// scores would drown those of vectors.
    COMPARABLE
  }

  /// The ways to combine several scores into one.
  public enum ScoreMode {
    /// The largest score of a hit, or the best score of a group.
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

  /// Ranked hits. `scores` starts with their scores before these are rounded to floats.
  public record Result(RankedRows hits, double[] scores, boolean largerIsBetter) {
    /// Returns the hits of one search as they are.
    public static Result of(Input search) {
      float[] found = search.hits.scores();
      WorkScope.reserve((long) Double.BYTES * found.length);
      double[] scores = new double[found.length];
      Arrays.setAll(scores, row -> found[row]);
      return new Result(search.hits, scores, search.metric.isLargerBetter());
    }
  }

  /// A hit with its accumulated score. `source` is the index of the first search that found it, and
  /// `row` is its offset in that search's hits.
  private static final class Entry {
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

  /// Fuses `searches`, which have the same number of queries. The fields of a hit come from the
  /// first search that found it.
  ///
  /// @return the best `depth` hits of each query, best first, with ties in ascending primary key
  ///   order
  public static Result fuse(List<Input> searches, Strategy strategy, int depth) {
    Scale scale = scale(searches, strategy.scale);
    int[] counts = new int[searches.getFirst().hits().counts().length];
    List<RankedRows> results = searches.stream().map(Input::hits).toList();
    long hitCount = results.stream().mapToLong(hits -> hits.keys().size()).sum();
    int capacity = Math.toIntExact(Math.min(hitCount, (long) depth * counts.length));
    WorkScope.reserve((long) Double.BYTES * capacity);
    double[] scores = new double[capacity];
    RowReferences references = new RowReferences(capacity);
    // start[s] is the offset of the current query's first hit in search s.
    int[] start = new int[searches.size()];
    Ranking ranking =
        new Ranking(
            results.stream().map(RankedRows::keys).toList(),
            scale != Scale.RAW || searches.getFirst().metric().isLargerBetter());
    for (int query = 0; query < counts.length; query++) {
      Map<Object, Entry> entries = new LinkedHashMap<>();
      for (int s = 0; s < searches.size(); s++) {
        Input input = searches.get(s);
        int count = input.hits().counts()[query];
        int before = entries.size();
        double weight = strategy.weights.isEmpty() ? 1 : strategy.weights.get(s);
        WorkScope.reserve(ENTRY_BYTES * count);
        for (int rank = 0; rank < count; rank++) {
          int row = start[s] + rank;
          int source = s;
          Entry entry =
              entries.computeIfAbsent(
                  input.hits().identityAt(row, input.elements()), key -> new Entry(source, row));
          entry.add(
              scale == Scale.RANK
                  ? weight / (strategy.k + rank + 1)
                  : weight * convert(input.hits().scores()[row], input.metric(), scale));
        }
        start[s] += count;
        // Hits that already had an entry needed no new one.
        WorkScope.release(ENTRY_BYTES * (before + count - entries.size()));
      }
      List<Entry> ranked = new ArrayList<>(entries.values());
      ranked.forEach(entry -> entry.score = entry.combine(strategy.mode));
      ranked.sort(ranking);
      counts[query] = Math.min(depth, ranked.size());
      for (Entry entry : ranked.subList(0, counts[query])) {
        scores[references.size()] = entry.score;
        references.add(entry.source, entry.row);
      }
      WorkScope.release(ENTRY_BYTES * entries.size());
    }
    float[] rounded = new float[references.size()];
    for (int i = 0; i < rounded.length; i++) {
      rounded[i] = Scores.saturate(scores[i]);
    }
    return new Result(
        RankedRows.gather(results, references, counts, rounded), scores, ranking.largerIsBetter);
  }

  /// Orders hits best first, breaking ties by ascending primary key.
  private record Ranking(List<PrimaryKeys> keys, boolean largerIsBetter)
      implements Comparator<Entry> {
    @Override
    public int compare(Entry a, Entry b) {
      // Adding zero makes -0.0 equal to 0.0. A weight of zero yields both.
      int order = Double.compare(a.score + 0.0, b.score + 0.0);
      if (order == 0) {
        return PrimaryKeys.compare(keys.get(a.source), a.row, keys.get(b.source), b.row);
      }
      return largerIsBetter ? -order : order;
    }
  }

  /// Returns the scale that suits the metrics of the searches. It is RAW only if they all have the
  /// same direction, and never COMPARABLE.
  private static Scale scale(List<Input> searches, Scale requested) {
    MetricType first = searches.getFirst().metric();
    return switch (requested) {
      case RANK, NORMALIZED, SIMILARITY -> requested;
      case RAW ->
          searches.stream().allMatch(s -> s.metric().isLargerBetter() == first.isLargerBetter())
              ? Scale.RAW
              : Scale.SIMILARITY;
      case COMPARABLE ->
          searches.stream().allMatch(s -> s.metric() == first)
              ? Scale.SIMILARITY
              : Scale.NORMALIZED;
    };
  }

  private static double convert(float score, MetricType metric, Scale scale) {
    return scale == Scale.NORMALIZED || (scale == Scale.SIMILARITY && !metric.isLargerBetter())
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
