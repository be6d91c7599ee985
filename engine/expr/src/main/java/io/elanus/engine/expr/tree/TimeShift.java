package io.elanus.engine.expr.tree;

/// A signed calendar interval. It is applied in UTC in the order months, days, seconds. A day
/// beyond the end of the resulting month overflows into the next one.
public record TimeShift(long months, long days, long seconds) {}
