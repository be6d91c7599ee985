/// A write-ahead log in the object store, fenced through the metadata store.
///
/// [ObjectWal] is the entry point. The protocol is described in
/// docs/internals/decisions/0026-wal-in-the-object-store.md, and the objects in
/// docs/internals/format/wal-record.md.
@NullMarked
package io.elanus.engine.log.object;

import org.jspecify.annotations.NullMarked;
