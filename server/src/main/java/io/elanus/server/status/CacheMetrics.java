package io.elanus.server.status;

import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.BlockCache.Stats;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.function.ToDoubleFunction;

/// Exports the statistics of a [BlockCache].
public final class CacheMetrics {
  private static final String PREFIX = "elanus_cache_";

  private final BlockCache cache;
  private final MeterRegistry registry;

  private CacheMetrics(BlockCache cache, MeterRegistry registry) {
    this.cache = cache;
    this.registry = registry;
  }

  public static void register(BlockCache cache, MeterRegistry registry) {
    CacheMetrics metrics = new CacheMetrics(cache, registry);
    metrics.gauge("size_bytes", Stats::sizeBytes, "Disk space of the block cache");
    metrics.gauge("limit_bytes", Stats::limitBytes, "Current size limit of the block cache");
    metrics.counter("requests", Stats::requests, "Requests of the cache to the object store");
    metrics.counter("read_requests", Stats::readRequests, "Requests for searches and queries");
    metrics.counter("warmup_requests", Stats::warmupRequests, "Requests that warm up a move");
    metrics.counter("warmup_bytes", Stats::warmupBytes, "Bytes read to warm up a move");
    metrics.counter("fetched_bytes", Stats::fetchedBytes, "Bytes read from the object store");
    metrics.counter("evicted_bytes", Stats::evictedBytes, "Bytes evicted from the block cache");
    metrics.counter("misses", Stats::misses, "Waits of readers for the object store");
    metrics.counter("failures", Stats::failures, "Waits for the object store that failed");
  }

  private void gauge(String name, ToDoubleFunction<Stats> value, String description) {
    Gauge.builder(PREFIX + name, cache, state -> value.applyAsDouble(state.stats()))
        .description(description)
        .register(registry);
  }

  private void counter(String name, ToDoubleFunction<Stats> value, String description) {
    FunctionCounter.builder(PREFIX + name, cache, state -> value.applyAsDouble(state.stats()))
        .description(description)
        .register(registry);
  }
}
