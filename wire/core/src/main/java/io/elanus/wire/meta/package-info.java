/// Immutable metadata records, such as [CollectionMeta], [SegmentMeta], [IndexMeta] and [RbacMeta].
///
/// The same records are carried by WAL messages, persisted in the catalog and returned by services.
/// Their component names and enum constants are therefore a storage format; see
/// docs/internals/format/README.md before changing one.
@NullMarked
package io.elanus.wire.meta;

import org.jspecify.annotations.NullMarked;
