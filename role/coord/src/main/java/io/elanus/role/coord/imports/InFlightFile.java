package io.elanus.role.coord.imports;

/// The persisted marker of a file whose current task has started but not finished.
///
/// @param index the position of the file in the request
/// @param times the number of coordinators that have started the task, including the current one
record InFlightFile(int index, int times) {}
