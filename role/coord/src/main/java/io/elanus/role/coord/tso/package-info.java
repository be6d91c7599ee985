/// Timestamp and id allocation. [Tso] is the entry point. [ChannelTerms] lets it deny time ticks to
/// the former owner of a PChannel.
///
/// Timestamps increase strictly and ids are never reused, across restarts, failovers and clock
/// changes (rule T-02), because both stay below a [PersistedBound].
@NullMarked
package io.elanus.role.coord.tso;

import org.jspecify.annotations.NullMarked;
