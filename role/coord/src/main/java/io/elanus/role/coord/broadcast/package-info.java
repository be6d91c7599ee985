/// Atomic broadcast of DDL and DCL: one message is appended to all its VChannels, then one callback
/// applies it to the catalog. See docs/internals/broadcast.md.
///
/// Callers lock resource keys with [Broadcaster#withResourceKeys] and send through the returned
/// [BroadcastHandle]. They define the effect of each message type with an [AckCallback]. All state
/// is confined to one event loop.
///
/// Invariants:
///
/// - A persisted task eventually completes.
/// - A callback runs only after all copies are acknowledged.
/// - Callbacks with conflicting keys run in control channel order.
/// - A task holds its locks until its callback has finished.
@NullMarked
package io.elanus.role.coord.broadcast;

import org.jspecify.annotations.NullMarked;
