package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import io.elanus.engine.index.vector.util.ReservoirTopK;
import io.elanus.engine.index.vector.util.ScoredId;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/// The rows that an index leaves out of its training samples, lists and graph, and that every
/// search scores instead.
///
/// One row far from the others would widen the steps of a quantizer until the other rows all have
/// the same code. Under IP, it would also be the only neighbor of half the nodes of a graph. A row
/// is an outlier if it is [extreme][NormWriter#inverseNorm], or if it is one of a few that are much
/// farther from a typical row than all the rest. The other rows are *ordinary*.
///
/// Immutable.
public final class Outliers {
  static final Outliers NONE = new Outliers(new IntArray(MemorySegment.NULL));

  private static final int COUNT_SECTION = 2;
  private static final int ROWS_SECTION = 3;

  /// A distant row is this many times farther from the typical row than the rest.
  private static final float DISTANCE_RATIO = 4;

  /// Distant rows are limited to this many or 1% of a segment, which bounds the cost of a search.
  private static final int MAX_DISTANT_ROWS = 256;

  /// The number of rows among which the typical one is chosen.
  private static final int SAMPLE_ROWS = 15;

  /// Must not exceed the initial batch capacity of [SearchScratch].
  private static final int BATCH = 64;

  /// In ascending order.
  private final IntArray rows;

  private Outliers(IntArray rows) {
    this.rows = rows;
  }

  /// Finds the outliers of `vectors`. The result is in `workspace`.
  static Outliers find(VectorRows vectors, Workspace workspace) {
    if (vectors.isBinary()) {
      return NONE;
    }
    BitSet found = new BitSet();
    try (Workspace temporary = workspace.phase()) {
      long buffer = NativeMemory.addressOf(temporary.allocate(vectors.queryBytes()));
      for (int row = 0; row < vectors.count(); row++) {
        temporary.checkCancelled();
        if (Float.isNaN(vectors.queryFactor(vectors.asQuery(row, buffer)))) {
          found.set(row);
        }
      }
      // Normalized rows cannot be far from each other.
      if (vectors.metric() != MetricType.COSINE) {
        addDistant(vectors.asMetricSpace(), buffer, found, temporary);
      }
    } finally {
      vectors.keepAlive();
    }
    IntArray rows = IntArray.allocate(workspace, found.cardinality());
    for (int i = 0, row = found.nextSetBit(0); row >= 0; row = found.nextSetBit(row + 1)) {
      rows.set(i++, row);
    }
    return new Outliers(rows);
  }

  private static void addDistant(VectorRows space, long buffer, BitSet found, Workspace workspace) {
    int remaining = space.count() - found.cardinality();
    if (remaining < SAMPLE_ROWS) {
      return;
    }
    long typical = space.asQuery(typicalRow(space, buffer), buffer);
    ReservoirTopK farthest = new ReservoirTopK();
    farthest.reset(1 + Math.min(remaining / 4, Math.max(MAX_DISTANT_ROWS, remaining / 100)));
    float[] similarities = new float[BATCH];
    for (int from = 0; from < space.count(); from += BATCH) {
      workspace.checkCancelled();
      int n = Math.min(BATCH, space.count() - from);
      space.scoreRange(typical, /* factor= */ 1, from, n, similarities);
      for (int i = 0; i < n; i++) {
        if (!found.get(from + i)) {
          farthest.offer(ScoredId.pack(-similarities[i], from + i));
        }
      }
    }
    int count = farthest.finish();
    long[] keys = farthest.sortedKeys();
    float squaredLimit = DISTANCE_RATIO * DISTANCE_RATIO * ScoredId.similarity(keys[count - 1]);
    for (int i = 0; i < count && ScoredId.similarity(keys[i]) > squaredLimit; i++) {
      found.set(ScoredId.id(keys[i]));
    }
  }

  /// Returns the row of a sample whose median distance to the others is smallest.
  private static int typicalRow(VectorRows space, long buffer) {
    int[] sample = new int[SAMPLE_ROWS];
    Arrays.setAll(sample, i -> (int) ((long) space.count() * i / SAMPLE_ROWS));
    float[] similarities = new float[BATCH];
    long best = Long.MAX_VALUE;
    for (int row : sample) {
      space.scoreRows(
          space.asQuery(row, buffer), /* factor= */ 1, sample, SAMPLE_ROWS, similarities);
      Arrays.sort(similarities, 0, SAMPLE_ROWS);
      best = Math.min(best, ScoredId.pack(similarities[SAMPLE_ROWS / 2], row));
    }
    return ScoredId.id(best);
  }

  /// Opens the outliers of a file in place. A file without their sections has none.
  static Outliers read(IndexFileReader file) {
    if (!file.hasSection(COUNT_SECTION)) {
      return NONE;
    }
    int count = new IntArray(file.section(COUNT_SECTION, Integer.BYTES)).get(0);
    return new Outliers(new IntArray(file.section(ROWS_SECTION, 4L * count)));
  }

  /// Appends the sections, unless there are no outliers.
  void write(IndexFileWriter file) {
    if (count() > 0) {
      IntArray count = new IntArray(NativeMemory.allocate(Integer.BYTES));
      count.set(0, count());
      file.addSection(COUNT_SECTION, count.memory());
      file.addSection(ROWS_SECTION, rows.memory());
    }
  }

  public int count() {
    return rows.length();
  }

  /// Returns the row of the `index`-th outlier.
  public int rowAt(int index) {
    return rows.get(index);
  }

  /// Returns the `index`-th row that is not an outlier.
  public int ordinaryRowAt(int index) {
    int low = 0;
    int high = count();
    while (low < high) {
      int middle = (low + high) >>> 1;
      // This outlier follows `rowAt(middle) - middle` ordinary rows.
      if (rowAt(middle) - middle > index) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return index + low;
  }

  /// Offers the accepted outliers to the collector of each query in `scratch`. Overwrites the
  /// scratch's batch.
  ///
  /// @param filter the accepted rows, or null for all
  public void offer(
      VectorRows vectors, SearchParams params, @Nullable RowSet filter, SearchScratch scratch) {
    QueryBatch queries = scratch.queries;
    int next = 0;
    while (next < count()) {
      WorkScope.checkCancelled();
      int n = 0;
      for (; next < count() && n < BATCH; next++) {
        scratch.ids[n] = rowAt(next);
        n += filter == null || filter.contains(scratch.ids[n]) ? 1 : 0;
      }
      for (int q = 0; q < queries.count(); q++) {
        vectors.scoreRows(
            queries.address(q), queries.factor(q), scratch.ids, n, scratch.similarities);
        ExactScan.offerGathered(
            vectors,
            /* firstRow= */ 0,
            params,
            scratch.ids,
            scratch.similarities,
            n,
            queries.out(q));
      }
    }
  }
}
