/// The object store, which holds immutable byte sequences under `/`-separated keys.
///
/// [ObjectStore] is the service provider interface. It is implemented by [LocalObjectStore],
/// [MemoryObjectStore] and `RemoteObjectStore`.
///
/// Invariants: an object is visible completely or not at all, and in a persistent store it is
/// durable once its put returns.
@NullMarked
package io.elanus.engine.storage.object;

import org.jspecify.annotations.NullMarked;
