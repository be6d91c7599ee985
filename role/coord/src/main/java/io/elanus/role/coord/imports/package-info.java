/// Import and snapshot restore jobs (docs/internals/import.md).
///
/// [ImportCoord] is the entry point. Each job has an [ImportRun], which advances its phases and
/// plans the [FileTasks] of each. [ImportJobStore] persists every step.
///
/// Each segment of a job has one timestamp. No segment becomes live before every file is written,
/// and each is registered exactly once, across any number of restarts.
@NullMarked
package io.elanus.role.coord.imports;

import org.jspecify.annotations.NullMarked;
