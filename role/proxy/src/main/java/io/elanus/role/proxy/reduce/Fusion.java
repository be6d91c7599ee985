package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.wire.service.ReadReply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Fuses the ranked hits of several searches into one ranking (search contract, section 8).
///
/// Thread-safe: stateless.
public final class Fusion {
  /// An [Entry] with its boxed key in the map and the lists of one query.
  private static final long ENTRY_BYTES = 160;

  private static final long BOXED_SCORE_BYTES = 28;

  private Fusion() {}

  /// How a hit of one search counts.
  public sealed interface Scorer permits Scorer.Rrf, Scorer.Weighted, Scorer.Model, DecayScorer {
    /// The field whose values it needs; null for none.
    default @Nullable FieldSchema field() {
      return null;
    }

    /// Reciprocal rank: 1 / (k + rank), rank from 1.
    record Rrf(double k) implements Scorer {}

    /// Weighted scores; with `normalized` brought to 0..1 before, else as they are unless searches
    /// differ in direction.
    record Weighted(List<Double> weights, boolean normalized) implements Scorer {
      public Weighted {
        weights = List.copyOf(weights);
      }
    }

    /// A model tells how well the hits' texts answer the queries; its scores have taken the place
    /// of the searches' before they are fused. `params` say which model.
    record Model(FieldSchema field, List<String> queries, Map<String, String> params)
        implements Scorer {
      public Model {
        queries = List.copyOf(queries);
        params = Map.copyOf(params);
      }
    }
  }

  /// Which hits are kept: `limit` behind the first `offset`, or with `grouping` as many groups.
  public record Page(int offset, int limit, @Nullable Grouping grouping) {}

  /// Hits stand together with those of their group, `size` at most; groups are ordered by their
  /// scores.
  public record Grouping(GroupKey key, int size, ScoreMode score) {}

  /// How several scores become one.
  public enum ScoreMode {
    /// The best.
    MAX,
    SUM,
    AVG
  }

  /// One search's hits, merged over its shards, and its metric. `elements` tells which of a row's
  /// elements a hit is; null when hits are rows.
  public record Input(RankedRows hits, MetricType metric, @Nullable Column elements) {
    public Input(RankedRows hits, MetricType metric) {
      this(hits, metric, null);
    }

    public static Input of(RankedRows hits, MetricType metric, boolean elementLevel) {
      return new Input(hits, metric, elementLevel ? hits.column(CollectionSchema.ELEMENT) : null);
    }

    private Object identity(int row) {
      Object key = hits.keys().keyAt(row);
      return elements == null ? key : List.of(key, elements.integerAt(row));
    }
  }

  /// A hit and what it has scored so far.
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

    /// One more search has found the hit.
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

  /// Fuses `searches`, which all ran the same `nq` queries. Fields of a hit come from the first
  /// search that found it.
  public static RankedRows fuse(
      List<Input> searches, Scorer scorer, int nq, int offset, int limit) {
    return fuse(searches, scorer, nq, new Page(offset, limit, null));
  }

  /// The same for a page that may be of groups.
  public static RankedRows fuse(List<Input> searches, Scorer scorer, int nq, Page page) {
    boolean mixed = isMixed(searches);
    RowReferences references = new RowReferences(nq);
    List<Double> scores = new ArrayList<>();
    int[] counts = new int[nq];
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
          Entry entry = entries.computeIfAbsent(input.identity(row), key -> new Entry(source, row));
          float score = input.hits().scores()[row];
          entry.add(contribution(scorer, s, rank, score, input.metric(), mixed));
        }
        start[s] += count;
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
    return result(searches, references, scores, counts, keys);
  }

  static <T> List<T> slice(List<T> ranked, int offset, int limit) {
    int to = (int) Math.min(ranked.size(), (long) offset + limit);
    return ranked.subList(Math.min(offset, to), to);
  }

  /// Best first, ties by ascending key.
  record Ranking(List<PrimaryKeys> keys, boolean largerIsBetter) implements Comparator<Entry> {
    @Override
    public int compare(Entry a, Entry b) {
      int byScore = compareScores(a.score, b.score);
      return byScore != 0 ? byScore : compareKeys(a, b);
    }

    int compareScores(double a, double b) {
      return largerIsBetter ? Double.compare(b, a) : Double.compare(a, b);
    }

    int compareKeys(Entry a, Entry b) {
      return PrimaryKeys.compare(keys.get(a.source), a.row, keys.get(b.source), b.row);
    }
  }

  private static RankedRows result(
      List<Input> searches,
      RowReferences references,
      List<Double> scores,
      int[] counts,
      List<PrimaryKeys> keys) {
    float[] values = new float[scores.size()];
    for (int i = 0; i < values.length; i++) {
      values[i] = scores.get(i).floatValue();
    }
    return new RankedRows(counts, references.keys(keys), values, fields(searches, references));
  }

  /// Rows of rows: a fused hit points at a merged hit, which points at a shard's row.
  private static RankedRows.Source fields(List<Input> searches, RowReferences references) {
    List<ColumnBatch> batches = new ArrayList<>();
    List<ReadReply.Cost> origins = new ArrayList<>();
    int[] firstBatch = new int[searches.size()];
    for (int s = 0; s < searches.size(); s++) {
      firstBatch[s] = batches.size();
      batches.addAll(searches.get(s).hits().source().fields());
      origins.addAll(searches.get(s).hits().source().origins());
    }
    RowReferences direct = new RowReferences(references.size());
    for (int i = 0; i < references.size(); i++) {
      int search = references.sourceAt(i);
      RowReferences inner = searches.get(search).hits().source().references();
      int row = references.rowAt(i);
      direct.add(firstBatch[search] + inner.sourceAt(row), inner.rowAt(row));
    }
    return new RankedRows.Source(direct, batches, origins);
  }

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

  private static double contribution(
      Scorer scorer, int search, int rank, float score, MetricType metric, boolean mixed) {
    return switch (scorer) {
      case Scorer.Rrf(double k) -> 1 / (k + rank + 1);
      case Scorer.Model model -> score;
      case Scorer.Weighted weighted ->
          weighted.weights().get(search) * adjustScore(score, metric, weighted.normalized(), mixed);
      case DecayScorer decay -> adjustScore(score, metric, decay.normalized(), true);
    };
  }

  /// A score to reckon with; with `alignDirection` larger is better whatever the metric.
  private static double adjustScore(
      float score, MetricType metric, boolean normalized, boolean alignDirection) {
    return normalized || (alignDirection && !metric.isLargerBetter())
        ? normalized(score, metric)
        : score;
  }

  private static double normalized(float score, MetricType metric) {
    return switch (metric) {
      case COSINE -> (1 + score) / 2.0;
      case IP -> 0.5 + Math.atan(score) / Math.PI;
      case BM25 -> 2 * Math.atan(score) / Math.PI;
      case L2,
          HAMMING,
          JACCARD,
          SUBSTRUCTURE,
          SUPERSTRUCTURE,
          MHJACCARD,
          MAX_SIM,
          MAX_SIM_COSINE,
          MAX_SIM_IP,
          MAX_SIM_L2,
          MAX_SIM_HAMMING,
          MAX_SIM_JACCARD ->
          1 - 2 * Math.atan(score) / Math.PI;
    };
  }
}
