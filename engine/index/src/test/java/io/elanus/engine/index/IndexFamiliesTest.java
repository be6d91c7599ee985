package io.elanus.engine.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkCounts;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.TypedVectors;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.sparse.SparseTestVectors;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Checks the contract of every registered index type, so a new type is covered automatically.
class IndexFamiliesTest {
  private static final int DIM = 64;

  /// Few rows, because an index is built for every combination of type and metric.
  private static final int ROWS = 120;

  @Test
  void noFileKindHasTwoCodecs() {
    for (int kind = 0; kind < 256; kind++) {
      Set<String> owners = new TreeSet<>();
      for (IndexType type : IndexType.values()) {
        IndexCodec codec = IndexFamilies.of(type).codec();
        if (codec.reads(kind)) {
          owners.add(codec.getClass().getName());
        }
      }
      assertThat(owners).as("codecs of kind %d", kind).hasSizeLessThanOrEqualTo(1);
    }
  }

  @ParameterizedTest
  @EnumSource(IndexType.class)
  void roundTripsEverySupportedCombination(IndexType type) throws IOException {
    IndexFamily family = IndexFamilies.of(type);
    int combinations = 0;
    for (DataType dataType : DataType.values()) {
      for (MetricType metric : MetricType.values()) {
        if (family.supports(type, dataType)
            && VectorMetrics.supports(dataType, metric)
            && family.supportsMetric(type, metric)) {
          assertRoundTrip(type, dataType, metric);
          combinations++;
        }
      }
    }
    assertThat(combinations).isPositive();
  }

  @ParameterizedTest
  @EnumSource(IndexType.class)
  void countsTheWorkOfASearch(IndexType type) {
    IndexFamily family = IndexFamilies.of(type);
    VectorIndex index = buildSearchable(type);
    Column vectors = index.vectors();

    WorkCounts counts;
    try (var _ = WorkScope.detached()) {
      index.search(
          vectors,
          /* query= */ 0,
          /* k= */ 1,
          SearchParams.DEFAULT.withEf(2),
          /* filter= */ null,
          new TopK());
      counts = WorkScope.counts();
    }

    assertThat(counts.rescoredRows()).isPositive();
    if (family.isBruteForce()) {
      assertThat(counts).isEqualTo(new WorkCounts(0, vectors.rows(), 0));
    } else {
      assertThat(counts.scannedCandidates()).isPositive();
    }
  }

  @ParameterizedTest
  @EnumSource(IndexType.class)
  void neitherOpensByReadingTheColumnNorSearchesItUnverified(IndexType type) throws IOException {
    VectorIndex built = buildSearchable(type);
    Column vectors = built.vectors();
    MemorySegment file = MemorySegment.ofArray(serialize(built));
    BlockChecksums corrupt =
        new BlockChecksums(
            NativeMemory.allocate(vectors.data().byteSize()),
            /* blockBytes= */ 4096,
            /* skewBytes= */ 0,
            _ -> 1,
            _ -> DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "corrupt column"));
    Column stored =
        Column.stored(
            vectors.type(),
            vectors.dim(),
            vectors.rows(),
            PagedMemory.of(corrupt),
            vectors.offsets(),
            /* validity= */ null);

    if (type == IndexType.HNSW || type == IndexType.MINHASH_LSH) {
      assertThatThrownBy(() -> VectorIndexFormat.open("index", file, stored))
          .hasMessageContaining("corrupt column");
      return;
    }
    VectorIndex opened = VectorIndexFormat.open("index", file, stored);
    if (vectors.type() == DataType.SPARSE_FLOAT_VECTOR
        || List.of(IndexType.IVF_FLAT, IndexType.BIN_IVF_FLAT, IndexType.DISKANN).contains(type)) {
      // These files hold a copy of the vectors.
      assertThat(bestScore(opened, vectors)).isEqualTo(bestScore(built, vectors));
    } else {
      assertThatThrownBy(() -> bestScore(opened, vectors)).hasMessageContaining("corrupt column");
    }
  }

  @ParameterizedTest
  @EnumSource(IndexType.class)
  void verifiesPagedSectionsOnFirstUse(IndexType type) throws IOException {
    VectorIndex built = buildSearchable(type);
    ByteBuffer file = ByteBuffer.wrap(serialize(built)).order(ByteOrder.LITTLE_ENDIAN);
    int pagedSections = 0;
    // The checksum table of a paged section is the next section.
    for (int entry = 56; entry < 56 + 24 * (file.getInt(52) - 1); entry += 24) {
      int offset = (int) file.getLong(entry + 8);
      int length = (int) file.getLong(entry + 16);
      if (file.getInt(entry + 24) == 1000 + file.getInt(entry) && length > 0) {
        byte[] corrupt = file.array().clone();
        Arrays.fill(corrupt, offset, offset + length, (byte) 0x7F);
        VectorIndex opened = openPaged(corrupt, built);
        assertThatThrownBy(() -> bestScore(opened, built.vectors()))
            .hasMessageContainingAll("reported", "object index", "checksum of block");
        pagedSections++;
      }
    }
    assertThat(pagedSections == 0).isEqualTo(type.name().matches("(BIN_)?FLAT|HNSW.*|MINHASH_LSH"));
    assertThat(bestScore(openPaged(file.array(), built), built.vectors()))
        .isEqualTo(bestScore(built, built.vectors()));
  }

  /// The caller needs all of them to choose the newest row of a key.
  @ParameterizedTest
  @EnumSource(IndexType.class)
  void reportsEveryCopyOfTheLastHit(IndexType type) {
    for (int rows : new int[] {120, 600}) {
      // Every fifth row is a copy, which exceeds the candidates that a quantized index rescores.
      VectorIndex index = buildSearchable(type, rows, row -> row % 5 == 0 ? 0 : row);
      TopK out = new TopK();
      index.search(
          index.vectors(), /* query= */ 0, rows, SearchParams.DEFAULT, /* filter= */ null, out);
      // Under IP, other rows can be better than the query itself.
      int k = 1 + (int) IntStream.range(0, rows).takeWhile(i -> out.rowAt(i) != 0).count();
      for (float effort : new float[] {SearchParams.LITERAL, 1}) {
        SearchParams params = SearchParams.DEFAULT.withEffort(effort).withEf(rows / 120);

        index.search(index.vectors(), /* query= */ 0, k, params, /* filter= */ null, out);

        assertThat(
                IntStream.concat(IntStream.range(0, k).map(out::rowAt), IntStream.of(out.tied()))
                    .toArray())
            .as("%d rows at effort %s", rows, effort)
            .contains(IntStream.range(0, rows / 5).map(i -> 5 * i).toArray());
      }
    }
  }

  private static VectorIndex openPaged(byte[] file, VectorIndex built) {
    return VectorIndexFormat.openPaged(
        "index", MemorySegment.ofArray(file), built.vectors(), e -> e.inContext("reported"));
  }

  private static float bestScore(VectorIndex index, Column queries) {
    TopK out = new TopK();
    index.search(
        queries,
        /* query= */ 0,
        /* k= */ 1,
        SearchParams.DEFAULT.withEf(2),
        /* filter= */ null,
        out);
    return out.scoreAt(0);
  }

  /// Builds an index over enough rows that it does not prefer an exact scan.
  private static VectorIndex buildSearchable(IndexType type) {
    return buildSearchable(type, /* rows= */ 600, row -> row);
  }

  /// Builds an index in which each row has the vector that `source` selects.
  private static VectorIndex buildSearchable(IndexType type, int rows, IntUnaryOperator source) {
    IndexFamily family = IndexFamilies.of(type);
    DataType dataType =
        Stream.of(DataType.FLOAT_VECTOR, DataType.BINARY_VECTOR, DataType.SPARSE_FLOAT_VECTOR)
            .filter(each -> family.supports(type, each))
            .findFirst()
            .orElseThrow();
    MetricType metric =
        Stream.of(MetricType.values())
            .filter(
                each -> VectorMetrics.supports(dataType, each) && family.supportsMetric(type, each))
            .findFirst()
            .orElseThrow();
    Column distinct = vectors(dataType, rows);
    ColumnBuilder vectors = new ColumnBuilder(dataType, distinct.dim(), rows);
    IntStream.range(0, rows).map(source).forEach(row -> vectors.addFrom(distinct, row));
    return VectorIndexBuilder.build(
        IndexParams.parseBuild(type, Map.of()),
        metric,
        vectors.build(),
        BuildContext.singleThreaded(/* seed= */ 1));
  }

  private static Column vectors(DataType dataType, int rows) {
    return dataType == DataType.SPARSE_FLOAT_VECTOR
        ? SparseTestVectors.random(
            /* seed= */ 1, rows, /* terms= */ 50, /* entries= */ 10, /* integerValues= */ true)
        : TypedVectors.clustered(dataType, /* seed= */ 1, rows, DIM, /* clusters= */ 4);
  }

  private static void assertRoundTrip(IndexType type, DataType dataType, MetricType metric)
      throws IOException {
    Column vectors = vectors(dataType, ROWS);
    BuildParams params = IndexParams.parseBuild(type, Map.of());
    byte[] file =
        serialize(
            VectorIndexBuilder.build(
                params, metric, vectors, BuildContext.singleThreaded(/* seed= */ 1)));

    VectorIndex reopened = VectorIndexFormat.open("index", MemorySegment.ofArray(file), vectors);

    assertThat(serialize(reopened)).as("%s %s", dataType, metric).isEqualTo(file);
  }

  private static byte[] serialize(VectorIndex index) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    VectorIndexFormat.write(index, /* isEmbeddingList= */ false, Channels.newChannel(out));
    return out.toByteArray();
  }
}
