package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PageAdvice;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.lang.foreign.MemorySegment;

/// Stores an [HnswIndex].
///
/// The *kind* is the number in the file header that identifies the layout; see [IndexCodec].
///
/// | kind | version | index types | level 0 section | additional sections |
/// | --- | --- | --- | --- | --- |
/// | 2 | 1 | HNSW | 10, see [HnswGraph] | none |
/// | 6 | 2 | HNSW_SQ, HNSW_PQ, HNSW_PRQ | 10 | see [DenseSections] |
/// | 8 | 2 | DISKANN | 16, see [DiskNodeBlocks] | see [DenseSections] |
///
/// Every kind stores the upper levels in sections 11 to 13. A file with the sections of
/// [NearDuplicates] has their version.
final class HnswCodec implements IndexCodec {
  private static final int KIND_PLAIN = 2;
  private static final int KIND_QUANTIZED = 6;
  private static final int KIND_DISKANN = 8;

  private static final int PARAM_M = 0;
  private static final int PARAM_EF_CONSTRUCTION = 1;
  private static final int PARAM_UPPER_COUNT = 2;
  private static final int PARAM_MAX_LEVEL = 3;
  private static final int PARAM_ENTRY_SLOT = 4;

  /// 0 unless the index was built for AUTOINDEX.
  private static final int PARAM_AUTO = 5;

  private static final int LINKS_0 = 10;
  private static final int UPPER_ROWS = 11;
  private static final int UPPER_STARTS = 12;
  private static final int UPPER_LINKS = 13;
  private static final int DISK_NODES = 16;

  @Override
  public boolean reads(int kind) {
    return kind == KIND_PLAIN || kind == KIND_QUANTIZED || kind == KIND_DISKANN;
  }

  @Override
  public IndexFileWriter encode(VectorIndex index) {
    HnswIndex hnsw = (HnswIndex) index;
    HnswGraph graph = hnsw.graph();
    QuantizedVectors quantized = hnsw.quantized();
    int kind =
        switch (hnsw.type()) {
          case HNSW -> KIND_PLAIN;
          case DISKANN -> KIND_DISKANN;
          default -> KIND_QUANTIZED;
        };
    IndexFileWriter file =
        new IndexFileWriter(
            index,
            kind,
            graph.m,
            graph.efConstruction,
            graph.upperCount,
            graph.maxLevel,
            graph.entrySlot,
            hnsw.isAuto() ? 1 : 0);
    DenseSections.writeRows(hnsw.vectorRows(), file);
    if (kind == KIND_DISKANN) {
      file.addPagedSection(DISK_NODES, graph.links0);
    } else {
      file.addSection(LINKS_0, graph.links0.verifyAll());
    }
    file.addSection(UPPER_ROWS, graph.upperRows);
    file.addSection(UPPER_STARTS, graph.upperStarts);
    file.addSection(UPPER_LINKS, graph.upperLinks);
    hnsw.duplicates().write(file);
    if (quantized != null) {
      DenseSections.writeQuantized(quantized, /* isPaged= */ false, file);
    }
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    VectorRows rows = DenseSections.readRows(file);
    int m = file.param(PARAM_M);
    if (m < 1) {
      throw file.corrupt("invalid M " + m);
    }
    long linkBytes = 2L * m * Integer.BYTES;
    NearDuplicates duplicates = NearDuplicates.read(file, rows);
    boolean isAuto = file.param(PARAM_AUTO) != 0;
    return switch (file.kind()) {
      case KIND_PLAIN -> {
        // A search reads thousands of vectors one hop after another, which needs them in memory.
        RowMatrix _ = rows.matrix();
        yield new HnswIndex(rows, readGraph(file, linkBytes), duplicates, isAuto);
      }
      case KIND_QUANTIZED ->
          new HnswIndex(
              rows,
              readGraph(file, linkBytes),
              duplicates,
              readCodes(file, rows),
              /* blocks= */ null);
      case KIND_DISKANN -> {
        HnswGraph graph = readGraph(file, DiskNodeBlocks.strideBytes(rows, m));
        PageAdvice.adviseRandom(graph.links0.unverified());
        DiskNodeBlocks blocks = DiskNodeBlocks.of(rows, m, graph.links0);
        yield new HnswIndex(rows, graph, duplicates, readCodes(file, rows), blocks);
      }
      default -> throw file.unsupportedKind();
    };
  }

  private static QuantizedVectors readCodes(IndexFileReader file, VectorRows rows) {
    return DenseSections.readQuantized(file, rows, /* isFastScan= */ false);
  }

  private static HnswGraph readGraph(IndexFileReader file, long linkStrideBytes) {
    int rows = file.vectors().rows();
    int upperCount = file.param(PARAM_UPPER_COUNT);
    HnswGraph.Shape shape =
        new HnswGraph.Shape(
            file.param(PARAM_M),
            file.param(PARAM_EF_CONSTRUCTION),
            rows,
            upperCount,
            file.param(PARAM_MAX_LEVEL),
            file.param(PARAM_ENTRY_SLOT));
    if (upperCount < 0 || upperCount > rows || shape.entrySlot() >= upperCount) {
      throw file.corrupt("invalid graph " + shape);
    }
    MemorySegment starts = file.section(UPPER_STARTS, 4L * (upperCount + 1));
    long listCount = new IntArray(starts).get(upperCount);
    return new HnswGraph(
        shape,
        file.pagedSection(
            file.kind() == KIND_DISKANN ? DISK_NODES : LINKS_0, linkStrideBytes * rows),
        file.section(UPPER_ROWS, 4L * upperCount),
        starts,
        file.section(UPPER_LINKS, 4L * shape.m() * listCount),
        linkStrideBytes);
  }
}
