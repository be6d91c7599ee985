package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The codes of one segment, and the [Codebook] whose lists they are in: all of a [ClusteredIndex]
/// that does not need the vectors.
///
/// Thread-safe. Threads may race to derive the same immutable values.
public final class InvertedLists {
  /// The fingerprint of a codebook that belongs to one segment.
  static final long OWN = 0;

  private final long fingerprint;
  private final RaBitQSpace space;
  private final Supplier<Codebook> source;
  private final Copies copies;
  private volatile @Nullable Codebook codebook;
  private volatile float ownCosine = Float.NaN;

  /// The codes of the rows.
  ///
  /// @param positions the position of each row among the first copies
  record Copies(CodeLists first, IntArray positions, @Nullable CodeLists second) {}

  /// Wraps the codes, of which the row ids of the first copies must be readable.
  ///
  /// @param fingerprint equal for equal shared codebooks, or [#OWN]
  /// @param source is called on first use, so that a search reads the shared codebook of only one
  ///   of its segments
  InvertedLists(long fingerprint, RaBitQSpace space, Supplier<Codebook> source, Copies copies) {
    this.fingerprint = fingerprint;
    this.space = space;
    this.source = source;
    this.copies = copies;
  }

  /// Returns the codebook. The first call may wait for its file, or find it corrupt.
  public Codebook codebook() {
    Codebook known = codebook;
    if (known == null) {
      known = source.get();
      codebook = known;
    }
    return known;
  }

  /// Returns whether the codebook is that of a shard.
  public boolean isShared() {
    return fingerprint != OWN;
  }

  long fingerprint() {
    return fingerprint;
  }

  RaBitQSpace space() {
    return space;
  }

  /// Returns the number of lists.
  public int count() {
    return copies.first.lists();
  }

  CodeLists first() {
    return copies.first;
  }

  @Nullable CodeLists second() {
    return copies.second;
  }

  /// Returns the position of each row's first copy. Of the searches, only those with a selective
  /// filter read it.
  IntArray positions() {
    return copies.positions;
  }

  /// See [Codebook#ownCosine].
  ///
  /// @param equal this codebook, or an equal one that is already in memory
  float ownCosine(Codebook equal) {
    if (Float.isNaN(ownCosine)) {
      ownCosine = equal.ownCosine(copies.first::sizeOf, copies.positions.length());
    }
    return ownCosine;
  }

  InvertedLists withoutSecondCopies() {
    return new InvertedLists(
        fingerprint, space, source, new Copies(copies.first, copies.positions, /* second= */ null));
  }

  long sizeBytes() {
    return Codebook.sizeBytes(count(), space.dim())
        + copies.first.sizeBytes()
        + copies.positions.memory().byteSize()
        + (copies.second == null ? 0 : copies.second.sizeBytes());
  }
}
