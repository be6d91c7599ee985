package io.elanus.base.trace;

import org.jspecify.annotations.Nullable;

/// Starts traces and continues propagated ones. Spans are identified by the `traceparent` value of
/// the W3C Trace Context specification.
///
/// Thread-safe.
public interface Tracer extends AutoCloseable {
  /// Records nothing.
  Tracer NONE =
      new Tracer() {
        @Override
        public Span begin(String name, @Nullable String traceparent) {
          return Span.NONE;
        }

        @Override
        public Span resume(String traceparent) {
          return Span.NONE;
        }
      };

  /// Starts the first span of a request in this process. The caller must end it.
  ///
  /// @param traceparent the remote parent, or null to start a new trace
  /// @return [Span#NONE] if the trace is not sampled
  Span begin(String name, @Nullable String traceparent);

  /// Returns a handle for starting children of a span that may have ended, possibly in another
  /// process. The caller must not end it.
  ///
  /// @return [Span#NONE] if `traceparent` does not identify a span
  Span resume(String traceparent);

  /// Flushes the recorded spans to the exporter.
  @Override
  default void close() {}
}
