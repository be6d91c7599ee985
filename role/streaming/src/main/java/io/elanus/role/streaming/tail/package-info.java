/// Delivers confirmed WAL units to readers.
///
/// [ChannelTail] caches the newest units. A [TailCursor] reads them and falls back to the log when
/// it lags.
///
/// Invariants: a reader receives every unit exactly once and in tick order; a tick is delivered
/// only after all units up to it; a slow reader cannot grow the cache beyond its bound.
@NullMarked
package io.elanus.role.streaming.tail;

import org.jspecify.annotations.NullMarked;
