package io.elanus.dist.trace;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.base.trace.Tracer;

/// Tracing settings, with the same keys as in Milvus.
public record TraceConfig(
    @Key(
            value = "trace.exporter",
            defaultValue = "noop",
            doc = "Span exporter: `noop` (tracing disabled), `otlp` or `stdout`.")
        String exporter,
    @Key(
            value = "trace.sampleFraction",
            defaultValue = "0",
            doc =
                "Fraction of requests to trace. A request with a sampled `traceparent` header"
                    + " is always traced.")
        double sampleFraction,
    @Key(
            value = "trace.otlp.endpoint",
            defaultValue = "",
            doc = "Collector `host:port`, usually port 4317 for `grpc` and 4318 for `http`.")
        String endpoint,
    @Key(
            value = "trace.otlp.method",
            defaultValue = "grpc",
            doc = "OTLP transport: `grpc` or `http`.")
        String method,
    @Key(
            value = "trace.otlp.secure",
            defaultValue = "true",
            doc = "Whether to connect to the collector over TLS.")
        boolean secure,
    @Key(
            value = "trace.otlp.headers",
            defaultValue = "",
            doc =
                "Headers sent to the collector, as a JSON object of strings, optionally"
                    + " base64-encoded.")
        String headers) {

  public TraceConfig {
    method = method.isEmpty() ? "grpc" : method;
    switch (exporter) {
      case "noop", "stdout" -> {}
      case "otlp" -> {
        if (endpoint.isEmpty()) {
          throw Settings.invalid(
              "trace.otlp.endpoint", "host:port for trace.exporter=otlp", endpoint);
        }
        if (!method.equals("grpc") && !method.equals("http")) {
          throw Settings.invalid("trace.otlp.method", "grpc or http", method);
        }
      }
      case "jaeger" ->
          throw Settings.invalid("trace.exporter", "otlp, which Jaeger also accepts", exporter);
      default -> throw Settings.invalid("trace.exporter", "noop, otlp or stdout", exporter);
    }
  }

  /// Creates the configured tracer. The caller closes it.
  ///
  /// @param service the `service.name` resource attribute
  public Tracer open(String service) {
    return exporter.equals("noop") ? Tracer.NONE : OtelTracer.open(this, service);
  }
}
