package io.elanus.wire.service;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The reads and writes of clients that are running. Every process serves it, from cluster version
/// 14 on.
///
/// Thread-safe.
public interface RequestService {
  /// The most requests, and the most parts, in a [RequestList].
  int MAX_LISTED = 1000;

  /// Lists the oldest requests.
  CompletableFuture<RequestList> list(CallContext context, ListRequests request);

  /// Cancels a request, without waiting for its end. Idempotent while the request runs.
  CompletableFuture<CancelOutcome> cancel(CallContext context, CancelRequest request);

  /// Asks for the requests of the calling user, or those `ofAllUsers`.
  record ListRequests(boolean ofAllUsers) {}

  /// Names the request `id`, which must be the calling user's unless it may be `ofAnyUser`.
  record CancelRequest(String id, boolean ofAnyUser) {}

  /// Running `requests`, oldest first.
  ///
  /// @param parts the reads that run for the requests of other processes, busiest first
  /// @param unreachable the number of processes that did not respond
  record RequestList(List<RunningRequest> requests, List<Part> parts, int unreachable) {}

  /// Whether the request `isFound`, and how many processes were `unreachable`.
  record CancelOutcome(boolean isFound, int unreachable) {}

  /// An unfinished read for the request `id`, which has used `cpuNanos` so far.
  record Part(String id, long cpuNanos) {}

  /// A request that has run for `ageMs`, and has used `cpuNanos`.
  ///
  /// @param id is unique in the deployment, unlike a request id that a client has chosen
  /// @param isCancelled whether it is ending, after a cancellation, a timeout or a disconnect
  record RunningRequest(
      String id, Summary summary, long ageMs, long cpuNanos, boolean isCancelled) {
    /// Returns this request with the time of its unfinished parts.
    public RunningRequest plusCpu(long nanos) {
      return new RunningRequest(id, summary, ageMs, cpuNanos + nanos, isCancelled);
    }
  }

  /// An `operation` of a `user` on `collection` in `database`, with the beginning of its `filter`.
  ///
  /// @param requestId identifies it in the logs
  /// @param principal the one that it names, or empty
  record Summary(
      String requestId,
      String user,
      String principal,
      String operation,
      String database,
      String collection,
      String filter) {}
}
