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
  public sealed interface Scorer permits Scorer.Rrf, Scorer.Weighted, Scorer.Model, Decay {
    /// The field whose values it needs; null for none.
    default @Nullable FieldSchema field() {
      return null;
    }

    /// Reciprocal rank: 1 / (k + rank), rank from 1.
    record Rrf(double k) implements Scorer {}

    /// Weighted scores; with `normalised` brought to 0..1 before, else as they are unless searches
    /// differ in direction.
    record Weighted(List<Double> weights, boolean normalised) implements Scorer {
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

  /// Which hits are kept: `limit` behind the first `offset`, or with `grouped` as many groups.
  public record Page(int offset, int limit, @Nullable Grouped grouped) {}

  /// Hits stand together with those of their group, `size` at most; groups are ordered by their
  /// scores.
  public record Grouped(GroupKey key, int size, ScoreMode score) {}

  /// How several scores become one.
  public enum ScoreMode {
    /// The best.
    MAX,
    SUM,
    AVG
  }

  /// One search's hits, merged over its shards, and its metric. `elements` tells which of a row's
  /// elements a hit is; null when hits are rows.
  public record Searched(Ranked hits, MetricType metric, @Nullable Column elements) {
    public Searched(Ranked hits, MetricType metric) {
      this(hits, metric, null);
    }

    public static Searched of(Ranked hits, MetricType metric, boolean isOfElements) {
      return new Searched(
          hits, metric, isOfElements ? hits.column(CollectionSchema.ELEMENT) : null);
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
    private int found;

    Entry(int source, int row) {
      this.source = source;
      this.row = row;
    }

    /// One more search has found the hit.
    void add(double points) {
      score += points;
      best = Math.max(best, points);
      found++;
    }

    double joined(ScoreMode mode) {
      return switch (mode) {
        case MAX -> best;
        case SUM -> score;
        case AVG -> score / found;
      };
    }
  }

  /// Fuses `searches`, which all ran the same `nq` queries. Fields of a hit come from the first
  /// search that found it.
  public static Ranked fuse(List<Searched> searches, Scorer scorer, int nq, int offset, int limit) {
    return fuse(searches, scorer, nq, new Page(offset, limit, null));
  }

  /// The same for a page that may be of groups.
  public static Ranked fuse(List<Searched> searches, Scorer scorer, int nq, Page page) {
    boolean mixed = isMixed(searches);
    Picks picks = new Picks(nq);
    List<Double> scores = new ArrayList<>();
    int[] counts = new int[nq];
    int[] start = new int[searches.size()];
    List<PrimaryKeys> keys = new ArrayList<>();
    for (Searched searched : searches) {
      keys.add(searched.hits().keys());
    }
    Ranking ranking = new Ranking(keys, resultIsLargerBetter(searches, scorer));
    List<Column> inputs = new ArrayList<>();
    if (scorer instanceof Decay decay) {
      searches.forEach(searched -> inputs.add(searched.hits().column(decay.field())));
    }
    Grouped grouped = page.grouped;
    FusedGroups groups = grouped == null ? null : new FusedGroups(searches, grouped, ranking);
    for (int query = 0; query < nq; query++) {
      Map<Object, Entry> entries = new LinkedHashMap<>();
      for (int s = 0; s < searches.size(); s++) {
        Searched searched = searches.get(s);
        int count = searched.hits().counts()[query];
        int before = entries.size();
        WorkScope.reserve(ENTRY_BYTES * count);
        for (int rank = 0; rank < count; rank++) {
          int row = start[s] + rank;
          int source = s;
          Entry entry =
              entries.computeIfAbsent(searched.identity(row), key -> new Entry(source, row));
          float score = searched.hits().scores()[row];
          entry.add(points(scorer, s, rank, score, searched.metric(), mixed));
        }
        start[s] += count;
        WorkScope.release(ENTRY_BYTES * (before + count - entries.size()));
      }
      List<Entry> ranked = new ArrayList<>(entries.values());
      if (scorer instanceof Scorer.Model) {
        ranked.forEach(entry -> entry.score = entry.joined(ScoreMode.MAX));
      }
      if (scorer instanceof Decay decay) {
        ranked.forEach(entry ->
            entry.score =
                entry.joined(decay.mode()) * decay.factor(inputs.get(entry.source), entry.row));
      }
      ranked.sort(ranking);
      List<Entry> kept =
          groups == null ? cut(ranked, page.offset, page.limit) : groups.page(ranked, page);
      WorkScope.reserve(BOXED_SCORE_BYTES * kept.size());
      for (Entry entry : kept) {
        picks.add(entry.source, entry.row);
        scores.add(entry.score);
      }
      counts[query] = kept.size();
      WorkScope.release(ENTRY_BYTES * entries.size());
    }
    return result(searches, picks, scores, counts, keys);
  }

  static <T> List<T> cut(List<T> ranked, int offset, int limit) {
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

  private static Ranked result(
      List<Searched> searches,
      Picks picks,
      List<Double> scores,
      int[] counts,
      List<PrimaryKeys> keys) {
    float[] values = new float[scores.size()];
    for (int i = 0; i < values.length; i++) {
      values[i] = scores.get(i).floatValue();
    }
    return new Ranked(counts, picks.keys(keys), values, fields(searches, picks));
  }

  /// Rows of rows: a fused hit points at a merged hit, which points at a shard's row.
  private static Ranked.Source fields(List<Searched> searches, Picks picks) {
    List<ColumnBatch> batches = new ArrayList<>();
    List<ReadReply.Cost> origins = new ArrayList<>();
    int[] firstBatch = new int[searches.size()];
    for (int s = 0; s < searches.size(); s++) {
      firstBatch[s] = batches.size();
      batches.addAll(searches.get(s).hits().source().fields());
      origins.addAll(searches.get(s).hits().source().origins());
    }
    Picks direct = new Picks(picks.size());
    for (int i = 0; i < picks.size(); i++) {
      int search = picks.sourceAt(i);
      Picks inner = searches.get(search).hits().source().picks();
      int row = picks.rowAt(i);
      direct.add(firstBatch[search] + inner.sourceAt(row), inner.rowAt(row));
    }
    return new Ranked.Source(direct, batches, origins);
  }

  private static boolean isMixed(List<Searched> searches) {
    boolean larger = searches.get(0).metric().isLargerBetter();
    return searches.stream().anyMatch(s -> s.metric().isLargerBetter() != larger);
  }

  private static boolean resultIsLargerBetter(List<Searched> searches, Scorer scorer) {
    return switch (scorer) {
      case Scorer.Rrf rrf -> true;
      case Scorer.Model model -> true;
      case Decay decay -> true;
      case Scorer.Weighted weighted ->
          weighted.normalised() || isMixed(searches) || searches.get(0).metric().isLargerBetter();
    };
  }

  private static double points(
      Scorer scorer, int search, int rank, float score, MetricType metric, boolean mixed) {
    return switch (scorer) {
      case Scorer.Rrf(double k) -> 1 / (k + rank + 1);
      case Scorer.Model model -> score;
      case Scorer.Weighted weighted ->
          weighted.weights().get(search) * value(score, metric, weighted.normalised(), mixed);
      case Decay decay -> value(score, metric, decay.normalised(), true);
    };
  }

  /// A score to reckon with; with `turned` larger is better whatever the metric.
  private static double value(float score, MetricType metric, boolean normalised, boolean turned) {
    return normalised || (turned && !metric.isLargerBetter()) ? normalised(score, metric) : score;
  }

  private static double normalised(float score, MetricType metric) {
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
