package io.elanus.engine.index.vector;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.quantize.CodeQuery;
import io.elanus.engine.index.vector.quantize.Coding;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// Trains a quantiser on a sample and codes all rows. The same seed gives the same codes whatever
/// the parallelism.
///
/// Thread-safe: workers write disjoint ranges.
final class CodesBuilder {
  private static final int SAMPLE_ROWS = 8192;

  /// At high dimensions the sample shrinks to this size, but not below [#MIN_SAMPLE_ROWS].
  private static final long SAMPLE_BYTES = 64 << 20;

  private static final int MIN_SAMPLE_ROWS = 2048;
  private static final int PRODUCTS_AT_ONCE = 256;

  private final VectorRows rows;
  private final @Nullable IvfLists lists;
  private final IntArray listAt;

  private CodesBuilder(VectorRows rows, @Nullable IvfLists lists, Workspace workspace) {
    this.rows = rows;
    this.lists = lists;
    this.listAt = IntArray.allocate(workspace, lists == null ? 0 : rows.count());
    for (int list = 0; lists != null && list < lists.nlist; list++) {
      for (int position = lists.start(list); position < lists.start(list + 1); position++) {
        listAt.set(position, list);
      }
    }
  }

  /// Codes of the rows in their order, or with `lists` in theirs.
  static CodedRows build(
      VectorRows rows, BuildParams params, @Nullable IvfLists lists, BuildContext context) {
    return new CodesBuilder(rows, lists, context.workspace()).build(params, context);
  }

  private CodedRows build(BuildParams params, BuildContext context) {
    Coding asked = java.util.Objects.requireNonNull(params.coding());
    Coding coding = CodingParams.fitted(params.type(), asked, rows.dim());
    Quantizer quantizer;
    try (Workspace training = context.workspace().phase()) {
      quantizer = Quantizer.train(coding, sample(training), context.seed(), context.workspace());
    }
    CodedRows coded =
        CodedRows.allocate(
            params.type(), coding, quantizer, rows, lists != null, context.workspace());
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () -> {
          float[] vector = new float[Quantizer.paddedDim(rows.dim())];
          MemorySegment buffer = context.allocate(rows.queryBytes());
          MemorySegment code = context.allocate(coded.codeBytes);
          return position -> {
            read(position, buffer, vector);
            coded.encode(position, vector, code);
          };
        });
    if (lists != null && rows.isL2()) {
      takeCentresOff(coded, lists, context);
    }
    return coded;
  }

  private RowMatrix sample(Workspace training) {
    long stride = 4L * rows.dim();
    int count =
        Math.clamp(
            rows.count(), 1, Math.clamp(SAMPLE_BYTES / stride, MIN_SAMPLE_ROWS, SAMPLE_ROWS));
    RowMatrix sample =
        new RowMatrix(training.allocate(stride * count).address(), stride, rows.dim(), count);
    MemorySegment buffer = training.allocate(rows.queryBytes());
    float[] vector = new float[rows.dim()];
    for (int i = 0; i < count && rows.count() > 0; i++) {
      training.check();
      read((int) ((long) rows.count() * i / count), buffer, vector);
      NativeMemory.copy(vector, 0, sample.addressOf(i), vector.length);
    }
    return sample;
  }

  /// The vector at a position less its centroid, of unit length before that for COSINE.
  private void read(int position, MemorySegment buffer, float[] vector) {
    int row = lists == null ? position : lists.rowIdAt(position);
    float factor = rows.rowFactor(row);
    java.util.Arrays.fill(vector, 0);
    try {
      long at = rows.asQuery(row, buffer.address());
      long centre = lists == null ? 0 : lists.matrix.addressOf(listAt.get(position));
      for (int i = 0; i < rows.dim(); i++) {
        float off = centre == 0 ? 0 : NativeMemory.floatAt(centre + 4L * i);
        vector[i] = factor * NativeMemory.floatAt(at + 4L * i) - off;
      }
    } finally {
      java.lang.ref.Reference.reachabilityFence(buffer);
    }
  }

  /// The square of `query - centre - code` has `2 × centre × code`, which is no query's business.
  private void takeCentresOff(CodedRows coded, IvfLists of, BuildContext context) {
    CodeQuery aimed = new CodeQuery();
    float[] products = new float[PRODUCTS_AT_ONCE];
    for (int list = 0; list < of.nlist; list++) {
      if (of.start(list) < of.start(list + 1)) {
        context.check();
        coded.aim(of.matrix.addressOf(list), aimed);
        coded.takeOff(aimed, of.start(list), of.start(list + 1), products);
      }
    }
  }
}
