package io.elanus.engine.segment.format;

import java.util.List;

/// The object of a sealed segment and the files that it consists of, in order and without gaps.
public record StoredObject(String key, List<StoredFile> files) {
  public StoredObject {
    files = List.copyOf(files);
  }

  public long sizeBytes() {
    return files.stream().mapToLong(StoredFile::sizeBytes).sum();
  }

  /// Throws DATA_INTEGRITY unless the object was found with the size of its files.
  void checkSize(long foundBytes) {
    if (foundBytes != sizeBytes()) {
      throw SegmentManifest.corrupt(key, foundBytes + " bytes instead of " + sizeBytes());
    }
  }
}
