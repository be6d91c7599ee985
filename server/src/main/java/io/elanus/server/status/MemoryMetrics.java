package io.elanus.server.status;

import io.elanus.base.memory.MappingBudget;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.server.config.MemoryConfig;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;

/// Publishes the state of the memory budget.
public final class MemoryMetrics {
  private MemoryMetrics() {}

  public static void register(MemoryConfig config, MemoryBudget budget, MeterRegistry registry) {
    Gauge.builder("elanus_memory_budget_bytes", config::totalBytes).register(registry);
    registry.gauge("elanus_memory_mappings", budget.mappings(), MappingBudget::used);
    registry.gauge("elanus_memory_mappings_limit", budget.mappings(), MappingBudget::limit);
    for (MemoryUse use : MemoryUse.values()) {
      MemoryPool pool = budget.pool(use);
      Tags tags = Tags.of("pool", use.label());
      registry.gauge("elanus_memory_reserved_bytes", tags, pool, MemoryPool::reservedBytes);
      registry.gauge("elanus_memory_limit_bytes", tags, pool, MemoryPool::limitBytes);
      registry.gauge("elanus_memory_waiters", tags, pool, MemoryPool::waiters);
      registry.more().counter("elanus_memory_rejections", tags, pool, MemoryPool::rejections);
    }
  }
}
