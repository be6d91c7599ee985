package io.elanus.server.node;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;

/// A sample of what a process serves, for choosing the time of work that pauses it.
///
/// @param reads roughly the number of searches and queries that it has taken part in so far
/// @param openShards the number of its delegators
public record NodeActivity(long reads, long openShards) {
  static NodeActivity of(MeterRegistry metrics) {
    long proxied =
        metrics.find("milvus_proxy_sq_latency").timers().stream().mapToLong(Timer::count).sum();
    Counter executed = metrics.find("elanus_querynode_executions").counter();
    Gauge shards = metrics.find("milvus_querynode_dml_vchannel_num").gauge();
    return new NodeActivity(
        Math.max(proxied, executed == null ? 0 : (long) executed.count()),
        shards == null ? 0 : (long) shards.value());
  }
}
