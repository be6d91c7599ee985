/// Verifies that the metadata store, the WAL and the object store belong together. The protocol is
/// described in docs/internals/store-identity.md.
///
/// [io.elanus.server.identity.StoreCheck] compares the stores without changing them, and
/// [io.elanus.server.identity.StoreGuard] keeps their identity up to date for a coordinator.
@NullMarked
package io.elanus.server.identity;

import org.jspecify.annotations.NullMarked;
