package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// Queries copied to native memory, each with its score factor and its result.
///
/// Confined to the caller.
public final class QueryBatch {
  private MemorySegment memory = MemorySegment.NULL;
  private MemorySegment staging = MemorySegment.NULL;
  private float[] factors = new float[1];
  private TopK[] outs = {TopK.NONE};
  private int count;
  private int queryBytes;

  /// One query.
  public void set(VectorRows rows, Column queries, int query, TopK out) {
    prepare(rows, queries, 1);
    put(0, rows, queries, query, out);
  }

  /// Queries `from .. from + n`, each with the result of its number.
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
        "queries of %s and dimension %d",
        queries.type(),
        queries.dim());
    queryBytes = rows.queryBytes();
    count = n;
    long requiredBytes = (long) queryBytes * n;
    if (memory.byteSize() < requiredBytes) {
      memory = NativeMemory.allocate(requiredBytes);
    }
    if (staging.byteSize() < rows.matrix().strideBytes()) {
      staging = NativeMemory.allocate(rows.matrix().strideBytes());
    }
    if (factors.length < n) {
      factors = new float[n];
      outs = new TopK[n];
      java.util.Arrays.fill(outs, TopK.NONE);
    }
  }

  private void put(int i, VectorRows rows, Column queries, int query, TopK out) {
    Invariant.check(query < queries.rows(), "query %d of %d", query, queries.rows());
    rows.putQuery(queries, query, staging, address(i));
    factors[i] = rows.queryFactor(address(i));
    outs[i] = out;
  }

  public int count() {
    return count;
  }

  public long address(int i) {
    return memory.address() + (long) queryBytes * i;
  }

  public float factor(int i) {
    return factors[i];
  }

  public TopK out(int i) {
    return outs[i];
  }

  /// Lets go of the results. Queries are valid up to this call, which keeps their memory reachable.
  public void clear() {
    try {
      java.util.Arrays.fill(outs, 0, count, TopK.NONE);
    } finally {
      java.lang.ref.Reference.reachabilityFence(memory);
    }
  }
}
