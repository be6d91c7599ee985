package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Objects;
import java.util.function.IntUnaryOperator;

/// The centroids of a [Codebook], and the statistics of the rows that each was trained on.
///
/// A centroid is a point in the sense of [RaBitQEncoder]. After the rotation its components have
/// similar magnitudes, so it is stored as int8 values and a scale. Codes are relative to this
/// rounded point, so the rounding adds no error to estimates.
///
/// The *table* has these 4-byte values per list:
///
/// | index | type | content |
/// | --- | --- | --- |
/// | 0 | int32 | a count that [ClusteredCodec] defines |
/// | 1 | float32 | the scale of the centroid's int8 values |
/// | 2 | float32 | the squared norm of the centroid |
/// | 3 | float32 | [RaBitQEncoder#dotCenter] of the centroid |
/// | 4 | float32 | the *radius*: the root mean square distance of the rows from the centroid |
///
/// Immutable once the builder has filled it.
final class Centroids {
  private static final int ENTRY_VALUES = 5;
  static final int ENTRY_BYTES = ENTRY_VALUES * Integer.BYTES;

  private static final int SCALE = 1;
  private static final int SQUARED_NORM = 2;
  private static final int DOT_CENTER = 3;
  private static final int RADIUS = 4;

  /// The radius of a [tight][#isTight] list is at most this many rounding errors.
  private static final float TIGHT_ERRORS = 6;

  private static final NarrowKernels KERNELS =
      Objects.requireNonNull(NarrowKernels.of(DataType.INT8_VECTOR));
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final MemorySegment points;
  private final RowMatrix matrix;
  private final int[] table;

  /// Per unit of a centroid's scale.
  private final float maxTightRadius;

  private Centroids(MemorySegment points, int[] table, int dim) {
    this.points = points;
    this.table = table;
    matrix = new RowMatrix(NativeMemory.addressOf(points), dim, dim, count());
    // The rounding error of one value has a variance of 1/12.
    maxTightRadius = TIGHT_ERRORS * (float) Math.sqrt(dim / 12.0);
  }

  static Centroids allocate(int count, int dim, BuildContext context) {
    return new Centroids(context.allocate((long) count * dim), new int[count * ENTRY_VALUES], dim);
  }

  /// The inverse of [#points] and [#storedTable].
  static Centroids open(MemorySegment points, MemorySegment table, int dim) {
    return new Centroids(points, table.toArray(INT), dim);
  }

  /// Returns the int8 values of all centroids.
  MemorySegment points() {
    return points;
  }

  /// Returns the table, with the first value of each list from `counts`.
  MemorySegment storedTable(IntUnaryOperator counts) {
    MemorySegment stored = NativeMemory.allocate((long) count() * ENTRY_BYTES);
    MemorySegment.copy(table, 0, stored, INT, 0, table.length);
    for (int list = 0; list < count(); list++) {
      stored.set(INT, (long) list * ENTRY_BYTES, counts.applyAsInt(list));
    }
    return stored;
  }

  /// Stores a centroid, and replaces `point` with its rounded value.
  void setPoint(int list, float[] point, RaBitQEncoder encoder) {
    float largest = 0;
    for (float value : point) {
      largest = Math.max(largest, Math.abs(value));
    }
    float scale = Math.max(Float.MIN_NORMAL, largest / Byte.MAX_VALUE);
    for (int i = 0; i < point.length; i++) {
      int level = Math.round(point[i] / scale);
      points.set(ValueLayout.JAVA_BYTE, (long) list * point.length + i, (byte) level);
      point[i] = level * scale;
    }
    set(list, SCALE, scale);
    set(list, SQUARED_NORM, ArrayKernels.BEST.dot(point, point, point.length));
    set(list, DOT_CENTER, encoder.dotCenter(point));
  }

  /// Stores the rounded centroid in `point`.
  void copyPoint(int list, float[] point) {
    float scale = scale(list);
    long values = addressOf(list);
    for (int i = 0; i < point.length; i++) {
      point[i] = NativeMemory.byteAt(values + i) * scale;
    }
  }

  /// Returns the address of a centroid's int8 values.
  long addressOf(int list) {
    return matrix.addressOf(list);
  }

  float scale(int list) {
    return get(list, SCALE);
  }

  int dim() {
    return matrix.dim();
  }

  void setRadius(int list, float radius) {
    set(list, RADIUS, radius);
  }

  private void set(int list, int index, float value) {
    table[list * ENTRY_VALUES + index] = Float.floatToRawIntBits(value);
  }

  int count() {
    return table.length / ENTRY_VALUES;
  }

  /// Returns the count that [#storedTable] was given for a list.
  int storedCount(int list) {
    return table[list * ENTRY_VALUES];
  }

  float squaredNorm(int list) {
    return get(list, SQUARED_NORM);
  }

  float dotCenter(int list) {
    return get(list, DOT_CENTER);
  }

  float radius(int list) {
    return get(list, RADIUS);
  }

  /// Returns whether a list is *tight*: so small, for its distance from the center, that the
  /// rounding of its centroid and of the estimates hides the differences between its rows.
  boolean isTight(int list) {
    return radius(list) < maxTightRadius(list);
  }

  float maxTightRadius(int list) {
    return maxTightRadius * scale(list);
  }

  private float get(int list, int index) {
    return Float.intBitsToFloat(table[list * ENTRY_VALUES + index]);
  }

  /// Stores the dot product of a float32 point with the centroid of `lists[i]` in `out[i]`.
  ///
  /// @param out has room for `count` rounded up to a multiple of 4
  void dots(MemorySegment point, int[] lists, int count, float[] out) {
    KERNELS.dots(
        NativeMemory.addressOf(point), new NarrowKernels.Rows(matrix, lists, 0, count), out);
    for (int i = 0; i < count; i++) {
      out[i] *= scale(lists[i]);
    }
  }
}
