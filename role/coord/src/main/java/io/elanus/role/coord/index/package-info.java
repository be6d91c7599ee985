/// Schedules the index builds of flushed segments.
///
/// [IndexBuilds] plans the builds that [IndexFilePolicy] requires, and [IndexProgress] reports
/// their state.
///
/// The queue is not persisted, but derived from the index definitions and segment records. Every
/// attempt writes to a new path, which is referenced only after the build has succeeded.
@NullMarked
package io.elanus.role.coord.index;

import org.jspecify.annotations.NullMarked;
