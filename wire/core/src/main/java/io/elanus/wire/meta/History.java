package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.function.LongFunction;

/// The period in which a collection can be read as it was (rule C-10).
public final class History {
  /// The search parameter or filter template value with the time of a read.
  public static final String AS_OF = "elanus_as_of";

  private History() {}

  /// The time of a read as a client gave it.
  ///
  /// @param isTimeOfDay whether only the physical part of `ts` counts, which the TSO must convert
  public record Time(HybridTs ts, boolean isTimeOfDay) {
    public long epochMs() {
      return ts.physicalMs();
    }
  }

  /// Parses a hybrid timestamp, or an ISO 8601 time with an offset, which includes its whole
  /// millisecond. Throws PARAMETER_INVALID for anything else.
  public static Time parse(String text) {
    try {
      if (text.matches("[0-9]+")) {
        return new Time(new HybridTs(Long.parseUnsignedLong(text)), /* isTimeOfDay= */ false);
      }
      long timeMs = OffsetDateTime.parse(text).toInstant().toEpochMilli();
      return new Time(
          HybridTs.of(Math.clamp(timeMs, 0, HybridTs.MAX.physicalMs()), HybridTs.LOGICAL_MASK),
          /* isTimeOfDay= */ true);
    } catch (NumberFormatException | DateTimeException | ArithmeticException e) {
      throw DbException.invalid(
              AS_OF,
              "a hybrid timestamp, or an ISO 8601 time with an offset such as 2026-01-31T12:00:00Z",
              text)
          .causedBy(e);
    }
  }

  /// Returns the oldest timestamp that compactions must keep readable at `nowMs`, or [HybridTs#MAX]
  /// if the collection has no history.
  ///
  /// @param timestampAt converts epoch milliseconds
  public static HybridTs start(
      CollectionMeta collection, long nowMs, LongFunction<HybridTs> timestampAt) {
    long historyMs = PropertyKeys.historyMs(collection.options().properties());
    return historyMs == 0 ? HybridTs.MAX : timestampAt.apply(Math.max(0, nowMs - historyMs));
  }

  /// Returns the timestamp of a read as of `requested`.
  ///
  /// @param now a fresh timestamp, which replaces a time that is at most a second later, because
  ///   the oracle can lag behind the client's clock
  /// @throws DbException PARAMETER_INVALID if the time is outside the history
  public static HybridTs resolve(CollectionMeta collection, HybridTs requested, HybridTs now) {
    HybridTs start = start(collection, now.physicalMs(), requested::atMs);
    if (start.equals(HybridTs.MAX)) {
      throw DbException.invalid(
          "time travel is disabled for collection "
              + collection.name()
              + "; set its property "
              + PropertyKeys.HISTORY_SECONDS);
    }
    checkEra(requested, now);
    if (start.isAfter(requested)) {
      throw DbException.invalid(tooOld(requested, start) + " by " + PropertyKeys.HISTORY_SECONDS);
    }
    if (requested.era() > now.era() || requested.physicalMs() - 1000 > now.physicalMs()) {
      throw DbException.invalid(
          "cannot read as of " + format(requested) + ", because the time is " + format(now));
    }
    return HybridTs.min(requested, now);
  }

  /// Throws PARAMETER_INVALID if a client's read timestamp is from an era before that of `now`. One
  /// that is computed from the time of day would hide all writes since the reset (rule T-08).
  public static void checkEra(HybridTs requested, HybridTs now) {
    if (requested.era() < now.era()) {
      throw DbException.invalid(
          "cannot read as of %s, because it precedes a reset of the timestamps; pass an ISO 8601 time or a newer timestamp of the server, or start a new iterator"
              .formatted(format(requested)));
    }
  }

  /// Checks the timestamp that a client sends with a later page of an iterator. A collection
  /// without the property accepts any, as in Milvus, whose SDKs resume iterators from a file. The
  /// maximum age of iterators applies in addition.
  ///
  /// @param oldest the start of the history, the snapshot of the oldest open iterator or the
  ///   present, whichever is first
  /// @throws DbException PARAMETER_INVALID if it precedes `oldest`
  public static void checkPage(CollectionMeta collection, HybridTs requested, HybridTs oldest) {
    if (collection.options().properties().containsKey(PropertyKeys.HISTORY_SECONDS)
        && oldest.isAfter(requested)) {
      throw DbException.invalid(
          tooOld(requested, oldest)
              + " by "
              + PropertyKeys.HISTORY_SECONDS
              + "; start a new iterator");
    }
  }

  /// Returns the message for a read before `oldest`.
  public static String tooOld(HybridTs requested, HybridTs oldest) {
    return "cannot read as of "
        + format(requested)
        + ", because the oldest readable time is "
        + format(oldest);
  }

  private static String format(HybridTs ts) {
    return Instant.ofEpochMilli(ts.physicalMs()) + " (timestamp " + ts + ")";
  }
}
