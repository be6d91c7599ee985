package io.elanus.dist.trace;

import io.elanus.base.error.ErrorText;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.PrintStream;
import java.util.Collection;
import java.util.TreeMap;

/// Prints one line per span, for debugging without a collector: trace id, span id, parent id, name,
/// duration and attributes.
///
/// Thread-safe.
final class StdoutExporter implements SpanExporter {
  private final PrintStream out;

  StdoutExporter(PrintStream out) {
    this.out = out;
  }

  @Override
  public CompletableResultCode export(Collection<SpanData> spans) {
    for (SpanData span : spans) {
      TreeMap<String, Object> attributes = new TreeMap<>();
      span.getAttributes().forEach((key, value) -> attributes.put(key.getKey(), value));
      if (!span.getStatus().getDescription().isEmpty()) {
        attributes.put("error", span.getStatus().getDescription());
      }
      long micros = (span.getEndEpochNanos() - span.getStartEpochNanos()) / 1000;
      out.println(
          "trace "
              + span.getTraceId()
              + " "
              + span.getSpanId()
              + " in "
              + span.getParentSpanId()
              + " "
              + span.getName()
              + " "
              + micros
              + " us "
              + ErrorText.singleLine(attributes));
    }
    return CompletableResultCode.ofSuccess();
  }

  @Override
  public CompletableResultCode flush() {
    return CompletableResultCode.ofSuccess();
  }

  @Override
  public CompletableResultCode shutdown() {
    return CompletableResultCode.ofSuccess();
  }
}
