/// Assembles the proxy and dispatches its requests.
///
/// Start at [ProxyNode]. `RequestDispatcher` implements the client API, and `RequestPipeline`
/// applies authorization, metrics, quotas and read retries. Each request is measured and charged
/// once, however often it is retried. No other package of the proxy depends on this one. See
/// docs/internals/proxy.md.
@NullMarked
package io.elanus.role.proxy.node;

import org.jspecify.annotations.NullMarked;
