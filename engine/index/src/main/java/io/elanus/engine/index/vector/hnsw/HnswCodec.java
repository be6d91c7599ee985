package io.elanus.engine.index.vector.hnsw;

import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.PageAdvice;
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
/// | 4 | 1 | AUTOINDEX | 14, see [NeighborCodes] | 15, the codebooks |
/// | 6 | 2 | HNSW_SQ, HNSW_PQ, HNSW_PRQ | 10 | see [DenseSections] |
/// | 8 | 2 | DISKANN | 16, see [DiskNodeBlocks] | see [DenseSections] |
///
/// Every kind stores the upper levels in sections 11 to 13.
///
/// Thread-safe: stateless.
final class HnswCodec implements IndexCodec {
  private static final int KIND_PLAIN = 2;
  private static final int KIND_NEIGHBOR_CODES = 4;
  private static final int KIND_QUANTIZED = 6;
  private static final int KIND_DISKANN = 8;

  private static final int PARAM_M = 0;
  private static final int PARAM_EF_CONSTRUCTION = 1;
  private static final int PARAM_UPPER_COUNT = 2;
  private static final int PARAM_MAX_LEVEL = 3;
  private static final int PARAM_ENTRY_SLOT = 4;
  private static final int PARAM_SUB_DIM = 5;

  private static final int LINKS_0 = 10;
  private static final int UPPER_ROWS = 11;
  private static final int UPPER_STARTS = 12;
  private static final int UPPER_LINKS = 13;
  private static final int NEIGHBOR_BLOCKS = 14;
  private static final int CODEBOOKS = 15;
  private static final int DISK_NODES = 16;

  @Override
  public boolean reads(int kind) {
    return kind == KIND_PLAIN
        || kind == KIND_NEIGHBOR_CODES
        || kind == KIND_QUANTIZED
        || kind == KIND_DISKANN;
  }

  @Override
  public IndexFileWriter encode(VectorIndex index) {
    HnswIndex hnsw = (HnswIndex) index;
    HnswGraph graph = hnsw.graph();
    NeighborCodes codes = hnsw.neighborCodes();
    QuantizedVectors quantized = hnsw.quantized();
    int kind =
        switch (hnsw.type()) {
          case HNSW -> KIND_PLAIN;
          case AUTOINDEX -> KIND_NEIGHBOR_CODES;
          case DISKANN -> KIND_DISKANN;
          default -> KIND_QUANTIZED;
        };
    int version = quantized == null ? 1 : 2;
    int subDim = codes == null ? 0 : codes.subDim;
    IndexFileWriter file =
        new IndexFileWriter(
            index,
            kind,
            version,
            graph.m,
            graph.efConstruction,
            graph.upperCount,
            graph.maxLevel,
            graph.entrySlot,
            subDim);
    DenseSections.writeNorms(hnsw.vectorRows(), file);
    file.addSection(level0Section(kind), graph.links0);
    file.addSection(UPPER_ROWS, graph.upperRows);
    file.addSection(UPPER_STARTS, graph.upperStarts);
    file.addSection(UPPER_LINKS, graph.upperLinks);
    if (codes != null) {
      file.addSection(CODEBOOKS, codes.codebooks);
    }
    if (quantized != null) {
      DenseSections.writeQuantized(quantized, file);
    }
    return file;
  }

  private static int level0Section(int kind) {
    return switch (kind) {
      case KIND_NEIGHBOR_CODES -> NEIGHBOR_BLOCKS;
      case KIND_DISKANN -> DISK_NODES;
      default -> LINKS_0;
    };
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    VectorRows rows = DenseSections.readRows(file);
    int m = file.param(PARAM_M);
    if (m < 1) {
      throw file.corrupt("invalid M " + m);
    }
    long linkBytes = 2L * m * Integer.BYTES;
    return switch (file.kind()) {
      case KIND_PLAIN -> new HnswIndex(rows, readGraph(file, linkBytes));
      case KIND_QUANTIZED ->
          new HnswIndex(
              rows,
              readGraph(file, linkBytes),
              DenseSections.readQuantized(file, rows, /* isFastScan= */ false));
      case KIND_NEIGHBOR_CODES -> readWithNeighborCodes(file, rows, m);
      case KIND_DISKANN -> readDiskAnn(file, rows, m);
      default -> throw file.unsupportedKind();
    };
  }

  private static HnswIndex readWithNeighborCodes(IndexFileReader file, VectorRows rows, int m) {
    int dim = rows.dim();
    int subDim = file.param(PARAM_SUB_DIM);
    if (subDim < 1 || subDim > dim || !NeighborCodes.supportsDim(dim)) {
      throw file.corrupt("invalid subspace dimension " + subDim + " for dimension " + dim);
    }
    HnswGraph graph = readGraph(file, NeighborCodes.blockBytes(dim, subDim, m));
    MemorySegment codebooks = file.section(CODEBOOKS, NeighborCodes.codebookBytes(dim, subDim));
    return new HnswIndex(rows, graph, new NeighborCodes(dim, subDim, m, graph.links0, codebooks));
  }

  private static HnswIndex readDiskAnn(IndexFileReader file, VectorRows rows, int m) {
    HnswGraph graph = readGraph(file, DiskNodeBlocks.strideBytes(rows, m));
    PageAdvice.adviseRandom(graph.links0);
    QuantizedVectors quantized = DenseSections.readQuantized(file, rows, /* isFastScan= */ false);
    return new HnswIndex(rows, graph, quantized, DiskNodeBlocks.of(rows, m, graph.links0));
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
    long listCount = NativeMemory.intAt(starts.address() + 4L * upperCount);
    MemorySegment[] sections = {
      file.section(level0Section(file.kind()), linkStrideBytes * rows),
      file.section(UPPER_ROWS, 4L * upperCount),
      starts,
      file.section(UPPER_LINKS, 4L * shape.m() * listCount)
    };
    return new HnswGraph(shape, sections, linkStrideBytes);
  }
}
