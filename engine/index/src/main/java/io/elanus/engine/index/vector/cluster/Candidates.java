package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.util.IdSet;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import java.util.Arrays;
import java.util.List;

/// The rows of several indexes that wait to be rescored, in the order of their upper bounds.
///
/// Rescoring reads the original vectors, which may be on disk. It is therefore deferred until the
/// lists have been scanned, and done in batches that are prefetched. Only the very best candidates
/// are rescored earlier, which yields a floor that keeps most rows out of the queue.
///
/// Not thread-safe. Instances are reusable.
final class Candidates {
  /// The queue is emptied at this size, so that its memory does not depend on the data.
  private static final int MAX_QUEUED = 1 << 16;

  private static final int MIN_BATCH = 16;
  private static final int MAX_BATCH = 1024;

  /// The best `k` candidates are rescored when this many are queued, plus a multiple of `k`, and
  /// again whenever the queue has tripled.
  private static final int FIRST_RESCORE = 256;

  /// Replaces [#FIRST_RESCORE] if the vectors are cold, because each batch then waits for its
  /// reads.
  private static final int FIRST_COLD_RESCORE = 1024;

  /// Rows whose bounds enclose the ceiling are rescored when this many are queued.
  private static final int CEILING_BATCH = 256;

  private final LongHeap queue = new LongHeap();
  private final IdSet addedOnce = new IdSet();
  private final int[] batch = new int[MAX_BATCH];
  private final int[] rowIds = new int[MAX_BATCH];
  private final float[] similarities = new float[MAX_BATCH];
  private final QueryBatch queries = new QueryBatch();

  private List<VectorRows> parts = List.of();

  /// The id of the first row of each part, followed by the total number of rows.
  private int[] firstIds = {0};

  private SearchParams params = SearchParams.DEFAULT;
  private int firstRescore;
  private int nextRescore;
  private int queuedAtCeiling;
  private float floor;
  private float radius;
  private float ceiling;

  /// Sets the vectors that ids refer to, which all have the same type, dimension and metric.
  void setParts(List<VectorRows> newParts, int[] newFirstIds) {
    parts = newParts;
    firstIds = newFirstIds;
    firstRescore = FIRST_RESCORE;
    for (VectorRows part : parts) {
      firstRescore = part.isCold() ? FIRST_COLD_RESCORE : firstRescore;
    }
  }

  /// Starts a query whose hits go to `out`, and returns its prepared form.
  QueryBatch start(Column vectors, int query, SearchParams newParams, TopK out) {
    queries.set(parts.getFirst(), vectors, query, out);
    params = newParams;
    queue.clear();
    addedOnce.clear();
    queuedAtCeiling = 0;
    nextRescore = (int) Math.min(MAX_QUEUED, firstRescore + 4L * out.k());
    updateFloor();
    radius = floor;
    float inner = params.isRange() ? params.rangeFilter() : Float.NaN;
    boolean isLargerBetter = parts.getFirst().metric().isLargerBetter();
    ceiling = Float.isNaN(inner) ? Float.POSITIVE_INFINITY : isLargerBetter ? inner : -inner;
    return queries;
  }

  /// Returns the lowest similarity that can still enter the result.
  float floor() {
    return floor;
  }

  /// Returns the lowest similarity within the search range, or negative infinity.
  float radius() {
    return radius;
  }

  /// Returns the highest similarity within the search range.
  float ceiling() {
    return ceiling;
  }

  /// Returns whether there are enough hits and candidates for a result, which may be short only in
  /// a range search.
  boolean canFillResult() {
    TopK out = queries.out(0);
    return params.isRange() || out.isFull() || (long) out.size() + queue.size() >= out.k();
  }

  /// Queues a row unless its bound is below the floor.
  void add(int id, float upperBound) {
    if (upperBound < floor) {
      return;
    }
    queue.push(ScoredId.pack(upperBound, id));
    if (upperBound > ceiling && ++queuedAtCeiling == CEILING_BATCH) {
      // No floor can spare these rows, and they raise it almost to the ceiling.
      rescore(CEILING_BATCH);
      queuedAtCeiling = 0;
    } else if (queue.size() >= MAX_QUEUED) {
      rescoreAll();
    } else if (queue.size() >= nextRescore) {
      rescore(queries.out(0).k());
      nextRescore = (int) Math.min(MAX_QUEUED, 3L * nextRescore);
    }
  }

  /// Like [#add] for a row that may have two copies, of which only the first competitive one
  /// counts.
  void addOnce(int id, float upperBound) {
    if (upperBound >= floor && addedOnce.add(id)) {
      add(id, upperBound);
    }
  }

  /// Scores `rows` at once. Their ids start at `firstId`.
  void scoreAll(RowSet rows, int firstId) {
    long[] words = rows.words();
    int count = 0;
    for (int w = 0; w < words.length; w++) {
      for (long bits = words[w]; bits != 0; bits &= bits - 1) {
        batch[count++] = firstId + w * Long.SIZE + Long.numberOfTrailingZeros(bits);
        if (count == MAX_BATCH) {
          forEachPart(count, this::score);
          count = 0;
        }
      }
    }
    forEachPart(count, this::score);
    updateFloor();
  }

  /// Rescores candidates until no other can enter the result, and empties the queue.
  void rescoreAll() {
    // The floor rises quickly at first, so early batches are small.
    int size = Math.clamp(queries.out(0).k(), MIN_BATCH, MAX_BATCH);
    while (rescoreBatch(size)) {
      size = Math.min(4 * size, MAX_BATCH);
    }
    queue.clear();
  }

  private void rescore(int limit) {
    int remaining = limit;
    while (remaining > 0 && rescoreBatch(Math.min(remaining, MAX_BATCH))) {
      remaining -= MAX_BATCH;
    }
  }

  /// Rescores up to `limit` of the best candidates, and returns whether there were that many.
  private boolean rescoreBatch(int limit) {
    WorkScope.checkCancelled();
    int count = 0;
    while (count < limit && !queue.isEmpty() && ScoredId.similarity(queue.peek()) >= floor) {
      batch[count++] = ScoredId.id(queue.pop());
    }
    if (parts.size() > 1) {
      Arrays.sort(batch, 0, count);
    }
    // The reads of all segments overlap.
    forEachPart(count, (part, size) -> parts.get(part).prefetch(rowIds, size));
    forEachPart(count, this::score);
    updateFloor();
    return count == limit;
  }

  private void score(int part, int size) {
    VectorRows rows = parts.get(part);
    rows.scoreRows(queries.address(0), queries.factor(0), rowIds, size, similarities);
    ExactScan.offerGathered(
        rows, firstIds[part], params, rowIds, similarities, size, queries.out(0));
  }

  /// Receives the number of a part whose rows are the first `size` of `rowIds`.
  private interface PartAction {
    void run(int part, int size);
  }

  /// Runs `action` for each part that has rows among the first `count` of the batch, which is
  /// grouped by part.
  private void forEachPart(int count, PartAction action) {
    int next = 0;
    while (next < count) {
      int part = partOf(firstIds, batch[next]);
      int size = 0;
      while (next < count && batch[next] < firstIds[part + 1]) {
        rowIds[size++] = batch[next++] - firstIds[part];
      }
      action.run(part, size);
    }
  }

  /// Returns the index of the last value of the strictly ascending `firstIds` that is at most `id`.
  static int partOf(int[] firstIds, int id) {
    int found = Arrays.binarySearch(firstIds, id);
    return found >= 0 ? found : -found - 2;
  }

  private void updateFloor() {
    floor = ExactScan.minCompetitiveSimilarity(parts.getFirst(), params, queries.out(0));
  }

  /// Drops the references to the vectors and the collector.
  void clear() {
    queries.clear();
    parts = List.of();
  }

  long sizeBytes() {
    return queue.sizeBytes() + addedOnce.sizeBytes();
  }
}
