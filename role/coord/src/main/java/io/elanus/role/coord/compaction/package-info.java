/// Plans and schedules compactions.
///
/// [Compactions] turns the plans of [CompactionPlanner] into [CompactionTask]s. [CompactionJobs]
/// tracks manual compactions and persists them under `segments/compaction/<id>`.
///
/// [DeleteMatchTask] first determines the deleted rows of the segments that [DeleteMatchPlanner]
/// selects.
///
/// Outputs replace their inputs in one transaction, and only if all inputs are still live. New
/// plans apply deletes no further than the shard's checkpoint and the oldest iterator ([ReadPins]).
@NullMarked
package io.elanus.role.coord.compaction;

import org.jspecify.annotations.NullMarked;
