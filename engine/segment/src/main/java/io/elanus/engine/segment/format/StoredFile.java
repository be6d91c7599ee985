package io.elanus.engine.segment.format;

import io.elanus.base.id.FieldId;

/// One file of a stored segment: the object `key`, which holds data of `field`.
///
/// Immutable.
public record StoredFile(String key, FieldId field, Kind kind, long sizeBytes) {
  /// What reads want of a file.
  public enum Kind {
    /// Primary keys and timestamps: every delete and most reads look at them.
    KEY,
    SCALAR,
    VECTOR
  }
}
