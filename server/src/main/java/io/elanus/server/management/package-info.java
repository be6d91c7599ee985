/// The management port: health checks, Prometheus metrics, diagnostics and the web console.
///
/// [ManagementHandler] dispatches requests, and [ManagementAuthentication] wraps it.
///
/// Every endpoint is read-only. With authorization enabled, all paths except health and the metrics
/// without names require credentials. [UsageReports] supplies the series that have names.
@NullMarked
package io.elanus.server.management;

import org.jspecify.annotations.NullMarked;
