/// Bulk import (docs/internals/import.md): files in, segments out. Reading order: [FileImporter],
/// [ImportBatchReader] (a unit of files as checked rows), [RowSource] and its formats
/// [JsonRowSource], [CsvRowSource], [NpyRowSource] and [ParquetRowSource], [ImportFiles] (where
/// files lie).
@NullMarked
package io.elanus.role.data.bulkimport;

import org.jspecify.annotations.NullMarked;
