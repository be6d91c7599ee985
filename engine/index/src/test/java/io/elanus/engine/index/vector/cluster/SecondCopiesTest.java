package io.elanus.engine.index.vector.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.CodeBounds;
import io.elanus.engine.index.vector.dense.QueryBatch;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests an index whose rows are each the sum of three words. A list gathers the rows of one word,
/// and a neighbor shares two with the query, so the first copies of a third of the neighbors are in
/// lists that the query does not resemble.
@Tag("full")
class SecondCopiesTest {
  private static final int ROWS = 70_000;
  private static final int QUERIES = 50;
  private static final int SMALL_ROWS = 20_000;
  private static final int DIM = 64;
  private static final TestVectors ALL = phrases();
  private static final TestVectors BASE = ALL.slice(0, ROWS);
  private static final TestVectors QUERY_ROWS = ALL.slice(ROWS, ROWS + QUERIES);
  private static final ClusteredIndex INDEX = build(MetricType.L2, BuildContext.singleThreaded(1));

  /// One in a hundred rows is a copy of the previous one.
  private static TestVectors phrases() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] words = new float[200][DIM];
    for (float[] word : words) {
      for (int i = 0; i < DIM; i++) {
        word[i] = (float) random.nextGaussian();
      }
    }
    float[][] rows = new float[ROWS + QUERIES + SMALL_ROWS][DIM];
    for (int row = 0; row < rows.length; row++) {
      for (int word : random.ints(3, 0, words.length).toArray()) {
        for (int i = 0; i < DIM; i++) {
          rows[row][i] += words[word][i];
        }
      }
      rows[row] = row % 100 == 99 ? rows[row - 1] : rows[row];
    }
    return TestVectors.of(rows);
  }

  private static ClusteredIndex build(MetricType metric, BuildContext context) {
    return (ClusteredIndex)
        VectorIndexBuilder.build(BuildParams.auto(), metric, BASE.column(), context);
  }

  private record Outcome(double recall, long scanned) {}

  private static Outcome measure(VectorIndex index, SearchParams params) {
    try (var _ = WorkScope.cancelledBy(new Cancellation())) {
      double recall = TestVectors.recall(index, BASE, QUERY_ROWS, 10, params, null);
      return new Outcome(recall, WorkScope.counts().scannedCandidates() / QUERIES);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "IP", "COSINE"})
  void findMoreHitsAmongFewerCodes(MetricType metric) {
    ClusteredIndex index =
        metric == MetricType.L2 ? INDEX : build(metric, BuildContext.singleThreaded(1));

    Outcome with = measure(index, SearchParams.DEFAULT);
    Outcome without = measure(index.withoutSecondCopies(), SearchParams.DEFAULT);

    assertThat(index.copiesPerRow()).isEqualTo(2);
    assertThat(with.recall).isGreaterThan(0.97).isGreaterThanOrEqualTo(without.recall);
    assertThat(with.scanned).isLessThan(without.scanned * 2 / 3);
  }

  /// The hits of the large part are found early, and must not end the search of the small one.
  @Test
  void doNotHideTheHitsOfAPartThatLacksThem() {
    Column small = ALL.slice(ROWS + QUERIES, ROWS + QUERIES + SMALL_ROWS).column();
    var plain =
        (ClusteredIndex)
            VectorIndexBuilder.build(
                BuildParams.auto(), MetricType.L2, small, BuildContext.singleThreaded(1));
    List<ClusteredSearcher.Part> parts =
        List.of(new ClusteredSearcher.Part(plain, null), new ClusteredSearcher.Part(INDEX, null));
    SearchParams allCodes = SearchParams.DEFAULT.withEffort(Float.POSITIVE_INFINITY);
    Column queries = QUERY_ROWS.column();
    TopK out = new TopK();
    int expected = 0;
    int found = 0;
    try (ClusteredSearcher searcher = ClusteredSearcher.open(parts)) {
      for (int query = 0; query < QUERIES; query++) {
        searcher.search(queries, query, 30, allCodes, out);
        List<Integer> exact =
            TestVectors.rowsOf(out).stream().filter(id -> id < SMALL_ROWS).toList();
        searcher.search(queries, query, 30, SearchParams.DEFAULT, out);
        expected += exact.size();
        found += (int) TestVectors.rowsOf(out).stream().filter(exact::contains).count();
      }
    }

    assertThat((double) found / expected).isGreaterThan(0.97);
  }

  @Test
  void rangeFarFromTheQueryMeetsTheTarget() {
    Column queries = QUERY_ROWS.column();
    TopK exact = new TopK();
    TopK out = new TopK();
    long found = 0;
    for (int query = 0; query < QUERIES; query++) {
      INDEX.exhaustive().search(queries, query, 1000, SearchParams.DEFAULT, null, exact);
      SearchParams ring = SearchParams.DEFAULT.withRange(/* newRadius= */ 1e9f, exact.scoreAt(999));
      INDEX.exhaustive().search(queries, query, 10, ring, null, exact);
      INDEX.search(queries, query, 10, ring, null, out);
      found += TestVectors.rowsOf(out).stream().filter(TestVectors.rowsOf(exact)::contains).count();
    }

    assertThat(found / (10.0 * QUERIES)).isGreaterThan(0.97);
  }

  @Test
  void noSearchReturnsARowTwiceOrFewerThanItShould() {
    List<@Nullable RowSet> filters = new ArrayList<>();
    filters.add(null);
    filters.add(TestVectors.randomSet(/* seed= */ 1, ROWS, 0.5));
    filters.add(TestVectors.randomSet(/* seed= */ 2, ROWS, 0.1));
    List<SearchParams> kinds =
        List.of(
            SearchParams.DEFAULT,
            SearchParams.DEFAULT.withEffort(3),
            SearchParams.DEFAULT.withRange(/* newRadius= */ 1000, /* newRangeFilter= */ 130),
            SearchParams.DEFAULT.withEffort(0.1f),
            SearchParams.DEFAULT.withEffort(30));
    Column queries = QUERY_ROWS.column();
    TopK out = new TopK();
    for (RowSet filter : filters) {
      // The same index twice, so that every row also has an equal one in another part.
      ClusteredSearcher.Part part = new ClusteredSearcher.Part(INDEX, filter);
      try (ClusteredSearcher searcher = ClusteredSearcher.open(List.of(part, part))) {
        for (int query = 0; query < 15; query++) {
          int k = List.of(20, 200, 3000).get(query / kinds.size());
          searcher.search(queries, query, k, kinds.get(query % kinds.size()), out);

          List<Integer> ids = new ArrayList<>(TestVectors.rowsOf(out));
          assertThat(ids).hasSize(k);
          for (int id : out.tied()) {
            ids.add(id);
          }
          assertThat(ids)
              .doesNotHaveDuplicates()
              .allMatch(id -> filter == null || filter.contains(id % ROWS));
        }
      }
    }
  }

  @Test
  void scansOfAllRowsReadEachOnce() {
    long firstCopies = 32L * INDEX.lists().first().groups();
    assertThat(measure(INDEX, SearchParams.DEFAULT.withEffort(Float.POSITIVE_INFINITY)))
        .isEqualTo(new Outcome(1, firstCopies));

    QueryBatch query = new QueryBatch();
    query.set(INDEX.vectorRows(), QUERY_ROWS.column(), 0, new TopK());
    CodeBounds bounds = Objects.requireNonNull(INDEX.openCodeBounds());
    assertThat(bounds.prepare(query, 0)).isTrue();
    int[] visits = new int[ROWS];
    bounds.scan(CodeBounds.STRICT_MARGIN, Float.NEGATIVE_INFINITY, (row, _) -> visits[row]++);
    query.clear();
    assertThat(visits).containsOnly(1);
  }

  @Test
  void areStoredAndVerified() throws IOException {
    byte[] file = write();
    VectorIndex opened =
        VectorIndexFormat.open("index", MemorySegment.ofArray(file), INDEX.vectors());
    assertThat(measure(opened, SearchParams.DEFAULT))
        .isEqualTo(measure(INDEX, SearchParams.DEFAULT));

    file[file.length * 3 / 4] ^= 1;
    assertThatThrownBy(
            () -> VectorIndexFormat.open("index", MemorySegment.ofArray(file), INDEX.vectors()))
        .hasMessageContaining("of section 70");
  }

  @Test
  void areLeftInTheObjectStoreUntilTheVectorsAreCached() throws IOException {
    byte[] file = write();
    long secondBytes = INDEX.sizeBytes() - INDEX.withoutSecondCopies().sizeBytes();
    try (RemoteFile index = new RemoteFile(toNative(MemorySegment.ofArray(file)));
        RemoteFile vectors = new RemoteFile(toNative(BASE.column().data()))) {
      Column column = Column.fixed(DataType.FLOAT_VECTOR, DIM, ROWS, vectors.bytes(), null);
      VectorIndex opened = VectorIndexFormat.openPaged("index", index.bytes(), column, e -> e);
      Column queries = QUERY_ROWS.column();
      TopK out = new TopK();

      for (int query = 0; query < QUERIES; query++) {
        vectors.invalidate(0, vectors.bytes().byteSize());
        opened.search(queries, query, 10, SearchParams.DEFAULT, null, out);
      }
      assertThat(index.requestedBytes()).isLessThan(file.length - secondBytes * 9 / 10);

      vectors.prefetch(new long[] {0, vectors.bytes().byteSize()});
      measure(opened, SearchParams.DEFAULT);
      assertThat(measure(opened, SearchParams.DEFAULT))
          .isEqualTo(measure(INDEX, SearchParams.DEFAULT));
    }
  }

  private static MemorySegment toNative(MemorySegment bytes) {
    return Arena.ofAuto().allocate(bytes.byteSize(), /* byteAlignment= */ 64).copyFrom(bytes);
  }

  private static byte[] write() throws IOException {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    VectorIndexFormat.write(INDEX, /* isEmbeddingList= */ false, Channels.newChannel(file));
    return file.toByteArray();
  }
}
