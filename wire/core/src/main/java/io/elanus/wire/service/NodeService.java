package io.elanus.wire.service;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/// A process's own account of its state, which every member of a cluster serves (rule R-24).
///
/// Thread-safe.
public interface NodeService {
  /// Describes the process. Responds even while the process is fenced.
  CompletableFuture<NodeReport> describe(CallContext context, DescribeNode request);

  /// Returns cluster-wide state for the console. Fails with `SERVICE_NOT_READY` unless the process
  /// is the active coordinator, and with `PARAMETER_INVALID` for an unknown view.
  CompletableFuture<Inspection> inspect(CallContext context, Inspect request);

  /// Returns the recent usage of this process.
  CompletableFuture<RecentUsage> usage(CallContext context, ListUsage request);

  /// Looks up the collections and users to which usage was charged. Fails with `SERVICE_NOT_READY`
  /// unless the process is the active coordinator.
  CompletableFuture<Identities> identify(CallContext context, Identify request);

  /// Requests a [RecentUsage].
  record ListUsage() {}

  /// The `total` usage of a process, and that of its busiest `collections`, `users` and
  /// `principals`. A process of a cluster version below 14 reports no principals.
  record RecentUsage(
      Usage total,
      List<CollectionUsage> collections,
      List<UserUsage> users,
      List<PrincipalUsage> principals) {
    public RecentUsage {
      principals = Objects.requireNonNullElse(principals, List.of());
    }
  }

  /// The principal `name`, as the requests of `user` to `collection` give it. Different users and
  /// collections may mean different tenants by one name.
  record Principal(CollectionId collection, String user, String name) {}

  /// The `usage` of a `principal`.
  record PrincipalUsage(Principal principal, Usage usage) {}

  /// The `usage` of the collection `id`.
  record CollectionUsage(CollectionId id, Usage usage) {}

  /// The `usage` of a `user`.
  record UserUsage(String user, Usage usage) {}

  /// Amounts per second.
  ///
  /// @param requests the finished requests of clients
  /// @param errors those that failed, were invalid or were denied
  /// @param latencySeconds their summed latency
  /// @param cpuSeconds their CPU time, which is the number of cores that they keep busy
  record Usage(double requests, double errors, double latencySeconds, double cpuSeconds) {
    public static final Usage NONE = new Usage(0, 0, 0, 0);

    public Usage plus(Usage other) {
      return new Usage(
          requests + other.requests,
          errors + other.errors,
          latencySeconds + other.latencySeconds,
          cpuSeconds + other.cpuSeconds);
    }
  }

  /// Asks which `collections` and `users` exist. All sizes are 0 unless `withSizes`, which visits
  /// every segment.
  record Identify(List<CollectionId> collections, List<String> users, boolean withSizes) {}

  /// The requested `collections` and `users` that exist.
  ///
  /// @param largest the collections with the most bytes, up to a limit
  /// @param totalRows the rows of all collections
  /// @param totalBytes the bytes of all collections
  record Identities(
      List<CollectionSize> collections,
      List<String> users,
      List<CollectionSize> largest,
      long totalRows,
      long totalBytes) {}

  /// The collection `id`, called `name` in `database`, with the `rows` and `bytes` of its flushed
  /// segments. They include deleted rows until a compaction.
  record CollectionSize(CollectionId id, String database, String name, long rows, long bytes) {}

  /// Requests the state that the console's `view` shows.
  record Inspect(String view) {}

  /// The state of a view, as `json` that only the console of the same version interprets.
  record Inspection(String json) {}

  /// Requests a [NodeReport].
  record DescribeNode() {}

  /// The state of a process.
  ///
  /// @param roles the names of its roles, such as `streamingnode`
  /// @param address the `host:port` at which it is reached
  /// @param leader whether it is the active coordinator
  /// @param problems what keeps the process from serving; empty if it is healthy
  /// @param clusterProblems what the cluster cannot serve; only the active coordinator reports
  ///   these
  record NodeReport(
      NodeId id,
      List<String> roles,
      String address,
      boolean leader,
      List<String> problems,
      List<String> clusterProblems,
      Resources resources) {}

  /// The software and resources of a process.
  ///
  /// @param version the Elanus version
  /// @param startedMs the start of the process in Unix milliseconds
  /// @param cpuPercent its recent CPU usage, where 100 is all of `cores`
  /// @param memoryBytes the physical memory of its machine or container
  /// @param usedMemoryBytes its resident memory
  record Resources(
      String version,
      long startedMs,
      int cores,
      double cpuPercent,
      long memoryBytes,
      long usedMemoryBytes) {
    /// The placeholder for a process that did not respond.
    public static final Resources UNKNOWN = new Resources("", 0, 0, 0, 0, 0);
  }
}
