package io.elanus.server.status;

import io.elanus.base.error.DbException;
import io.elanus.base.time.Clock;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.broadcast.BroadcastTrace;
import io.elanus.server.management.ManagementHandler.Broadcasts;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Shard;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Computes the cluster-wide state that the console shows, on the active coordinator. Every list is
/// bounded, whatever the number of collections.
///
/// Thread-safe.
record ConsoleViews(Coordinator coordinator, Clock clock) {
  private static final int MAX_INDEXES = 200;
  private static final int MAX_PENDING = 200;
  private static final int MAX_SHARDS_PER_CHANNEL = 20;

  /// A broadcast that began `ageUs` ago and spent `phasesUs` in its completed phases.
  record Trace(
      String id, String type, String request, List<Key> keys, long ageUs, List<Long> phasesUs) {}

  record Key(String name, boolean shared) {}

  record Ddl(List<Trace> traces, Broadcasts pending, List<Lock> locks) {}

  /// A channel with the most urgent of its `shardCount` shards.
  record ChannelSummary(Channel channel, int shardCount) {}

  record IndexJob(
      String database,
      String collection,
      String index,
      long indexedRows,
      long totalRows,
      String failReason) {}

  /// Some of `count` unfinished indexes, failed ones first.
  record IndexJobs(List<IndexJob> indexes, int count) {}

  /// The role of the cluster `id`. `source` is its primary, or null if it has none.
  record Replication(
      String id,
      @Nullable String source,
      boolean restoring,
      long silenceMs,
      List<LinkStatus> links) {}

  /// Returns the state of `view` as a record. Throws PARAMETER_INVALID if there is no such view.
  CompletableFuture<?> get(CallContext context, String view) {
    return switch (view) {
      case "broadcasts" -> broadcasts();
      case "channels" ->
          new ClusterView(coordinator, clock)
              .channels()
              .thenApply(all -> all.stream().map(ConsoleViews::summary).toList());
      case "indexes" ->
          UnfinishedIndex.findAll(coordinator, context).thenApply(ConsoleViews::indexJobs);
      case "pending" -> coordinator.pendingWork();
      case "replication" ->
          coordinator
              .replication()
              .call(context, new FindStatus())
              .thenApply(ReplicationStatus.class::cast)
              .thenApply(status ->
                  new Replication(
                      status.id(),
                      status.state().source(),
                      status.state().restore() != null,
                      status.silenceMs(),
                      status.links()));
      default ->
          throw DbException.invalid(
              "view", "broadcasts, channels, indexes, pending or replication", view);
    };
  }

  private CompletableFuture<Ddl> broadcasts() {
    ClusterView cluster = new ClusterView(coordinator, clock);
    CompletableFuture<List<Trace>> traces =
        coordinator
            .broadcaster()
            .traces()
            .thenApply(all -> {
              long nowNanos = clock.nanoTime();
              return all.stream().map(each -> trace(each, nowNanos)).toList();
            });
    CompletableFuture<Broadcasts> pending = cluster.broadcasts();
    CompletableFuture<List<Lock>> locks = cluster.locks();
    return CompletableFuture.allOf(traces, pending, locks)
        .thenApply(_ ->
            new Ddl(
                traces.join(),
                new Broadcasts(head(pending.join().broadcasts()), head(pending.join().waiting())),
                head(locks.join())));
  }

  private static <T> List<T> head(List<T> all) {
    return all.stream().limit(MAX_PENDING).toList();
  }

  private static Trace trace(BroadcastTrace trace, long nowNanos) {
    return new Trace(
        Long.toString(trace.id().value()),
        trace.type().toString(),
        trace.request(),
        trace.keys().stream().map(key -> new Key(ClusterView.name(key), key.shared())).toList(),
        (nowNanos - trace.startNanos()) / 1000,
        trace.phases().stream().map(phase -> phase.toNanos() / 1000).toList());
  }

  private static ChannelSummary summary(Channel channel) {
    List<Shard> urgent =
        channel.shards().stream()
            .sorted(
                Comparator.comparingInt(Shard::waitingReads)
                    .thenComparingLong(Shard::lagMs)
                    .reversed())
            .limit(MAX_SHARDS_PER_CHANNEL)
            .toList();
    return new ChannelSummary(
        new Channel(
            channel.name(),
            channel.open(),
            channel.node(),
            channel.term(),
            channel.lastTick(),
            channel.lagMs(),
            urgent),
        channel.shards().size());
  }

  private static IndexJobs indexJobs(List<UnfinishedIndex> all) {
    return new IndexJobs(
        all.stream()
            .sorted(Comparator.comparing(each -> !each.hasFailed()))
            .limit(MAX_INDEXES)
            .map(each -> {
              IndexStatus status = each.status();
              return new IndexJob(
                  each.collection().owner().databaseName(),
                  each.collection().name(),
                  status.index().name(),
                  status.indexedRows(),
                  status.totalRows(),
                  status.failReason());
            })
            .toList(),
        all.size());
  }
}
