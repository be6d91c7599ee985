package io.elanus.engine.index.vector.rabitq;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import java.lang.foreign.SegmentAllocator;
import org.jspecify.annotations.Nullable;

/// An index that scans [ScanCodes]. It needs no training, and serves a sealed segment until its
/// index is built or rebuilt.
public record ScanIndex(VectorRows vectorRows, ScanCodes codes) implements DenseIndex {
  /// Encodes all rows.
  ///
  /// @param rows not empty, and of a type that [ScanCodes#suits]
  /// @param allocator supplies the native memory of the codes
  public static ScanIndex encode(VectorRows rows, SegmentAllocator allocator) {
    RaBitQSpace space = RaBitQSpace.of(rows);
    long sizeBytes = ScanCodes.sizeBytes(rows.count(), rows.dim());
    ScanCodes codes = new ScanCodes(space, allocator.allocate(sizeBytes, /* byteAlignment= */ 64));
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int group = 0; group < Math.ceilDiv(rows.count(), ScanCodes.GROUP); group++) {
      codes.encode(encoder, group, rows.count());
    }
    return new ScanIndex(rows, codes);
  }

  @Override
  public IndexType type() {
    return IndexType.AUTOINDEX;
  }

  @Override
  public long sizeBytes() {
    return codes.groups().byteSize() + exhaustive().sizeBytes();
  }

  @Override
  public VectorIndex exhaustive() {
    return new FlatIndex(vectorRows);
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    vectorRows.checkFilter(filter);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    out.reset(k, metric());
    scratch.queries.set(vectorRows, queries, query, out);
    try {
      codes.scan(
          vectorRows, rows(), /* firstRow= */ 0, params, filter, scratch, new PreparedQueries());
    } finally {
      vectorRows.keepAlive();
    }
    out.finish();
    scratch.queries.clear();
    SearchScratch.POOL.release(scratch);
  }
}
