package io.elanus.base.trace;

import io.elanus.base.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A step that is kept in memory with all steps within it, to be looked at when the request has
/// ended. It is part of the request's trace as well, if that is recorded. Steps in other processes
/// are not kept, only the calls that they served.
///
/// Thread-safe: each step guards itself.
public final class RecordedSpan implements Span {
  private final String name;
  private final Clock clock;
  private final Span delegate;
  private final long startNanos;
  private final Map<String, Object> facts = new TreeMap<>();
  private final List<RecordedSpan> steps = new ArrayList<>();
  private @Nullable String failure;
  private long endNanos;
  private boolean ended;

  private RecordedSpan(String name, Clock clock, Span delegate) {
    this.name = name;
    this.clock = clock;
    this.delegate = delegate;
    this.startNanos = clock.nanoTime();
  }

  /// Begins a step within `parent`.
  public static RecordedSpan begin(String name, Clock clock, Span parent) {
    return new RecordedSpan(name, clock, parent.child(name));
  }

  /// What a step was: microseconds since the first step began, and from its own begin to its end;
  /// facts are texts and [Long] numbers.
  public record Step(
      String name,
      long startUs,
      long us,
      Map<String, Object> facts,
      @Nullable String failure,
      List<Step> steps) {}

  /// This step as it is now; one that has not ended ends now for this purpose.
  public Step snapshot() {
    return snapshot(startNanos);
  }

  private synchronized Step snapshot(long originNanos) {
    long end = ended ? endNanos : clock.nanoTime();
    return new Step(
        name,
        (startNanos - originNanos) / 1000,
        (end - startNanos) / 1000,
        Map.copyOf(facts),
        failure,
        steps.stream().map(step -> step.snapshot(originNanos)).toList());
  }

  @Override
  public synchronized Span child(String child) {
    RecordedSpan step = new RecordedSpan(child, clock, delegate.child(child));
    steps.add(step);
    return step;
  }

  @Override
  public synchronized Span with(String key, String value) {
    facts.put(key, value);
    delegate.with(key, value);
    return this;
  }

  @Override
  public synchronized Span with(String key, long value) {
    facts.put(key, value);
    delegate.with(key, value);
    return this;
  }

  @Override
  public synchronized Span failed(Throwable cause) {
    failure = String.valueOf(cause.getMessage());
    delegate.failed(cause);
    return this;
  }

  @Override
  public String traceparent() {
    return delegate.traceparent();
  }

  @Override
  public synchronized void end() {
    if (!ended) {
      ended = true;
      endNanos = clock.nanoTime();
      delegate.end();
    }
  }
}
