package io.elanus.role.coord.imports;

/// The persisted marker of a file whose current task has started but not finished.
///
/// @param index the position of the file in the request
/// @param times the attempts that count against the task, including one that is running
record InFlightFile(int index, int times) {}
