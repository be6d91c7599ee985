package io.elanus.engine.index.vector.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.HostileVectors;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.TypedVectors;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.testkit.Scale;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests AUTOINDEX on small and large segments: files, ranges, element types and values at the
/// limits of float32.
class ClusteredIndexTest {
  /// Enough for a search to probe only some of the lists.
  private static final int LARGE_ROWS = 65_700;

  private static final HostileVectors FAMILIES =
      HostileVectors.families(/* seed= */ 2, LARGE_ROWS, 0.02);
  private static final VectorIndex LARGE = build(MetricType.L2, FAMILIES.column());

  private static VectorIndex build(MetricType metric, Column vectors) {
    return VectorIndexBuilder.build(
        BuildParams.auto(), metric, vectors, BuildContext.singleThreaded(/* seed= */ 1));
  }

  private static List<Integer> search(
      VectorIndex index, int row, int k, SearchParams params, @Nullable RowSet filter) {
    TopK out = new TopK();
    index.search(index.vectors(), row, k, params, filter, out);
    return TestVectors.rowsOf(out);
  }

  /// Returns the fraction of the exact hits that are found, over 50 stored rows as queries.
  private static double recall(
      VectorIndex index, int k, SearchParams params, @Nullable RowSet filter) {
    int found = 0;
    int total = 0;
    for (int i = 0; i < 50; i++) {
      int row = i * (index.rows() / 50);
      List<Integer> expected = search(index.exhaustive(), row, k, params, filter);
      List<Integer> actual = search(index, row, k, params, filter);
      assertThat(actual).hasSizeLessThanOrEqualTo(expected.size()).doesNotHaveDuplicates();
      found += (int) actual.stream().filter(expected::contains).count();
      total += expected.size();
    }
    assertThat(total).isPositive();
    return (double) found / total;
  }

  @Test
  void searchOfManyRemoteListsFetchesTheRestAtOnce(@TempDir Path directory) throws IOException {
    Path path = directory.resolve("index");
    try (OutputStream out = Files.newOutputStream(path)) {
      VectorIndexFormat.write(LARGE, /* isEmbeddingList= */ false, Channels.newChannel(out));
    }
    SearchParams allLists = SearchParams.DEFAULT.withEf(32_768);
    try (FileChannel channel = FileChannel.open(path);
        RemoteFile remote =
            new RemoteFile(channel.map(MapMode.READ_ONLY, 0, channel.size(), Arena.ofAuto()))) {
      VectorIndex opened =
          VectorIndexFormat.openPaged("index", remote.bytes(), LARGE.vectors(), e -> e);
      remote.invalidate(0, channel.size());
      remote.batches = 0;

      assertThat(search(opened, 0, 10, allLists, null))
          .isEqualTo(search(LARGE, 0, 10, allLists, null));
      assertThat(remote.batches).isEqualTo(2);
    }
  }

  @Test
  void reopenedIndexReturnsSameHits() throws IOException {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    VectorIndexFormat.write(LARGE, /* isEmbeddingList= */ false, Channels.newChannel(file));
    VectorIndex opened =
        VectorIndexFormat.open("index", MemorySegment.ofArray(file.toByteArray()), LARGE.vectors());

    for (int row = 0; row < 100; row++) {
      assertThat(search(opened, row, 70, SearchParams.DEFAULT.withEf(70), null))
          .isEqualTo(search(LARGE, row, 70, SearchParams.DEFAULT.withEf(70), null));
    }
  }

  @Test
  void rangeSearchFindsNearDuplicatesAndRowsBeyondThem() {
    // The first range excludes only the query's own row, and the second its whole family.
    assertThat(recall(LARGE, 20, SearchParams.DEFAULT.withRange(0.01f, 1e-9f), null)).isEqualTo(1);
    assertThat(recall(LARGE, 20, SearchParams.DEFAULT.withRange(5, 0.01f), null))
        .isGreaterThan(0.95);
  }

  /// The filter excludes the lists that the queries would otherwise probe.
  @ParameterizedTest
  @ValueSource(doubles = {0.001, 0.05, 0.3})
  void findsRowsOfFilterThatIsFarFromTheQuery(double fraction) {
    long[] words = new long[RowSet.all(LARGE.rows()).words().length];
    int accepted = (int) (fraction * LARGE.rows());
    for (int row : search(LARGE.exhaustive(), 1, accepted, SearchParams.DEFAULT, null)) {
      words[row >> 6] |= 1L << row;
    }

    assertThat(recall(LARGE, 10, SearchParams.DEFAULT, RowSet.of(words, LARGE.rows())))
        .isGreaterThan(0.95);
  }

  /// The lists say almost nothing about these rows, so the search must not stop early.
  @Test
  void findsNeighborsAmongRandomVectors() {
    Column vectors =
        TestVectors.clustered(/* seed= */ 5, LARGE_ROWS, 64, /* clusters= */ 1).column();

    assertThat(recall(build(MetricType.L2, vectors), 10, SearchParams.DEFAULT, null))
        .isGreaterThan(0.95);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, 0.02})
  @Tag("full")
  void findsNeighborsAmongCopiesOfRandomVectors(double noise) {
    SplittableRandom random = new SplittableRandom(1);
    float[][] rows = new float[LARGE_ROWS + 50][32];
    for (int row = 0; row < rows.length; row++) {
      for (int i = 0; i < 32; i++) {
        boolean isCopy = row >= 800 && row < LARGE_ROWS;
        rows[row][i] =
            (float)
                (isCopy
                    ? rows[row % 800][i] + noise * random.nextGaussian()
                    : random.nextGaussian());
      }
    }
    TestVectors all = TestVectors.of(rows);
    TestVectors base = all.slice(0, LARGE_ROWS);
    VectorIndex index = build(MetricType.L2, base.column());

    assertThat(
            TestVectors.recall(
                index,
                base,
                all.slice(LARGE_ROWS, LARGE_ROWS + 50),
                100,
                SearchParams.DEFAULT,
                null))
        .isGreaterThan(0.97);
  }

  /// The filter accepts a few rows near the query, then none for many lists, and then all.
  @Test
  void fillsTheResultAcrossAGapInTheFilter() {
    List<Integer> nearest = search(LARGE.exhaustive(), 1, LARGE.rows(), SearchParams.DEFAULT, null);
    long[] words = RowSet.all(LARGE.rows()).words().clone();
    nearest.subList(70, LARGE.rows() * 3 / 4).forEach(row -> words[row >> 6] &= ~(1L << row));

    assertThat(search(LARGE, 1, 100, SearchParams.DEFAULT, RowSet.of(words, LARGE.rows())))
        .hasSize(100);
  }

  /// Two distant groups have the majority in one segment each. The other segment stores the
  /// centroids of that group with a rounding error far larger than the group.
  @ParameterizedTest
  @EnumSource(names = {"AUTOINDEX", "IVF_RABITQ"})
  void findsRowsThatAreFarFromTheCenterOfTheirSegment(IndexType type) {
    int size = LARGE_ROWS / 2;
    float[][] rows =
        TestVectors.clustered(/* seed= */ 6, 2 * size, /* dim= */ 32, /* clusters= */ 100).rows;
    for (int row = 0; row < rows.length; row++) {
      rows[row][0] += (row % 3 == 0) == (row < size) ? 1e5f : 0;
    }
    TestVectors all = TestVectors.of(rows);
    BuildParams params = new BuildParams(type, /* m= */ 0, /* efConstruction= */ 0, /* nlist= */ 0);
    List<ClusteredSearcher.Part> parts = new ArrayList<>();
    for (int from : new int[] {0, size}) {
      Column vectors = all.slice(from, from + size).column();
      VectorIndex index =
          VectorIndexBuilder.build(
              params, MetricType.L2, vectors, BuildContext.singleThreaded(/* seed= */ 1));
      parts.add(new ClusteredSearcher.Part((ClusteredIndex) index, /* filter= */ null));
    }
    Column column = all.column();
    VectorIndex exact =
        VectorIndexBuilder.build(
            BuildParams.flat(), MetricType.L2, column, BuildContext.singleThreaded(/* seed= */ 1));

    long found = 0;
    try (ClusteredSearcher searcher = ClusteredSearcher.open(parts)) {
      for (int row = 0; row < 30; row++) {
        TopK out = new TopK();
        searcher.search(column, row, 10, SearchParams.DEFAULT, out);
        List<Integer> expected = search(exact, row, 10, SearchParams.DEFAULT, null);
        found += TestVectors.rowsOf(out).stream().filter(expected::contains).count();
      }
    }

    assertThat(found / 300.0).isGreaterThan(0.95);
  }

  @Test
  @Tag("full")
  void parallelBuildOfOrderedPointsFindsItsRows() {
    int step = Scale.of(5, 1);
    float[][] points = new float[LARGE_ROWS][];
    Arrays.setAll(points, i -> Arrays.copyOf(new float[] {i, i % 7}, 32));
    try (ExecutorService pool = Executors.newFixedThreadPool(3)) {
      for (BuildParams params : List.of(BuildParams.auto(), BuildParams.hnsw(16, 100))) {
        VectorIndex index =
            VectorIndexBuilder.build(
                params, MetricType.L2, TestVectors.column(points), new BuildContext(1, pool, 4));
        long missed =
            IntStream.iterate(0, row -> row < points.length, row -> row + step)
                .filter(row -> search(index, row, 1, SearchParams.DEFAULT, null).getFirst() != row)
                .count();
        // The graph depends on the schedule of the threads, and a repair can divert another search.
        assertThat(missed).as("%s", params.type()).isLessThan(points.length / step / 1000);
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"FLOAT16_VECTOR", "BFLOAT16_VECTOR", "INT8_VECTOR"})
  void scansNarrowTypes(DataType type) {
    Column vectors =
        TypedVectors.clustered(type, /* seed= */ 1, 2000, /* dim= */ 70, /* clusters= */ 9);
    for (MetricType metric : List.of(MetricType.L2, MetricType.IP, MetricType.COSINE)) {
      assertThat(recall(build(metric, vectors), 10, SearchParams.DEFAULT, null))
          .isGreaterThan(0.99);
    }
  }

  /// Squares of these values overflow or underflow, or a common offset dwarfs their differences.
  @ParameterizedTest
  @CsvSource({"1e17, 0", "1e-17, 0", "1e-24, 0", "1, 10000"})
  void scanMatchesBruteForceAtExtremeScales(float scale, float offset) {
    float[][] rows =
        TestVectors.clustered(/* seed= */ 3, 1000, /* dim= */ 40, /* clusters= */ 5).rows;
    // Half of the rows keep their scale.
    for (int row = 0; row < rows.length; row++) {
      for (int i = 0; i < rows[row].length; i++) {
        rows[row][i] = rows[row][i] * (row % 40 < 20 ? scale : 1) + offset;
      }
    }
    // With the offset, all cosines differ only by rounding errors.
    MetricType third = offset == 0 ? MetricType.COSINE : MetricType.L2;
    for (MetricType metric : EnumSet.of(MetricType.L2, MetricType.IP, third)) {
      assertThat(recall(build(metric, TestVectors.column(rows)), 10, SearchParams.DEFAULT, null))
          .as("%s", metric)
          .isGreaterThan(0.99);
    }
  }

  @Test
  void indexOfIdenticalRowsReturnsTheFirstAcceptedOnes() {
    float[][] rows = new float[LARGE_ROWS][];
    Arrays.fill(rows, Arrays.copyOf(new float[] {1, 2, 3}, 32));
    VectorIndex index = build(MetricType.COSINE, TestVectors.column(rows));
    RowSet filter = TestVectors.randomSet(/* seed= */ 1, rows.length, 0.5);

    assertThat(recall(index, 10, SearchParams.DEFAULT, filter)).isEqualTo(1);
  }

  @Test
  void opensStoredIndex() throws IOException {
    // With a larger ef, so few rows would be scanned and the codes never read.
    assertThat(recall(openStored(13), 5, SearchParams.DEFAULT.withEf(8), null)).isGreaterThan(0.8);
  }

  /// AUTOINDEX used to build a graph with product quantization codes (kind 4), and then one with
  /// RaBitQ codes (kind 12). DATA_INTEGRITY makes the coordinator rebuild the index.
  @ParameterizedTest
  @ValueSource(ints = {4, 12})
  void rejectsRetiredKind(int kind) {
    assertThatThrownBy(() -> openStored(kind))
        .hasMessageContaining("unsupported kind " + kind)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));
  }

  private static VectorIndex openStored(int kind) throws IOException {
    Column vectors =
        TestVectors.clustered(/* seed= */ 4, 160, /* dim= */ 33, /* clusters= */ 4).column();
    byte[] file = Files.readAllBytes(Path.of("src/test/golden/kind-" + kind + ".index"));
    return VectorIndexFormat.open("index", MemorySegment.ofArray(file), vectors);
  }
}
