package io.elanus.engine.index.vector.cluster;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// The lists of a shard, as they are offered to the build of one of its segments.
///
/// Immutable.
public final class SharedLists {
  /// Rows that lie farther from their centroids than the training's did, by this factor in the
  /// squared distance, are of a kind that it has not seen. The ranks of the lists, which rely on
  /// their radii, would mislead a search.
  private static final double MAX_SPREAD = 1.5;

  /// If a segment alone would make the lists of its rows this many times as long as the training
  /// has planned them, its own lists are cheaper to search.
  private static final double MAX_CROWDING = 4;

  private final Codebook codebook;
  private final long fingerprint;
  private final long shardRows;
  private final List<Input> inputs;

  /// A segment that was merged into the one being indexed.
  ///
  /// @param rows at least the number of its vectors
  /// @param lists null if it has no shared lists, or they cannot be read
  public record Input(int rows, @Nullable InvertedLists lists) {}

  /// Creates an offer.
  ///
  /// @param shardRows the number of rows that the training's sample was drawn from
  /// @param inputs in the order of the merge, or none
  public SharedLists(Codebook codebook, long shardRows, List<Input> inputs) {
    this.codebook = codebook;
    this.fingerprint = ClusteredCodec.fingerprintOf(codebook);
    this.shardRows = shardRows;
    this.inputs = List.copyOf(inputs);
  }

  Codebook codebook() {
    return codebook;
  }

  long fingerprint() {
    return fingerprint;
  }

  List<Input> inputs() {
    return inputs;
  }

  /// Returns whether a segment should stay in these lists.
  ///
  /// @param squaredDistances the sum over its rows, from their centroids
  boolean suits(CodeLists copies, double squaredDistances) {
    double expected = 0;
    for (int list = 0; list < codebook.count(); list++) {
      expected += copies.sizeOf(list) * Math.pow(codebook.centroids().radius(list), 2);
    }
    return squaredDistances <= MAX_SPREAD * expected
        && concentrationOf(copies) * copies.start(codebook.count()) <= MAX_CROWDING * shardRows;
  }

  /// Returns about 1 if the rows of an index that was built in these lists are distributed as those
  /// of the training were, and `n` if they fill only the lists of an `n`-th of those.
  public double concentrationOf(InvertedLists built) {
    return concentrationOf(built.first());
  }

  private double concentrationOf(CodeLists copies) {
    double pairs = 0;
    for (int list = 0; list < codebook.count(); list++) {
      double size = copies.sizeOf(list);
      pairs += size * (size - 1) / codebook.trainedShare(list);
    }
    return pairs / Math.pow(copies.start(codebook.count()), 2);
  }
}
