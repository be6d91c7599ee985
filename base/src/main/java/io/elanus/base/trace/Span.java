package io.elanus.base.trace;

import io.elanus.base.loop.Futures;
import java.util.concurrent.CompletableFuture;

/// One step of a traced request. Whoever begins a step ends it; ending twice does nothing.
///
/// Thread-safe.
public interface Span {
  /// Of requests that are not traced: all its steps are itself.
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

  /// Begins a step within this one.
  Span child(String name);

  /// Notes a fact about the step; answers the step itself.
  Span with(String key, String value);

  /// Notes a number; answers the step itself.
  Span with(String key, long value);

  /// Marks the step as failed, without ending it.
  Span failed(Throwable cause);

  /// The W3C trace context of the step, to go on from it elsewhere; empty when nothing is recorded.
  String traceparent();

  void end();

  /// Ends the step with `future`, failed if that fails; answers what completes after that.
  default <T> CompletableFuture<T> endAfter(CompletableFuture<T> future) {
    return future.whenComplete((_, failure) -> {
      if (failure != null) {
        failed(Futures.unwrap(failure));
      }
      end();
    });
  }
}
