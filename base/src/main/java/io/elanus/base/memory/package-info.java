/// Memory accounting and admission control, after Trino's memory pools.
///
/// A process has one [MemoryBudget], divided into one [MemoryPool] per [MemoryUse]. Code that is
/// about to allocate an amount that a client controls first adds it to a [Reservation].
///
/// Invariants: a pool can always use its guaranteed share, so the work that frees memory never
/// depends on the work that waits for it; large reservations never take the last part of a pool
/// from small ones; reservations that wait for each other are detected and one of them fails.
@NullMarked
package io.elanus.base.memory;

import org.jspecify.annotations.NullMarked;
