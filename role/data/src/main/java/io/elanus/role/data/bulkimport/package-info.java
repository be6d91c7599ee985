/// Converts import files to segments (docs/internals/import.md).
///
/// [FileImporter] is the entry point. It opens files through [ImportFiles]. A [RowSource] for each
/// format parses rows, [ImportBatchReader] validates them, and [ImportSegmentWriter] writes them by
/// shard and partition.
///
/// Files are untrusted: memory is reserved through [BatchMemory] before it is allocated. Invalid
/// content fails with IMPORT_FAILED, which the coordinator does not retry; I/O errors keep their
/// own code.
@NullMarked
package io.elanus.role.data.bulkimport;

import org.jspecify.annotations.NullMarked;
