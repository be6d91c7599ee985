package io.elanus.engine.segment.format;

import io.elanus.base.id.FieldId;

/// Identifies one file of a sealed segment by its name and the field that it belongs to.
public record StoredFile(String name, FieldId field, Kind kind, long sizeBytes) {
  /// Classifies files, so that a loader can choose a policy for each class.
  public enum Kind {
    /// Primary keys and timestamps, which every delete and most reads access.
    KEY,
    SCALAR,
    VECTOR
  }
}
