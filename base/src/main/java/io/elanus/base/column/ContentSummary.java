package io.elanus.base.column;

import io.elanus.base.time.HybridTs;

/// A summary that both a segment or delta log and its metadata record. The two differ if an intact
/// file is in the place of another one, which checksums cannot show.
///
/// @param entries the number of rows or deletes
public record ContentSummary(int entries, HybridTs minTs, HybridTs maxTs) {}
