/// Distributed tracing with OpenTelemetry.
///
/// [TraceConfig#open] creates the tracer. No other package depends on OpenTelemetry, and its
/// classes are not loaded unless an exporter is configured.
@NullMarked
package io.elanus.dist.trace;

import org.jspecify.annotations.NullMarked;
