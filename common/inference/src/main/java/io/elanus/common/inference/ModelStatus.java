package io.elanus.common.inference;

/// The state of a local model.
///
/// @param downloadedBytes the progress of its download, or 0 if it is not downloading
/// @param totalBytes the size of the files whose download has started
/// @param dimension the length of its embeddings, or 0 unless it is ready
/// @param failReason why its download has failed, or empty
/// @param notice what the users of a ready model should do about it, or empty
public record ModelStatus(
    State state,
    long downloadedBytes,
    long totalBytes,
    int dimension,
    String failReason,
    String notice) {
  /// Creates the status of a model that is not ready.
  ModelStatus(State state, long downloadedBytes, long totalBytes, String failReason) {
    this(state, downloadedBytes, totalBytes, /* dimension= */ 0, failReason, /* notice= */ "");
  }

  /// The stages of an installation.
  public enum State {
    NOT_INSTALLED,
    DOWNLOADING,

    /// Not installed, and the last download of this process has failed or was canceled.
    FAILED,
    READY
  }
}
