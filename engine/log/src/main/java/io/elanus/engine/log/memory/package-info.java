/// A heap-based write-ahead log for tests and disposable databases.
///
/// [MemoryWal] provides the ordering and fencing guarantees of the WAL interface, but its records
/// are lost with the process.
@NullMarked
package io.elanus.engine.log.memory;

import org.jspecify.annotations.NullMarked;
