package io.elanus.base.trace;

import io.elanus.base.loop.Futures;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A timed operation within a trace, as in OpenTelemetry. The code that starts a span must end it.
///
/// Thread-safe.
public interface Span {
  /// The no-op span of untraced requests. Its methods allocate nothing.
  Span NONE =
      new Span() {
        @Override
        public Span child(String name) {
          return this;
        }

        @Override
        public Span with(String key, String value) {
          return this;
        }

        @Override
        public Span with(String key, long value) {
          return this;
        }

        @Override
        public Span failed(Throwable cause) {
          return this;
        }

        @Override
        public String traceparent() {
          return "";
        }

        @Override
        public void end() {}

        @Override
        public <T> CompletableFuture<T> endAfter(CompletableFuture<T> future) {
          return future;
        }
      };

  /// Starts a child span.
  Span child(String name);

  /// Sets a string attribute and returns this span.
  Span with(String key, String value);

  /// Sets a numeric attribute and returns this span.
  Span with(String key, long value);

  /// Adds to a numeric attribute. Only a [RecordedSpan] keeps such sums.
  default void add(String key, long value) {}

  /// Returns the profile that all spans of an explained request share, or null for other requests.
  default @Nullable FilterProfile filterProfile() {
    return null;
  }

  /// Marks this span as failed without ending it, and returns it.
  Span failed(Throwable cause);

  /// Returns the W3C `traceparent` value that propagates this span, or an empty string if the trace
  /// is not recorded.
  String traceparent();

  /// Ends this span. Idempotent.
  void end();

  /// Ends this span when `future` completes, recording its failure if there is one.
  ///
  /// @return a future with the same outcome that completes after the span has ended
  default <T> CompletableFuture<T> endAfter(CompletableFuture<T> future) {
    return future.whenComplete((_, failure) -> {
      if (failure != null) {
        failed(Futures.unwrap(failure));
      }
      end();
    });
  }
}
