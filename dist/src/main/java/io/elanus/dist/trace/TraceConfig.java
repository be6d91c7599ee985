package io.elanus.dist.trace;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.trace.Tracer;

/// Where traces go, under Milvus's keys.
///
/// Immutable.
public record TraceConfig(
    @Key(
            value = "trace.exporter",
            defaultValue = "noop",
            doc =
                "Where traces go: `noop` (nowhere, and nothing is recorded), `otlp` (a collector),"
                    + " `stdout`.")
        String exporter,
    @Key(
            value = "trace.sampleFraction",
            defaultValue = "0",
            doc =
                "Part of the requests that is traced, 1 for all. A request whose client sends a"
                    + " sampled `traceparent` always is.")
        double sampleFraction,
    @Key(
            value = "trace.otlp.endpoint",
            defaultValue = "",
            doc = "The collector, `host:port`: mostly port 4317 for `grpc`, 4318 for `http`.")
        String endpoint,
    @Key(
            value = "trace.otlp.method",
            defaultValue = "grpc",
            doc = "How the collector is spoken to: `grpc` or `http`.")
        String method,
    @Key(
            value = "trace.otlp.secure",
            defaultValue = "true",
            doc = "Whether the collector is spoken to over TLS.")
        boolean secure,
    @Key(
            value = "trace.otlp.headers",
            defaultValue = "",
            doc = "Headers for the collector: a JSON object of texts, plain or in base64.")
        String headers) {

  public TraceConfig {
    method = method.isEmpty() ? "grpc" : method;
    switch (exporter) {
      case "noop", "stdout" -> {}
      case "otlp" -> {
        if (endpoint.isEmpty()) {
          throw invalidSetting(
              "trace.otlp.endpoint", "host:port for trace.exporter=otlp", endpoint);
        }
        if (!method.equals("grpc") && !method.equals("http")) {
          throw invalidSetting("trace.otlp.method", "grpc or http", method);
        }
      }
      case "jaeger" ->
          throw invalidSetting("trace.exporter", "otlp, which Jaeger takes too", exporter);
      default -> throw invalidSetting("trace.exporter", "noop, otlp or stdout", exporter);
    }
  }

  private static DbException invalidSetting(String key, String expected, String actual) {
    return DbException.described(
        ErrorCode.PARAMETER_INVALID,
        "setting " + key + ": expected " + expected + ", got '" + actual + "'");
  }

  /// The tracer of a process; to be closed with it.
  ///
  /// @param service what the process is called in traces
  public Tracer open(String service) {
    return exporter.equals("noop") ? Tracer.NONE : OtelTracer.open(this, service);
  }
}
