package io.elanus.server.management;

import com.google.common.collect.Maps;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.NodeService.CollectionSize;
import io.elanus.wire.service.NodeService.Identify;
import io.elanus.wire.service.NodeService.Identities;
import io.elanus.wire.service.NodeService.ListUsage;
import io.elanus.wire.service.NodeService.Principal;
import io.elanus.wire.service.NodeService.RecentUsage;
import io.elanus.wire.service.NodeService.Usage;
import io.elanus.wire.service.NodeService.UserUsage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reports the usage by collection, user and principal: that of this process as series, and that of
/// the whole deployment for the console. The active coordinator supplies the names, so renamed and
/// dropped objects need no notification.
///
/// Thread-safe.
public final class UsageReports {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration SURVEY_TIMEOUT = Duration.ofSeconds(2);

  /// The time for which a scrape waits for the coordinator, before it uses an earlier response.
  private static final Duration SCRAPE_WAIT = Duration.ofMillis(500);

  /// Any user can request a report, so it is reused for this long.
  private static final Duration MAX_AGE = Duration.ofSeconds(1);

  private static final Comparator<Usage> BY_CPU =
      Comparator.comparingDouble(Usage::cpuSeconds).reversed();

  /// A collection with its flushed `rows` and `bytes`.
  record CollectionRow(String database, String name, long rows, long bytes, Usage usage) {}

  /// A principal, as the requests of `user` to one collection name it.
  record PrincipalRow(
      String database, String collection, String user, String principal, Usage usage) {}

  /// The usage of the deployment, with the highest CPU time first.
  ///
  /// @param total includes what is not listed; anonymous metrics reveal as much
  /// @param collections the busiest and the largest
  /// @param unreachable the number of processes whose usage is missing
  record Report(
      Usage total,
      List<CollectionRow> collections,
      List<UserUsage> users,
      List<PrincipalRow> principals,
      int unreachable) {
    Report visibleTo(Visibility visible) {
      return new Report(
          total,
          collections.stream()
              .filter(row -> visible.collections().test(row.database(), row.name()))
              .toList(),
          users.stream().filter(row -> visible.users().test(row.user())).toList(),
          principals.stream()
              .filter(row -> visible.collections().test(row.database(), row.collection()))
              .filter(row -> visible.users().test(row.user()))
              .toList(),
          unreachable);
    }
  }

  /// The coordinator's response to the question of a scrape.
  record Lookup(Identify asked, Identities found) {}

  private final UsageLedger ledger;
  private final NodeService coordinator;
  private final Supplier<List<NodeService>> processes;
  private final Clock clock;
  private final Executor blocking;
  private final Scheduler scheduler;
  private volatile @Nullable Lookup lastLookup;

  @GuardedBy("this")
  private @Nullable CompletableFuture<Report> latest;

  @GuardedBy("this")
  private Deadline expiry;

  /// Creates the reports of the process that owns `ledger`.
  ///
  /// @param coordinator reaches the process of the active coordinator
  /// @param processes returns all live processes, including this one
  public UsageReports(
      UsageLedger ledger,
      NodeService coordinator,
      Supplier<List<NodeService>> processes,
      Threads threads) {
    this.ledger = ledger;
    this.coordinator = coordinator;
    this.processes = processes;
    this.clock = threads.clock();
    this.blocking = threads.blocking("server/usage");
    this.scheduler = Scheduler.on(threads, blocking);
    this.expiry = Deadline.after(clock, Duration.ZERO);
  }

  private CallContext newContext(Duration timeout) {
    return new CallContext(Deadline.after(clock, timeout), "usage");
  }

  private CompletableFuture<Identities> identify(Identify request) {
    CallContext context = newContext(TIMEOUT);
    return scheduler.withDeadline(
        context.deadline(), Futures.call(() -> coordinator.identify(context, request)));
  }

  /// Returns the series of this process. Without a coordinator, they keep their names. Calls must
  /// not overlap.
  ///
  /// @param withSizes whether to include the sizes of collections, which only one process may
  CompletableFuture<UsageSeries> series(long nodeId, boolean withSizes) {
    CompletableFuture<Void> lookup =
        CompletableFuture.supplyAsync(
                () ->
                    new Identify(
                        ledger.collections().candidates(), ledger.users().candidates(), withSizes),
                blocking)
            .thenCompose(this::lookUp);
    return scheduler
        .withDeadline(Deadline.after(clock, SCRAPE_WAIT), lookup)
        .handleAsync((_, _) -> new UsageSeries(ledger, nodeId, lastLookup, withSizes), blocking);
  }

  private CompletableFuture<Void> lookUp(Identify asked) {
    if (asked.collections().isEmpty() && asked.users().isEmpty() && !asked.withSizes()) {
      return CompletableFuture.completedFuture(null);
    }
    return identify(asked).thenAccept(found -> lastLookup = new Lookup(asked, found));
  }

  /// Returns the recent usage of all processes. Fails if no coordinator responds.
  synchronized CompletableFuture<Report> report() {
    if (latest == null || (latest.isDone() && expiry.hasPassed(clock))) {
      expiry = Deadline.after(clock, MAX_AGE);
      CallContext context = newContext(SURVEY_TIMEOUT);
      latest =
          Futures.allAsList(processes.get().stream().map(each -> ask(context, each)).toList())
              .thenComposeAsync(this::merge, blocking);
    }
    return latest.copy();
  }

  private static CompletableFuture<Optional<RecentUsage>> ask(
      CallContext context, NodeService process) {
    return Futures.call(() -> process.usage(context, new ListUsage()))
        .handle((usage, _) -> Optional.ofNullable(usage));
  }

  private CompletableFuture<Report> merge(List<Optional<RecentUsage>> responses) {
    List<RecentUsage> parts = responses.stream().flatMap(Optional::stream).toList();
    Usage total = parts.stream().map(RecentUsage::total).reduce(Usage.NONE, Usage::plus);
    Map<CollectionId, Usage> collections = new LinkedHashMap<>();
    Map<String, Usage> users = new LinkedHashMap<>();
    for (RecentUsage part : parts) {
      part.collections().forEach(each -> collections.merge(each.id(), each.usage(), Usage::plus));
      part.users().forEach(each -> users.merge(each.user(), each.usage(), Usage::plus));
    }
    return identify(
            new Identify(
                List.copyOf(collections.keySet()),
                List.copyOf(users.keySet()),
                /* withSizes= */ true))
        .thenApplyAsync(
            found ->
                new Report(
                    total,
                    Stream.concat(found.collections().stream(), found.largest().stream())
                        .distinct()
                        .map(each -> row(each, collections.getOrDefault(each.id(), Usage.NONE)))
                        .sorted(Comparator.comparing(CollectionRow::usage, BY_CPU))
                        .toList(),
                    found.users().stream()
                        .map(user -> new UserUsage(user, users.getOrDefault(user, Usage.NONE)))
                        .sorted(Comparator.comparing(UserUsage::usage, BY_CPU))
                        .toList(),
                    principalRows(parts, found.collections()),
                    responses.size() - parts.size()),
            blocking);
  }

  /// Returns the busiest principals of the collections that `exist`.
  private static List<PrincipalRow> principalRows(
      List<RecentUsage> parts, List<CollectionSize> exist) {
    Map<CollectionId, CollectionSize> byId = Maps.uniqueIndex(exist, CollectionSize::id);
    Map<Principal, Usage> sums = new LinkedHashMap<>();
    for (RecentUsage part : parts) {
      part.principals().forEach(each -> sums.merge(each.principal(), each.usage(), Usage::plus));
    }
    List<PrincipalRow> rows = new ArrayList<>();
    sums.forEach((principal, usage) -> {
      CollectionSize in = byId.get(principal.collection());
      if (in != null) {
        rows.add(
            new PrincipalRow(in.database(), in.name(), principal.user(), principal.name(), usage));
      }
    });
    rows.sort(Comparator.comparing(PrincipalRow::usage, BY_CPU));
    return rows.subList(0, Math.min(rows.size(), UsageLedger.MAX_REPORTED));
  }

  private static CollectionRow row(CollectionSize size, Usage usage) {
    return new CollectionRow(size.database(), size.name(), size.rows(), size.bytes(), usage);
  }
}
