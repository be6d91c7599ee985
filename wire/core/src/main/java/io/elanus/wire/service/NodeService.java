package io.elanus.wire.service;

import io.elanus.base.id.NodeId;
import java.util.List;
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
