/// The DataNode, which builds indexes, compacts segments and imports files in the object store.
/// [DataNode] is the entry point. It has no durable state, so losing a node loses only its running
/// tasks.
///
/// Tasks never modify live data, and write under paths or ids that the coordinator chose. A failed
/// task deletes its output; the coordinator's garbage collector removes that of a killed one.
@NullMarked
package io.elanus.role.data;

import org.jspecify.annotations.NullMarked;
