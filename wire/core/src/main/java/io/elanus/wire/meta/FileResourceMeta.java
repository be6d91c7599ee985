package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonProperty;

/// A file that analyzers use, by a name that is the cluster's own: what lay at `path` of the object
/// store when it was added. `content` is a copy, where nobody else writes; it ends with the
/// SHA-256.
///
/// Immutable.
public record FileResourceMeta(
    long id, String name, String path, @JsonProperty("content") String content) {
  /// Where all copies lie.
  public static final String FOLDER = "file-resources/";

  /// Of the resource `id`.
  public static String content(long id, String sha256) {
    return FOLDER + id + "/" + sha256;
  }

  /// What the file is called.
  public String file() {
    return nameOf(path);
  }

  /// Whether the copy at `other` is of the same bytes.
  public boolean hasContentOf(String other) {
    return nameOf(content).equals(nameOf(other));
  }

  private static String nameOf(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }
}
