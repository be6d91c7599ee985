package io.elanus.frontend.grpc.interceptor;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.accesslog.AccessLogConfig;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.DropCollectionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests which access log entries a gRPC call produces.
class AccessLogInterceptorTest {
  private final List<String> lines = new ArrayList<>();
  private final List<ServerCall<DropCollectionRequest, Status>> startedCalls = new ArrayList<>();

  private static final class Call extends ServerCall<DropCollectionRequest, Status> {
    @Override
    public void request(int messages) {}

    @Override
    public void sendHeaders(Metadata headers) {}

    @Override
    public void sendMessage(Status message) {}

    @Override
    public void close(io.grpc.Status status, Metadata trailers) {}

    @Override
    public boolean isCancelled() {
      return false;
    }

    @Override
    public MethodDescriptor<DropCollectionRequest, Status> getMethodDescriptor() {
      return MilvusServiceGrpc.getDropCollectionMethod();
    }
  }

  /// Starts a call whose metadata names the database `sales`.
  private ServerCall.Listener<DropCollectionRequest> startCall() {
    TestThreads threads = new TestThreads();
    Map<String, String> format =
        Map.of("proxy.accessLog.formatters.base.format", "$method_status $database_name");
    AccessLog log =
        new AccessLog(
            ConfigBinder.bind(AccessLogConfig.Formats.class, Settings.of(format)), lines::add);
    AccessLogInterceptor logging = new AccessLogInterceptor(log, threads.clock());
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER), "sales");
    return new CallContextInterceptor(
            threads.clock(), new Rng(1), Tracer.NONE, Duration.ofSeconds(1))
        .interceptCall(
            new Call(),
            headers,
            (call, h) ->
                logging.interceptCall(
                    call,
                    h,
                    (loggedCall, _) -> {
                      startedCalls.add(loggedCall);
                      return new ServerCall.Listener<>() {};
                    }));
  }

  @Test
  void logsCancelledCallOnce() {
    startCall().onCancel();
    startedCalls.getFirst().close(io.grpc.Status.CANCELLED, new Metadata());

    assertThat(lines).containsExactly("GrpcCANCELLED sales");
  }

  @Test
  void prefersRequestDatabaseToMetadata() {
    startCall().onMessage(DropCollectionRequest.getDefaultInstance());
    startCall().onMessage(DropCollectionRequest.newBuilder().setDbName("other").build());
    startedCalls.forEach(call -> call.close(io.grpc.Status.OK, new Metadata()));

    assertThat(lines).containsExactly("Successful sales", "Successful other");
  }
}
