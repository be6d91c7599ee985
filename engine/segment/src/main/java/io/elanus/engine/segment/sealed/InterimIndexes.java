package io.elanus.engine.segment.sealed;

import io.elanus.base.id.FieldId;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.rabitq.ScanIndex;
import java.lang.foreign.SegmentAllocator;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;

/// Gives [ScanCodes] to the vector fields of a sealed segment whose indexes are still being built,
/// which can take minutes. The first search of a field starts the encoding in the background, so a
/// bulk load that is not searched pays nothing. The codes are freed with the segment.
///
/// Thread-safe.
final class InterimIndexes {
  /// An exact scan of fewer rows takes less than the rest of a request.
  private static final int MIN_ROWS = 4096;

  private final Set<FieldId> indexedFields;
  private final SegmentAllocator allocator;
  private final Executor executor;
  private final Set<FieldId> started = ConcurrentHashMap.newKeySet();
  private final Map<FieldId, VectorIndex> encoded = new ConcurrentHashMap<>();

  /// See [SealedSegment#enableInterimIndexes].
  InterimIndexes(Set<FieldId> indexedFields, SegmentAllocator allocator, Executor executor) {
    this.indexedFields = Set.copyOf(indexedFields);
    this.allocator = allocator;
    this.executor = executor;
  }

  /// Returns the interim index that replaces a field's brute-force index, or `exact` itself.
  VectorIndex replace(FieldId field, VectorIndex exact) {
    VectorIndex interim = encoded.get(field);
    if (interim != null) {
      return interim.metric() == exact.metric() ? interim : exact;
    }
    if (exact instanceof DenseIndex dense
        && exact.rows() >= MIN_ROWS
        && ScanCodes.suits(exact.vectors().type(), exact.dim())
        && !indexedFields.contains(field)
        && started.add(field)) {
      executor.execute(() -> encoded.put(field, ScanIndex.encode(dense.vectorRows(), allocator)));
    }
    return exact;
  }
}
