/// Plans and schedules compactions.
///
/// [CompactionScheduler] runs the plans of [CompactionPlanner] on DataNodes. [CompactionJobs]
/// tracks manual compactions and persists them under `segments/compaction/<id>`.
///
/// [DeleteMatchScheduler] first determines the deleted rows of the segments that
/// [DeleteMatchPlanner] selects.
///
/// Outputs replace their inputs in one transaction, and only if all inputs are still live. New
/// plans apply deletes no further than the shard's checkpoint and the oldest iterator ([ReadPins]).
@NullMarked
package io.elanus.role.coord.compaction;

import org.jspecify.annotations.NullMarked;
