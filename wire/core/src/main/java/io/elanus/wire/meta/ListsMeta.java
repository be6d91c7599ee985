package io.elanus.wire.meta;

import io.elanus.base.time.HybridTs;

/// The lists of a shard that the build of an index file was offered, and what became of the offer.
/// Requires [ClusterVersion#SHARED_LISTS].
///
/// @param training identifies the lists
/// @param shared whether the file has these lists; otherwise they did not suit its rows
/// @param newRows the rows that are newer than the training, each counted up to four times if they
///   are distributed differently
public record ListsMeta(Training training, boolean shared, long newRows) {
  /// One training of the lists of a shard.
  ///
  /// @param id is higher for later trainings
  /// @param lists the requested number of lists, or 0 if the rows were found unfit for sharing
  /// @param rows the number of rows that the shard had
  /// @param ts the timestamp of the newest of them
  public record Training(long id, int lists, long rows, HybridTs ts) {
    /// Returns this training without lists.
    public Training declined() {
      return new Training(id, /* lists= */ 0, rows, ts);
    }
  }
}
