package io.elanus.dist.trace;

import io.elanus.base.config.Settings;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.exporter.otlp.trace.OtlpGrpcSpanExporter;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Creates the span exporter that a [TraceConfig] selects.
final class Exporters {
  private Exporters() {}

  static SpanExporter of(TraceConfig config) {
    if (config.exporter().equals("stdout")) {
      return new StdoutExporter(System.out);
    }
    String base = (config.secure() ? "https://" : "http://") + config.endpoint();
    Map<String, String> headers = headers(config.headers());
    return config.method().equals("http")
        ? OtlpHttpSpanExporter.builder()
            .setEndpoint(base + "/v1/traces")
            .setHeaders(() -> headers)
            .build()
        : OtlpGrpcSpanExporter.builder().setEndpoint(base).setHeaders(() -> headers).build();
  }

  static Map<String, String> headers(String text) {
    Map<String, String> headers = new TreeMap<>();
    if (text.isBlank()) {
      return headers;
    }
    try {
      String json =
          text.strip().startsWith("{")
              ? text
              : new String(Base64.getDecoder().decode(text.strip()), StandardCharsets.UTF_8);
      JsonNode object = JsonMapper.shared().readTree(json);
      object.properties().forEach(each -> headers.put(each.getKey(), each.getValue().asString()));
      return headers;
    } catch (IllegalArgumentException | JacksonException e) {
      // The message omits the value, which may contain credentials.
      throw Settings.invalid(
              "trace.otlp.headers", "expected a JSON object of strings, optionally base64-encoded")
          .causedBy(e);
    }
  }
}
