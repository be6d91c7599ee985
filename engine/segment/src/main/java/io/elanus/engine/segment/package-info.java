/// The read API of segments. A [Segment] holds rows of one shard and partition in columnar form. A
/// read first obtains a [Selection] from a [ReadPoint] and a [SegmentFilter], and then searches it
/// with a [SearchSpec] or fetches its rows. The implementations are in the `growing` and `sealed`
/// subpackages; the other classes here are shared by both.
///
/// Invariant (rule C-05): a row is visible at `readTs` if and only if its timestamp is at most
/// `readTs` and no delete of its key has a timestamp in `(row timestamp, readTs]`. A TTL
/// additionally hides expired rows.
@NullMarked
package io.elanus.engine.segment;

import org.jspecify.annotations.NullMarked;
