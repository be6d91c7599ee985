package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonProperty;

/// A file that analyzers use, by a name that is the cluster's own: what lay at `path` of the object
/// store when it was added. `contentPath` is a copy, where nobody else writes; it ends with the
/// SHA-256.
///
/// Immutable.
public record FileResourceMeta(
    long id, String name, String path, @JsonProperty("content") String contentPath) {
  /// Where all copies lie.
  public static final String DIRECTORY = "file-resources/";

  /// Of the resource `id`.
  public static String contentPath(long id, String sha256) {
    return DIRECTORY + id + "/" + sha256;
  }

  /// What the file is called.
  public String fileName() {
    return nameOf(path);
  }

  /// Whether the copy at `other` is of the same bytes.
  public boolean hasSameContentAs(String other) {
    return nameOf(contentPath).equals(nameOf(other));
  }

  private static String nameOf(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }
}
