package io.elanus.role.proxy.api;

/// A read or write that took longer than `proxy.slowQuerySpanInSeconds`.
///
/// @param timeMs when it ended, in Unix milliseconds
/// @param request the request id
/// @param user its user; empty without authorization, or if the reader may not see that user
/// @param operation the name of the RPC
/// @param target what it read or wrote
/// @param tookMs its latency
/// @param waitedMs the longest time for which one of its shards waited for the guarantee timestamp.
///   A failed read reports no wait, so this is `tookMs` if the wait timed out, and otherwise 0.
/// @param error the reason for its failure, or empty
public record SlowQuery(
    long timeMs,
    String request,
    String user,
    String operation,
    Target target,
    long tookMs,
    long waitedMs,
    String error) {
  public SlowQuery {
    // Only its message tells this timeout from others, if another process has sent it.
    if (error.startsWith("guarantee ") && error.contains(" not reached")) {
      waitedMs = tookMs;
    }
  }

  /// The `collection` of a request in `database`, the beginning of its `filter`, and its number of
  /// query vectors `nq`, which is 1 for a query and 0 for a write.
  public record Target(String database, String collection, String filter, int nq) {}

  /// Returns this request as a reader with the given grants may see it.
  public SlowQuery visibleTo(Visibility visible) {
    String shown = visible.users().test(user) ? user : "";
    return new SlowQuery(timeMs, request, shown, operation, target, tookMs, waitedMs, error);
  }
}
