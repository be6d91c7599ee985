/// A streaming reader of untrusted Parquet files. It holds one page per column, off the heap, and
/// decodes one value at a time, so no size in a file determines a heap allocation that was not
/// reserved first (docs/internals/decisions/0012-parquet-files.md). The entry point is
/// `ParquetReader`.
@NullMarked
package io.elanus.role.data.parquet;

import org.jspecify.annotations.NullMarked;
