package io.elanus.engine.index.vector.sparse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.testkit.Scale;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/// Compares sparse search with float64 reference scores, and MaxScore with a scan.
class SparseIndexProperties {
  private static final int VERSION_OFFSET = 8;
  private static final int KIND_OFFSET = 12;
  private static final int SECTION_COUNT_OFFSET = 52;
  private static final int SECTION_TABLE_OFFSET = 56;
  private static final int SECTION_ENTRY_BYTES = 24;
  private static final SparseParams BM25 =
      new SparseParams(
          /* dropRatio= */ 0,
          /* isBm25= */ true,
          /* k1= */ 1.5f,
          /* b= */ 0.75f,
          /* averageLength= */ 30);

  private static SearchParams params(SparseParams sparse) {
    return new SearchParams(
        /* ef= */ 0,
        /* nprobe= */ 0,
        Float.NaN,
        Float.NaN,
        /* refineK= */ 1,
        sparse,
        MinHashParams.DEFAULT);
  }

  private static VectorIndex build(Column rows, MetricType metric) {
    return VectorIndexBuilder.build(
        BuildParams.sparse(), metric, rows, BuildContext.singleThreaded(/* seed= */ 1));
  }

  private static double score(Map<Long, Float> query, Map<Long, Float> row, SparseParams params) {
    double length = row.values().stream().mapToDouble(Float::doubleValue).sum();
    double score = 0;
    for (Map.Entry<Long, Float> term : query.entrySet()) {
      double value = row.getOrDefault(term.getKey(), 0f);
      if (value > 0 && params.isBm25()) {
        double lengthNorm = 1 - params.b() + params.b() * length / params.averageLength();
        value = value * (params.k1() + 1) / (value + params.k1() * lengthNorm);
      }
      score += term.getValue() * value;
    }
    return score;
  }

  private static List<Map<Long, Float>> vectors(Column column) {
    return IntStream.range(0, column.rows())
        .mapToObj(row -> SparseTestVectors.vector(column, row))
        .toList();
  }

  private static void assertBest(
      VectorIndex index,
      List<Map<Long, Float>> rows,
      Column queries,
      int query,
      SearchParams params,
      RowSet filter,
      int k) {
    Map<Long, Float> terms = SparseTestVectors.vector(queries, query);
    double[] best =
        IntStream.range(0, index.rows())
            .filter(filter::contains)
            .mapToDouble(row -> -score(terms, rows.get(row), params.sparse()))
            .filter(score -> score < 0)
            .sorted()
            .map(score -> -score)
            .limit(k)
            .toArray();
    TopK out = new TopK();
    index.search(queries, query, k, params, filter, out);
    assertThat(out.size()).isEqualTo(best.length);
    assertThat(TestVectors.rowsOf(out)).doesNotHaveDuplicates().allMatch(filter::contains);
    for (int i = 0; i < best.length; i++) {
      Map<Long, Float> row = rows.get(out.rowAt(i));
      assertThat((double) out.scoreAt(i)).isCloseTo(best[i], within(1e-5 * best[i]));
      assertThat((double) out.scoreAt(i))
          .isCloseTo(score(terms, row, params.sparse()), within(1e-5 * best[i]));
    }
  }

  @Test
  void scoresTheBestOfAlternativesLikeAScan() {
    Column rows =
        SparseTestVectors.random(
            /* seed= */ 1,
            /* rows= */ 3 * SparseScratch.WINDOW - 5,
            /* terms= */ 9000,
            /* entries= */ 8,
            /* integerValues= */ true);
    VectorIndex index = build(rows, MetricType.BM25);
    VectorIndex scan = SparseIndex.bruteForce(rows, MetricType.BM25);
    SplittableRandom random = new SplittableRandom(1);
    for (int round = 0; round < Scale.rounds(20, 60); round++) {
      SparseQueryBuilder query = new SparseQueryBuilder(/* capacity= */ 1000);
      Set<Integer> used = new HashSet<>();
      for (int group = 0; group <= 1 + round % 3; group++) {
        if (group > 0) {
          query.startGroup(/* maxWeight= */ 1);
        }
        for (int i = group == 0 ? round % 2 : 1 << random.nextInt(9); i > 0; i--) {
          int term = 7 * (int) (9000 * Math.pow(random.nextDouble(), 3));
          if (used.add(term)) {
            query.add(term, (float) Math.pow(random.nextDouble(), round % 5 * 4));
          }
        }
      }
      ColumnBuilder queries = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 1);
      queries.addBytes(query.build());
      Column column = queries.build();
      RowSet filter = TestVectors.randomSet(round, rows.rows(), round % 4 == 0 ? 0.5 : 1);
      TopK expected = new TopK();
      TopK actual = new TopK();
      int k = round % 7 == 0 ? 500 : 10;
      scan.search(column, 0, k, params(BM25), filter, expected);
      index.search(column, 0, k, params(BM25), filter, actual);

      assertThat(IntStream.range(0, actual.size()).mapToObj(actual::scoreAt).toList())
          .isEqualTo(IntStream.range(0, expected.size()).mapToObj(expected::scoreAt).toList());
    }
  }

  @Test
  void findsTheBestRowsForEveryFilterAndK() {
    Column rows =
        SparseTestVectors.random(
            /* seed= */ 1,
            /* rows= */ 2500,
            /* terms= */ 900,
            /* entries= */ 60,
            /* integerValues= */ false);
    Column queries =
        SparseTestVectors.random(
            /* seed= */ 2,
            Scale.sample(12),
            /* terms= */ 900,
            /* entries= */ 25,
            /* integerValues= */ false);
    VectorIndex index = build(rows, MetricType.IP);
    List<Map<Long, Float>> vectors = vectors(rows);
    for (int query = 0; query < queries.rows(); query++) {
      for (double selectivity : new double[] {0, 0.01, 0.5, 1}) {
        RowSet filter = TestVectors.randomSet(query, rows.rows(), selectivity);
        assertBest(index, vectors, queries, query, SearchParams.DEFAULT, filter, 10);
      }
      RowSet all = RowSet.all(rows.rows());
      assertBest(index, vectors, queries, query, SearchParams.DEFAULT, all, 1);
      assertBest(index, vectors, queries, query, SearchParams.DEFAULT, all, 4000);
    }
  }

  @Test
  void scoresByBm25WithTheGivenStatistics() {
    Column rows =
        SparseTestVectors.random(
            /* seed= */ 3,
            /* rows= */ 2500,
            /* terms= */ 500,
            /* entries= */ 60,
            /* integerValues= */ true);
    Column queries =
        SparseTestVectors.random(
            /* seed= */ 4,
            /* rows= */ 10,
            /* terms= */ 500,
            /* entries= */ 8,
            /* integerValues= */ false);
    VectorIndex index = build(rows, MetricType.BM25);
    List<Map<Long, Float>> vectors = vectors(rows);
    for (int query = 0; query < queries.rows(); query++) {
      assertBest(index, vectors, queries, query, params(BM25), RowSet.all(rows.rows()), 10);
    }
  }

  /// Uses enough rows for several windows with different score bounds.
  @Test
  void maxScoreMatchesExhaustiveScan() {
    for (MetricType metric : new MetricType[] {MetricType.IP, MetricType.BM25}) {
      SparseParams scoring = metric == MetricType.BM25 ? BM25 : SparseParams.DEFAULT;
      Column rows =
          SparseTestVectors.random(
              /* seed= */ 5,
              Scale.small(10_000, 40_000),
              /* terms= */ 3000,
              /* entries= */ 40,
              metric == MetricType.BM25);
      Column queries =
          SparseTestVectors.random(
              /* seed= */ 6,
              Scale.small(6, 40),
              /* terms= */ 3000,
              /* entries= */ 30,
              /* integerValues= */ false);
      VectorIndex pruned = build(rows, metric);
      VectorIndex scanned = VectorIndexBuilder.exact(rows, metric);
      RowSet half = TestVectors.randomSet(/* seed= */ 8, rows.rows(), /* fraction= */ 0.5);
      TopK expected = new TopK();
      TopK found = new TopK();
      for (int query = 0; query < queries.rows(); query++) {
        for (int k : new int[] {1, 10, 300}) {
          RowSet filter = query % 2 == 0 ? null : half;
          SearchParams params = query % 3 == 0 ? params(scoring).withRange(3, 20) : params(scoring);
          scanned.search(queries, query, k, params, filter, expected);
          pruned.search(queries, query, k, params, filter, found);
          assertThat(TestVectors.rowsOf(found)).isEqualTo(TestVectors.rowsOf(expected));
          for (int i = 0; i < found.size(); i++) {
            assertThat(found.scoreAt(i)).isEqualTo(expected.scoreAt(i));
          }
        }
      }
    }
  }

  @Test
  void dropRatioRemovesSmallestWeightsAndKeepsTies() {
    ColumnBuilder rows = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 4);
    for (long term = 1; term <= 4; term++) {
      rows.addBytes(SparseTestVectors.bytes(new TreeMap<>(Map.of(term, 1f))));
    }
    ColumnBuilder query = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 1);
    query.addBytes(
        SparseTestVectors.bytes(new TreeMap<>(Map.of(1L, 0.1f, 2L, 0.5f, 3L, 0.5f, 4L, 0.9f))));
    Column queries = query.build();
    VectorIndex index = build(rows.build(), MetricType.IP);
    TopK out = new TopK();

    index.search(queries, 0, /* k= */ 9, SearchParams.DEFAULT, null, out);
    assertThat(TestVectors.rowsOf(out)).containsExactly(3, 1, 2, 0);

    // Dropping half would remove 0.1 and one 0.5, but both weights of 0.5 are kept.
    SparseParams half =
        new SparseParams(
            /* dropRatio= */ 0.5f,
            /* isBm25= */ false,
            /* k1= */ 0,
            /* b= */ 0,
            /* averageLength= */ 1);
    index.search(queries, 0, /* k= */ 9, params(half), null, out);
    assertThat(TestVectors.rowsOf(out)).containsExactly(3, 1, 2);
  }

  /// A row must become a candidate at most once, however many of its values are zero.
  @Test
  void ignoresZeroValues() {
    ColumnBuilder rows = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 20_000);
    for (int row = 0; row < 20_000; row++) {
      float value = row % 2000 == 0 ? row : 0;
      rows.addBytes(SparseTestVectors.bytes(new TreeMap<>(Map.of(1L, 0f, 2L, 0f, 3L, value))));
    }
    ColumnBuilder query = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 1);
    query.addBytes(SparseTestVectors.bytes(new TreeMap<>(Map.of(1L, 1f, 2L, 1f, 3L, 1f))));
    TopK out = new TopK();
    build(rows.build(), MetricType.IP)
        .search(query.build(), 0, 100, SearchParams.DEFAULT, null, out);
    assertThat(TestVectors.rowsOf(out))
        .containsExactly(18_000, 16_000, 14_000, 12_000, 10_000, 8000, 6000, 4000, 2000);
  }

  /// The sampled rows must be distinct for any list length; otherwise the threshold is too high.
  @Test
  void thresholdSamplingLosesNoHits() {
    for (int k = 1; k <= 120; k++) {
      for (int count = 2 * k; count <= 2 * k + 3; count++) {
        ColumnBuilder rows = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, count);
        for (int row = 0; row < count; row++) {
          float value = row % 2 == 0 ? 1000 + row : 1 + row; // Adjacent rows differ widely.
          rows.addBytes(SparseTestVectors.bytes(Map.of(1L, value)));
        }
        ColumnBuilder query = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, 1);
        query.addBytes(SparseTestVectors.bytes(Map.of(1L, 1f)));
        TopK out = new TopK();
        build(rows.build(), MetricType.IP)
            .search(query.build(), 0, k, SearchParams.DEFAULT, null, out);
        assertThat(out.size()).as("%s of %s", k, count).isEqualTo(k);
      }
    }
  }

  /// Simulates a file of kind 5, which predates skip data.
  @Test
  void rejectsRetiredPostingsWithoutSkipData() throws IOException {
    Column rows =
        SparseTestVectors.random(
            /* seed= */ 11,
            /* rows= */ 700,
            /* terms= */ 300,
            /* entries= */ 30,
            /* integerValues= */ true);
    VectorIndex built = build(rows, MetricType.BM25);
    ByteArrayOutputStream written = new ByteArrayOutputStream();
    VectorIndexFormat.write(built, /* isEmbeddingList= */ false, Channels.newChannel(written));
    byte[] old = written.toByteArray();
    ByteBuffer header = ByteBuffer.wrap(old).order(ByteOrder.LITTLE_ENDIAN);
    header.putInt(VERSION_OFFSET, 1);
    header.putInt(KIND_OFFSET, 5);
    int checksumOffset =
        SECTION_TABLE_OFFSET + SECTION_ENTRY_BYTES * header.getInt(SECTION_COUNT_OFFSET);
    CRC32C crc = new CRC32C();
    crc.update(old, 0, checksumOffset);
    header.putInt(checksumOffset, (int) crc.getValue());

    assertThatThrownBy(() -> VectorIndexFormat.open("index", MemorySegment.ofArray(old), rows))
        .hasMessageContaining("unsupported kind 5");
  }

  @Test
  void reopenedIndexReturnsSameHits() throws IOException {
    for (MetricType metric : new MetricType[] {MetricType.IP, MetricType.BM25}) {
      SearchParams params = params(metric == MetricType.IP ? SparseParams.DEFAULT : BM25);
      for (int count : new int[] {0, 700}) {
        Column rows =
            SparseTestVectors.random(
                /* seed= */ 9,
                count,
                /* terms= */ 300,
                /* entries= */ 30,
                /* integerValues= */ true);
        Column queries =
            SparseTestVectors.random(
                /* seed= */ 10,
                /* rows= */ 20,
                /* terms= */ 300,
                /* entries= */ 20,
                /* integerValues= */ false);
        VectorIndex built = build(rows, metric);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        VectorIndexFormat.write(built, /* isEmbeddingList= */ false, Channels.newChannel(bytes));
        assertThat(bytes.size()).isEqualTo((int) VectorIndexFormat.sizeBytes(built));
        VectorIndex opened =
            VectorIndexFormat.open("index", MemorySegment.ofArray(bytes.toByteArray()), rows);
        TopK before = new TopK();
        TopK after = new TopK();
        for (int query = 0; query < queries.rows(); query++) {
          built.search(queries, query, 10, params, null, before);
          opened.search(queries, query, 10, params, null, after);
          assertThat(TestVectors.rowsOf(after)).isEqualTo(TestVectors.rowsOf(before));
        }
      }
    }
  }
}
