package io.elanus.role.proxy.api;

/// A search or query that took longer than `proxy.slowQuerySpanInSeconds`.
///
/// @param timeMs when it ended, in Unix milliseconds
/// @param request the request id
/// @param operation the name of the RPC
/// @param target what it read
/// @param tookMs its latency
/// @param waitedMs the longest time for which one of its shards waited for the guarantee timestamp
/// @param error the reason for its failure, or empty
public record SlowQuery(
    long timeMs,
    String request,
    String operation,
    Target target,
    long tookMs,
    long waitedMs,
    String error) {
  /// The `collection` of a read in `database`, the beginning of its `filter`, and its number of
  /// query vectors `nq`, which is 1 for a query.
  public record Target(String database, String collection, String filter, int nq) {}
}
