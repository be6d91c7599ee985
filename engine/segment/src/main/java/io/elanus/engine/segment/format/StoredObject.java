package io.elanus.engine.segment.format;

import java.util.List;

/// An object of a sealed segment and the files that it consists of, in order and without gaps.
public record StoredObject(String key, List<StoredFile> files) {
  public StoredObject {
    files = List.copyOf(files);
  }

  public long sizeBytes() {
    return files.stream().mapToLong(StoredFile::sizeBytes).sum();
  }
}
