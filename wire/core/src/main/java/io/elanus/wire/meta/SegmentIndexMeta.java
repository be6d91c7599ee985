package io.elanus.wire.meta;

import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;

/// The completed index of one segment.
///
/// @param indexId the definition from which it was built
/// @param fieldId the indexed field
/// @param path the object store key; empty if no file is needed, as for a small segment that is
///   searched by brute force
/// @param sizeBytes the size of the index file
/// @param rows the number of rows that the index covers
/// @param version see [IndexVersions]
public record SegmentIndexMeta(
    IndexId indexId, FieldId fieldId, String path, long sizeBytes, int rows, int version) {
  /// Describes an index of the first version.
  public SegmentIndexMeta(IndexId indexId, FieldId fieldId, String path, long sizeBytes, int rows) {
    this(indexId, fieldId, path, sizeBytes, rows, IndexVersions.FIRST);
  }
}
