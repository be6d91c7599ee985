package io.elanus.engine.index.vector.ivf;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.FastScanVectors;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.RowMajorVectors;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.lang.foreign.MemorySegment;

/// Stores an [IvfIndex]. The only header parameter is `nlist`. Sections 20 to 23 hold the
/// [IvfLists]; the quantized kinds leave section 23 empty and add the sections of [DenseSections].
///
/// The *kind* is the number in the file header that identifies the layout; see [IndexCodec].
final class IvfCodec implements IndexCodec {
  private static final int KIND_FLAT = 3;
  private static final int KIND_ROW_MAJOR = 7;
  private static final int KIND_FAST_SCAN = 9;

  private static final int CENTROIDS = 20;
  private static final int LIST_STARTS = 21;
  private static final int ROW_IDS = 22;
  private static final int LIST_VECTORS = 23;

  @Override
  public boolean reads(int kind) {
    return kind == KIND_FLAT || kind == KIND_ROW_MAJOR || kind == KIND_FAST_SCAN;
  }

  @Override
  public IndexFileWriter encode(VectorIndex index) {
    IvfIndex ivf = (IvfIndex) index;
    IvfLists lists = ivf.lists();
    QuantizedVectors codes = ivf.codes();
    int kind =
        switch (codes) {
          case null -> KIND_FLAT;
          case RowMajorVectors _ -> KIND_ROW_MAJOR;
          case FastScanVectors _ -> KIND_FAST_SCAN;
        };
    IndexFileWriter file = new IndexFileWriter(index, kind, lists.nlist);
    DenseSections.writeRows(ivf.vectorRows(), file);
    file.addSection(CENTROIDS, lists.centroids);
    file.addSection(LIST_STARTS, lists.starts);
    file.addSection(ROW_IDS, lists.rowIds);
    file.addPagedSection(LIST_VECTORS, lists.vectors);
    if (codes != null) {
      DenseSections.writeQuantized(codes, /* isPaged= */ true, file);
    }
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    VectorRows rows = DenseSections.readRows(file);
    int nlist = file.param(0);
    if (nlist < 1) {
      throw file.corrupt("invalid nlist " + nlist);
    }
    boolean isFlat = file.kind() == KIND_FLAT;
    MemorySegment[] sections = {
      file.section(CENTROIDS, (long) rows.queryBytes() * nlist),
      file.section(LIST_STARTS, 4L * (nlist + 1)),
      file.section(ROW_IDS, 4L * rows.count())
    };
    PagedMemory vectors =
        file.pagedSection(LIST_VECTORS, isFlat ? rows.strideBytes() * rows.count() : 0);
    QuantizedVectors codes =
        isFlat ? null : DenseSections.readQuantized(file, rows, file.kind() == KIND_FAST_SCAN);
    return new IvfIndex(rows, new IvfLists(rows, nlist, sections, vectors), codes);
  }
}
