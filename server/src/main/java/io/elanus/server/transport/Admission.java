package io.elanus.server.transport;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import java.util.concurrent.Executor;
import java.util.function.Function;

/// The dependencies of a port's admission control, which reserves memory for each connection and
/// request before accepting it.
///
/// Thread-safe.
///
/// @param rng generates request ids
/// @param largeRequestExecutors returns an identity's executor, which parses and starts requests
///   that are too large for an event loop
public record Admission(
    Clock clock, Rng rng, MemoryBudget budget, Function<Object, Executor> largeRequestExecutors) {}
