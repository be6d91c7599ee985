/// A cache of the blocks of remote objects on the local disk.
///
/// [BlockCache] is the entry point. Readers open a [CacheSession], and access the mapped objects
/// through [io.elanus.base.memory.PagedMemory].
@NullMarked
package io.elanus.engine.storage.cache;

import org.jspecify.annotations.NullMarked;
