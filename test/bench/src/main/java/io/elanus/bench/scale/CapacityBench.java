package io.elanus.bench.scale;

import io.elanus.base.fs.LocalDirectory;
import io.elanus.bench.scale.CapacityModel.CpuCosts;
import io.elanus.bench.scale.CapacityModel.Line;
import io.elanus.bench.scale.CapacityModel.RecordSizes;
import io.elanus.testkit.EtcdServer;
import io.elanus.wire.service.QueryCoordService;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.function.ToDoubleFunction;

/// Measures the constants of the [CapacityModel] on small clusters, and checks its predictions on
/// one of 1,000 nodes, 10,000 collections and 100,000 segments (rule R-30).
///
/// Each cluster is a [Population] on a new etcd. Its first coordinator resigns, and a
/// [StandbyProcess] takes over and then serves [Traffic]. All its calls use gRPC.
///
/// Usage: `CapacityBench [calibrate | check [PERCENT]]`. Without an argument it calibrates and
/// checks the result. `check` alone checks the built-in constants, at a percentage of the full
/// size. On two cores, run it with `-XX:TieredStopAtLevel=1`, which the standby inherits: the
/// optimizing compilers of the two JVMs would otherwise take most of the machine.
public final class CapacityBench {
  private static final double ROUND_TRIP_SECONDS = 0.0005;
  private static final int PHASE_SECONDS = 3;

  /// Loads count as reconciled once the coordinator has changed nothing for this long.
  private static final int QUIET_SECONDS = 2;

  private static final int NEVER_FLUSHED = Integer.MAX_VALUE;

  private static final Workload WARM_UP = new Workload(200, 2, true, 20, 200, 10);
  private static final Workload TSO_ONLY = new Workload(100, 2, true, NEVER_FLUSHED, 200, 0);
  private static final Workload WITH_DDL = new Workload(100, 2, true, NEVER_FLUSHED, 200, 12);
  private static final Workload WITH_FLUSHES = new Workload(100, 2, true, 4, 200, 0);

  /// A mix that the calibration does not use.
  private static final Workload CHECKED = new Workload(250, 10, true, 250, 100, 3);

  private CapacityBench() {}

  public static void main(String[] args) throws Exception {
    String mode = args.length > 0 ? args[0] : "";
    CapacityModel model = mode.equals("check") ? CapacityModel.MEASURED : calibrate();
    System.out.println(model);
    if (!mode.equals("calibrate")) {
      check(model, percentOfFullSize(args.length > 1 ? Integer.parseInt(args[1]) : 100));
    }
  }

  private static ClusterSize percentOfFullSize(int percent) {
    return new ClusterSize(
        Math.max(21, 10 * percent), 4, 16, 100 * percent, 1, 2, 1_000L * percent);
  }

  private static void check(CapacityModel model, ClusterSize size) throws Exception {
    try (Run run = new Run(size)) {
      compare(
          "metadata, MB",
          model.metadataBytes(size, Workload.IDLE) / 1e6,
          run.cluster.metadataBytes("") / 1e6);
      compare("recovery, s", model.recoverySeconds(size), run.takeOver());
      run.measure(WARM_UP, PHASE_SECONDS);
      Usage usage = run.measure(CHECKED, 3 * PHASE_SECONDS);
      compare(
          "TSO RPC/s", CapacityModel.tsoCalls(size, CHECKED, ROUND_TRIP_SECONDS), usage.tsoCalls());
      compare("coordinator cores", model.cores(size, CHECKED, ROUND_TRIP_SECONDS), usage.cores());
    }
  }

  private static void compare(String quantity, double predicted, double measured) {
    double error = 100 * (predicted - measured) / measured;
    System.out.printf(
        Locale.ROOT,
        "%-18s predicted %9.3f  measured %9.3f  error %+5.1f %%  %s%n",
        quantity,
        predicted,
        measured,
        error,
        Math.abs(error) <= 25 ? "met" : "MISSED");
  }

  private static CapacityModel calibrate() throws Exception {
    // Recovery at smaller sizes is mostly JVM warm-up, which hides its slope.
    ClusterSize smallSize = percentOfFullSize(20);
    ClusterSize largeSize = percentOfFullSize(50);
    Sample small = sample(smallSize);
    Sample large = sample(largeSize);
    // A full garbage collection in the short idle phase would multiply its small cost.
    Usage idle = small.idle().cores() < large.idle().cores() ? small.idle() : large.idle();
    Usage tso = small.tso().averagedWith(large.tso());
    double tsoCall = (tso.cores() - idle.cores()) / (tso.tsoCalls() - idle.tsoCalls());
    double ddlCores = small.ddl().averagedWith(large.ddl()).cores() - tso.cores();
    double flushCores = small.flushes().averagedWith(large.flushes()).cores() - tso.cores();
    return new CapacityModel(
        new CpuCosts(
            idle.cores() - tsoCall * idle.tsoCalls(),
            tsoCall,
            ddlCores / WITH_DDL.ddl() - tsoCall,
            flushCores / WITH_FLUSHES.flushes()),
        recordSizes(),
        through(
            CapacityModel.recoveryItems(smallSize),
            small.recovery(),
            CapacityModel.recoveryItems(largeSize),
            large.recovery()));
  }

  private static Line through(double x1, double y1, double x2, double y2) {
    double slope = (y2 - y1) / (x2 - x1);
    return new Line(y1 - slope * x1, slope);
  }

  /// The recovery time in seconds and the load in each phase, at one size.
  private record Sample(double recovery, Usage idle, Usage ddl, Usage tso, Usage flushes) {}

  private static Sample sample(ClusterSize size) throws Exception {
    try (Run run = new Run(size)) {
      double recovery = run.takeOver();
      run.measure(WARM_UP, PHASE_SECONDS);
      return new Sample(
          recovery,
          run.measure(Workload.IDLE, PHASE_SECONDS),
          run.measure(WITH_DDL, PHASE_SECONDS),
          run.measure(TSO_ONLY, PHASE_SECONDS),
          run.measure(WITH_FLUSHES, PHASE_SECONDS));
    }
  }

  /// Varies one dimension of a tiny cluster at a time.
  private static RecordSizes recordSizes() throws IOException {
    int count = 100;
    Stored base = stored(new ClusterSize(4, 1, 2, count, 1, 2, 0));
    ToDoubleFunction<ClusterSize> growth = size -> stored(size).bytes() - base.bytes();
    double node = growth.applyAsDouble(new ClusterSize(104, 1, 2, count, 1, 2, 0)) / 100;
    double channel = growth.applyAsDouble(new ClusterSize(18, 1, 16, count, 1, 2, 0)) / 14 - node;
    double shard = growth.applyAsDouble(new ClusterSize(4, 1, 2, count, 2, 2, 0)) / count;
    double field = growth.applyAsDouble(new ClusterSize(4, 1, 2, count, 1, 12, 0)) / count / 20;
    double segment = growth.applyAsDouble(new ClusterSize(4, 1, 2, count, 1, 2, 1_000)) / 1_000;
    double whole = growth.applyAsDouble(new ClusterSize(4, 1, 2, 2 * count, 1, 2, 0)) / count;
    return new RecordSizes(
        Math.max(0, base.bytes() - whole * count - 4 * node - 2 * channel),
        node,
        channel,
        whole - shard - 2 * field,
        shard - 2 * field,
        field,
        segment,
        base.tombstoneBytes() / (3.0 * count));
  }

  /// The size of the metadata without the tombstones, and that of the tombstones.
  private record Stored(double bytes, double tombstoneBytes) {}

  private static Stored stored(ClusterSize size) {
    try (LocalCluster cluster =
        new LocalCluster(
            /* etcd= */ null, LocalCluster.Transport.DIRECT, Population.settings(size))) {
      var _ = new Population(cluster, size);
      long tombstones = cluster.metadataBytes("broadcast/");
      return new Stored((double) cluster.metadataBytes("") - tombstones, (double) tombstones);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// The coordinator's load during one phase.
  private record Usage(double cores, double tsoCalls) {
    Usage averagedWith(Usage other) {
      return new Usage((cores + other.cores) / 2, (tsoCalls + other.tsoCalls) / 2);
    }
  }

  /// One populated cluster with a standby.
  private static final class Run implements AutoCloseable {
    final LocalCluster cluster;
    private final Path directory = Files.createTempDirectory(Path.of("."), "bench-");
    private final EtcdServer etcd = EtcdServer.start(directory);
    private final Population population;
    private final StandbyProcess standby;
    private final Traffic traffic;

    Run(ClusterSize size) throws IOException, InterruptedException {
      try {
        long start = System.nanoTime();
        cluster =
            new LocalCluster(
                etcd.endpoint(), LocalCluster.Transport.DIRECT, Population.settings(size));
        population = new Population(cluster, size);
        System.out.printf(Locale.ROOT, "%s: populated in %.1f s%n", size, secondsSince(start));
        standby = new StandbyProcess(etcd.endpoint(), size.channels());
        traffic = new Traffic(population);
      } catch (IOException | RuntimeException e) {
        etcd.close();
        throw e;
      }
    }

    private static double secondsSince(long startNanos) {
      return (System.nanoTime() - startNanos) / 1e9;
    }

    /// Stops the first coordinator, and returns the seconds until its successor has reconciled all
    /// loads.
    double takeOver() throws IOException {
      QueryCoordService query = cluster.coordinator(QueryCoordService.class);
      double cpuBefore = standby.cpuSeconds();
      long start = System.nanoTime();
      population.firstCoordinator.close();
      traffic.ddl().join();
      System.out.printf(Locale.ROOT, "first DDL after %.1f s%n", secondsSince(start));
      // The last collection is asked first, so that polling does not slow down the recovery.
      population.loaded(query, population.size.collections() - 1).join();
      Population.forEach(population.size.collections(), i -> population.loaded(query, i));
      double loaded = secondsSince(start);
      System.out.printf(Locale.ROOT, "all collections report Loaded after %.1f s%n", loaded);
      cluster.await(
          () -> secondsSince(Math.max(start, cluster.lastReconcilingNanos())) > QUIET_SECONDS);
      double reconciled = Math.max(loaded, (cluster.lastReconcilingNanos() - start) / 1e9);
      System.out.printf(
          Locale.ROOT,
          "reconciled after %.1f s with the calls %s and %.1f s of coordinator CPU%n",
          reconciled,
          cluster.reconcilingCalls(),
          standby.cpuSeconds() - cpuBefore);
      return reconciled;
    }

    Usage measure(Workload load, int seconds) throws IOException {
      double cpu = standby.cpuSeconds();
      long calls = cluster.tsoCalls();
      long start = System.nanoTime();
      traffic.run(load, seconds);
      Usage usage =
          new Usage(
              (standby.cpuSeconds() - cpu) / seconds,
              (double) (cluster.tsoCalls() - calls) / seconds);
      System.out.printf(Locale.ROOT, "%s: %s in %.1f s%n", load, usage, secondsSince(start));
      return usage;
    }

    @Override
    public void close() throws IOException {
      standby.close();
      cluster.close();
      etcd.close();
      LocalDirectory.deleteTree(directory);
    }
  }
}
