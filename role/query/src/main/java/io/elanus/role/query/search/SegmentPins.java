package io.elanus.role.query.search;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.sealed.SealedSegment;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Keeps the indexes and the cached pages that one read uses valid, even if they are replaced or
/// due for eviction. The caller holds the references to the segments.
///
/// Thread-safe. Must be closed exactly once.
public final class SegmentPins implements AutoCloseable {
  public static final SegmentPins NONE = new SegmentPins(Stream.empty());

  private final List<Pinned> segments;

  private record Pinned(SealedSegment segment, long faults, ReadEpochs.Pin pin) {}

  /// Pins the sealed ones among `segments`.
  public SegmentPins(Stream<? extends Segment> segments) {
    this.segments =
        segments
            .<Pinned>mapMulti((segment, out) -> {
              if (segment instanceof SealedSegment sealed) {
                out.accept(new Pinned(sealed, sealed.faults(), sealed.indexReads().pin()));
              }
            })
            .toList();
  }

  /// Returns the outcome of the read, unless a file was damaged or lost during it. Then the outcome
  /// may stem from wrong bytes, and is replaced by an error that makes the proxy retry.
  public <T> CompletableFuture<T> validate(CompletableFuture<T> read) {
    if (segments.isEmpty()) {
      return read;
    }
    return read.handle((_, failure) -> isIntact(failure))
        .thenCompose(isIntact ->
            isIntact
                ? read
                : CompletableFuture.failedFuture(
                    DbException.withMessageSuffix(
                        ErrorCode.SERVICE_UNAVAILABLE,
                        "a file was damaged or lost during the read")));
  }

  private boolean isIntact(@Nullable Throwable failure) {
    segments.forEach(pinned -> pinned.segment.verifyCache());
    List<Pinned> damaged =
        segments.stream().filter(pinned -> pinned.segment.faults() != pinned.faults).toList();
    if (!damaged.isEmpty()) {
      // This read may have cached something after another one noticed the damage.
      damaged.forEach(pinned -> pinned.segment.discardDerived());
      return false;
    }
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof InternalError && distrustCaches()) {
        return false;
      }
      if (cause instanceof InternalError
          || (cause instanceof DbException error && error.code() == ErrorCode.DATA_INTEGRITY)) {
        segments.forEach(pinned -> pinned.segment.setSuspect(true));
      }
      if (cause instanceof InternalError) {
        throw DbException.withMessageSuffix(
                ErrorCode.DATA_INTEGRITY,
                "a file of the collection is truncated or unreadable; run 'elanus verify'")
            .causedBy(cause);
      }
    }
    return true;
  }

  private boolean distrustCaches() {
    boolean isCached = false;
    for (Pinned pinned : segments) {
      isCached |= pinned.segment.distrustCache();
    }
    return isCached;
  }

  @Override
  public void close() {
    segments.forEach(pinned -> pinned.pin.close());
  }
}
