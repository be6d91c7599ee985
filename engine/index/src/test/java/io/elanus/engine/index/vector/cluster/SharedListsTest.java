package io.elanus.engine.index.vector.cluster;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.CodeBounds;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the indexes of segments that share their lists.
class SharedListsTest {
  private static final int DIM = 64;
  private static final int PARTS = 6;
  private static final int PART_ROWS = 2000;
  private static final int ROWS = PARTS * PART_ROWS;
  private static final int LISTS = 256;
  private static final int QUERIES = 40;
  private static final BuildContext CONTEXT = BuildContext.singleThreaded(1);
  private static final SearchParams TARGET = SearchParams.DEFAULT.withEffort(1);
  private static final TestVectors ALL = TestVectors.clustered(1, ROWS + QUERIES, DIM, 100);
  private static final TestVectors BASE = ALL.slice(0, ROWS);
  private static final Column QUERY_ROWS = ALL.slice(ROWS, ROWS + QUERIES).column();
  private static final SharedLists SHARED = train(BASE, MetricType.L2);
  private static final List<ClusteredIndex> INDEXES = buildParts(MetricType.L2, SHARED);

  private static SharedLists train(TestVectors rows, MetricType metric) {
    Codebook codebook = CodebookTrainer.train(rows.column(), metric, LISTS, CONTEXT);
    return new SharedLists(requireNonNull(codebook), rows.rows.length, List.of());
  }

  /// Returns an index that has been through its file.
  private static ClusteredIndex build(
      TestVectors rows, MetricType metric, @Nullable SharedLists shared) {
    Column column = rows.column();
    VectorIndex built =
        VectorIndexBuilder.buildCodes(BuildParams.auto(), metric, column, shared, CONTEXT);
    return (ClusteredIndex) VectorIndexFormat.open("index", fileOf(built), column);
  }

  private static MemorySegment fileOf(VectorIndex index) {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    try {
      VectorIndexFormat.write(index, /* isEmbeddingList= */ false, Channels.newChannel(file));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return MemorySegment.ofArray(file.toByteArray());
  }

  private static TestVectors part(int number) {
    return BASE.slice(number * PART_ROWS, (number + 1) * PART_ROWS);
  }

  private static List<ClusteredIndex> buildParts(MetricType metric, SharedLists shared) {
    return IntStream.range(0, PARTS).mapToObj(i -> build(part(i), metric, shared)).toList();
  }

  private record Outcome(double recall, long scanned) {}

  /// Compares a joint search with exact scans of its parts, and checks that no hit is repeated.
  private static Outcome measure(
      List<ClusteredIndex> indexes,
      IntFunction<@Nullable RowSet> filters,
      Column queries,
      SearchParams params) {
    List<ClusteredSearcher.Part> parts =
        IntStream.range(0, indexes.size())
            .mapToObj(i -> new ClusteredSearcher.Part(indexes.get(i), filters.apply(i)))
            .toList();
    TopK exact = new TopK();
    TopK out = new TopK();
    long expected = 0;
    long found = 0;
    try (var _ = WorkScope.cancelledBy(new Cancellation());
        ClusteredSearcher searcher = ClusteredSearcher.open(parts)) {
      for (int query = 0; query < queries.rows(); query++) {
        exact.reset(10, indexes.getFirst().metric());
        for (int i = 0; i < parts.size(); i++) {
          indexes
              .get(i)
              .exhaustive()
              .search(queries, query, 10, params, parts.get(i).filter(), out);
          for (int rank = 0; rank < out.size(); rank++) {
            exact.offer(searcher.firstId(i) + out.rowAt(rank), out.scoreAt(rank));
          }
        }
        exact.finish();
        searcher.search(queries, query, 10, params, out);
        List<Integer> hits = TestVectors.rowsOf(out);
        assertThat(hits).doesNotHaveDuplicates();
        expected += exact.size();
        found += TestVectors.rowsOf(exact).stream().filter(hits::contains).count();
      }
      return new Outcome(
          (double) found / expected, WorkScope.counts().scannedCandidates() / queries.rows());
    }
  }

  private static Outcome measure(List<ClusteredIndex> indexes, SearchParams params) {
    return measure(indexes, _ -> null, QUERY_ROWS, params);
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "IP", "COSINE"})
  void segmentsScanNoMoreCodesThanTheirMerge(MetricType metric) {
    SharedLists shared = train(BASE, metric);

    Outcome apart = measure(buildParts(metric, shared), TARGET);
    Outcome merged = measure(List.of(build(BASE, metric, shared)), TARGET);

    assertThat(apart.recall).isGreaterThan(0.975);
    assertThat(apart.scanned).isLessThan(ROWS / 3).isLessThan(merged.scanned * 11 / 10);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.01, 0.1, 0.5})
  void filtersMayDifferBetweenTheSegments(double fraction) {
    IntFunction<@Nullable RowSet> filters =
        i ->
            i == 0 && fraction > 0.01
                ? null
                : TestVectors.randomSet(i, PART_ROWS, fraction / (1 + i % 2));

    assertThat(measure(INDEXES, filters, QUERY_ROWS, TARGET).recall).isGreaterThan(0.975);
  }

  @Test
  void someSegmentsOfAShardMeetTheTarget() {
    assertThat(measure(INDEXES.subList(0, PARTS / 2), TARGET).recall).isGreaterThan(0.975);
  }

  @Test
  void listsOfTwoTrainingsAndOwnOnesAreSearchedTogether() {
    SharedLists older = train(BASE.slice(0, ROWS / 2), MetricType.L2);
    List<ClusteredIndex> indexes = new ArrayList<>(INDEXES);
    indexes.set(1, build(part(1), MetricType.L2, older));
    indexes.set(2, build(part(2), MetricType.L2, /* shared= */ null));
    indexes.set(4, build(part(4), MetricType.L2, older));

    assertThat(measure(indexes, TARGET).recall).isGreaterThan(0.975);
  }

  @Test
  void scansOfAllRowsReadEachOnce() {
    assertThat(measure(INDEXES, TARGET.withEffort(Float.POSITIVE_INFINITY)))
        .isEqualTo(new Outcome(1, ROWS));

    ClusteredIndex index = INDEXES.getFirst();
    QueryBatch query = new QueryBatch();
    query.set(index.vectorRows(), QUERY_ROWS, 0, new TopK());
    CodeBounds bounds = requireNonNull(index.openCodeBounds());
    assertThat(bounds.prepare(query, 0)).isTrue();
    int[] visits = new int[PART_ROWS];
    bounds.scan(CodeBounds.STRICT_MARGIN, Float.NEGATIVE_INFINITY, (row, _) -> visits[row]++);
    assertThat(bounds.quantile(CodeBounds.STRICT_MARGIN, 0.5)).isFinite();
    query.clear();
    assertThat(visits).containsOnly(1);
  }

  /// The rows of one segment cluster by a website, which the queries lack. Those of the other have
  /// none, so their centroids resemble the queries.
  @Test
  void centroidsOfAnotherSegmentDoNotHideAnUnguidedOne() {
    SplittableRandom random = new SplittableRandom(1);
    float[][] sites = TestVectors.clustered(2, 100, DIM, 100).rows;
    float[][] rows = new float[ROWS + QUERIES][2 * DIM];
    for (int row = 0; row < rows.length; row++) {
      System.arraycopy(ALL.rows[row], 0, rows[row], 0, DIM);
      float[] site = sites[random.nextInt(sites.length)];
      for (int i = 0; row < ROWS / 2 && i < DIM; i++) {
        rows[row][DIM + i] = 3 * site[i];
      }
    }
    TestVectors all = TestVectors.of(rows);
    SharedLists shared = train(all.slice(0, ROWS), MetricType.IP);
    List<ClusteredIndex> indexes =
        List.of(
            build(all.slice(0, ROWS / 2), MetricType.IP, shared),
            build(all.slice(ROWS / 2, ROWS), MetricType.IP, shared));

    Outcome outcome = measure(indexes, _ -> null, all.slice(ROWS, rows.length).column(), TARGET);

    assertThat(indexes).allMatch(index -> index.lists().isShared());
    assertThat(outcome.recall).isGreaterThan(0.975);
  }

  /// Returns the share of the rows of a merge that inherit a list, after checking that it is the
  /// one they would get anew.
  private static double inheritedShare(List<float[]> merged, List<SharedLists.Input> inputs) {
    TestVectors output = TestVectors.of(merged.toArray(float[][]::new));
    IntArray first = IntArray.allocate(Workspace.UNTRACKED, merged.size());
    IntArray second = IntArray.allocate(Workspace.UNTRACKED, merged.size());
    IntStream.range(0, merged.size()).forEach(row -> first.set(row, ListAssigner.UNASSIGNED));
    SharedLists offer = new SharedLists(SHARED.codebook(), ROWS, inputs);
    VectorRows rows = VectorRows.of(output.column(), MetricType.L2);

    MergedAssignments.copy(offer, rows, first, second, Workspace.UNTRACKED);

    assertThat(
            fileOf(build(output, MetricType.L2, offer))
                .mismatch(fileOf(build(output, MetricType.L2, SHARED))))
        .isEqualTo(-1);
    return IntStream.range(0, merged.size()).filter(row -> first.get(row) >= 0).count()
        / (double) merged.size();
  }

  @Test
  void mergeKeepsTheAssignmentsOfTheRowsThatRemain() {
    List<SharedLists.Input> inputs = new ArrayList<>();
    INDEXES
        .subList(0, 3)
        .forEach(each -> inputs.add(new SharedLists.Input(PART_ROWS, each.lists())));
    Random random = new Random(1);
    List<float[]> kept = new ArrayList<>(Arrays.asList(BASE.rows).subList(0, 3 * PART_ROWS));
    kept.removeIf(_ -> random.nextInt(5) == 0);
    assertThat(inheritedShare(kept, inputs)).isEqualTo(1);

    inputs.set(1, new SharedLists.Input(PART_ROWS, /* lists= */ null));
    assertThat(inheritedShare(kept, inputs)).isBetween(0.5, 0.67);

    Collections.shuffle(kept, random);
    assertThat(inheritedShare(kept, inputs)).isLessThan(0.01);
  }

  @Test
  void rowsOfAnotherKindGetTheirOwnLists() {
    TestVectors elsewhere = TestVectors.clustered(9, PART_ROWS, DIM, 10);

    assertThat(build(elsewhere, MetricType.L2, SHARED).lists().isShared()).isFalse();
  }

  @Test
  void concentrationRevealsRowsThatFillFewLists() {
    TopK near = new TopK();
    VectorIndexBuilder.exact(BASE.column(), MetricType.L2)
        .search(QUERY_ROWS, 0, ROWS / 8, SearchParams.DEFAULT, null, near);
    float[][] topic =
        TestVectors.rowsOf(near).stream().map(row -> BASE.rows[row]).toArray(float[][]::new);

    assertThat(SHARED.concentrationOf(INDEXES.getFirst().lists())).isBetween(0.8, 1.3);
    assertThat(SHARED.concentrationOf(build(TestVectors.of(topic), MetricType.L2, SHARED).lists()))
        .isGreaterThan(3);
  }

  /// A lone row and a row with many copies would each get a list of their own.
  @ParameterizedTest
  @EnumSource(names = {"L2", "IP", "COSINE"})
  void noCentroidIsACopyOfARow(MetricType metric) {
    float[][] secrets = TestVectors.clustered(7, 200, DIM, 200).rows;
    float[][] rows = Arrays.copyOf(BASE.rows, ROWS / 2);
    for (int row = 0; row < rows.length; row += 10) {
      rows[row] = secrets[row % 20 == 0 ? row / 20 % 4 : row / 20 % secrets.length];
    }
    Codebook codebook = train(TestVectors.of(rows), metric).codebook();

    RaBitQEncoder reader =
        new RaBitQEncoder(codebook.space(), VectorRows.of(TestVectors.column(secrets), metric));
    float[] point = new float[DIM];
    float[] centroid = new float[DIM];
    for (int row = 0; row < secrets.length; row++) {
      reader.readPoint(row, point);
      double length = IntStream.range(0, DIM).mapToDouble(i -> point[i] * point[i]).sum();
      for (int list = 0; list < codebook.count(); list++) {
        codebook.centroids().copyPoint(list, centroid);
        double distance =
            IntStream.range(0, DIM).mapToDouble(i -> Math.pow(point[i] - centroid[i], 2)).sum();
        assertThat(distance / length).isGreaterThan(0.01);
      }
    }
  }

  @Test
  void rowsThatAreMostlyCopiesShareNothing() {
    float[][] rows =
        IntStream.range(0, 6000).mapToObj(i -> BASE.rows[i % 50]).toArray(float[][]::new);

    assertThat(CodebookTrainer.train(TestVectors.column(rows), MetricType.L2, 64, CONTEXT))
        .isNull();
  }

  @Test
  void searchReadsTheCodebookOfOneSegmentAndVerifiesIt() {
    MemorySegment file = fileOf(INDEXES.getFirst());
    byte[] bytes = file.toArray(ValueLayout.JAVA_BYTE);
    long secondBytes = requireNonNull(INDEXES.getFirst().lists().second()).sizeBytes();
    bytes[(int) (bytes.length - secondBytes - 4096)] ^= 1;
    ClusteredIndex damaged =
        (ClusteredIndex)
            VectorIndexFormat.openPaged(
                "index", MemorySegment.ofArray(bytes), part(0).column(), error -> error);

    assertThat(measure(List.of(INDEXES.get(1), damaged), TARGET).recall).isGreaterThan(0.975);
    assertThatThrownBy(() -> measure(List.of(damaged), TARGET)).hasMessageContaining("section 68");
  }

  /// Half of the rows and queries are sparse, which a rotation of 768 dimensions can leave peaks
  /// in.
  @ParameterizedTest
  @EnumSource(names = {"L2", "IP", "COSINE"})
  void headsOfLongCodesRuleOutNoHit(MetricType metric) {
    float[][] rows = TestVectors.clustered(3, 3000 + QUERIES, 768, 200).rows;
    for (int row = 0; row < rows.length; row += 2) {
      Arrays.fill(rows[row], 0, 700, 0);
    }
    TestVectors all = TestVectors.of(rows);
    List<ClusteredIndex> index = List.of(build(all.slice(0, 3000), metric, /* shared= */ null));

    Outcome outcome = measure(index, _ -> null, all.slice(3000, rows.length).column(), TARGET);

    assertThat(outcome.recall).isGreaterThan(0.995);
  }

  @Test
  void codesStandInForANamedIndex() {
    Column column = part(0).column();
    VectorIndex built =
        VectorIndexBuilder.buildCodes(
            BuildParams.ivfFlat(16), MetricType.L2, column, SHARED, CONTEXT);
    var index = (ClusteredIndex) VectorIndexFormat.open("index", fileOf(built), column);
    SearchParams allLists = new SearchParams(/* ef= */ 0, /* nprobe= */ 16, Float.NaN, Float.NaN);

    assertThat(index.type()).isEqualTo(IndexType.IVF_FLAT);
    assertThat(index.lacksNamedStructure()).isTrue();
    assertThat(index.literal()).isNull();
    assertThat(measure(List.of(index), SearchParams.DEFAULT).recall).isGreaterThan(0.975);
    assertThat(measure(List.of(index), allLists)).isEqualTo(new Outcome(1, PART_ROWS));
  }

  /// The data directories of `OldDataDirectoryIT` are too small for shared lists. Never replace the
  /// file: cluster version 8 has written it.
  @Test
  void fileOfClusterVersion8KeepsOpening() throws IOException {
    Path golden = Path.of("src/test/golden/version-8/shared-lists.index");
    Random random = new Random(8); // Its sequence is specified.
    float[][] rows = new float[700][40];
    Stream.of(rows)
        .forEach(row -> IntStream.range(0, row.length).forEach(i -> row[i] = random.nextFloat()));
    Column column = TestVectors.column(rows);
    MemorySegment file = MemorySegment.ofArray(Files.readAllBytes(golden));

    var index = (ClusteredIndex) VectorIndexFormat.open("index", file, column);
    InvertedLists lists = requireNonNull(VectorIndexFormat.openSharedLists("index", file));

    assertThat(index.type()).isEqualTo(IndexType.HNSW);
    assertThat(measure(List.of(index), _ -> null, column, TARGET).recall).isGreaterThan(0.99);
    assertThat(new SharedLists(lists.codebook(), rows.length, List.of()).fingerprint())
        .isEqualTo(lists.fingerprint());
  }
}
