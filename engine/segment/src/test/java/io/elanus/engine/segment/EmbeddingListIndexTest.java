package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares indexed searches on embedding lists with brute-force search.
class EmbeddingListIndexTest {
  private static final int DIM = 16;
  private static final int ROWS = 5000;
  private static final int QUERIES = 30;
  private static final int K = 10;
  private static final FieldId KEY = new FieldId(100);
  private static final FieldId LISTS = new FieldId(101);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          1,
          List.of(
              FieldSchema.of(KEY.value(), "id", DataType.INT64)
                  .withFlags(FieldSchema.Flags.PRIMARY_KEY),
              FieldSchema.of(LISTS.value(), "s[v]", DataType.ARRAY_OF_VECTOR)
                  .withTypeParams(Map.of("dim", "" + DIM))));

  private final SplittableRandom random = new SplittableRandom(11);
  private final List<SealedSegment> opened = new ArrayList<>();

  /// Returns lists of up to `max` vectors. If `spread` is non-zero, each list clusters around one
  /// of 50 topics.
  private Column lists(int rows, int max, double spread) {
    SplittableRandom topics = new SplittableRandom(3);
    double[][] centers = new double[50][DIM];
    for (double[] center : centers) {
      Arrays.setAll(center, d -> topics.nextGaussian());
    }
    ColumnBuilder out = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, DIM, rows);
    for (int row = 0; row < rows; row++) {
      double[] center = centers[random.nextInt(centers.length)];
      List<Float> numbers = new ArrayList<>();
      for (int i = random.nextInt(row % 100 == 0 ? 0 : 1, max + 1) * DIM; i > 0; i--) {
        double noise = random.nextGaussian();
        numbers.add((float) (spread == 0 ? noise : center[i % DIM] + spread * noise));
      }
      out.addBytes(TestColumns.floats(numbers));
    }
    return out.build();
  }

  private SealedSegment segment(Column lists) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, ROWS);
    for (int row = 0; row < ROWS; row++) {
      keys.addInteger(row);
    }
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", SCHEMA);
    writer.add(new ColumnBatch(ROWS, Map.of(KEY, keys.build(), LISTS, lists)), new HybridTs(1));
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, "segments/1");
    opened.add(segment);
    return segment;
  }

  @AfterEach
  void release() {
    opened.forEach(SealedSegment::release);
  }

  /// Builds an index and attaches it after a round trip through the file format.
  private static void attach(SealedSegment segment, BuildParams params, MetricType metric) {
    segment.attachIndex(
        LISTS,
        LazyIndex.of(
            segment.openIndex(
                LISTS,
                column -> {
                  VectorIndex built =
                      VectorIndexBuilder.build(
                          params,
                          metric.elementMetric(),
                          column.elements(DataType.FLOAT_VECTOR),
                          BuildContext.singleThreaded(/* seed= */ 7));
                  ByteArrayOutputStream file = new ByteArrayOutputStream();
                  try {
                    VectorIndexFormat.write(
                        built, /* isEmbeddingList= */ true, Channels.newChannel(file));
                  } catch (IOException e) {
                    throw new UncheckedIOException(e);
                  }
                  return VectorIndexFormat.open(
                      "i", MemorySegment.ofArray(file.toByteArray()), column);
                }),
            _ -> {}));
  }

  private static List<Set<Integer>> search(
      SealedSegment segment, SearchSpec spec, @Nullable String filter) {
    TopK[] outs = new TopK[spec.nq()];
    Arrays.setAll(outs, i -> new TopK());
    SegmentFilter compiled = filter == null ? null : SegmentFilter.compile(filter, SCHEMA);
    segment.search(spec, segment.select(new HybridTs(9), compiled), 0, outs.length, outs);
    List<Set<Integer>> found = new ArrayList<>();
    for (TopK out : outs) {
      Set<Integer> hits = new TreeSet<>();
      for (int i = 0; i < out.size(); i++) {
        hits.add(out.rowAt(i));
      }
      found.add(hits);
    }
    return found;
  }

  private static double recall(List<Set<Integer>> found, List<Set<Integer>> exact) {
    int common = 0;
    int all = 0;
    for (int q = 0; q < exact.size(); q++) {
      all += exact.get(q).size();
      exact.get(q).retainAll(found.get(q));
      common += exact.get(q).size();
    }
    return (double) common / all;
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, 0.5})
  @Tag("full")
  @Tag("long")
  void reachesHighRecall(double spread) {
    Column lists = lists(ROWS, /* max= */ 12, spread);
    Column queries = lists(QUERIES, /* max= */ 5, spread).elements(DataType.FLOAT_VECTOR);
    Column queryLists = lists(QUERIES, /* max= */ 5, spread);
    Map<BuildParams, MetricType> kinds =
        Map.of(
            BuildParams.hnsw(/* m= */ 16, /* efConstruction= */ 100), MetricType.MAX_SIM_L2,
            BuildParams.ivfFlat(/* nlist= */ 64), MetricType.MAX_SIM_IP,
            BuildParams.auto(), MetricType.MAX_SIM_COSINE);
    Map<String, String> params = Map.of("ef", "100", "nprobe", "24");
    SealedSegment exact = segment(lists);
    kinds.forEach((build, metric) -> {
      SealedSegment indexed = segment(lists);
      attach(indexed, build, metric);
      SearchSpec maxSim = new SearchSpec(LISTS, metric, queryLists, K, params);
      SearchSpec elementLevel = new SearchSpec(LISTS, metric.elementMetric(), queries, K, params);
      for (String filter : new String[] {null, "id % 3 != 0", "id < 40"}) {
        for (SearchSpec spec : List.of(maxSim, elementLevel)) {
          assertThat(recall(search(indexed, spec, filter), search(exact, spec, filter)))
              .as("%s by %s, %s", build.type(), spec.metric(), filter)
              .isGreaterThanOrEqualTo(0.95);
        }
      }
    });
  }

  @Test
  @Tag("full")
  void honorsRetrievalAnnRatio() {
    Column lists = lists(ROWS, /* max= */ 12, /* spread= */ 0);
    SealedSegment exact = segment(lists);
    SealedSegment indexed = segment(lists);
    attach(indexed, BuildParams.hnsw(/* m= */ 16, /* efConstruction= */ 100), MetricType.MAX_SIM);
    Column queries = lists(QUERIES, /* max= */ 5, /* spread= */ 0);
    SearchSpec few =
        new SearchSpec(LISTS, MetricType.MAX_SIM, queries, K, Map.of("retrieval_ann_ratio", "2"));
    SearchSpec many = new SearchSpec(LISTS, MetricType.MAX_SIM, queries, K, Map.of());

    // Retrieving only 2k neighbors per query vector must lower recall, which shows that the ratio
    // is applied.
    assertThat(recall(search(indexed, few, null), search(exact, few, null))).isBetween(0.2, 0.9);
    assertThat(search(indexed, few.exhaustive(), null)).isEqualTo(search(exact, few, null));
    assertThat(recall(search(indexed, many, null), search(exact, many, null)))
        .isGreaterThanOrEqualTo(0.95);
  }
}
