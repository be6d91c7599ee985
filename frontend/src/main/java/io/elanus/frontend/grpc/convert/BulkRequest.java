package io.elanus.frontend.grpc.convert;

import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A parsed insert or upsert whose float vectors remain in the request buffer.
///
/// Immutable, provided that the buffer is not modified.
///
/// @param message the request, with empty float lists where vectors were extracted
/// @param floats per entry of `fields_data`, its little-endian floats or null; empty if nothing was
///   extracted
/// @param sizeBytes the serialized size of the whole request
public record BulkRequest<T>(T message, List<@Nullable MemorySegment> floats, int sizeBytes) {

  private static final int MAX_LISTED_ROWS = 1 << 16;

  /// Returns how many of the `claimed` rows an error response lists in `err_index`. The count is
  /// bounded, because the claim is unverified and the error may be a lack of memory.
  public int errorIndexCount(int claimed) {
    return Math.min(claimed, Math.min(sizeBytes, MAX_LISTED_ROWS));
  }
}
