/// Deterministic simulation of a cluster or a standalone server. The production roles run on a
/// single thread with a virtual clock and a faulty network, WAL and metadata store.
///
/// [Simulation] runs one seed, and [RunSeeds] a range. A run must depend only on its seed, so
/// simulated code must not use the system clock, real threads or unseeded randomness.
@NullMarked
package io.elanus.sim;

import org.jspecify.annotations.NullMarked;
