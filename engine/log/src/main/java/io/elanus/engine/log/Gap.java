package io.elanus.engine.log;

/// The positions `[from, to)` of a log, whose records cannot be read.
public record Gap(long from, long to) {}
