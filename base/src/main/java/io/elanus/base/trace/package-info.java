/// A minimal tracing API that keeps the OpenTelemetry SDK out of the roles.
///
/// A [Tracer] starts a trace, which consists of [Span]s; [RecordedSpan] also captures them in
/// memory. The process that exports traces supplies the tracer. Without one, tracing records and
/// allocates nothing.
@NullMarked
package io.elanus.base.trace;

import org.jspecify.annotations.NullMarked;
