package io.elanus.role.coord.imports;

/// That a file's check, or its import, is under way, as it is stored: it was begun under `times`
/// coordinators, this one included, and finished under none.
///
/// Immutable.
record InFlightFile(int index, int times) {}
