/// Clocks, timers and timestamps.
///
/// Components read time from an injected [Clock] and wait through [Timers], which lets the
/// simulator control both. A [Deadline] uses monotonic time within one process, whereas a
/// [HybridTs] orders events across the cluster. [ExponentialBackoff] computes retry delays.
@NullMarked
package io.elanus.base.time;

import org.jspecify.annotations.NullMarked;
