/// Bulk import (docs/internals/import.md): files in, segments out. Reading order: [ImportTask],
/// [FileRows] (a unit of files as checked rows), [RowSource] and its formats [JsonRows], [CsvRows],
/// [NpyRows] and [ParquetRows], [ImportFiles] (where files lie).
@NullMarked
package io.elanus.role.data.bulkimport;

import org.jspecify.annotations.NullMarked;
