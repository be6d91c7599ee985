/// The QueryNode, which loads sealed segments from the object store and serves reads on them.
///
/// [QueryNode] implements the service, [SealedSegmentManager] owns the segments, and
/// [SegmentLoader] opens their files.
///
/// Segments are reference-counted, so a release never frees memory that a read is using.
@NullMarked
package io.elanus.role.query.load;

import org.jspecify.annotations.NullMarked;
