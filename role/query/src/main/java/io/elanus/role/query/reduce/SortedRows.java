package io.elanus.role.query.reduce;

import io.elanus.base.column.PrimaryKeys;

/// The rows of one segment or node, with distinct ascending keys. `rows[i]` locates row `i` there.
public record SortedRows(PrimaryKeys keys, long[] rowTs, int[] rows) {}
