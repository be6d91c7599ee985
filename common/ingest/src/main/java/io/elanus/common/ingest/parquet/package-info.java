/// A streaming reader of untrusted Apache Parquet files. [ParquetReader] is the entry point. Rows
/// are assembled from repetition and definition levels as in Melnik et al., "Dremel: Interactive
/// Analysis of Web-Scale Datasets" (VLDB 2010).
///
/// The reader holds one page per column, off the heap, and decodes one value at a time. No size
/// declared by a file is allocated on the heap before it is reserved
/// (docs/internals/decisions/0012-parquet-files.md).
@NullMarked
package io.elanus.common.ingest.parquet;

import org.jspecify.annotations.NullMarked;
