package io.elanus.server.status;

import com.sun.management.OperatingSystemMXBean;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.cluster.Role;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.status.WireStatus;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Describes this process for CheckHealth, GetMetrics and the console.
///
/// Thread-safe.
///
/// @param address returns the `host:port` at which the process is reached
/// @param blocking reads the operating system's figures
public record NodeReporter(
    NodeStatus status, List<Role> roles, Supplier<String> address, Executor blocking, Clock clock)
    implements NodeService {
  @Override
  public CompletableFuture<Inspection> inspect(CallContext context, Inspect request) {
    Coordinator active = status.activeCoordinator();
    if (active == null) {
      return CompletableFuture.failedFuture(
          DbException.withMessageSuffix(ErrorCode.SERVICE_NOT_READY, "no coordinator is active"));
    }
    // Off the event loop, because a view can visit every collection.
    return CompletableFuture.supplyAsync(
            () -> new ConsoleViews(active, clock).get(context, request.view()), blocking)
        .thenCompose(view ->
            view.thenApplyAsync(
                state -> new Inspection(new String(WireJson.write(state), StandardCharsets.UTF_8)),
                blocking));
  }

  @Override
  public CompletableFuture<NodeReport> describe(CallContext context, DescribeNode request) {
    Coordinator active = status.activeCoordinator();
    CompletableFuture<List<String>> clusterProblems =
        active == null
            ? CompletableFuture.completedFuture(List.of())
            : active
                .problems(context)
                .exceptionally(failure -> List.of(WireStatus.classify(failure).getMessage()));
    return clusterProblems.thenApplyAsync(
        found ->
            new NodeReport(
                status.id(),
                roles.stream().map(Role::label).toList(),
                address.get(),
                active != null,
                Stream.concat(status.problems().stream(), status.storageProblems().stream())
                    .toList(),
                found,
                resources()),
        blocking);
  }

  private static Resources resources() {
    OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    Runtime jvm = Runtime.getRuntime();
    return new Resources(
        BuildVersion.PRODUCT,
        ManagementFactory.getRuntimeMXBean().getStartTime(),
        jvm.availableProcessors(),
        100 * Math.max(0, system.getProcessCpuLoad()),
        system.getTotalMemorySize(),
        Objects.requireNonNullElse(ProcessMeters.residentBytes(), jvm.totalMemory()));
  }
}
