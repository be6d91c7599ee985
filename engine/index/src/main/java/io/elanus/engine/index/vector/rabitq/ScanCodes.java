package io.elanus.engine.index.vector.rabitq;

import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.util.CandidatePool;
import io.elanus.engine.index.vector.util.ScoredId;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The RaBitQ codes of consecutive rows, relative to the center of their space, and the scan over
/// them.
///
/// A scan computes an upper bound of every row's similarity from its code, and scores only the rows
/// whose bound reaches the worst hit so far. A bound fails with a probability of about 0.02%, and
/// that loses a hit only if the row is barely among the best. Data that codes cannot tell apart,
/// such as near-duplicates, makes the scan slower but not less accurate.
///
/// Thread-safe. Groups may be encoded while earlier ones are searched, if the caller publishes the
/// number of encoded rows safely.
public final class ScanCodes {
  /// The number of rows that are encoded together.
  public static final int GROUP = RaBitQKernels.GROUP;

  /// Below this dimension, scoring a row costs about as much as estimating it.
  private static final int MIN_DIM = 32;

  /// Codes are worth reading if a search accepts at least one in this many rows, and returns at
  /// most one in this many accepted rows.
  private static final int MIN_SAVING = 16;

  /// The number of rows whose bounds are held at a time.
  private static final int TILE_ROWS = 1 << 15;

  /// The number of rows that are scored together, so that their cache misses overlap.
  private static final int BATCH = 8;

  private static final ScratchPool<Scan> SCANS = new ScratchPool<>(Scan::new, Scan::sizeBytes);

  private final RaBitQSpace space;
  private final MemorySegment groups;

  /// Wraps the native memory of codes, which [#encode] fills unless it comes from a file.
  public ScanCodes(RaBitQSpace space, MemorySegment groups) {
    this.space = space;
    this.groups = groups;
  }

  /// Returns whether codes speed up the scan of vectors of this type and dimension.
  public static boolean suits(DataType type, int dim) {
    return dim >= MIN_DIM && (type == DataType.FLOAT_VECTOR || NarrowKernels.of(type) != null);
  }

  /// Returns the size of the codes of `rows` vectors of `dim` dimensions.
  public static long sizeBytes(int rows, int dim) {
    return (long) Math.ceilDiv(rows, GROUP) * RaBitQKernels.groupBytes(RaBitQSpace.paddedDim(dim));
  }

  public MemorySegment groups() {
    return groups;
  }

  /// Encodes the rows of group number `group` that are below `rowCount`.
  public void encode(RaBitQEncoder encoder, int group, int rowCount) {
    for (int row = group * GROUP; row < (group + 1) * GROUP; row++) {
      if (row < rowCount) {
        encoder.encode(row, groups, row);
      } else {
        encoder.encodeEmpty(groups, row);
      }
    }
  }

  private long groupAddress(int row) {
    return NativeMemory.addressOf(groups) + (long) (row / GROUP) * space.groupBytes();
  }

  /// Offers the competitive rows to the collector of each query in `scratch`, like [ExactScan].
  ///
  /// @param encodedRows the number of leading rows that have codes; the others are all scored
  /// @param firstRow the segment row number of the first row; a multiple of 64
  /// @param filter the accepted rows of the segment, or null for all
  /// @param prepared belongs to the queries in `scratch`
  public void scan(
      VectorRows rows,
      int encodedRows,
      int firstRow,
      SearchParams params,
      @Nullable RowSet filter,
      SearchScratch scratch,
      PreparedQueries prepared) {
    int accepted = filter == null ? rows.count() : filter.count(firstRow, rows.count());
    TopK first = scratch.queries.out(0);
    boolean hasFloor = first.isFull() || first.competitiveSimilarity() > Float.NEGATIVE_INFINITY;
    if (params.reproducible()
        || accepted < rows.count() / MIN_SAVING
        || (!hasFloor && first.k() > accepted / MIN_SAVING)) {
      ExactScan.scan(rows, firstRow, params, filter, scratch);
      return;
    }
    Scan scan = SCANS.acquire();
    try {
      Target target = new Target(this, rows, firstRow, params, filter, scratch.queries);
      for (int q = 0; q < scratch.queries.count(); q++) {
        RaBitQQuery query = prepared.get(space, rows, scratch.queries, q);
        scan.run(target, q, query, Math.min(encodedRows, rows.count()));
      }
    } finally {
      Reference.reachabilityFence(groups);
    }
    SCANS.release(scan);
  }

  private record Target(
      ScanCodes codes,
      VectorRows rows,
      int firstRow,
      SearchParams params,
      @Nullable RowSet filter,
      QueryBatch queries) {
    /// Returns the mask of the accepted rows of the group that starts at `row`.
    int acceptedAt(int row) {
      int present = rows.count() - row >= GROUP ? -1 : (1 << (rows.count() - row)) - 1;
      return filter == null
          ? present
          : present & (int) (filter.words()[(firstRow + row) >> 6] >>> row);
    }
  }

  /// The reusable state of one query's scan.
  private static final class Scan {
    private final CandidatePool seeds = new CandidatePool();
    private final int[] ids = new int[BATCH];
    private final float[] similarities = new float[BATCH];
    private float[] bounds = new float[0];
    private int pending;
    private int queryIndex;

    /// Null if the query cannot be estimated, and between scans.
    private @Nullable RaBitQQuery query;

    /// The lowest bound that can still enter the result.
    private float floor;

    long sizeBytes() {
      return 4L * bounds.length + 8L * seeds.keys.length;
    }

    void run(Target target, int q, @Nullable RaBitQQuery prepared, int encodedRows) {
      queryIndex = q;
      query = prepared;
      int estimatedRows = prepared == null ? 0 : encodedRows;
      for (int from = 0; from < estimatedRows; from += TILE_ROWS) {
        int to = Math.min(estimatedRows, from + TILE_ROWS);
        flush(target);
        computeBounds(target, from, to);
        scoreSeeds(target, from);
        scoreCompetitive(target, from, to);
      }
      for (int row = estimatedRows; row < target.rows.count(); row++) {
        if ((target.acceptedAt(row & -GROUP) >>> row & 1) != 0) {
          add(target, row);
        }
      }
      flush(target);
      query = null;
    }

    /// Fills `bounds`, and collects the rows with the highest ones in `seeds`.
    private void computeBounds(Target target, int from, int to) {
      int padded = Math.ceilDiv(to - from, GROUP) * GROUP;
      if (bounds.length < padded) {
        bounds = new float[padded];
      }
      // The pool's insertions take linear time, so large result sets get only a partial head start.
      seeds.clear(Math.min(2 * target.queries.out(queryIndex).k() + BATCH, 512));
      RaBitQQuery prepared = Objects.requireNonNull(query);
      float seedFloor = floor;
      int scanned = 0;
      for (int row = from; row < to; row += GROUP) {
        int lanes = target.acceptedAt(row);
        if (lanes != 0) {
          scanned += Integer.bitCount(lanes);
          long group = target.codes.groupAddress(row);
          if (prepared.mayExceed(group, floor)) {
            lanes &= prepared.upperBounds(group, seedFloor, bounds, row - from);
          } else {
            Arrays.fill(bounds, row - from, row - from + GROUP, Float.NEGATIVE_INFINITY);
            lanes = 0;
          }
        }
        for (; lanes != 0; lanes &= lanes - 1) {
          int i = row - from + Integer.numberOfTrailingZeros(lanes);
          if (bounds[i] > seedFloor) {
            seeds.insert(ScoredId.pack(bounds[i], i));
            seedFloor = seeds.isFull() ? ScoredId.similarity(seeds.last()) : floor;
          }
        }
      }
      WorkScope.countScanned(scanned);
    }

    /// Scores the most promising rows first, which raises the floor almost to its final value.
    private void scoreSeeds(Target target, int from) {
      for (int s = 0; s < seeds.size; s++) {
        int i = ScoredId.id(seeds.keys[s]);
        bounds[i] = Float.NaN; // Fails every comparison, so the row is not scored again.
        add(target, from + i);
      }
      flush(target);
    }

    private void scoreCompetitive(Target target, int from, int to) {
      for (int row = from; row < to; row += GROUP) {
        int lanes = target.acceptedAt(row);
        if (lanes != 0) {
          lanes &= ArrayKernels.BEST.atLeast(bounds, row - from, floor);
        }
        for (; lanes != 0; lanes &= lanes - 1) {
          add(target, row + Integer.numberOfTrailingZeros(lanes));
        }
      }
    }

    private void add(Target target, int row) {
      ids[pending++] = row;
      if (pending == BATCH) {
        flush(target);
      }
    }

    /// Scores and offers the pending rows, and updates `floor`.
    private void flush(Target target) {
      WorkScope.checkCancelled();
      VectorRows rows = target.rows;
      QueryBatch queries = target.queries;
      TopK out = queries.out(queryIndex);
      if (pending > 0) {
        rows.scoreRows(
            queries.address(queryIndex), queries.factor(queryIndex), ids, pending, similarities);
        ExactScan.offerGathered(
            rows, target.firstRow, target.params, ids, similarities, pending, out);
        pending = 0;
      }
      if (query != null) {
        float own = ExactScan.minCompetitiveSimilarity(rows, target.params, out);
        floor = query.toEstimate(Math.max(own, out.competitiveSimilarity()));
      }
    }
  }
}
