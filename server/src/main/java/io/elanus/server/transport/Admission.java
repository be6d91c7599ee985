package io.elanus.server.transport;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import java.util.concurrent.Executor;

/// The services with which a port admits connections and requests.
///
/// Thread-safe.
///
/// @param largeRequestExecutor parses and starts requests that are too large for an event loop
public record Admission(Clock clock, Rng rng, MemoryBudget budget, Executor largeRequestExecutor) {}
