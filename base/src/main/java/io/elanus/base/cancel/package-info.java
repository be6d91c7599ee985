/// Cooperative cancellation. The owner of a request or task creates a [Cancellation]; loops poll it
/// and waits register a listener with it.
@NullMarked
package io.elanus.base.cancel;

import org.jspecify.annotations.NullMarked;
