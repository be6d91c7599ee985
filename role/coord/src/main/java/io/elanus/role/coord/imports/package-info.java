/// Import jobs of the active coordinator (docs/internals/import.md). Reading order: [ImportCoord],
/// [ImportJob] (what is stored), [ImportRun] (one job on its way), [ImportRequestValidator] (what
/// is refused).
@NullMarked
package io.elanus.role.coord.imports;

import org.jspecify.annotations.NullMarked;
