package io.elanus.bench.scale;

/// The steady request rates of a whole cluster, per second. Requests are assumed to arrive
/// independently and to be spread evenly over the proxies and PChannels.
///
/// @param writes the insert, upsert and delete calls
/// @param autoId whether the written collections generate their primary keys
/// @param rowsPerSegment the rows in a newly flushed segment
/// @param reads the searches and queries that allocate a timestamp and wait for it, as Strong ones
///   do
/// @param ddl the DDL and DCL calls
public record Workload(
    double writes, int rowsPerWrite, boolean autoId, int rowsPerSegment, double reads, double ddl) {
  /// No requests.
  public static final Workload IDLE = new Workload(0, 1, false, 1, 0, 0);

  /// Returns the number of segments that are flushed per second.
  public double flushes() {
    return writes * rowsPerWrite / rowsPerSegment;
  }
}
