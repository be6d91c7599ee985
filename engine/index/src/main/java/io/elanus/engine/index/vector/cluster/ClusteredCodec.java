package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.lang.foreign.MemorySegment;

/// Stores a [ClusteredIndex] as kind 13. The header parameters are the numbers of lists and of
/// groups, the index type (0 for AUTOINDEX and 1 for IVF_RABITQ), and the number of parents. Builds
/// that predate parents ignore them, and score all centroids.
///
/// | section | content |
/// | --- | --- |
/// | 60 | the center and the rotation; see [RaBitQSpace#toStored] |
/// | 61 | the groups of codes |
/// | 64, 65 | the points and the table of the [Centroids] |
/// | 66 | the row at each position, as int32 |
/// | 67 | the position of each row, as int32 |
/// | 68, 69 | the points and the table of the parents, if there are any |
///
/// The norms and the outliers are stored by [DenseSections].
final class ClusteredCodec implements IndexCodec {
  private static final int KIND = 13;

  private static final int PARAM_LISTS = 0;
  private static final int PARAM_GROUPS = 1;
  private static final int PARAM_TYPE = 2;
  private static final int PARAM_PARENTS = 3;

  private static final int SPACE = 60;
  private static final int CODES = 61;
  private static final int CENTROIDS = 64;
  private static final int LISTS = 65;
  private static final int ROW_IDS = 66;
  private static final int POSITIONS = 67;
  private static final int PARENT_CENTROIDS = 68;
  private static final int PARENTS = 69;

  @Override
  public boolean reads(int kind) {
    return kind == KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex built) {
    ClusteredIndex index = (ClusteredIndex) built;
    Centroids centroids = index.centroids();
    int groups = index.rowIds().length() / RaBitQKernels.GROUP;
    int type = index.type() == IndexType.IVF_RABITQ ? 1 : 0;
    IndexFileWriter file =
        new IndexFileWriter(index, KIND, centroids.count(), groups, type, index.parents().count());
    DenseSections.writeRows(index.vectorRows(), file);
    file.addSection(SPACE, index.space().toStored());
    file.addSection(CENTROIDS, centroids.points());
    file.addSection(LISTS, centroids.storedTable());
    file.addPagedSection(CODES, index.codes());
    file.addSection(ROW_IDS, index.rowIds().memory());
    file.addSection(POSITIONS, index.positions().memory());
    if (index.parents().count() > 0) {
      file.addSection(PARENT_CENTROIDS, index.parents().points());
      file.addSection(PARENTS, index.parents().storedTable());
    }
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    VectorRows rows = DenseSections.readRows(file);
    if (rows.isBinary()) {
      throw file.unsupportedKind();
    }
    int dim = rows.dim();
    RaBitQSpace space =
        RaBitQSpace.fromStored(file.section(SPACE, RaBitQSpace.storedBytes(dim)), dim);
    long groups = file.param(PARAM_GROUPS);
    return new ClusteredIndex(
        file.param(PARAM_TYPE) == 0 ? IndexType.AUTOINDEX : IndexType.IVF_RABITQ,
        rows,
        space,
        new ClusteredIndex.Levels(
            readCentroids(file, PARAM_LISTS, CENTROIDS, LISTS, space.dim()),
            readCentroids(file, PARAM_PARENTS, PARENT_CENTROIDS, PARENTS, space.dim())),
        file.pagedSection(CODES, groups * space.groupBytes()),
        new ClusteredIndex.Order(
            new IntArray(file.section(ROW_IDS, groups * RaBitQKernels.GROUP * Integer.BYTES)),
            new IntArray(file.section(POSITIONS, (long) rows.count() * Integer.BYTES))),
        /* literal= */ null);
  }

  private static Centroids readCentroids(
      IndexFileReader file, int countParam, int points, int table, int dim) {
    long count = file.param(countParam);
    return count == 0
        ? Centroids.open(MemorySegment.NULL, MemorySegment.NULL, dim)
        : Centroids.open(
            file.section(points, count * dim),
            file.section(table, count * Centroids.ENTRY_BYTES),
            dim);
  }
}
