package io.elanus.role.streaming.timetick;

import io.elanus.base.time.HybridTs;

/// The ticks that readers wait for, coalesced: many demands cost one grant. A demand that arrives
/// while a grant is under way is asked for again only when that grant turns out too small. A demand
/// ahead of the clock (a guarantee in the future) is asked for once and otherwise left to the
/// interval.
///
/// Owned by: the sequencer's loop.
public final class TickDemand {
  private HybridTs demanded = HybridTs.ZERO;

  /// A reader waits for a tick of at least `atLeast`.
  public void demand(HybridTs atLeast) {
    demanded = HybridTs.max(demanded, atLeast);
  }

  /// Whether a grant should be asked for.
  public boolean isPending() {
    return !demanded.equals(HybridTs.ZERO);
  }

  /// A grant is being asked for everything demanded so far.
  public void markRequested() {
    demanded = HybridTs.ZERO;
  }

  /// `tick` is about to be published: demands up to it are met.
  public void markPublished(HybridTs tick) {
    if (tick.isAtLeast(demanded)) {
      demanded = HybridTs.ZERO;
    }
  }
}
