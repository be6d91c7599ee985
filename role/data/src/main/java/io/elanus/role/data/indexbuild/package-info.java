/// Builds the vector and scalar index files of sealed segments. [IndexBuildTask] is the entry
/// point.
///
/// A build maps the segment read-only and writes at most one object, atomically. The random seed of
/// a vector index depends only on the segment and index ids, so a retry uses the same seed.
@NullMarked
package io.elanus.role.data.indexbuild;

import org.jspecify.annotations.NullMarked;
