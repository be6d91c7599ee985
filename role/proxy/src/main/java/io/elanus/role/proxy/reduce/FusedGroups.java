package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.engine.expr.eval.GroupKey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Groups fused hits and ranks the groups by score, then by descending size, then by the primary
/// key of their best hit.
///
/// The hits come from [Fusion]. Each is row `entry.row` of search `entry.source`.
///
/// Not thread-safe.
final class FusedGroups {
  private final Fusion.Grouping grouping;
  private final Fusion.Ranking ranking;

  /// The group-by values, with one column per search and one row per hit.
  private final List<Column> values = new ArrayList<>();

  private record Group(List<Fusion.Entry> hits, double score) {}

  FusedGroups(List<Fusion.Input> searches, Fusion.Grouping grouping, Fusion.Ranking ranking) {
    this.grouping = grouping;
    this.ranking = ranking;
    for (Fusion.Input input : searches) {
      values.add(grouping.key().valuesOf(input.hits()::column));
    }
  }

  /// Returns the hits of the groups on `page`, given all hits of one query, best first.
  List<Fusion.Entry> page(List<Fusion.Entry> ranked, Fusion.Page page) {
    Map<Object, List<Fusion.Entry>> byValue = new LinkedHashMap<>();
    for (Fusion.Entry entry : ranked) {
      Object value = GroupKey.valueAt(values.get(entry.source), entry.row);
      List<Fusion.Entry> hits = byValue.computeIfAbsent(value, v -> new ArrayList<>());
      if (hits.size() < grouping.size()) {
        hits.add(entry);
      }
    }
    List<Group> groups = new ArrayList<>();
    byValue.values().forEach(hits -> groups.add(new Group(hits, score(hits))));
    groups.sort((a, b) -> {
      int byScore = ranking.compareScores(a.score, b.score);
      if (byScore != 0) {
        return byScore;
      }
      int bySize = Integer.compare(b.hits.size(), a.hits.size());
      return bySize != 0 ? bySize : ranking.compareKeys(a.hits.getFirst(), b.hits.getFirst());
    });
    List<Fusion.Entry> kept = new ArrayList<>();
    for (Group group : Fusion.slice(groups, page.offset(), page.limit())) {
      kept.addAll(group.hits);
    }
    return kept;
  }

  private double score(List<Fusion.Entry> hits) {
    double sum = 0;
    for (Fusion.Entry hit : hits) {
      sum += hit.score;
    }
    return switch (grouping.score()) {
      // Hits are ordered best first, even if the best score is the smallest.
      case MAX -> hits.getFirst().score;
      case SUM -> sum;
      case AVG -> sum / hits.size();
    };
  }
}
