/// The storage of a process: its backends, its data directory and its disks.
///
/// [StorageBackends] supplies the metadata store, the WAL and the object store. A standalone server
/// keeps them in a [DataDirectory], whose free space [DiskSpace] guards. [StorageMonitor] collects
/// the health of the stores and disks.
///
/// Nothing here depends on a running server, so the commands that work on a stopped one use it too.
@NullMarked
package io.elanus.server.storage;

import org.jspecify.annotations.NullMarked;
