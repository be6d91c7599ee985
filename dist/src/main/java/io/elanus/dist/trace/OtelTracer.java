package io.elanus.dist.trace;

import io.elanus.base.error.ErrorText;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import io.opentelemetry.sdk.trace.samplers.Sampler;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A [Tracer] backed by the OpenTelemetry SDK. Spans are exported in the background and dropped if
/// the collector falls behind. Unsampled requests get the no-op span.
///
/// Thread-safe.
final class OtelTracer implements Tracer {
  private static final long FLUSH_TIMEOUT_SECONDS = 5;

  /// Values may quote client input, and thousands of spans may wait for the exporter.
  private static final int MAX_VALUE_CHARS = 1024;

  /// Uses the value of the `traceparent` header as the propagation carrier.
  private static final TextMapGetter<String> HEADER =
      new TextMapGetter<>() {
        @Override
        public @Nullable String get(@Nullable String traceparent, String key) {
          return key.equals("traceparent") ? traceparent : null;
        }
      };

  private final SdkTracerProvider provider;
  private final io.opentelemetry.api.trace.Tracer tracer;

  private OtelTracer(SdkTracerProvider provider) {
    this.provider = provider;
    this.tracer = provider.get("io.elanus");
  }

  static OtelTracer open(TraceConfig config, String service) {
    return open(Exporters.of(config), config.sampleFraction(), service);
  }

  static OtelTracer open(SpanExporter exporter, double fraction, String service) {
    Attributes process = Attributes.of(AttributeKey.stringKey("service.name"), service);
    return new OtelTracer(
        SdkTracerProvider.builder()
            .setResource(Resource.create(process))
            .setSampler(Sampler.parentBased(Sampler.traceIdRatioBased(Math.min(1, fraction))))
            .addSpanProcessor(BatchSpanProcessor.builder(exporter).build())
            .build());
  }

  private static SpanContext parse(@Nullable String traceparent) {
    return traceparent == null
        ? SpanContext.getInvalid()
        : io.opentelemetry.api.trace.Span.fromContext(
                W3CTraceContextPropagator.getInstance()
                    .extract(Context.root(), traceparent, HEADER))
            .getSpanContext();
  }

  @Override
  public Span begin(String name, @Nullable String traceparent) {
    return child(parse(traceparent), name, SpanKind.SERVER);
  }

  @Override
  public Span resume(String traceparent) {
    SpanContext context = parse(traceparent);
    return context.isSampled()
        ? new OtelSpan(io.opentelemetry.api.trace.Span.wrap(context))
        : Span.NONE;
  }

  private Span child(SpanContext parent, String name, SpanKind kind) {
    io.opentelemetry.api.trace.Span span =
        tracer
            .spanBuilder(name)
            .setParent(Context.root().with(io.opentelemetry.api.trace.Span.wrap(parent)))
            .setSpanKind(kind)
            .startSpan();
    return span.isRecording() ? new OtelSpan(span) : Span.NONE;
  }

  @Override
  public void close() {
    provider.shutdown().join(FLUSH_TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  /// Wraps a local span or the context of a remote parent.
  private final class OtelSpan implements Span {
    private final io.opentelemetry.api.trace.Span span;

    OtelSpan(io.opentelemetry.api.trace.Span span) {
      this.span = span;
    }

    @Override
    public Span child(String name) {
      return OtelTracer.this.child(span.getSpanContext(), name, SpanKind.INTERNAL);
    }

    @Override
    public Span with(String key, String value) {
      span.setAttribute(key, ErrorText.abbreviate(value, MAX_VALUE_CHARS));
      return this;
    }

    @Override
    public Span with(String key, long value) {
      span.setAttribute(key, value);
      return this;
    }

    @Override
    public Span failed(Throwable cause) {
      span.setStatus(
          StatusCode.ERROR,
          ErrorText.abbreviate(String.valueOf(cause.getMessage()), MAX_VALUE_CHARS));
      return this;
    }

    /// Returns the W3C header with version `00` and flags `01` (sampled); only sampled spans are
    /// wrapped.
    @Override
    public String traceparent() {
      SpanContext context = span.getSpanContext();
      return "00-" + context.getTraceId() + "-" + context.getSpanId() + "-01";
    }

    @Override
    public void end() {
      span.end();
    }
  }
}
