package io.elanus.base.trace;

import io.elanus.base.error.ErrorText;
import io.elanus.base.time.Clock;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A [Span] that keeps itself and its descendants in memory, so that a request can be explained
/// after it completes. Calls are also forwarded to the request's trace. Spans of other processes
/// are [attached][#attach] when their responses arrive.
///
/// Thread-safe: each span is guarded by its own monitor.
public final class RecordedSpan implements Span {
  private final String name;
  private final Clock clock;
  private final Span delegate;
  private final FilterProfile filterProfile;
  private final long startNanos;
  private final Map<String, Object> attributes = new TreeMap<>();
  private final List<RecordedSpan> children = new ArrayList<>();
  private @Nullable String failure;
  private long endNanos;
  private boolean ended;

  private RecordedSpan(String name, Clock clock, Span delegate, FilterProfile filterProfile) {
    this(name, clock, delegate, filterProfile, clock.nanoTime());
  }

  private RecordedSpan(
      String name, Clock clock, Span delegate, FilterProfile filterProfile, long startNanos) {
    this.filterProfile = filterProfile;
    this.name = name;
    this.clock = clock;
    this.delegate = delegate;
    this.startNanos = startNanos;
  }

  /// Starts recording in a new child of `parent`.
  public static RecordedSpan begin(String name, Clock clock, Span parent) {
    return new RecordedSpan(name, clock, parent.child(name), new FilterProfile());
  }

  /// An immutable snapshot of a span, which the response to `explain` calls a *step*.
  ///
  /// @param name the operation that the span covers
  /// @param startUs the start in microseconds, relative to the root of the snapshot
  /// @param us the duration in microseconds
  /// @param facts the attributes, whose values are [String] or [Long]
  /// @param failure the error message, or null if the span did not fail
  /// @param steps the child spans in start order
  public record Step(
      String name,
      long startUs,
      long us,
      Map<String, Object> facts,
      @Nullable String failure,
      List<Step> steps) {}

  /// Returns a snapshot of this span and its descendants. Open spans are measured up to now.
  public Step snapshot() {
    return snapshot(startNanos);
  }

  private synchronized Step snapshot(long originNanos) {
    long end = ended ? endNanos : clock.nanoTime();
    return new Step(
        name,
        (startNanos - originNanos) / 1000,
        (end - startNanos) / 1000,
        Map.copyOf(attributes),
        failure,
        children.stream()
            .map(child -> child.snapshot(originNanos))
            .sorted(Comparator.comparingLong(Step::startUs))
            .toList());
  }

  /// Adds the snapshot of another process as a child that ends now, since the two clocks cannot be
  /// compared. It is not forwarded to the trace, to which that process has reported it.
  public void attach(Step remote) {
    attach(remote, clock.nanoTime() - 1000 * remote.us());
  }

  private synchronized void attach(Step step, long originNanos) {
    RecordedSpan child =
        new RecordedSpan(
            step.name(), clock, Span.NONE, filterProfile, originNanos + 1000 * step.startUs());
    child.attributes.putAll(step.facts());
    child.failure = step.failure();
    child.endNanos = child.startNanos + 1000 * step.us();
    child.ended = true;
    step.steps().forEach(each -> child.attach(each, originNanos));
    children.add(child);
  }

  @Override
  public synchronized Span child(String childName) {
    RecordedSpan child =
        new RecordedSpan(childName, clock, delegate.child(childName), filterProfile);
    children.add(child);
    return child;
  }

  @Override
  public synchronized Span with(String key, String value) {
    attributes.put(key, value);
    delegate.with(key, value);
    return this;
  }

  @Override
  public synchronized Span with(String key, long value) {
    attributes.put(key, value);
    delegate.with(key, value);
    return this;
  }

  @Override
  public synchronized void add(String key, long value) {
    with(key, attributes.get(key) instanceof Long sum ? sum + value : value);
  }

  @Override
  public synchronized Span failed(Throwable cause) {
    failure = ErrorText.abbreviate(cause.getMessage());
    delegate.failed(cause);
    return this;
  }

  @Override
  public FilterProfile filterProfile() {
    return filterProfile;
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
