package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Arrays;

/// A reusable batch of queries in native memory, each with its score factor and its collector.
///
/// Not thread-safe.
public final class QueryBatch {
  private MemorySegment memory = MemorySegment.NULL;

  /// Holds one float16, bfloat16 or int8 query while it is widened to float32.
  private MemorySegment staging = MemorySegment.NULL;

  private float[] factors = new float[1];
  private TopK[] outs = {TopK.NONE};
  private int count;
  private int queryBytes;

  /// Loads a single query, which must have the type and dimension of `rows`.
  public void set(VectorRows rows, Column queries, int query, TopK out) {
    prepare(rows, queries, 1);
    put(0, rows, queries, query, out);
  }

  /// Loads the queries `[from, from + n)`. Query `q` collects its hits in `results[q]`.
  public void set(VectorRows rows, Column queries, int from, int n, TopK[] results) {
    prepare(rows, queries, n);
    for (int i = 0; i < n; i++) {
      put(i, rows, queries, from + i, results[from + i]);
    }
  }

  private void prepare(VectorRows rows, Column queries, int n) {
    Column column = rows.column();
    Invariant.check(
        queries.type() == column.type() && queries.dim() == column.dim(),
        "queries of type %s and dimension %d do not match the index",
        queries.type(),
        queries.dim());
    queryBytes = rows.queryBytes();
    count = n;
    long requiredBytes = (long) queryBytes * n;
    if (memory.byteSize() < requiredBytes) {
      // An embedding list is one batch, however long. Each query also has a factor and a collector.
      WorkScope.reserve(requiredBytes + 8L * n);
      memory = NativeMemory.allocate(requiredBytes);
    }
    if (staging.byteSize() < rows.strideBytes()) {
      staging = NativeMemory.allocate(rows.strideBytes());
    }
    if (factors.length < n) {
      factors = new float[n];
      outs = new TopK[n];
      Arrays.fill(outs, TopK.NONE);
    }
  }

  private void put(int i, VectorRows rows, Column queries, int query, TopK out) {
    Invariant.check(
        query < queries.rows(), "query %d is out of bounds for %d queries", query, queries.rows());
    rows.putQuery(queries, query, staging, address(i));
    factors[i] = rows.queryFactor(address(i));
    outs[i] = out;
  }

  public int count() {
    return count;
  }

  /// Returns the native address of query `i` of the batch.
  public long address(int i) {
    return NativeMemory.addressOf(memory) + (long) queryBytes * i;
  }

  /// Returns the inverse norm of query `i` for COSINE, otherwise 1.
  public float factor(int i) {
    return factors[i];
  }

  /// Returns whether query `i` is too long or too short for the estimates of an index, so that it
  /// needs a scan.
  public boolean isExtreme(int i) {
    return Float.isNaN(factors[i]);
  }

  /// Returns the collector of query `i`.
  public TopK out(int i) {
    return outs[i];
  }

  /// Drops the references to the collectors. Query addresses stay valid until this call, which acts
  /// as a reachability fence.
  public void clear() {
    try {
      Arrays.fill(outs, 0, count, TopK.NONE);
    } finally {
      Reference.reachabilityFence(memory);
    }
  }
}
