/// The management port: health checks, Prometheus metrics, diagnostics and the web console.
///
/// [ManagementHandler] dispatches requests, and [ManagementAuthentication] wraps it.
///
/// Every endpoint is read-only. With authorization enabled, all paths except health and metrics
/// require credentials.
@NullMarked
package io.elanus.server.management;

import org.jspecify.annotations.NullMarked;
