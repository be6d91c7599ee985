package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Compares MAX_SIM search in growing and sealed segments with a naive implementation.
class MaxSimSearchTest {
  private static final int DIM = 5;
  private static final int ROWS = 700;
  private static final int K = 15;
  private static final FieldId KEY = new FieldId(100);
  private static final FieldId LISTS = new FieldId(101);

  /// Returns lists of up to `max` random vectors, each list flattened to its coordinates.
  private static List<List<Float>> lists(SplittableRandom random, int rows, int max) {
    List<List<Float>> lists = new ArrayList<>();
    for (int row = 0; row < rows; row++) {
      List<Float> list = new ArrayList<>();
      for (int i = DIM * random.nextInt(max + 1); i > 0; i--) {
        list.add((float) random.nextGaussian());
      }
      lists.add(list);
    }
    return lists;
  }

  private static Column column(List<List<Float>> lists) {
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, DIM, lists.size());
    lists.forEach(list -> out.addBytes(TestColumns.floats(list)));
    return out.build();
  }

  /// Compares the vectors at offset `i` of `a` and `j` of `b`. L2 is negated so that larger is
  /// better.
  private static double similarity(MetricType metric, List<Float> a, int i, List<Float> b, int j) {
    double dot = 0;
    double squares = 0;
    double norms = norm(a, i) * norm(b, j);
    for (int d = 0; d < DIM; d++) {
      double x = a.get(i + d);
      double y = b.get(j + d);
      dot += x * y;
      squares += (x - y) * (x - y);
    }
    return switch (metric) {
      case MAX_SIM_L2 -> -squares;
      case MAX_SIM_IP -> dot;
      default -> dot / norms;
    };
  }

  private static double norm(List<Float> list, int from) {
    return Math.sqrt(
        list.subList(from, from + DIM).stream().mapToDouble(x -> (double) x * x).sum());
  }

  private static double score(MetricType metric, List<Float> query, List<Float> row) {
    double sum = 0;
    for (int i = 0; i < query.size(); i += DIM) {
      double best = Double.NEGATIVE_INFINITY;
      for (int j = 0; j < row.size(); j += DIM) {
        best = Math.max(best, similarity(metric, query, i, row, j));
      }
      sum += best;
    }
    return sum;
  }

  private static void assertBest(
      Segment segment, MetricType metric, List<List<Float>> rows, List<List<Float>> queries) {
    SearchSpec spec = new SearchSpec(LISTS, metric, column(queries), K, Map.of());
    SegmentFilter filter = SegmentFilter.compile("id % 3 != 0", schema());
    Selection selection = segment.select(new HybridTs(9), filter);
    TopK[] outs = new TopK[queries.size()];
    Arrays.setAll(outs, i -> new TopK());
    segment.search(spec, selection, 0, outs.length, outs);
    for (int q = 0; q < outs.length; q++) {
      Map<Integer, Double> scores = new TreeMap<>();
      for (int row = 0; row < ROWS; row++) {
        if (row % 3 != 0 && !rows.get(row).isEmpty()) {
          scores.put(row, score(metric, queries.get(q), rows.get(row)));
        }
      }
      List<Double> best =
          scores.values().stream().sorted(Comparator.reverseOrder()).limit(K).toList();
      assertThat(outs[q].size()).isEqualTo(K);
      for (int i = 0; i < K; i++) {
        double found = outs[q].scoreAt(i) * (metric.isLargerBetter() ? 1 : -1);
        assertThat(found).as("%s", metric).isCloseTo(best.get(i), within(1e-4));
        assertThat(scores.get(outs[q].rowAt(i))).isCloseTo(found, within(1e-4));
      }
    }
  }

  private static CollectionSchema schema() {
    return new CollectionSchema(
        "c",
        "",
        /* dynamicFieldEnabled= */ false,
        1,
        List.of(
            FieldSchema.of(KEY.value(), "id", DataType.INT64)
                .withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(LISTS.value(), "s[v]", DataType.ARRAY_OF_VECTOR)
                .withTypeParams(Map.of("dim", "" + DIM))));
  }

  @Test
  void scoresSumOfBestMatchPerQueryVector() {
    SplittableRandom random = new SplittableRandom(8);
    List<List<Float>> rows = lists(random, ROWS, 6);
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, ROWS);
    for (int row = 0; row < ROWS; row++) {
      keys.addInteger(row);
    }
    ColumnBatch batch = new ColumnBatch(ROWS, Map.of(KEY, keys.build(), LISTS, column(rows)));
    GrowingSegment growing = new GrowingSegment(schema());
    growing.append(batch, new HybridTs(1));
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", schema());
    writer.add(batch, new HybridTs(1));
    writer.finish();
    SealedSegment sealed = SealedSegment.open(store, "segments/1");

    List<List<Float>> queries = lists(random, 6, 4);
    queries.removeIf(List::isEmpty);
    for (MetricType metric :
        List.of(
            MetricType.MAX_SIM,
            MetricType.MAX_SIM_COSINE,
            MetricType.MAX_SIM_IP,
            MetricType.MAX_SIM_L2)) {
      assertBest(growing, metric, rows, queries);
      assertBest(sealed, metric, rows, queries);
    }
    growing.release();
    sealed.release();
  }
}
