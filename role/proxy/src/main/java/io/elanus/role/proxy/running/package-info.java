/// Lists and cancels the running requests of clients.
///
/// [RunningRequests] holds those of one process, and [RequestSurvey] asks all processes. A request
/// is cancelled only on its proxy, from where the cancellation spreads as that of a timeout does.
@NullMarked
package io.elanus.role.proxy.running;

import org.jspecify.annotations.NullMarked;
