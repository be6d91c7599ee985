package io.elanus.engine.expr.index;

import io.elanus.base.column.Column;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.expr.index.ScalarIndex.Kind;
import io.elanus.engine.expr.index.ValueIndexBuilder.KeySink;
import io.elanus.engine.expr.tree.Geometries;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import org.locationtech.jts.geom.Envelope;

/// A multi-level grid that maps geometries to index keys. It implements the RTREE index type.
///
/// Level `n` divides the bounding box of the column into `2^n` by `2^n` cells. A geometry is
/// indexed at the finest level where its bounding box spans at most two cells along each axis. A
/// key consists of a cell's level, row and column.
///
/// Immutable.
public final class SpatialGrid {
  private static final int MAX_LEVEL = 12;

  /// One byte for the level, and two each for the cell's row and column.
  private static final int KEY_BYTES = 5;

  /// The minimum average number of rows per cell, which determines the finest level.
  private static final int ROWS_PER_CELL = 16;

  /// The column's minimum x, maximum x, minimum y and maximum y.
  private final List<Double> extent;

  private final int maxLevel;

  private SpatialGrid(List<Double> extent, int maxLevel) {
    this.extent = extent;
    this.maxLevel = maxLevel;
  }

  /// Indexes a GEOMETRY column. The index is valid while `workspace` is open.
  public static ScalarIndex buildIndex(Column column, Workspace workspace) {
    // The bounding box of each row, as four doubles.
    MemorySegment bounds = workspace.allocate(32L * column.rows());
    Envelope columnBounds = new Envelope();
    for (int row = 0; row < column.rows(); row++) {
      workspace.checkCancelled();
      Envelope box =
          column.isNull(row)
              ? new Envelope()
              : Geometries.boundsOf(column.data(column.offsetAt(row), column.lengthBytesAt(row)));
      columnBounds.expandToInclude(box);
      bounds.setAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row, box.getMinX());
      bounds.setAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row + 1, box.getMaxX());
      bounds.setAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row + 2, box.getMinY());
      bounds.setAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row + 3, box.getMaxY());
    }
    // Level n has 4^n cells. Choose the finest that still averages ROWS_PER_CELL rows.
    int maxLevel = 0;
    while (maxLevel < MAX_LEVEL && ((column.rows() / ROWS_PER_CELL) >> (2 * (maxLevel + 1))) > 0) {
      maxLevel++;
    }
    List<Double> extent =
        List.of(
            columnBounds.getMinX(),
            columnBounds.getMaxX(),
            columnBounds.getMinY(),
            columnBounds.getMaxY());
    SpatialGrid cells = new SpatialGrid(extent, maxLevel);
    return new ScalarIndex(
        Kind.CELLS,
        List.of(),
        maxLevel,
        extent,
        ValueIndexBuilder.build(column.rows(), sink -> cells.add(bounds, sink), workspace));
  }

  /// Emits the cells of every row. `bounds` holds 32 bytes per row, in the order of `extent`.
  private void add(MemorySegment bounds, KeySink sink) {
    for (int row = 0; row < bounds.byteSize() / 32; row++) {
      double minX = bounds.getAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row);
      double maxX = bounds.getAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row + 1);
      double minY = bounds.getAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row + 2);
      double maxY = bounds.getAtIndex(ValueLayout.JAVA_DOUBLE, 4L * row + 3);
      if (!(minX <= maxX)) {
        continue; // Null and empty geometries intersect nothing.
      }
      int level = maxLevel;
      while (level > 0
          && (column(maxX, level) - column(minX, level) > 1
              || row(maxY, level) - row(minY, level) > 1)) {
        level--;
      }
      for (int y = row(minY, level); y <= row(maxY, level); y++) {
        for (int x = column(minX, level); x <= column(maxX, level); x++) {
          sink.add(row, key(level, y, x), 0, KEY_BYTES);
        }
      }
    }
  }

  /// Returns key ranges that cover every geometry whose bounding box intersects `box`.
  public static List<IndexKeyRange> intersectingRanges(ScalarIndex index, Envelope box) {
    SpatialGrid cells = new SpatialGrid(index.extent(), index.detail());
    List<IndexKeyRange> keys = new ArrayList<>();
    for (int level = 0; level <= cells.maxLevel; level++) {
      int from = cells.column(box.getMinX(), level);
      int to = cells.column(box.getMaxX(), level);
      for (int y = cells.row(box.getMinY(), level); y <= cells.row(box.getMaxY(), level); y++) {
        keys.add(IndexKeyRange.between(key(level, y, from), key(level, y, to)));
      }
    }
    return keys;
  }

  private int column(double x, int level) {
    return cell(x, extent.get(0), extent.get(1), level);
  }

  private int row(double y, int level) {
    return cell(y, extent.get(2), extent.get(3), level);
  }

  /// Maps a coordinate monotonically to a cell. Values outside the extent map to the edge cells.
  private static int cell(double value, double min, double max, int level) {
    int cells = 1 << level;
    double cell = max > min ? Math.floor((value - min) / (max - min) * cells) : 0;
    return (int) Math.max(0, Math.min(cells - 1, cell));
  }

  private static byte[] key(int level, int y, int x) {
    return new byte[] {(byte) level, (byte) (y >> 8), (byte) y, (byte) (x >> 8), (byte) x};
  }
}
