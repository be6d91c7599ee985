package io.elanus.server.status;

import com.sun.management.OperatingSystemMXBean;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.server.cluster.Role;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindAccess;
import io.elanus.wire.service.DataCoordService.ListStoredSizes;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.elanus.wire.service.DataCoordService.StoredSizes;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.status.WireStatus;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Describes this process for CheckHealth, GetMetrics and the console.
///
/// Thread-safe.
///
/// @param address returns the `host:port` at which the process is reached
/// @param blocking reads the operating system's figures
public record NodeReporter(
    NodeStatus status,
    List<Role> roles,
    Supplier<String> address,
    UsageLedger ledger,
    Executor blocking,
    Clock clock)
    implements NodeService {
  private static final int MAX_LARGEST = 100;

  @Override
  public CompletableFuture<Inspection> inspect(CallContext context, Inspect request) {
    Coordinator active = status.activeCoordinator();
    if (active == null) {
      return notActive();
    }
    // Off the event loop, because a view can visit every collection.
    return Futures.done()
        .thenComposeAsync(
            _ -> new ConsoleViews(active, clock).get(context, request.view()), blocking)
        .thenApplyAsync(
            state -> new Inspection(new String(WireJson.write(state), StandardCharsets.UTF_8)),
            blocking);
  }

  private static <T> CompletableFuture<T> notActive() {
    return CompletableFuture.failedFuture(
        DbException.withMessageSuffix(ErrorCode.SERVICE_NOT_READY, "no coordinator is active"));
  }

  @Override
  public CompletableFuture<RecentUsage> usage(CallContext context, ListUsage request) {
    return CompletableFuture.supplyAsync(ledger::recent, blocking);
  }

  @Override
  public CompletableFuture<Identities> identify(CallContext context, Identify request) {
    Coordinator active = status.activeCoordinator();
    if (active == null) {
      return notActive();
    }
    CompletableFuture<StoredSizes> sizes =
        request.withSizes()
            ? active.dataCoord().storedSizes(context, new ListStoredSizes())
            : CompletableFuture.completedFuture(new StoredSizes(List.of()));
    return sizes.thenCombineAsync(
        active.catalog().access(context, new FindAccess()),
        (stored, rbac) -> identities(active.catalogView(), request, stored.sizes(), rbac),
        blocking);
  }

  private static Identities identities(
      CatalogView catalog, Identify request, List<StoredSize> partitions, RbacMeta rbac) {
    Map<CollectionId, Long> rows = new HashMap<>();
    Map<CollectionId, Long> bytes = new LinkedHashMap<>();
    for (StoredSize partition : partitions) {
      rows.merge(partition.collectionId(), partition.rows(), Long::sum);
      bytes.merge(partition.collectionId(), partition.bytes(), Long::sum);
    }
    Function<CollectionId, Stream<CollectionSize>> describe =
        id ->
            Optional.ofNullable(catalog.collection(id)).stream()
                .map(meta ->
                    new CollectionSize(
                        id,
                        meta.owner().databaseName(),
                        meta.name(),
                        rows.getOrDefault(id, 0L),
                        bytes.getOrDefault(id, 0L)));
    return new Identities(
        request.collections().stream().flatMap(describe).toList(),
        request.users().stream().filter(rbac.users()::containsKey).toList(),
        bytes.entrySet().stream()
            .sorted(Map.Entry.<CollectionId, Long>comparingByValue().reversed())
            .limit(MAX_LARGEST)
            .map(Map.Entry::getKey)
            .flatMap(describe)
            .toList(),
        partitions.stream().mapToLong(StoredSize::rows).sum(),
        partitions.stream().mapToLong(StoredSize::bytes).sum());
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
