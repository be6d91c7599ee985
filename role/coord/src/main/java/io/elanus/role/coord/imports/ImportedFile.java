package io.elanus.role.coord.imports;

import io.elanus.wire.meta.SegmentMeta;
import java.util.List;

/// What is done of one file, as it is stored: checked, then written into `segments`.
///
/// Immutable.
record ImportedFile(
    int index, long sizeBytes, long rows, boolean written, List<SegmentMeta> segments) {
  ImportedFile {
    segments = List.copyOf(segments);
  }

  static ImportedFile checked(int index, long sizeBytes, long rows) {
    return new ImportedFile(index, sizeBytes, rows, false, List.of());
  }

  ImportedFile withSegments(List<SegmentMeta> newSegments) {
    return new ImportedFile(index, sizeBytes, rows, true, newSegments);
  }
}
