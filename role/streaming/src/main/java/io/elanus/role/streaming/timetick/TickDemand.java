package io.elanus.role.streaming.timetick;

import io.elanus.base.time.HybridTs;

/// Coalesces readers' requests for a tick, so that one timestamp grant serves many. A demand that
/// arrives during a grant triggers another only if the granted tick is too low. A demand for a
/// future tick triggers one grant and is then left to the periodic ticks.
///
/// Confined to the sequencer's event loop.
public final class TickDemand {
  /// The highest pending demand, or zero if there is none.
  private HybridTs demanded = HybridTs.ZERO;

  /// Records that a reader needs a tick of at least `atLeast`.
  public void demand(HybridTs atLeast) {
    demanded = HybridTs.max(demanded, atLeast);
  }

  /// Returns whether a grant should be requested.
  public boolean isPending() {
    return !demanded.equals(HybridTs.ZERO);
  }

  /// Records that a grant was requested for all demands so far.
  public void markRequested() {
    demanded = HybridTs.ZERO;
  }

  /// Clears the pending demand if `tick` satisfies it.
  public void markPublished(HybridTs tick) {
    if (tick.isAtLeast(demanded)) {
      demanded = HybridTs.ZERO;
    }
  }
}
