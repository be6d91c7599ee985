package io.elanus.wire.meta;

/// A file that analyzers use, such as a dictionary or a stop word list.
///
/// @param id assigned by the coordinator
/// @param name unique within the cluster
/// @param path the object store key that the client registered
/// @param contentPath the key of an immutable copy taken at registration, which ends with its
///   SHA-256
public record FileResourceMeta(long id, String name, String path, String contentPath) {
  /// The object store prefix of the immutable copies.
  public static final String DIRECTORY = "file-resources/";

  /// Returns the object store key for the copy of resource `id`.
  public static String contentPath(long id, String sha256) {
    return DIRECTORY + id + "/" + sha256;
  }

  /// Returns the last component of [#path].
  public String fileName() {
    return nameOf(path);
  }

  /// Returns whether the copy with the key `other` has the same digest.
  public boolean hasSameContentAs(String other) {
    return nameOf(contentPath).equals(nameOf(other));
  }

  private static String nameOf(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }
}
