package io.elanus.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.server.transport.PortServer;
import io.elanus.testkit.Scale;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.FailsafeService;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.ProbeService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.RequestService;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import io.grpc.ServerServiceDefinition;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/// Round-trips random requests and responses of every internal RPC over a real connection.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class EndpointsTest {
  private static final int SEEDS = Scale.sample(Scale.of(5, 25));

  /// Records the latest call and returns a preset response.
  private static final class RecordingService {
    private volatile String method = "";
    private volatile String request = "";
    private volatile CallContext context = CallContext.background("none");
    private volatile Object response = "unset";

    Object as(Class<?> service) {
      return Proxy.newProxyInstance(
          service.getClassLoader(),
          new Class<?>[] {service},
          (_, called, arguments) -> {
            method = called.getName();
            context = (CallContext) arguments[0];
            request = RandomRecords.describe(arguments[1]);
            return CompletableFuture.completedFuture(response);
          });
    }
  }

  private static final RecordingService SERVICE = new RecordingService();
  private static final LoopbackNetwork SERVING = new LoopbackNetwork("serving");
  private static final LoopbackNetwork CALLING = new LoopbackNetwork("calling");
  private static final RpcConnection CONNECTION = CALLING.connect(start().port());

  private static PortServer start() {
    InternalServer server = SERVING.services();
    return SERVING.listen(
        Endpoints.ALL.keySet().stream()
            .map(service -> server.serve(service, SERVICE.as(service)))
            .toArray(ServerServiceDefinition[]::new));
  }

  @AfterAll
  static void close() {
    CALLING.close();
    SERVING.close();
  }

  static Stream<Arguments> calls() {
    return Endpoints.ALL.entrySet().stream()
        .flatMap(service ->
            service.getValue().stream()
                .map(call -> Arguments.of(Named.of(call.name(), call), service.getKey())))
        .sorted(Comparator.comparing(call -> String.valueOf(call.get()[0])));
  }

  @Test
  void declaresEveryService() {
    assertThat(Endpoints.ALL)
        .containsOnlyKeys(
            NodeService.class,
            TailService.class,
            TsoService.class,
            CatalogService.class,
            BroadcastService.class,
            QuotaService.class,
            QueryCoordService.class,
            StreamingService.class,
            DelegatorService.class,
            DataNodeService.class,
            ProbeService.class,
            FailsafeService.class,
            ProxyCacheService.class,
            DataCoordService.class,
            QueryNodeService.class,
            ReplicationService.class,
            RequestService.class,
            WalRetention.class);
  }

  @Test
  void declaresAnEndpointForEveryMethod() {
    Endpoints.ALL.forEach((service, calls) -> {
      List<String> methods =
          Arrays.stream(service.getMethods())
              .filter(method -> !Modifier.isStatic(method.getModifiers()))
              .map(method -> service.getSimpleName() + "/" + method.getName())
              .toList();

      assertThat(calls.stream().map(Endpoint::name)).containsExactlyInAnyOrderElementsOf(methods);
    });
  }

  interface Malformed {
    CompletableFuture<String> withoutContext(String first, String second);

    CompletableFuture<String> withoutRequest(CallContext context);

    List<String> blocking(CallContext context, String request);

    CompletableFuture<List<String>> withGenericResponse(CallContext context, String request);
  }

  @Test
  void rejectsMethodsWithOtherSignatures() {
    assertThat(Malformed.class.getMethods())
        .hasSize(4)
        .allSatisfy(method ->
            assertThatIllegalArgumentException()
                .isThrownBy(() -> Endpoint.of(Malformed.class, method)));
  }

  @ParameterizedTest
  @MethodSource("calls")
  void roundTripsRequestAndResponse(Endpoint<?, ?> endpoint, Class<?> service) throws Exception {
    String name = endpoint.name().substring(endpoint.name().indexOf('/') + 1);
    Method method = service.getMethod(name, CallContext.class, endpoint.request());
    Object client = CONNECTION.client(service);
    for (int seed = 0; seed < SEEDS; seed++) {
      RandomRecords samples = new RandomRecords(seed);
      List<Object> requests = samples.generateEachSubtype(endpoint.request());
      List<Object> responses = samples.generateEachSubtype(endpoint.response());
      for (int i = 0; i < Math.max(requests.size(), responses.size()); i++) {
        Object request = requests.get(i % requests.size());
        Object response = responses.get(i % responses.size());
        SERVICE.response = response;
        CallContext context = CallContext.background("request " + seed);

        Object received = join(method.invoke(client, context, request));

        assertThat(SERVICE.method).isEqualTo(name);
        assertThat(
                SERVICE
                    .context
                    .withCancellation(Cancellation.NONE)
                    .withMemory(Reservation.UNTRACKED))
            .isEqualTo(context);
        assertThat(SERVICE.request).as("seed %d", seed).isEqualTo(RandomRecords.describe(request));
        assertThat(RandomRecords.describe(received))
            .as("seed %d", seed)
            .isEqualTo(RandomRecords.describe(response));
      }
    }
  }

  private static Object join(Object future) {
    return Objects.requireNonNull(
        ((CompletableFuture<?>) future).orTimeout(30, TimeUnit.SECONDS).join());
  }

  @Test
  void propagatesDeadlineAsRemainingTime() {
    SERVICE.response = new TsoService.IdRange(1, 1);
    Deadline deadline = Deadline.after(SystemClock.INSTANCE, Duration.ofMinutes(10));
    long startNanos = SystemClock.INSTANCE.nanoTime();

    CONNECTION
        .client(TsoService.class)
        .allocId(new CallContext(deadline, "timed"), new TsoService.AllocId(1))
        .join();

    // Both sides share a clock, so the deadline can only be extended, by the transit time.
    long transitNanos = SystemClock.INSTANCE.nanoTime() - startNanos;
    assertThat(SERVICE.context.deadline().atNanos())
        .isBetween(deadline.atNanos(), deadline.atNanos() + transitNanos);
  }
}
