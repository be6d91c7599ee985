package io.elanus.frontend.grpc.convert;

import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// An insert or upsert as it came from the wire, its float vectors left where they are in the
/// request's bytes: `floats[i]` belongs to `fields_data[i]` (null for other types), whose own list
/// is empty then. `sizeBytes` is the whole request.
///
/// Immutable: nobody writes the bytes any more.
public record BulkRequest<T>(T message, List<@Nullable MemorySegment> floats, int sizeBytes) {

  private static final int MAX_LISTED_ROWS = 1 << 16;

  /// Returns how many of the claimed rows an error response lists. The list is bounded because the
  /// error may be that there is no memory for the request.
  public int errorIndexCount(int claimed) {
    return Math.min(claimed, Math.min(sizeBytes, MAX_LISTED_ROWS));
  }
}
