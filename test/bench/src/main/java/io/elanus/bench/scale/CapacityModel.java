package io.elanus.bench.scale;

/// Predicts the load on the active coordinator of a cluster with default settings (rule R-30).
/// docs/internals/scalability.md derives the formulas and compares them with measurements.
///
/// @param recoverySeconds the duration of a takeover as a function of the number of segments and
///   shards; see [#recoveryItems]
public record CapacityModel(CpuCosts cpu, RecordSizes records, Line recoverySeconds) {
  /// The constants that `CapacityBench calibrate` measured on two cores, combined from two runs.
  public static final CapacityModel MEASURED =
      new CapacityModel(
          new CpuCosts(0.061, 0.000377, 0.0177, 0.0046),
          new RecordSizes(585, 80, 138, 967, 1181, 257, 637, 107),
          new Line(0.29, 0.000108));

  /// The default of `proxy.timeTickInterval`.
  private static final double TICK_INTERVAL_SECONDS = 0.2;

  /// The defaults of `streaming.walBroadcaster.tombstone.*`.
  private static final int MAX_TOMBSTONES = 8192;

  private static final int TOMBSTONE_LIFETIME_SECONDS = 86_400;

  /// Creating, indexing and loading.
  private static final int DDL_PER_COLLECTION = 3;

  /// The function `intercept + slope * x`.
  public record Line(double intercept, double slope) {
    public double at(double x) {
      return intercept + slope * x;
    }
  }

  /// The coordinator's CPU time in seconds.
  ///
  /// @param idle per second without requests, excluding periodic time ticks
  /// @param tsoCall per RPC to the TSO
  /// @param ddl per DDL call
  /// @param flush per flushed segment that is registered and loaded
  public record CpuCosts(double idle, double tsoCall, double ddl, double flush) {}

  /// The bytes of keys and values in the metadata store: a fixed part, and the part of each item. A
  /// field is stored once for its collection and once for each shard.
  public record RecordSizes(
      double fixed,
      double node,
      double channel,
      double collection,
      double shard,
      double field,
      double segment,
      double tombstone) {}

  /// Returns the RPCs per second that proxies and StreamingNodes make to the TSO.
  ///
  /// @param roundTripSeconds the duration of one such RPC, during which requests are batched
  public static double tsoCalls(ClusterSize size, Workload load, double roundTripSeconds) {
    double shardsPerWrite =
        size.shards() * (1 - Math.pow(1 - 1.0 / size.shards(), load.rowsPerWrite()));
    double requests = load.writes() * shardsPerWrite + load.reads() * size.shards() + load.ddl();
    int channels = (int) Math.min(size.channels(), (long) size.collections() * size.shards());
    double perChannel = requests / Math.max(1, channels);
    // A periodic tick is due if neither a request nor the previous check published one.
    double quiet = Math.exp(-perChannel * TICK_INTERVAL_SECONDS);
    double periodic = quiet / (1 + quiet) / TICK_INTERVAL_SECONDS;
    return size.proxies() * batched(load.reads() / size.proxies(), roundTripSeconds)
        + channels * (batched(perChannel, roundTripSeconds) + periodic)
        + (load.autoId() ? load.writes() : 0);
  }

  /// Returns the call rate of a client that has one call in flight and batches Poisson arrivals.
  /// After a call, it is idle for `1 / rate` on average if nothing has arrived meanwhile.
  private static double batched(double rate, double roundTripSeconds) {
    double arrivals = rate * roundTripSeconds;
    return rate / (arrivals + Math.exp(-arrivals));
  }

  /// Returns the number of cores that the coordinator keeps busy.
  public double cores(ClusterSize size, Workload load, double roundTripSeconds) {
    return cpu.idle()
        + cpu.tsoCall() * tsoCalls(size, load, roundTripSeconds)
        + cpu.ddl() * load.ddl()
        + cpu.flush() * load.flushes();
  }

  /// Returns the bytes of all keys and values, without the store's own indexes and history.
  public double metadataBytes(ClusterSize size, Workload load) {
    double tombstones =
        Math.min(
            MAX_TOMBSTONES,
            (double) DDL_PER_COLLECTION * size.collections()
                + load.ddl() * TOMBSTONE_LIFETIME_SECONDS);
    double perCollection =
        records.collection()
            + records.shard() * size.shards()
            + records.field() * size.fields() * (1.0 + size.shards());
    return records.fixed()
        + records.node() * size.nodes()
        + records.channel() * size.channels()
        + perCollection * size.collections()
        + records.segment() * size.segments()
        + records.tombstone() * tombstones;
  }

  /// Returns the seconds from the end of a coordinator's lease until its successor serves every
  /// loaded collection.
  public double recoverySeconds(ClusterSize size) {
    return recoverySeconds.at(recoveryItems(size));
  }

  /// Returns the number of records and calls that a takeover processes. A segment has one record
  /// and one call. A shard has a checkpoint, a watch and a view update, and a collection has four
  /// catalog records.
  public static double recoveryItems(ClusterSize size) {
    return 2.0 * size.segments() + size.collections() * (3.0 * size.shards() + 4);
  }
}
