package io.elanus.role.coord.tso;

import io.elanus.base.id.PChannel;
import io.elanus.wire.service.TsoService.ChannelTerm;
import java.util.concurrent.ConcurrentHashMap;

/// The highest term of each PChannel. A term is raised here before the new owner opens the channel,
/// so all its timestamps are greater than the previous owner's last time tick (rule W-04).
///
/// A *term* is the epoch of a channel's assignment to a StreamingNode.
///
/// Thread-safe.
public final class ChannelTerms {
  private final ConcurrentHashMap<PChannel, Long> terms = new ConcurrentHashMap<>();

  /// Raises the channel's term to at least `term`.
  public void raise(PChannel pchannel, long term) {
    terms.merge(pchannel, term, Math::max);
  }

  /// Returns the highest known term, or 0 if the channel was never assigned.
  public long term(PChannel pchannel) {
    return terms.getOrDefault(pchannel, 0L);
  }

  /// Returns whether no higher term than the owner's exists.
  public boolean isCurrent(ChannelTerm owner) {
    return owner.term() >= term(owner.pchannel());
  }
}
