package io.elanus.role.streaming.timetick;

import io.elanus.base.error.Invariant;
import io.elanus.base.time.HybridTs;

/// The three tick watermarks of a PChannel (rule W-03):
///
/// - *allocated*: the highest tick assigned to a message or granted for publication;
/// - *confirmed*: every tick up to it is durable or has permanently failed;
/// - *synced*: the highest tick published to readers; no message at or below it follows (rule
///   W-04).
///
/// The watermarks never decrease, and `synced <= confirmed <= allocated`. A violation throws
/// [io.elanus.base.error.InvariantViolation].
///
/// Confined to the sequencer's event loop; [#confirmed] and the millisecond accessors are
/// thread-safe.
public final class TickWatermark {
  private volatile HybridTs allocated;
  private volatile HybridTs confirmed;
  private HybridTs synced;

  /// Starts all watermarks at `recovered`, the highest tick in the channel's log or checkpoint.
  public TickWatermark(HybridTs recovered) {
    this.allocated = recovered;
    this.confirmed = recovered;
    this.synced = recovered;
  }

  public HybridTs allocated() {
    return allocated;
  }

  public HybridTs confirmed() {
    return confirmed;
  }

  public HybridTs synced() {
    return synced;
  }

  /// Returns the physical time of the allocated watermark in milliseconds.
  public long allocatedMs() {
    return allocated.physicalMs();
  }

  /// Returns the physical time of the confirmed watermark in milliseconds.
  public long confirmedMs() {
    return confirmed.physicalMs();
  }

  /// Raises the allocated watermark to `tick`, which must be strictly higher.
  public void allocate(HybridTs tick) {
    Invariant.check(
        tick.isAfter(allocated), "tick %s is not above the last allocated %s", tick, allocated);
    allocated = tick;
  }

  /// Raises the confirmed watermark to `tick`, which must have been allocated.
  public void confirm(HybridTs tick) {
    Invariant.check(tick.isAtLeast(confirmed), "confirming tick %s after %s", tick, confirmed);
    Invariant.check(
        allocated.isAtLeast(tick), "confirming tick %s, allocated is %s", tick, allocated);
    confirmed = tick;
  }

  /// Raises the synced watermark to `tick`, which must have been confirmed.
  public void sync(HybridTs tick) {
    Invariant.check(tick.isAtLeast(synced), "publishing tick %s after %s", tick, synced);
    Invariant.check(
        confirmed.isAtLeast(tick), "publishing tick %s, confirmed is %s", tick, confirmed);
    synced = tick;
  }
}
