package io.elanus.role.proxy.consistency;

import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.ReadRequest;
import java.time.Duration;
import java.util.Optional;

/// Translates a consistency level into a guarantee timestamp and a read timestamp (rules C-02 to
/// C-05). In the table, `now` is a timestamp allocated for the request.
///
/// A shard waits until it has consumed the WAL up to the *guarantee timestamp*, and then reads the
/// MVCC snapshot at the *read timestamp*. The *update timestamp* is the time tick of the
/// collection's last schema change.
///
/// | Effective level | Guarantee timestamp | Read timestamp |
/// | --- | --- | --- |
/// | Strong | `now` | `now` |
/// | Bounded | `now - gracefulTime` | chosen by each shard |
/// | Session | from the client | chosen by each shard |
/// | Session without a timestamp | `now` | `now` |
/// | Eventually | 1 | chosen by each shard |
/// | Customized | from the client | chosen by each shard |
/// | Iterator, first page | `now` | `now` |
/// | Iterator, later pages | from the client | from the client |
///
/// The guarantee timestamp, but never the read timestamp, is raised to the collection's update
/// timestamp. An explicit lower bound raises the guarantee of every level.
///
/// Except for Session, a client may have computed its timestamp from the time of day, which the
/// timestamps are ahead of after a restart or a reset (rules T-07 and T-08). Such a read therefore
/// also waits for the last write that each shard has acknowledged.
///
/// Immutable.
public final class GuaranteeTs {
  /// Legacy clients send these markers instead of a timestamp.
  private static final long MARKER_STRONG = 0;

  private static final long MARKER_EVENTUALLY = 1;
  private static final long MARKER_BOUNDED = 2;

  private final Duration gracefulTime;
  private final boolean hasSlowWal;

  /// Creates a resolver whose Bounded reads are at most `gracefulTime` stale.
  public GuaranteeTs(Duration gracefulTime, boolean hasSlowWal) {
    this.gracefulTime = gracefulTime;
    this.hasSlowWal = hasSlowWal;
  }

  /// Returns whether a read should go [#withoutTimestamp] if it can. A time tick waits for the
  /// appends in flight, which on a slow WAL takes as long as a write (rule C-13).
  public boolean avoidsTimestamps() {
    return hasSlowWal;
  }

  /// The rule for a read's timestamps, determined before any timestamp is allocated.
  private enum Mode {
    NOW,
    BOUNDED,
    EVENTUALLY,
    AT_LEAST_CLIENT_TS,
    AT_CLIENT_TS
  }

  private static Mode mode(
      Consistency requested, ConsistencyLevel collectionLevel, boolean iterator) {
    long clientTs = requested.guaranteeTimestamp();
    if (iterator) {
      return isFirstPage(requested) ? Mode.NOW : Mode.AT_CLIENT_TS;
    }
    if (requested.useDefault()) {
      return modeOf(collectionLevel, requested);
    }
    if (requested.level() != ConsistencyLevel.STRONG) {
      return modeOf(requested.level(), requested);
    }
    // Strong is the protobuf default, so the client may have set only the timestamp.
    if (clientTs == MARKER_STRONG) {
      return Mode.NOW;
    }
    if (clientTs == MARKER_EVENTUALLY) {
      return Mode.EVENTUALLY;
    }
    return clientTs == MARKER_BOUNDED ? Mode.BOUNDED : Mode.AT_LEAST_CLIENT_TS;
  }

  private static Mode modeOf(ConsistencyLevel level, Consistency requested) {
    boolean hasTimestamp = requested.guaranteeTimestamp() != 0 || requested.lowerBound() != 0;
    return switch (level) {
      case STRONG -> Mode.NOW;
      case SESSION -> hasTimestamp ? Mode.AT_LEAST_CLIENT_TS : Mode.NOW;
      case BOUNDED -> Mode.BOUNDED;
      case EVENTUALLY -> Mode.EVENTUALLY;
      case CUSTOMIZED -> Mode.AT_LEAST_CLIENT_TS;
    };
  }

  /// Returns whether the read is Bounded, so that a [RecentTimestamp] can serve as `now`.
  public static boolean isBounded(
      Consistency requested, ConsistencyLevel collectionLevel, boolean iterator) {
    return mode(requested, collectionLevel, iterator) == Mode.BOUNDED;
  }

  /// Returns whether [#guarantee] uses `now`. If not, the TSO call can be skipped.
  public static boolean needsFreshTimestamp(
      Consistency requested, ConsistencyLevel collectionLevel, boolean iterator) {
    return switch (mode(requested, collectionLevel, iterator)) {
      case NOW, BOUNDED -> true;
      case EVENTUALLY, AT_LEAST_CLIENT_TS, AT_CLIENT_TS -> false;
    };
  }

  /// Returns the guarantee of a read.
  ///
  /// @param now a timestamp allocated for the request; ignored unless [#needsFreshTimestamp]
  /// @param schemaTs the collection's update timestamp
  public ReadRequest.Guarantee guarantee(
      Consistency requested,
      ConsistencyLevel collectionLevel,
      boolean iterator,
      HybridTs now,
      HybridTs schemaTs) {
    HybridTs clientTs = new HybridTs(requested.guaranteeTimestamp());
    HybridTs lowerBound = new HybridTs(requested.lowerBound());
    HybridTs floor = HybridTs.max(lowerBound, schemaTs);
    boolean hasBound = requested.lowerBound() != 0;
    ConsistencyLevel level = requested.useDefault() ? collectionLevel : requested.level();
    boolean isCustom = level != ConsistencyLevel.SESSION && !isFirstPage(requested);
    return switch (mode(requested, collectionLevel, iterator)) {
      case NOW -> at(HybridTs.max(now, lowerBound), schemaTs);
      case BOUNDED -> atLeast(now.minusMs(gracefulTime.toMillis()), floor, hasBound);
      case EVENTUALLY -> atLeast(new HybridTs(1), floor, hasBound);
      case AT_LEAST_CLIENT_TS -> atLeast(clientTs, floor, hasBound || isCustom);
      case AT_CLIENT_TS -> at(clientTs, schemaTs);
    };
  }

  /// Returns a guarantee that keeps the read's consistency level without a fresh timestamp, or
  /// empty if there is none (rule C-09). Each shard then waits for the last write that it
  /// acknowledged.
  public Optional<ReadRequest.Guarantee> withoutTimestamp(
      Consistency requested, CollectionMeta collection, boolean iterator) {
    Mode mode = mode(requested, collection.options().consistency(), iterator);
    // A Strong read is one snapshot of all shards, and rows expire by the read timestamp.
    boolean isEquivalent =
        (mode == Mode.BOUNDED || (mode == Mode.NOW && !iterator && collection.shards() == 1))
            && collection.ttlMs() <= 0
            && collection.expiryField() == null;
    HybridTs floor = HybridTs.max(new HybridTs(requested.lowerBound()), collection.updateTs());
    int stalenessS =
        mode == Mode.BOUNDED && requested.lowerBound() == 0
            ? Math.clamp(gracefulTime.toSeconds(), 0, ReadRequest.Guarantee.MAX_STALENESS_S)
            : 0;
    return isEquivalent
        ? Optional.of(
            new ReadRequest.Guarantee(
                floor, /* readTs= */ null, /* iterating= */ false, /* latest= */ true, stalenessS))
        : Optional.empty();
  }

  /// Returns a guarantee that reads exactly at `readTs`.
  public static ReadRequest.Guarantee at(HybridTs readTs, HybridTs schemaTs) {
    return new ReadRequest.Guarantee(HybridTs.max(readTs, schemaTs), readTs);
  }

  private static ReadRequest.Guarantee atLeast(HybridTs guarantee, HybridTs floor, boolean latest) {
    return new ReadRequest.Guarantee(
        HybridTs.max(guarantee, floor), /* readTs= */ null, /* iterating= */ false, latest);
  }

  /// Returns whether an iterator request is its first page, which carries no snapshot timestamp.
  public static boolean isFirstPage(Consistency requested) {
    return Long.compareUnsigned(requested.guaranteeTimestamp(), MARKER_BOUNDED) <= 0;
  }
}
