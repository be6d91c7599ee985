package io.elanus.base.work;

import java.util.function.ObjLongConsumer;

/// The work that a read has done, in terms that do not depend on the machine's speed. Rows are
/// counted once per query vector.
///
/// @param scannedCandidates the rows that an index reached through codes, a graph, lists or
///   postings
/// @param rescoredRows the rows that were scored with their original vectors
/// @param diskReadBytes the bytes that were read from storage devices, including read-ahead
public record WorkCounts(long scannedCandidates, long rescoredRows, long diskReadBytes) {
  public static final WorkCounts NONE = new WorkCounts(0, 0, 0);

  public WorkCounts plus(WorkCounts other) {
    return new WorkCounts(
        scannedCandidates + other.scannedCandidates,
        rescoredRows + other.rescoredRows,
        diskReadBytes + other.diskReadBytes);
  }

  /// Passes each count with its name as a span attribute.
  public void describe(ObjLongConsumer<String> attributes) {
    attributes.accept("candidates.scanned", scannedCandidates);
    attributes.accept("rows.rescored", rescoredRows);
    attributes.accept("bytes.read", diskReadBytes);
  }
}
