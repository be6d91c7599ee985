package io.elanus.role.coord.imports;

import io.elanus.wire.meta.SegmentMeta;
import java.util.List;

/// The persisted result for one file, created by its validation.
///
/// @param index the position of the file in the request
/// @param written whether its rows have been written to `segments`
record ImportedFile(
    int index, long sizeBytes, long rows, boolean written, List<SegmentMeta> segments) {
  ImportedFile {
    segments = List.copyOf(segments);
  }

  static ImportedFile checked(int index, long sizeBytes, long rows) {
    return new ImportedFile(index, sizeBytes, rows, /* written= */ false, List.of());
  }

  ImportedFile withSegments(List<SegmentMeta> newSegments) {
    return new ImportedFile(index, sizeBytes, rows, /* written= */ true, newSegments);
  }
}
