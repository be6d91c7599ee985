/// Immutable metadata records, such as [CollectionMeta], [SegmentMeta], [IndexMeta] and [RbacMeta].
///
/// The same records are carried by WAL messages, persisted in the catalog and returned by services.
/// Their component names and enum constants are therefore a storage format: a renamed component
/// keeps its stored name with `@JsonProperty`, and a new one must tolerate being absent.
@NullMarked
package io.elanus.wire.meta;

import org.jspecify.annotations.NullMarked;
