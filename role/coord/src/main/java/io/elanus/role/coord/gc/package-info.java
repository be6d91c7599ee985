/// Removes objects and segment records that are no longer needed. [GarbageCollector] is the entry
/// point.
///
/// Segments and delta logs are retained while a view, a snapshot or a running import needs them.
/// Deletions are delayed and idempotent; one that a crash interrupts is rediscovered from the
/// segment catalog or by the orphan scan.
@NullMarked
package io.elanus.role.coord.gc;

import org.jspecify.annotations.NullMarked;
