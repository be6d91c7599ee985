/// Atomic broadcast of DDL and DCL: one message is appended to all its VChannels, then one callback
/// applies it to the catalog. See docs/internals/broadcast.md.
///
/// Callers lock resource keys with [Broadcaster#withResourceKeys] and send through the returned
/// [BroadcastHandle]. They define the effect of each message type with an [AckCallback]. All state
/// is confined to one event loop.
///
/// A *task* is the persisted state of one broadcast, and a *copy* is its message on one target
/// VChannel. A *resource key* names a lock; an *idempotency key* identifies a client's request
/// across retries.
///
/// Invariants:
///
/// - A persisted task eventually completes.
/// - A callback runs only after all copies are acknowledged.
/// - Callbacks with conflicting resource keys run in control channel order.
/// - A task holds its locks until its callback has finished.
@NullMarked
package io.elanus.role.coord.broadcast;

import org.jspecify.annotations.NullMarked;
