package io.elanus.role.proxy.usage;

import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.work.FairKey;
import io.elanus.role.proxy.usage.Tally.Measure;
import io.elanus.role.proxy.usage.Tally.Total;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.NodeService.CollectionUsage;
import io.elanus.wire.service.NodeService.Principal;
import io.elanus.wire.service.NodeService.PrincipalUsage;
import io.elanus.wire.service.NodeService.RecentUsage;
import io.elanus.wire.service.NodeService.UserUsage;
import java.util.Arrays;
import java.util.List;
import java.util.stream.DoubleStream;
import org.jspecify.annotations.Nullable;

/// The usage of one process by collection, by user and by principal.
///
/// Thread-safe.
public final class UsageLedger {
  /// The operations whose latencies are kept as histograms.
  public static final List<Operation> READS =
      List.of(Operation.SEARCH, Operation.HYBRID_SEARCH, Operation.QUERY);

  /// Like [#READS].
  public static final List<Operation> WRITES =
      List.of(Operation.INSERT, Operation.UPSERT, Operation.DELETE);

  /// The number of collections, of users and of principals in a report of the [#recent] usage.
  public static final int MAX_REPORTED = 500;

  private static final double[] BOUNDS_NANOS = latencyBoundsNanos();

  /// A finished call of the proxy's API. A client's request makes one or several.
  ///
  /// @param outcome `SUCCEEDED`, `FAILED` or `REJECTED`
  /// @param cpuNanos the CPU time that it spent outside the pools
  /// @param rows see [Measure#ROWS]
  public record Call(
      Operation operation, Measure outcome, long latencyNanos, long cpuNanos, long rows) {}

  /// A task of [#runStep], and the request that it has passed to the proxy.
  private static final class Step {
    Caller caller = Caller.NONE;
  }

  private static final ScopedValue<Step> STEP = ScopedValue.newInstance();

  private final UsageTable<CollectionId> collections;
  private final UsageTable<String> users;

  /// Never exported, because clients would choose the names and the number of the series.
  private final UsageTable<Principal> principals;

  public UsageLedger(Clock clock) {
    this.collections = new UsageTable<>(clock);
    this.users = new UsageTable<>(clock);
    this.principals = new UsageTable<>(clock);
  }

  /// Returns the inclusive upper bounds of all histogram buckets but the last: Milvus's, from 0.1
  /// ms to 131 s, and three more for background tasks.
  public static double[] latencyBoundsNanos() {
    return DoubleStream.concat(
            DoubleStream.of(0.1, 0.25, 0.5, 500_000, 1_000_000, 3_600_000),
            DoubleStream.iterate(1, ms -> 2 * ms).limit(18))
        .map(ms -> ms * 1e6)
        .sorted()
        .toArray();
  }

  public UsageTable<CollectionId> collections() {
    return collections;
  }

  /// Returns the table of users, which is empty while authorization is disabled.
  public UsageTable<String> users() {
    return users;
  }

  /// Starts the counters of reads and writes at zero, so that `rate` sees their first requests.
  public void expectRequests() {
    Tally zeros = new Tally();
    READS.forEach(read -> zeros.add(read, Measure.SUCCEEDED, 0));
    WRITES.forEach(write -> zeros.add(write, Measure.SUCCEEDED, 0));
    collections.add(/* key= */ null, zeros);
  }

  /// Charges a call to its user, its principal and the collection of its request.
  public void record(Caller caller, Call call) {
    Operation operation = call.operation();
    boolean succeeded = call.outcome() == Measure.SUCCEEDED;
    Tally usage =
        new Tally()
            .add(Total.REQUESTS, caller.account().markCounted() ? 1 : 0)
            .add(Total.LATENCY, call.latencyNanos())
            .add(Total.CPU, call.cpuNanos());
    chargeClient(caller, usage);
    usage.add(operation, call.outcome(), 1);
    if (succeeded && (READS.contains(operation) || WRITES.contains(operation))) {
      int found = Arrays.binarySearch(BOUNDS_NANOS, (double) call.latencyNanos());
      usage
          .add(operation, Measure.ROWS, call.rows())
          .add(operation, Measure.LATENCY, call.latencyNanos())
          .addToBucket(operation, found < 0 ? -found - 1 : found);
    }
    collections.add(caller.account().collection(), usage);
  }

  /// Charges the error with which a request has ended.
  public void recordError(Caller caller) {
    Tally usage =
        new Tally()
            .add(Total.REQUESTS, caller.account().markCounted() ? 1 : 0)
            .add(Total.ERRORS, 1);
    chargeClient(caller, usage);
    collections.add(caller.account().collection(), usage);
  }

  /// Charges a task of a pool whose keys are those of [io.elanus.wire.service.CallContext#fairKey].
  public void recordTask(FairKey key, long cpuNanos) {
    Tally usage = new Tally().add(Total.CPU, cpuNanos);
    // Without a user, the lane is also the tenant.
    String user = key.tenant() instanceof String name && !name.equals(key.lane()) ? name : "";
    CollectionId collection = key.lane() instanceof CollectionId id ? id : null;
    chargeClient(user, collection, key.principal(), usage);
    collections.add(collection, usage);
  }

  /// Runs a step of a frontend, such as decoding a large request, and charges its CPU time to
  /// `user` and to the collection of the request that it [passes to the proxy][#joinStep], if any.
  ///
  /// @param user empty without authorization
  public void runStep(String user, Threads threads, Runnable task) {
    Step step = new Step();
    long startNanos = threads.cpuNanos();
    try {
      ScopedValue.where(STEP, step).run(task);
    } finally {
      Tally usage = new Tally().add(Total.CPU, threads.cpuNanos() - startNanos);
      CollectionId collection = step.caller.account().collection();
      chargeClient(user, collection, step.caller.claim().principal(), usage);
      collections.add(collection, usage);
    }
  }

  /// Returns whether the calling thread is in [#runStep], whose time then counts for `caller`.
  public static boolean joinStep(Caller caller) {
    boolean isInStep = STEP.isBound();
    if (isInStep) {
      STEP.get().caller = caller;
    }
    return isInStep;
  }

  private void chargeClient(Caller caller, Tally usage) {
    chargeClient(caller.user(), caller.account().collection(), caller.claim().principal(), usage);
  }

  private void chargeClient(
      String user, @Nullable CollectionId collection, String principal, Tally usage) {
    if (!user.isEmpty()) {
      users.add(user, usage);
    }
    if (collection != null && !principal.isEmpty()) {
      principals.add(new Principal(collection, user, principal), usage);
    }
  }

  /// Returns the rates of the last 20 to 40 seconds.
  public RecentUsage recent() {
    return new RecentUsage(
        collections.total(),
        collections.busiest(MAX_REPORTED, CollectionUsage::new),
        users.busiest(MAX_REPORTED, UserUsage::new),
        principals.busiest(MAX_REPORTED, PrincipalUsage::new));
  }
}
