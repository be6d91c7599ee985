package io.elanus.dist.trace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCalls;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests trace context propagation, sampling, and the OTLP and stdout exporters.
final class OtelTracerTest {
  /// A W3C header: version, trace id, parent span id and flags, where `01` means sampled.
  private static final String CLIENT_TRACEPARENT =
      "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

  private final List<SpanData> exported = new CopyOnWriteArrayList<>();
  private final SpanExporter recordingExporter =
      new SpanExporter() {
        @Override
        public CompletableResultCode export(Collection<SpanData> spans) {
          exported.addAll(spans);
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
      };

  /// Binds alternating keys and values. The keys omit the prefix `trace.`.
  private static TraceConfig config(String... pairs) {
    Map<String, String> settings = new TreeMap<>();
    for (int i = 0; i < pairs.length; i += 2) {
      settings.put("trace." + pairs[i], pairs[i + 1]);
    }
    return ConfigBinder.bind(TraceConfig.class, Settings.of(settings));
  }

  @Test
  void propagatesClientTraceContext() {
    OtelTracer tracer = OtelTracer.open(recordingExporter, /* fraction= */ 0, "elanus-test");
    Span request = tracer.begin("Proxy-Search", CLIENT_TRACEPARENT);
    Span write = tracer.resume(request.traceparent()).child("wal.append").with("tick", 7);
    write.failed(new IllegalStateException("disk full")).end();
    request.end();
    tracer.close();

    assertThat(exported).extracting(SpanData::getName).contains("wal.append", "Proxy-Search");
    assertThat(exported)
        .extracting(SpanData::getTraceId)
        .containsOnly("0af7651916cd43dd8448eb211c80319c");
    assertThat(exported.get(0).getParentSpanId()).isEqualTo(exported.get(1).getSpanId());
    assertThat(exported.get(1).getParentSpanId()).isEqualTo("b7ad6b7169203331");
    assertThat(exported.get(0).getStatus().getDescription()).isEqualTo("disk full");
  }

  @Test
  void returnsNoOpSpanWhenNotSampled() {
    try (OtelTracer tracer = OtelTracer.open(recordingExporter, /* fraction= */ 0, "elanus-test")) {
      assertThat(tracer.begin("Proxy-Search", null)).isSameAs(Span.NONE);
      String unsampled = CLIENT_TRACEPARENT.substring(0, CLIENT_TRACEPARENT.length() - 2) + "00";
      assertThat(tracer.begin("Proxy-Search", unsampled)).isSameAs(Span.NONE);
      assertThat(tracer.resume("")).isSameAs(Span.NONE);
      assertThat(tracer.resume("nonsense")).isSameAs(Span.NONE);
    }
  }

  private static void traceOne(TraceConfig config) {
    try (Tracer tracer = config.open("elanus-test")) {
      tracer.begin("Proxy-Search", null).with("vchannel", "p_0_1v0").end();
    }
  }

  @Test
  @Tag("deadline")
  void exportsSpansOverHttp() throws Exception {
    BlockingQueue<String> received = new LinkedBlockingQueue<>();
    HttpServer collector =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    collector.createContext(
        "/v1/traces",
        exchange -> {
          byte[] body = exchange.getRequestBody().readAllBytes();
          received.add(
              exchange.getRequestHeaders().getFirst("authorization")
                  + " "
                  + new String(body, StandardCharsets.ISO_8859_1));
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
        });
    collector.start();
    try {
      String headers = "{\"authorization\":\"secret\"}";
      traceOne(
          config(
              "exporter", "otlp",
              "sampleFraction", "1",
              "otlp.method", "http",
              "otlp.secure", "false",
              "otlp.endpoint", "127.0.0.1:" + collector.getAddress().getPort(),
              "otlp.headers",
                  Base64.getEncoder().encodeToString(headers.getBytes(StandardCharsets.UTF_8))));
    } finally {
      collector.stop(0);
    }

    assertThat(received.poll(10, TimeUnit.SECONDS))
        .startsWith("secret")
        .contains("elanus-test", "Proxy-Search", "p_0_1v0");
  }

  private static final MethodDescriptor.Marshaller<byte[]> BYTES =
      new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] value) {
          return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
          try {
            return stream.readAllBytes();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        }
      };

  @Test
  @Tag("deadline")
  void exportsSpansOverGrpc() throws Exception {
    BlockingQueue<String> received = new LinkedBlockingQueue<>();
    String service = "opentelemetry.proto.collector.trace.v1.TraceService";
    MethodDescriptor<byte[], byte[]> export =
        MethodDescriptor.<byte[], byte[]>newBuilder()
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(service + "/Export")
            .setRequestMarshaller(BYTES)
            .setResponseMarshaller(BYTES)
            .build();
    Server collector =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(
                ServerServiceDefinition.builder(service)
                    .addMethod(
                        export,
                        ServerCalls.asyncUnaryCall((request, observer) -> {
                          received.add(new String(request, StandardCharsets.ISO_8859_1));
                          observer.onNext(new byte[0]);
                          observer.onCompleted();
                        }))
                    .build())
            .build()
            .start();
    try {
      traceOne(
          config(
              "exporter", "otlp",
              "sampleFraction", "1",
              "otlp.secure", "false",
              "otlp.endpoint", "127.0.0.1:" + collector.getPort()));
    } finally {
      collector.shutdownNow();
    }

    assertThat(received.poll(10, TimeUnit.SECONDS)).contains("elanus-test", "Proxy-Search");
  }

  @Test
  void printsOneLinePerSpanToStdout() {
    PrintStream before = System.out;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
    try {
      traceOne(config("exporter", "stdout", "sampleFraction", "1"));
    } finally {
      System.setOut(before);
    }

    assertThat(out.toString(StandardCharsets.UTF_8))
        .matches("(?s)trace \\w{32} \\w{16} in 0{16} Proxy-Search \\d+ us .vchannel=p_0_1v0.\\s*");
  }

  private static void assertRejected(@Nullable String message, String... pairs) {
    assertThatThrownBy(() -> config(pairs).open("elanus-test"))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(message);
  }

  @Test
  void rejectsInvalidSettings() {
    assertThat(config().open("elanus-test")).isSameAs(Tracer.NONE);
    assertRejected("otlp, which Jaeger also accepts", "exporter", "jaeger");
    assertRejected("trace.otlp.endpoint", "exporter", "otlp");
    assertRejected(
        "trace.otlp.method", "exporter", "otlp", "otlp.endpoint", "a:1", "otlp.method", "udp");
    assertRejected(
        "trace.otlp.headers", "exporter", "otlp", "otlp.endpoint", "a:1", "otlp.headers", "%");
  }
}
