package io.elanus.role.coord.balance;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.balance.BalancePolicy.ChannelLoad;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.StreamingService.ServedChannel;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The coordinator's record of one PChannel: its assignment and its measured load.
///
/// Confined to the event loop of the [ChannelAssigner].
final class Channel {
  /// The time constant of the moving averages of the load.
  private static final double SMOOTHING_NANOS = (double) Duration.ofSeconds(10).toNanos();

  enum State {
    /// The owner under the previous coordinator has not been asked whether it serves the channel.
    UNINITIALIZED,
    /// No node serves the channel.
    UNAVAILABLE,
    /// The new owner and term are being persisted.
    PERSISTING,
    /// The owner is opening the WAL.
    OPENING,
    /// The owner serves the channel.
    ASSIGNED,
    /// The owner still serves the channel, and flushes it for a planned move.
    FLUSHING,
    /// The owner has yet to confirm that it no longer serves the channel.
    RELEASING;

    private boolean canTransitionTo(State next) {
      return switch (this) {
        case UNINITIALIZED, OPENING -> next == ASSIGNED || next == RELEASING || next == UNAVAILABLE;
        case UNAVAILABLE -> next == PERSISTING;
        case PERSISTING -> next == OPENING;
        case ASSIGNED -> next == FLUSHING || next == RELEASING || next == UNAVAILABLE;
        case FLUSHING -> next == RELEASING || next == UNAVAILABLE;
        case RELEASING -> next == UNAVAILABLE;
      };
    }
  }

  final PChannel pchannel;
  @Nullable NodeId node;
  long term;

  /// The term that is known to be durable, which is below `term` while that is being persisted.
  long storedTerm;

  /// The destination of a planned move, until it is assigned.
  @Nullable NodeId target;

  /// The previous owner during a handover, until the new one serves the channel or fails to.
  @Nullable NodeId source;

  /// The end of the cooldown after a move that evened out the weights, or null.
  @Nullable Deadline pinnedUntil;

  int failedOpens;

  private State state = State.UNINITIALIZED;
  private long version;
  private double vchannels;
  private double bytesPerSecond;
  private @Nullable ServedChannel lastReport;
  private long lastReportNanos;

  Channel(PChannel pchannel) {
    this.pchannel = pchannel;
  }

  State state() {
    return state;
  }

  /// Returns the number of transitions, by which the response to an obsolete call is recognized.
  long version() {
    return version;
  }

  /// Returns the owner, which every channel has from its first assignment on.
  NodeId owner() {
    return Objects.requireNonNull(node);
  }

  /// Returns the moving average of the VChannel count.
  double vchannels() {
    return vchannels;
  }

  OpenChannel openRequest() {
    return new OpenChannel(pchannel, term);
  }

  void transitionTo(State next, Invariants invariants) {
    invariants.check(
        state.canTransitionTo(next),
        "illegal transition of channel %s from %s to %s",
        pchannel,
        state,
        next);
    state = next;
    version++;
  }

  /// Adds a report of the owner to the moving averages, which carry over to the next owner.
  void record(ServedChannel report, long nowNanos) {
    ServedChannel previous = lastReport;
    long elapsedNanos = nowNanos - lastReportNanos;
    if (previous == null) {
      vchannels = report.vchannels();
    } else if (previous.channel().equals(report.channel()) && elapsedNanos > 0) {
      double share = elapsedNanos / (elapsedNanos + SMOOTHING_NANOS);
      long bytes = Math.max(0, report.appendedBytes() - previous.appendedBytes());
      bytesPerSecond += share * (bytes * 1e9 / elapsedNanos - bytesPerSecond);
      vchannels += share * (report.vchannels() - vchannels);
    }
    lastReport = report;
    lastReportNanos = nowNanos;
  }

  /// Returns the input of the [BalancePolicy], in which a moving channel counts as moved.
  ChannelLoad load(Clock clock) {
    boolean pinned = pinnedUntil != null && !pinnedUntil.hasPassed(clock);
    return new ChannelLoad(
        pchannel, target == null ? node : target, vchannels, bytesPerSecond, pinned);
  }
}
