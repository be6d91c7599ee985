/// What a process reports about itself and its cluster: health, meters and the console's views.
///
/// [NodeStatus] is the state from which the reports are derived. [NodeReporter] describes one
/// process, and [MemberSurvey] collects the reports of all. On the active coordinator,
/// [ConsoleViews] and [CoordinatorMeters] add the state of the catalog and its jobs.
@NullMarked
package io.elanus.server.status;

import org.jspecify.annotations.NullMarked;
