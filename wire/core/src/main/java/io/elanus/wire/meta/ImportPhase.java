package io.elanus.wire.meta;

/// The phases of an import job.
///
/// A job moves through PENDING → PRE_IMPORTING → IMPORTING → INDEX_BUILDING → COMPLETED. Without
/// auto-commit, UNCOMMITTED → COMMITTING follow IMPORTING. Before COMMITTING or INDEX_BUILDING, any
/// error leads to FAILED with no rows imported. Afterwards, a job fails only if its collection is
/// dropped.
public enum ImportPhase {
  /// The job is accepted, but no file has been opened.
  PENDING("Pending"),
  /// All rows are being read and validated; nothing is written.
  PRE_IMPORTING("PreImporting"),
  /// Rows are being written to segments that are not yet visible.
  IMPORTING("Importing"),
  /// All rows are written, and the job waits for the client to commit or abort.
  UNCOMMITTED("Uncommitted"),
  /// The rows are being stamped with their final timestamps.
  COMMITTING("Committing"),
  /// The segments belong to the collection. They are being indexed and, if necessary, loaded.
  INDEX_BUILDING("IndexBuilding"),
  /// All rows are visible to reads.
  COMPLETED("Completed"),
  FAILED("Failed");

  private final String text;

  ImportPhase(String text) {
    this.text = text;
  }

  /// Returns the name shown to clients.
  public String text() {
    return text;
  }

  /// Returns whether the job may still add segments to its collection.
  public boolean lacksRows() {
    return compareTo(INDEX_BUILDING) < 0;
  }

  public boolean isFinished() {
    return this == COMPLETED || this == FAILED;
  }
}
