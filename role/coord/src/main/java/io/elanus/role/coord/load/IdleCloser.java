package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// [Closes][CollectionLoad] the collections whose delegators have had no read or write within the
/// idle timeout. Delegators are asked only when that time can have passed, so a busy collection
/// costs one call per delegator and timeout.
///
/// Confined to the coordinator's data loop.
final class IdleCloser {
  private static final Logger log = LoggerFactory.getLogger(IdleCloser.class);

  /// Limits the rate of closing, so that it does not crowd out requests.
  private static final int LOADS_PER_CHECK = 250;

  private final LoadContext context;
  private final Timer reopenings;
  private volatile int closedCount;

  IdleCloser(LoadContext context, MeterRegistry metrics) {
    this.context = context;
    this.reopenings =
        Timer.builder("elanus_querycoord_reopen")
            .description("Time to reopen a collection that was closed because it was idle.")
            .register(metrics);
    // Replaces the gauge of an earlier coordinator in this process.
    metrics.find("elanus_querycoord_closed_collections").meters().forEach(metrics::remove);
    Gauge.builder("elanus_querycoord_closed_collections", this, closer -> closer.closedCount)
        .description("Loaded collections that are closed because they are idle.")
        .register(metrics);
  }

  /// Asks the delegators of those `loads` that may have become idle.
  void check(Collection<CollectionLoad> loads) {
    long now = context.loop.nanoTime();
    int closed = 0;
    int visited = 0;
    for (CollectionLoad load : loads) {
      if (load.isClosed()) {
        closed++;
      } else if (now - load.idleCheckNanos >= 0 && visited++ < LOADS_PER_CHECK) {
        load.idleCheckNanos = now + context.config.idleTimeout().toNanos();
        if (load.mayClose() && load.isOpen()) {
          closeIfIdle(load);
        }
      }
    }
    closedCount = closed;
  }

  private void closeIfIdle(CollectionLoad load) {
    context.loop.finish(
        context.loop.rpc(
            "idle time of collection " + load.id(),
            context.config.channelTimeout(),
            call -> idleTime(call, load)),
        (idle, error) -> {
          if (error != null) {
            // A delegator that has lost its shard must be watched again before it can be idle.
            load.shards().forEach(shard -> shard.probe(DelegatorSession.PROBE_INTERVAL));
            return;
          }
          Duration remaining = context.config.idleTimeout().minus(idle);
          if (remaining.isPositive()) {
            load.idleCheckNanos = context.loop.nanoTime() + remaining.toNanos();
          } else if (load.isOpen()) {
            // A read that has arrived since is retried, and reopens the collection.
            log.atInfo().addKeyValue("collection", load.id()).log("closing idle collection");
            load.markClosed();
            load.step();
          }
        });
  }

  /// Returns the shortest idle time of the collection's delegators.
  private CompletableFuture<Duration> idleTime(CallContext call, CollectionLoad load) {
    List<CompletableFuture<ShardStatus>> statuses = new ArrayList<>();
    for (ShardLoad shard : load.shards()) {
      for (int replica = 0; replica < shard.replicas().size(); replica++) {
        NodeId leader = shard.replicas().get(replica).session.leader();
        if (leader != null) {
          FindShardStatus request = new FindShardStatus(shard.vchannel(), replica);
          statuses.add(context.delegators.node(leader).status(call, request));
        }
      }
    }
    return Futures.allOf(statuses)
        .thenApply(_ ->
            Duration.ofMillis(
                statuses.stream().mapToLong(status -> status.join().idleMs()).min().orElse(0)));
  }

  void onReopened(CollectionId id, long nanos) {
    reopenings.record(nanos, TimeUnit.NANOSECONDS);
    log.atInfo()
        .addKeyValue("collection", id)
        .addKeyValue("micros", nanos / 1000)
        .log("collection reopened");
  }
}
