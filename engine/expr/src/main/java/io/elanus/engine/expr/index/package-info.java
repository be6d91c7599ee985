/// Inverted indexes over the scalar columns of sealed segments.
///
/// Every kind of [ScalarIndex] is a [ValueIndex], a sorted dictionary of byte keys with a postings
/// list per key. The kinds differ only in how values map to keys: see [SortableKeys], [NGrams] and
/// [SpatialGrid]. [ScalarIndexFormat] defines the file format.
///
/// Indexes are built once and read in place. Key encodings are persistent and must not change.
@NullMarked
package io.elanus.engine.expr.index;

import org.jspecify.annotations.NullMarked;
