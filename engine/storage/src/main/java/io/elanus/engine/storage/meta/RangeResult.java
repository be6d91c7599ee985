package io.elanus.engine.storage.meta;

import java.util.List;

/// The result of a range read.
///
/// @param entries the entries in key order
/// @param revision the store revision at which they were read
/// @param more whether the range has further entries beyond the limit
public record RangeResult(List<KeyValue> entries, long revision, boolean more) {
  public RangeResult {
    entries = List.copyOf(entries);
  }
}
