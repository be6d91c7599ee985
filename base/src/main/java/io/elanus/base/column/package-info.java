/// The columnar in-memory representation shared by requests, the WAL, segments and results.
///
/// A [ColumnBatch] holds one [Column] per field. [ColumnBuilder] builds columns, [Columns] slices
/// and concatenates them, and [ColumnCodec] serializes them. Columns are immutable and are often
/// views of other memory, which must stay valid and unchanged while they are in use.
@NullMarked
package io.elanus.base.column;

import org.jspecify.annotations.NullMarked;
