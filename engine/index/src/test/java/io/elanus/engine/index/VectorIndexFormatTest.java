package io.elanus.engine.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.testkit.Scale;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests round trips, corruption detection and versioning of vector index files.
///
/// Each data set is split into the indexed rows (`base`) and a few trailing rows that serve as
/// queries.
class VectorIndexFormatTest {
  private static final int ROWS = Scale.small(300, 1500);
  private static final List<BuildParams> INDEX_PARAMS =
      List.of(
          BuildParams.flat(),
          BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 40),
          BuildParams.ivfFlat(/* nlist= */ 8),
          BuildParams.auto(),
          quantized(IndexType.HNSW_SQ),
          quantized(IndexType.HNSW_PRQ),
          quantized(IndexType.DISKANN),
          quantized(IndexType.IVF_PQ),
          quantized(IndexType.IVF_RABITQ),
          IndexParams.parseBuild(IndexType.SCANN, Map.of("nlist", "8", "sub_dim", "3")));

  /// Returns small parameters for a quantized type. `m = 11` subspaces divide the 33 dimensions.
  private static BuildParams quantized(IndexType type) {
    return IndexParams.parseBuild(
        type, Map.of("M", "6", "efConstruction", "40", "nlist", "8", "m", "11", "nbits", "5"));
  }

  private static final int VERSION_OFFSET = 8;
  private static final int SECTION_COUNT_OFFSET = 52;
  private static final int SECTION_TABLE_OFFSET = 56;
  private static final int SECTION_ENTRY_BYTES = 24;
  private static final int ENTRY_START_OFFSET = 8;
  private static final int ENTRY_LENGTH_OFFSET = 16;
  private static final String KEY = "indexes/7/3/1-9";

  private final TestVectors all =
      TestVectors.clustered(/* seed= */ 21, /* count= */ 1530, /* dim= */ 33, /* clusters= */ 20);
  private final TestVectors base = all.slice(0, ROWS);
  private final TestVectors queries = all.slice(1500, 1530);

  private byte[] bytesOf(BuildParams buildParams, MetricType metric) throws IOException {
    VectorIndex index =
        VectorIndexBuilder.build(
            buildParams, metric, base.column(), BuildContext.singleThreaded(/* seed= */ 5));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    VectorIndexFormat.write(index, /* isEmbeddingList= */ false, Channels.newChannel(out));
    assertThat(VectorIndexFormat.sizeBytes(index)).isEqualTo(out.size());
    return out.toByteArray();
  }

  private static VectorIndex open(byte[] file, Column vectors) {
    return VectorIndexFormat.open(KEY, MemorySegment.ofArray(file), vectors);
  }

  @Test
  void mappedIndexMatchesBuiltIndex(@TempDir Path directory) throws IOException {
    for (MetricType metric : List.of(MetricType.L2, MetricType.IP, MetricType.COSINE)) {
      for (BuildParams buildParams : INDEX_PARAMS) {
        VectorIndex built =
            VectorIndexBuilder.build(
                buildParams, metric, base.column(), BuildContext.singleThreaded(/* seed= */ 5));
        Path indexFile = directory.resolve(buildParams.type() + "-" + metric);
        Path columnFile = directory.resolve(buildParams.type() + "-" + metric + "-vectors");
        Files.write(columnFile, base.column().data().toArray(ValueLayout.JAVA_BYTE));
        try (FileChannel channel =
            FileChannel.open(indexFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
          VectorIndexFormat.write(built, /* isEmbeddingList= */ false, channel);
        }

        try (Arena arena = Arena.ofShared();
            FileChannel index = FileChannel.open(indexFile);
            FileChannel column = FileChannel.open(columnFile)) {
          MemorySegment data = column.map(FileChannel.MapMode.READ_ONLY, 0, column.size(), arena);
          Column vectors =
              Column.fixed(DataType.FLOAT_VECTOR, base.dim, base.rows.length, data, null);
          VectorIndex opened =
              VectorIndexFormat.open(
                  KEY, index.map(FileChannel.MapMode.READ_ONLY, 0, index.size(), arena), vectors);

          assertThat(opened.type()).isEqualTo(buildParams.type());
          assertThat(opened.metric()).isEqualTo(metric);
          assertThat(opened.sizeBytes()).isEqualTo(built.sizeBytes());
          TopK before = new TopK();
          TopK after = new TopK();
          for (float[] query : queries.rows) {
            built.search(TestVectors.column(query), 0, 10, SearchParams.DEFAULT, null, before);
            opened.search(TestVectors.column(query), 0, 10, SearchParams.DEFAULT, null, after);
            assertThat(TestVectors.rowsOf(after)).isEqualTo(TestVectors.rowsOf(before));
            for (int rank = 0; rank < 10; rank++) {
              assertThat(after.scoreAt(rank)).isEqualTo(before.scoreAt(rank));
            }
          }
        }
      }
    }
  }

  @Test
  void detectsBitFlipsInHeaderAndSections() throws IOException {
    for (BuildParams buildParams : INDEX_PARAMS) {
      byte[] good = bytesOf(buildParams, MetricType.COSINE);
      MemorySegment header = MemorySegment.ofArray(good);
      // Flips a bit in each of the first 200 bytes, and in up to 400 bytes of the rest.
      int step = Math.max(1, good.length / Scale.sample(400));
      for (int position = 0; position < good.length; position += position < 200 ? 1 : step) {
        byte[] bad = good.clone();
        bad[position] ^= (byte) (1 << (position & 7));
        if (isPadding(header, position)) {
          continue;
        }
        int flipped = position;
        assertThatExceptionOfType(DbException.class)
            .as("%s byte %s", buildParams.type(), flipped)
            .isThrownBy(() -> open(bad, base.column()))
            .withMessageContaining("object " + KEY)
            .matches(e -> e.code() == ErrorCode.DATA_INTEGRITY);
      }
    }
  }

  /// Returns whether a byte is padding between sections, which no checksum covers.
  private static boolean isPadding(MemorySegment file, int position) {
    int sections = file.get(ValueLayout.JAVA_INT_UNALIGNED, SECTION_COUNT_OFFSET);
    if (position < SECTION_TABLE_OFFSET + SECTION_ENTRY_BYTES * sections + Integer.BYTES) {
      return false;
    }
    for (int i = 0; i < sections; i++) {
      long entry = SECTION_TABLE_OFFSET + (long) SECTION_ENTRY_BYTES * i;
      long offset = file.get(ValueLayout.JAVA_LONG_UNALIGNED, entry + ENTRY_START_OFFSET);
      long length = file.get(ValueLayout.JAVA_LONG_UNALIGNED, entry + ENTRY_LENGTH_OFFSET);
      if (position >= offset && position < offset + length) {
        return false;
      }
    }
    return true;
  }

  @Test
  void detectsTruncation() throws IOException {
    for (BuildParams buildParams : INDEX_PARAMS) {
      byte[] good = bytesOf(buildParams, MetricType.COSINE);
      // The lengths 7, 55 and 70 end within the magic, the fixed header and the section table.
      for (int length : new int[] {0, 7, 55, 70, good.length / 2, good.length - 1}) {
        byte[] truncated = Arrays.copyOf(good, length);
        assertThatExceptionOfType(DbException.class)
            .isThrownBy(() -> open(truncated, base.column()))
            .withMessageContaining("object " + KEY)
            .matches(e -> e.code() == ErrorCode.DATA_INTEGRITY);
      }
    }
  }

  @Test
  void distinguishesEmbeddingListIndexFromVectorIndex() throws IOException {
    ColumnBuilder builder = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, base.column().dim(), 1);
    builder.addBytes(base.column().data().toArray(ValueLayout.JAVA_BYTE));
    Column lists = builder.build();
    Column vectors = lists.elements(DataType.FLOAT_VECTOR);
    VectorIndex index =
        VectorIndexBuilder.build(
            BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 50),
            MetricType.L2,
            vectors,
            BuildContext.singleThreaded(/* seed= */ 5));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    VectorIndexFormat.write(index, /* isEmbeddingList= */ true, Channels.newChannel(out));

    assertThat(open(out.toByteArray(), lists).rows()).isEqualTo(vectors.rows());
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> open(out.toByteArray(), vectors))
        .matches(e -> e.code() == ErrorCode.DATA_INTEGRITY);
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() ->
            open(
                bytesOf(BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 50), MetricType.L2),
                lists))
        .matches(e -> e.code() == ErrorCode.DATA_INTEGRITY);
  }

  @Test
  void rejectsNewerVersionAsNonRetriable() throws IOException {
    for (BuildParams buildParams : INDEX_PARAMS) {
      byte[] newer = bytesOf(buildParams, MetricType.L2);
      ByteBuffer header = ByteBuffer.wrap(newer).order(ByteOrder.LITTLE_ENDIAN);
      int checksumOffset =
          SECTION_TABLE_OFFSET + SECTION_ENTRY_BYTES * header.getInt(SECTION_COUNT_OFFSET);
      header.putInt(VERSION_OFFSET, 10);
      CRC32C crc = new CRC32C();
      crc.update(newer, 0, checksumOffset);
      header.putInt(checksumOffset, (int) crc.getValue());

      assertThatExceptionOfType(DbException.class)
          .isThrownBy(() -> open(newer, base.column()))
          .matches(e -> e.code() == ErrorCode.OPERATION_UNSUPPORTED && !e.isRetriable())
          .withMessageContainingAll(
              "object " + KEY,
              "format version 10",
              "reads up to 9",
              "start it with the newer version");
    }
  }

  @Test
  void rejectsIndexOfDifferentColumn() throws IOException {
    byte[] good = bytesOf(BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 40), MetricType.L2);
    Column shorter = base.slice(0, ROWS - 1).column();
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> open(good, shorter))
        .withMessageContaining("the column has %d rows of 33", ROWS - 1);
  }
}
