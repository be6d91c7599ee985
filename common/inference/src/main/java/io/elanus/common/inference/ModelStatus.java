package io.elanus.common.inference;

/// The state of a local model.
///
/// @param downloadedBytes the progress of its download, or 0 if it is not downloading
/// @param totalBytes the size of the files whose download has started
/// @param dimension the length of its embeddings, or 0 unless it is ready
public record ModelStatus(State state, long downloadedBytes, long totalBytes, int dimension) {
  /// The stages of an installation.
  public enum State {
    NOT_INSTALLED,
    DOWNLOADING,
    READY
  }
}
