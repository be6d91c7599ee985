package io.elanus.engine.index.vector;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.ByteSource;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that the named index types meet a recall target with parameters that are far too small.
@Tag("compute")
class RecallTargetTest {
  private static final int K = 10;
  private static final int QUERIES = 50;
  private static final Map<String, String> POOR_BUILD =
      Map.of(
          "M",
          "6",
          "efConstruction",
          "16",
          "max_degree",
          "8",
          "search_list_size",
          "8",
          "m",
          "2",
          "nbits",
          "4");
  private static final Map<String, String> POOR_SEARCH =
      Map.of("ef", "4", "search_list", "4", "reorder_k", "4", "nprobe", "1");

  private record Outcome(double recall, long scanned) {}

  private static VectorIndex build(IndexType type, DataType dataType, int rows, int dim) {
    Column vectors =
        TypedVectors.clustered(dataType, /* seed= */ 1, rows, dim, /* clusters= */ rows);
    MetricType metric = dataType == DataType.BINARY_VECTOR ? MetricType.HAMMING : MetricType.L2;
    BuildContext context = BuildContext.singleThreaded(1);
    BuildParams params = IndexParams.parseBuild(type, POOR_BUILD);
    return VectorIndexBuilder.addCodes(
        VectorIndexBuilder.build(params, metric, vectors, context), context);
  }

  private static SearchParams params(VectorIndex index, String target, Map<String, String> others) {
    Map<String, String> raw = new HashMap<>(others);
    raw.put(PropertyKeys.SEARCH_RECALL, target);
    return IndexParams.parseSearch(index.type(), index.metric(), raw);
  }

  private static Outcome measure(VectorIndex index, String target, Map<String, String> others) {
    Column queries =
        TypedVectors.clustered(
            index.vectors().type(), /* seed= */ 2, QUERIES, index.dim(), QUERIES);
    TopK exact = new TopK();
    TopK found = new TopK();
    int hits = 0;
    long scanned = 0;
    for (int query = 0; query < QUERIES; query++) {
      index.exhaustive().search(queries, query, K, SearchParams.DEFAULT, null, exact);
      try (var _ = WorkScope.cancelledBy(new Cancellation())) {
        index.search(queries, query, K, params(index, target, others), null, found);
        scanned += WorkScope.counts().scannedCandidates();
      }
      assertThat(found.size()).isEqualTo(K);
      for (int rank = 0; rank < K; rank++) {
        hits += found.scoreAt(rank) <= exact.scoreAt(K - 1) * 1.00001f ? 1 : 0;
      }
    }
    return new Outcome((double) hits / QUERIES / K, scanned / QUERIES);
  }

  private static void assertOnlyTheTargetFindsTheHits(VectorIndex index) {
    VectorIndex literal = Objects.requireNonNullElse(index.literal(), index);
    assertThat(measure(literal, "0", POOR_SEARCH).recall).isLessThan(0.9);
    assertThat(measure(index, "0.97", POOR_SEARCH).recall).isGreaterThan(0.96);
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.MATCH_ALL, names = "HNSW.*|IVF.*|SCANN|DISKANN")
  void everyTypeMeetsTheTargetAfterItIsStored(IndexType type) throws IOException {
    VectorIndex built = build(type, DataType.FLOAT_VECTOR, 1500, 32);
    byte[] file = write(built);

    VectorIndex opened =
        VectorIndexFormat.open("index", MemorySegment.ofArray(file), built.vectors());

    assertThat(opened.type()).isEqualTo(type);
    assertThat(opened.describeEffort(K, params(opened, "0.97", POOR_SEARCH)))
        .isEqualTo("codes, effort=1.0");
    assertThat(VectorIndexFormat.sizeBytes(built)).isEqualTo(file.length);
    assertOnlyTheTargetFindsTheHits(opened);
  }

  @Tag("full")
  @ParameterizedTest
  @CsvSource({
    "IVF_RABITQ, FLOAT_VECTOR, 70000, 32",
    "HNSW_PQ, FLOAT_VECTOR, 30000, 24",
    "IVF_PQ, FLOAT_VECTOR, 40000, 16",
    "HNSW, BINARY_VECTOR, 20000, 1024",
    "BIN_IVF_FLAT, BINARY_VECTOR, 20000, 1024",
    "BIN_IVF_FLAT, BINARY_VECTOR, 70000, 32"
  })
  void largeSegmentsMeetTheTargetWithoutAddedCodes(
      IndexType type, DataType dataType, int rows, int dim) {
    VectorIndex index = build(type, dataType, rows, dim);

    assertThat(index.literal()).isNull();
    assertOnlyTheTargetFindsTheHits(index);
    assertThat(measure(index, "1", POOR_SEARCH).recall).isEqualTo(1);
  }

  private static Column shortVectors(long seed, int rows) {
    return TypedVectors.clustered(DataType.FLOAT_VECTOR, seed, rows, /* dim= */ 31, rows);
  }

  private static VectorIndex buildWithoutCodes(IndexType type, MetricType metric) {
    BuildParams build =
        IndexParams.parseBuild(type, Map.of("M", "16", "efConstruction", "100", "nlist", "512"));
    return VectorIndexBuilder.build(
        build, metric, shortVectors(/* seed= */ 1, 20_000), BuildContext.singleThreaded(1));
  }

  @Tag("full")
  @ParameterizedTest
  @EnumSource(names = {"HNSW", "IVF_FLAT"})
  void rangesMeetTheTargetWithoutCodes(IndexType type) {
    int depth = 30 * K;
    int queryCount = 10;
    Column queries = shortVectors(/* seed= */ 2, queryCount);
    VectorIndex index = buildWithoutCodes(type, MetricType.L2);
    SearchParams params = params(index, "0.97", Map.of());
    TopK exact = new TopK();
    TopK out = new TopK();
    long inRange = 0;

    for (int query = 0; query < queryCount; query++) {
      index.exhaustive().search(queries, query, depth + 1, SearchParams.DEFAULT, null, exact);
      SearchParams outerHalf = params.withRange(exact.scoreAt(depth), exact.scoreAt(depth / 2));
      index.search(queries, query, depth, outerHalf, null, out);
      inRange += out.size();
    }

    assertThat(inRange / (queryCount * depth / 2.0)).isGreaterThan(0.97);
  }

  @Tag("full")
  @Test
  void theRequestedEffortIsALowerBound() {
    int rows = 70_000;
    VectorIndex index = build(IndexType.SCANN, DataType.FLOAT_VECTOR, rows, 32);

    assertOnlyTheTargetFindsTheHits(index);
    assertThat(measure(index, "0.5", POOR_SEARCH).scanned).isLessThan(rows * 15 / 16);
    assertThat(measure(index, "0.5", Map.of("nprobe", "120")).scanned)
        .isGreaterThan(rows * 15 / 16);
    assertThat(measure(index, "0.5", Map.of("nprobe", "128")).recall).isEqualTo(1);
    assertThat(measure(index, "0.5", Map.of("reorder_k", "1000")).recall).isGreaterThan(0.99);
  }

  /// Applications that page through the hits of IVF_FLAT rely on it not to lose any in the lists
  /// that it probes. A usual margin loses one in some thousands.
  @Test
  void pagesOfASmallShardEqualOneLongSearchIfMostListsAreRequested() {
    int pageSize = 100;
    int limit = 10 * pageSize;
    VectorIndex index = build(IndexType.IVF_FLAT, DataType.FLOAT_VECTOR, 12_000, 64);
    Column queries =
        TypedVectors.clustered(DataType.FLOAT_VECTOR, /* seed= */ 2, QUERIES, 64, QUERIES);
    SearchParams params = params(index, "0.97", Map.of("nprobe", "100"));
    TopK out = new TopK();

    for (int query = 0; query < QUERIES; query++) {
      List<Integer> paged = new ArrayList<>();
      for (int offset = 0; offset < limit; offset += pageSize) {
        index.search(queries, query, offset + pageSize, params, null, out);
        paged.addAll(TestVectors.rowsOf(out).subList(offset, offset + pageSize));
      }
      index.search(queries, query, limit, params, null, out);

      assertThat(paged).as("query %d", query).isEqualTo(TestVectors.rowsOf(out));
    }
  }

  @Test
  void detectsCorruptOrMissingCodes() throws IOException {
    VectorIndex index = build(IndexType.HNSW, DataType.FLOAT_VECTOR, 500, 32);
    byte[] corrupt = write(index);
    IndexFileReader.verify("index", ByteSource.of(MemorySegment.ofArray(corrupt)));
    corrupt[corrupt.length - 1] = (byte) ~corrupt[corrupt.length - 1];
    byte[] truncated =
        Arrays.copyOf(corrupt, new String(corrupt, ISO_8859_1).lastIndexOf("ELANVIDX"));

    for (byte[] file : new byte[][] {corrupt, truncated}) {
      assertThatThrownBy(
              () -> VectorIndexFormat.open("index", MemorySegment.ofArray(file), index.vectors()))
          .hasMessageContaining("vector index: ");
      assertThatThrownBy(
              () -> IndexFileReader.verify("index", ByteSource.of(MemorySegment.ofArray(file))))
          .hasMessageContaining("vector index: ");
    }
  }

  private static byte[] write(VectorIndex index) throws IOException {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    VectorIndexFormat.write(index, /* isEmbeddingList= */ false, Channels.newChannel(file));
    return file.toByteArray();
  }
}
