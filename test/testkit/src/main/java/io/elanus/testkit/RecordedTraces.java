package io.elanus.testkit;

import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// A [Tracer] that records all spans in memory. Nodes of one test can share an instance to capture
/// distributed traces.
///
/// Thread-safe.
public final class RecordedTraces implements Tracer {
  private final AtomicLong spanIds = new AtomicLong();
  private final ConcurrentSkipListMap<Long, RecordedSpan> spans = new ConcurrentSkipListMap<>();

  /// A recorded span. The parent id of a root span is 0.
  public final class RecordedSpan implements Span {
    private final long trace;
    private final long id = spanIds.incrementAndGet();
    private final long parent;
    private final String name;
    private final Map<String, Object> attributes = new ConcurrentHashMap<>();
    private final AtomicBoolean ended = new AtomicBoolean();

    private RecordedSpan(long trace, long parent, String name) {
      this.trace = trace == 0 ? id : trace;
      this.parent = parent;
      this.name = name;
      spans.put(id, this);
    }

    public String name() {
      return name;
    }

    public boolean isEnded() {
      return ended.get();
    }

    public @Nullable Object attribute(String key) {
      return attributes.get(key);
    }

    /// Returns the span names from the root to this span, such as `a/b/c`.
    public String path() {
      RecordedSpan parentSpan = spans.get(parent);
      return parentSpan == null ? name : parentSpan.path() + "/" + name;
    }

    @Override
    public Span child(String childName) {
      return new RecordedSpan(trace, id, childName);
    }

    @Override
    public Span with(String key, String value) {
      attributes.put(key, value);
      return this;
    }

    @Override
    public Span with(String key, long value) {
      attributes.put(key, value);
      return this;
    }

    @Override
    public Span failed(Throwable cause) {
      attributes.put("error", String.valueOf(cause.getMessage()));
      return this;
    }

    @Override
    public String traceparent() {
      return String.format(Locale.ROOT, "00-%032x-%016x-01", trace, id);
    }

    @Override
    public void end() {
      ended.set(true);
    }
  }

  @Override
  public Span begin(String name, @Nullable String traceparent) {
    return traceparent == null || traceparent.isEmpty()
        ? new RecordedSpan(0, 0, name)
        : resume(traceparent).child(name);
  }

  /// Returns the span named by a W3C traceparent, `version-traceId-spanId-flags`.
  @Override
  public Span resume(String traceparent) {
    if (traceparent.isEmpty()) {
      return Span.NONE;
    }
    String[] parts = traceparent.split("-", -1);
    return Objects.requireNonNull(
        spans.get(Long.parseLong(parts[2], 16)), () -> "unknown parent span " + traceparent);
  }

  /// Returns all spans in start order.
  public List<RecordedSpan> spans() {
    return new ArrayList<>(spans.values());
  }

  /// Returns the spans named `name` in start order.
  public List<RecordedSpan> named(String name) {
    return spans().stream().filter(span -> span.name().equals(name)).toList();
  }
}
