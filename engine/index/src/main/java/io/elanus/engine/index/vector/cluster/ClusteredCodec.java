package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Stores a [ClusteredIndex] as kind 13. The header parameters are the number of lists, the number
/// of groups of first copies, the index type (0 for AUTOINDEX and 1 for IVF_RABITQ), an unused one,
/// and the number of groups of second copies, which is 0 if there are none.
///
/// | section | content |
/// | --- | --- |
/// | 60 | the center and the rotation; see [RaBitQSpace#toStored] |
/// | 61 | the groups of the first copies |
/// | 64, 65 | the points and the table of the [Centroids] |
/// | 66 | the row at each position, as int32 |
/// | 67 | the position of each row, as int32 |
/// | 70, 71 | like 61 and 66, for the second copies |
/// | 72 | the first group of each list's second copies, as int32 |
///
/// The norms and the outliers are stored by [DenseSections].
final class ClusteredCodec implements IndexCodec {
  private static final int KIND = 13;

  private static final int PARAM_LISTS = 0;
  private static final int PARAM_GROUPS = 1;
  private static final int PARAM_TYPE = 2;
  private static final int PARAM_SECOND_GROUPS = 4;

  private static final int SPACE = 60;
  private static final int CODES = 61;
  private static final int CENTROIDS = 64;
  private static final int LISTS = 65;
  private static final int ROW_IDS = 66;
  private static final int POSITIONS = 67;
  private static final int SECOND_CODES = 70;
  private static final int SECOND_ROW_IDS = 71;
  private static final int SECOND_LISTS = 72;

  @Override
  public boolean reads(int kind) {
    return kind == KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex built) {
    ClusteredIndex index = (ClusteredIndex) built;
    Centroids centroids = index.centroids();
    CodeLists first = index.firstCopies();
    CodeLists second = index.secondCopies();
    int type = index.type() == IndexType.IVF_RABITQ ? 1 : 0;
    int secondGroups = second == null ? 0 : second.groups();
    IndexFileWriter file =
        new IndexFileWriter(index, KIND, centroids.count(), first.groups(), type, 0, secondGroups);
    DenseSections.writeRows(index.vectorRows(), file);
    file.addSection(SPACE, index.space().toStored());
    file.addSection(CENTROIDS, centroids.points());
    file.addSection(LISTS, centroids.storedTable());
    if (second != null) {
      IntArray starts = new IntArray(NativeMemory.allocate(4L * centroids.count()));
      for (int list = 0; list < starts.length(); list++) {
        starts.set(list, second.firstGroup(list));
      }
      file.addSection(SECOND_LISTS, starts.memory());
    }
    file.addPagedSection(CODES, first.codes());
    file.addSection(ROW_IDS, first.rowIds().unverified());
    file.addSection(POSITIONS, index.positions().memory());
    if (second != null) {
      file.addPagedSection(SECOND_CODES, second.codes());
      file.addPagedSection(SECOND_ROW_IDS, second.rowIds());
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
    long lists = file.param(PARAM_LISTS);
    Centroids centroids =
        Centroids.open(
            file.section(CENTROIDS, lists * space.dim()),
            file.section(LISTS, lists * Centroids.ENTRY_BYTES),
            space.dim());
    long groups = file.param(PARAM_GROUPS);
    PagedMemory rowIds = PagedMemory.of(file.section(ROW_IDS, groups * CodeLists.GROUP_ID_BYTES));
    rowIds.verifyAll(); // Reads nothing, but spares each search the checks of remote memory.
    CodeLists first =
        new CodeLists(
            centroids.firstGroups(),
            space.groupBytes(),
            file.pagedSection(CODES, groups * space.groupBytes()),
            rowIds);
    IntArray positions = new IntArray(file.section(POSITIONS, (long) rows.count() * Integer.BYTES));
    return new ClusteredIndex(
        file.param(PARAM_TYPE) == 0 ? IndexType.AUTOINDEX : IndexType.IVF_RABITQ,
        rows,
        space,
        centroids,
        new ClusteredIndex.Copies(first, positions, readSecondCopies(file, space.groupBytes())));
  }

  private static @Nullable CodeLists readSecondCopies(IndexFileReader file, int groupBytes) {
    int groups = file.param(PARAM_SECOND_GROUPS);
    if (groups == 0) {
      return null;
    }
    int lists = file.param(PARAM_LISTS);
    IntArray starts = new IntArray(file.section(SECOND_LISTS, (long) lists * Integer.BYTES));
    int[] firstGroups = new int[lists + 1];
    Arrays.setAll(firstGroups, list -> list < lists ? starts.get(list) : groups);
    return new CodeLists(
        firstGroups,
        groupBytes,
        file.pagedSection(SECOND_CODES, (long) groups * groupBytes),
        file.pagedSection(SECOND_ROW_IDS, (long) groups * CodeLists.GROUP_ID_BYTES));
  }
}
