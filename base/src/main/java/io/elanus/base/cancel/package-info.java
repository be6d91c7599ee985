/// Cooperative cancellation.
///
/// The owner of a request or task creates a [Cancellation]. Long-running loops poll it, and code
/// that waits registers a listener. Cancellation is irreversible, the first reason wins, and no
/// thread is interrupted.
@NullMarked
package io.elanus.base.cancel;

import org.jspecify.annotations.NullMarked;
