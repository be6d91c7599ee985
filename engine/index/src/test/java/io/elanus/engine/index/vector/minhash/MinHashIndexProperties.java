package io.elanus.engine.index.vector.minhash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.ChunkScanner;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.Channels;
import java.util.Arrays;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Compares MinHash search with a naive element-by-element implementation.
class MinHashIndexProperties {
  private static final int ROWS = 700;
  private static final int BYTES = 48;

  /// The 56 fixed bytes, one 24-byte section entry and the checksum. No checksum covers the padding
  /// that follows.
  private static final int HEADER_BYTES = 84;

  private static final int FIRST_SECTION_OFFSET = 128;

  /// Returns signatures with few distinct values per byte, so that bands of every size sometimes
  /// match.
  private static Column signatures(long seed, int rows) {
    SplittableRandom random = new SplittableRandom(seed);
    ColumnBuilder out = new ColumnBuilder(DataType.BINARY_VECTOR, 8 * BYTES, rows);
    for (int row = 0; row < rows; row++) {
      byte[] signature = new byte[BYTES];
      int overlap = random.nextInt(1, 30);
      for (int i = 0; i < BYTES; i++) {
        signature[i] = (byte) (random.nextInt(30) < overlap ? i : random.nextInt(3));
      }
      out.addBytes(signature);
    }
    return out.build();
  }

  private static Column slice(Column rows, int from, int to) {
    ColumnBuilder out = new ColumnBuilder(rows.type(), rows.dim(), to - from);
    for (int row = from; row < to; row++) {
      out.addBytes(bytes(rows, row));
    }
    return out.build();
  }

  private static byte[] bytes(Column column, int row) {
    return column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE);
  }

  private static boolean hasCommonBand(byte[] a, byte[] b, int bands, int elementBytes) {
    int size = BYTES / elementBytes / bands * elementBytes;
    return IntStream.range(0, bands)
        .anyMatch(i -> Arrays.equals(a, i * size, (i + 1) * size, b, i * size, (i + 1) * size));
  }

  private static float jaccard(byte[] a, byte[] b, int elementBytes) {
    int elements = BYTES / elementBytes;
    long equal =
        IntStream.range(0, elements)
            .map(i -> i * elementBytes)
            .filter(i -> Arrays.equals(a, i, i + elementBytes, b, i, i + elementBytes))
            .count();
    return (float) equal / elements;
  }

  private static Map<Integer, Float> hits(TopK found) {
    Map<Integer, Float> hits = new TreeMap<>();
    for (int i = 0; i < found.size(); i++) {
      assertThat(hits.put(found.rowAt(i), found.scoreAt(i))).isNull();
    }
    return hits;
  }

  private static SearchParams params(MinHashParams bands) {
    return new SearchParams(
        /* ef= */ 0,
        /* nprobe= */ 0,
        Float.NaN,
        Float.NaN,
        /* refineK= */ 1,
        SparseParams.DEFAULT,
        bands);
  }

  private static VectorIndex build(Column rows, MinHashParams bands) {
    return VectorIndexBuilder.build(
        BuildParams.minHash(bands),
        MetricType.MHJACCARD,
        rows,
        BuildContext.singleThreaded(/* seed= */ 1));
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "8, 1", "7, 1", "12, 4", "5, 4", "3, 8", "2, 3", "1, 16"})
  void findsExactlyTheRowsWithMatchingBand(int bandCount, int elementBytes) throws IOException {
    Column rows = signatures(bandCount, ROWS);
    Column queries = signatures(100 + bandCount, 8);
    RowSet odd = RowSet.of(odd(), ROWS);
    VectorIndex built =
        build(rows, new MinHashParams(bandCount, elementBytes, /* scoreByJaccard= */ false));
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    VectorIndexFormat.write(built, /* isEmbeddingList= */ false, Channels.newChannel(file));
    VectorIndex opened =
        VectorIndexFormat.open("key", MemorySegment.ofArray(file.toByteArray()), rows);
    VectorIndex exact = VectorIndexBuilder.exact(rows, MetricType.MHJACCARD);
    assertThat(opened.type()).isEqualTo(IndexType.MINHASH_LSH);

    for (int query = 0; query < queries.rows(); query++) {
      byte[] signature = bytes(queries, query);
      for (RowSet filter : new RowSet[] {null, odd}) {
        Map<Integer, Float> bandMatches = new TreeMap<>();
        Map<Integer, Float> candidates = new TreeMap<>();
        Map<Integer, Float> all = new TreeMap<>();
        for (int row = 0; row < ROWS; row++) {
          if (filter == null || filter.contains(row)) {
            float similarity = jaccard(signature, bytes(rows, row), elementBytes);
            if (hasCommonBand(signature, bytes(rows, row), bandCount, elementBytes)) {
              bandMatches.put(row, 1f);
              candidates.put(row, similarity);
            }
            if (similarity > 0) {
              all.put(row, similarity);
            }
          }
        }
        MinHashParams plain =
            new MinHashParams(bandCount, elementBytes, /* scoreByJaccard= */ false);
        MinHashParams byJaccard =
            new MinHashParams(bandCount, elementBytes, /* scoreByJaccard= */ true);

        TopK found = new TopK();
        opened.search(queries, query, ROWS, params(plain), filter, found);
        assertThat(hits(found)).isEqualTo(bandMatches);
        opened.search(queries, query, ROWS, params(byJaccard), filter, found);
        assertThat(hits(found)).isEqualTo(candidates);
        exact.search(queries, query, ROWS, params(plain), filter, found);
        assertThat(hits(found)).isEqualTo(bandMatches);
        exact.search(queries, query, ROWS, params(byJaccard), filter, found);
        assertThat(hits(found)).isEqualTo(all);
      }
    }
  }

  private static long[] odd() {
    long[] words = new long[(ROWS + 63) / 64];
    for (int row = 1; row < ROWS; row += 2) {
      words[row >> 6] |= 1L << row;
    }
    return words;
  }

  @Test
  void chunkedScanMatchesFullScan() {
    Column rows = signatures(5, ROWS);
    SearchParams params =
        params(
            new MinHashParams(
                /* bandCount= */ 8, /* elementBytes= */ 4, /* scoreByJaccard= */ true));
    TopK full = new TopK();
    TopK[] chunked = {new TopK()};
    chunked[0].reset(10, MetricType.MHJACCARD);

    VectorIndexBuilder.exact(rows, MetricType.MHJACCARD).search(rows, 7, 10, params, null, full);
    ChunkScanner scan = new ChunkScanner(slice(rows, 7, 8), MetricType.MHJACCARD, params, chunked);
    scan.scan(new ChunkScanner.Chunk(slice(rows, 0, 256), null, 0), 0, 1, null);
    scan.scan(new ChunkScanner.Chunk(slice(rows, 256, ROWS), null, 256), 0, 1, null);
    chunked[0].finish();

    assertThat(hits(chunked[0])).isEqualTo(hits(full)).containsEntry(7, 1f);
  }

  @Test
  void detectsEveryCorruptByte() throws IOException {
    Column rows = signatures(9, 100);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    VectorIndexFormat.write(
        build(
            rows,
            new MinHashParams(
                /* bandCount= */ 2, /* elementBytes= */ 4, /* scoreByJaccard= */ false)),
        /* isEmbeddingList= */ false,
        Channels.newChannel(out));
    byte[] file = out.toByteArray();
    for (int offset = 0; offset < file.length; offset++) {
      boolean isPadding = offset >= HEADER_BYTES && offset < FIRST_SECTION_OFFSET;
      byte[] bad = file.clone();
      bad[offset] ^= 4;
      if (!isPadding) {
        assertThatExceptionOfType(DbException.class)
            .as("byte %s", offset)
            .isThrownBy(() -> VectorIndexFormat.open("key", MemorySegment.ofArray(bad), rows))
            .matches(e -> e.code() == ErrorCode.DATA_INTEGRITY);
      }
    }
  }

  @Test
  void parsesParameters() {
    Map<String, String> supplied = Map.of("mh_lsh_band", "8", "mh_element_bit_width", "32");

    assertThat(IndexParams.parseBuild(IndexType.MINHASH_LSH, supplied).minHashParams())
        .isEqualTo(
            new MinHashParams(
                /* bandCount= */ 8, /* elementBytes= */ 4, /* scoreByJaccard= */ false));
    assertThat(
            IndexParams.parseSearch(
                    IndexType.MINHASH_LSH,
                    MetricType.MHJACCARD,
                    Map.of("mh_search_with_jaccard", "\"True\""))
                .minHash())
        .isEqualTo(
            new MinHashParams(
                /* bandCount= */ 1, /* elementBytes= */ 1, /* scoreByJaccard= */ true));
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            IndexParams.parseSearch(IndexType.FLAT, MetricType.MHJACCARD, Map.of("radius", "0.5")))
        .withMessageContaining("minhash not support range search");
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            IndexParams.validateBuild(
                IndexType.MINHASH_LSH,
                DataType.BINARY_VECTOR,
                64,
                Map.of("metric_type", "HAMMING")))
        .withMessageContaining("supported: [MHJACCARD]");
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            IndexParams.validateBuild(
                IndexType.BIN_FLAT, DataType.BINARY_VECTOR, 64, Map.of("metric_type", "MHJACCARD")))
        .withMessageContaining("supported: [HAMMING JACCARD]");
  }
}
