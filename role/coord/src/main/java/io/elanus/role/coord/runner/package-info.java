/// Runs background tasks on DataNodes (docs/internals/scheduling.md#background-tasks).
///
/// A kind of work plans [Task]s and passes them to the [TaskRunner]. [TaskQueue] decides when and
/// where a task runs, [AttemptTracker] what its failures mean, and [TaskRun] takes it from one
/// attempt to the next.
///
/// All state is confined to the coordinator's data loop.
@NullMarked
package io.elanus.role.coord.runner;

import org.jspecify.annotations.NullMarked;
