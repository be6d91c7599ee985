/// Rewrites segments without their deleted and expired rows.
///
/// [Compactor] merges segments, or sorts them by a clustering key through [ClusteringCompactor].
/// [SegmentRestorer] copies a snapshot's segment into another collection.
///
/// Inputs are never modified, and their checksums are verified before rows are copied. Column data
/// stays off the heap. A failed task deletes its output.
@NullMarked
package io.elanus.role.data.compaction;

import org.jspecify.annotations.NullMarked;
