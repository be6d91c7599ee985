package io.elanus.role.proxy.consistency;

import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.wire.service.ReadRequest;
import java.time.Duration;

/// What a client said about consistency, as a guarantee and a read timestamp (rules C-02 to C-05).
///
/// | level that counts | guarantee | read timestamp |
/// | --- | --- | --- |
/// | Strong | tMax | tMax |
/// | Bounded | tMax - gracefulTime | each shard's own |
/// | Session | as given by the client | each shard's own |
/// | Session without a timestamp | tMax | tMax |
/// | Eventually | 1 | each shard's own |
/// | Customized | as given | each shard's own |
/// | iterator, first page | tMax | tMax |
/// | iterator, later pages | as given | as given |
///
/// The guarantee, never the read timestamp, is raised to the collection's update timestamp. An
/// explicit lower bound raises the guarantee of every level.
///
/// Immutable.
public final class GuaranteeTs {
  /// Markers that old clients put in place of a timestamp.
  private static final long MARKER_STRONG = 0;

  private static final long MARKER_EVENTUALLY = 1;
  private static final long MARKER_BOUNDED = 2;

  private final Duration gracefulTime;

  /// `gracefulTime` is how old Bounded reads may be.
  public GuaranteeTs(Duration gracefulTime) {
    this.gracefulTime = gracefulTime;
  }

  /// What a read asks for, before the timestamp that it may need is known.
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
      boolean isTimestamp = Long.compareUnsigned(clientTs, MARKER_BOUNDED) > 0;
      return isTimestamp ? Mode.AT_CLIENT_TS : Mode.NOW;
    }
    if (requested.useDefault()) {
      return modeOf(collectionLevel, requested);
    }
    if (requested.level() != ConsistencyLevel.STRONG) {
      return modeOf(requested.level(), requested);
    }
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

  /// Whether [#guarantee] needs a fresh timestamp; when not, none has to be asked for.
  public static boolean needsFreshTimestamp(
      Consistency requested, ConsistencyLevel collectionLevel, boolean iterator) {
    return switch (mode(requested, collectionLevel, iterator)) {
      case NOW, BOUNDED -> true;
      case EVENTUALLY, AT_LEAST_CLIENT_TS, AT_CLIENT_TS -> false;
    };
  }

  /// The guarantee of a read. `now` is the request's begin timestamp (any value when
  /// [#needsFreshTimestamp] said no); `schemaTs` the collection's update timestamp.
  public ReadRequest.Guarantee guarantee(
      Consistency requested,
      ConsistencyLevel collectionLevel,
      boolean iterator,
      HybridTs now,
      HybridTs schemaTs) {
    HybridTs clientTs = new HybridTs(requested.guaranteeTimestamp());
    HybridTs lowerBound = new HybridTs(requested.lowerBound());
    HybridTs floor = HybridTs.max(lowerBound, schemaTs);
    return switch (mode(requested, collectionLevel, iterator)) {
      case NOW -> at(HybridTs.max(now, lowerBound), schemaTs);
      case BOUNDED -> atLeast(now.minusMs(gracefulTime.toMillis()), floor);
      case EVENTUALLY -> atLeast(new HybridTs(1), floor);
      case AT_LEAST_CLIENT_TS -> atLeast(clientTs, floor);
      case AT_CLIENT_TS -> at(clientTs, schemaTs);
    };
  }

  /// A read at exactly `readTs`, whatever the client said.
  public static ReadRequest.Guarantee at(HybridTs readTs, HybridTs schemaTs) {
    return new ReadRequest.Guarantee(HybridTs.max(readTs, schemaTs), readTs);
  }

  private static ReadRequest.Guarantee atLeast(HybridTs guarantee, HybridTs floor) {
    return new ReadRequest.Guarantee(HybridTs.max(guarantee, floor), null);
  }
}
