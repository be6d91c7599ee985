/// The storage format of sealed segments, specified in docs/internals/format/segment.md.
/// [SegmentWriter] writes a segment, [SegmentManifest] lists its files, and [MappedFile] reads them
/// in place. [ZoneMap], [SortedKeyIndex] and [TermFile] interpret the auxiliary sections.
/// [DeltaLog] stores deletes.
///
/// Invariants: the manifest is written last, and no section is served before its checksums are
/// verified.
@NullMarked
package io.elanus.engine.segment.format;

import org.jspecify.annotations.NullMarked;
