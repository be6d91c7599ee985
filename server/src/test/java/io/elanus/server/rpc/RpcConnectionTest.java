package io.elanus.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.SystemClock;
import io.elanus.base.work.CpuMeter;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.WorkCounts;
import io.elanus.server.transport.PortServer;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.RequestService;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.status.WireStatus;
import io.grpc.Context;
import java.lang.reflect.Proxy;
import java.net.ConnectException;
import java.net.SocketException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests error propagation, timeouts and cancellation of internal RPC.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class RpcConnectionTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  /// A TSO whose responses the test supplies.
  private static final class ScriptedTso implements TsoService {
    private volatile Function<AllocId, CompletableFuture<IdRange>> ids =
        request -> CompletableFuture.completedFuture(new IdRange(1, request.count()));

    @Override
    public CompletableFuture<TimestampRange> allocTimestamp(
        CallContext context, AllocTimestamp request) {
      throw new UnsupportedOperationException("not used by this test");
    }

    @Override
    public CompletableFuture<TimestampRange> timestampAt(CallContext context, TimeOfDay request) {
      throw new AssertionError("not expected");
    }

    @Override
    public CompletableFuture<IdRange> allocId(CallContext context, AllocId request) {
      return ids.apply(request);
    }
  }

  private final LoopbackNetwork serving = new LoopbackNetwork("serving");
  private final LoopbackNetwork calling = new LoopbackNetwork("calling");
  private final ScriptedTso tso = new ScriptedTso();
  private final PortServer server = serving.listen(serving.services().serve(TsoService.class, tso));
  private final RpcConnection connection = calling.connect(server.port());

  @AfterEach
  void close() {
    calling.close();
    serving.close();
  }

  private CompletableFuture<TsoService.IdRange> allocIds(CallContext context) {
    return connection.client(TsoService.class).allocId(context, new TsoService.AllocId(3));
  }

  private static DbException failure(CompletableFuture<?> response) {
    Throwable thrown = response.orTimeout(30, TimeUnit.SECONDS).handle((_, fault) -> fault).join();
    assertThat(thrown).isNotNull();
    Throwable cause = thrown instanceof CompletionException e ? e.getCause() : thrown;
    assertThat(cause).isInstanceOf(DbException.class);
    return WireStatus.classify(thrown);
  }

  private void assertServes() {
    assertThat(allocIds(CONTEXT).orTimeout(30, TimeUnit.SECONDS).join())
        .isEqualTo(new TsoService.IdRange(1, 3));
  }

  @Test
  void preservesEveryErrorCode() {
    for (ErrorCode code : ErrorCode.values()) {
      DbException plain =
          DbException.withExactMessage(code, "collection \"ž\" is gone: " + code.text());
      for (DbException sent :
          List.of(plain, plain.asInput(), plain.asRetriable(), plain.asNonRetriable())) {
        tso.ids = _ -> CompletableFuture.failedFuture(sent);

        DbException received = failure(allocIds(CONTEXT));

        assertThat(received.code()).isEqualTo(code);
        assertThat(received).hasMessage(sent.getMessage());
        assertThat(received.type()).as("error type of %s", code).isEqualTo(sent.type());
        assertThat(received.isRetriable())
            .as("retriable flag of %s", code)
            .isEqualTo(sent.isRetriable());
      }
    }
  }

  @Test
  void propagatesSynchronousException() {
    tso.ids =
        _ -> {
          throw DbException.invalid("count", "at least 1", 0);
        };

    DbException received = failure(allocIds(CONTEXT));

    assertThat(received.code()).isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(received).hasMessage("count: invalid parameter[expected=at least 1][actual=0]");
    assertThat(received.type()).isEqualTo(ErrorType.INPUT);
  }

  @Test
  void classifiesUnexpectedExceptionLikeLocalCall() {
    for (RuntimeException fault :
        List.of(new IllegalStateException("odd"), new RejectedExecutionException("full"))) {
      tso.ids = _ -> CompletableFuture.failedFuture(new CompletionException(fault));
      DbException inProcess = WireStatus.classify(fault);

      DbException received = failure(allocIds(CONTEXT));

      assertThat(received.code()).isEqualTo(inProcess.code());
      assertThat(received).hasMessage(inProcess.getMessage());
    }
  }

  @Test
  void reportsClosedServerAsNodeNotAvailable() {
    assertServes();

    server.close();

    DbException rejected = failure(allocIds(CONTEXT));
    assertThat(rejected.code()).isEqualTo(ErrorCode.NODE_NOT_AVAILABLE);
    assertThat(rejected).as("never sent").hasCauseInstanceOf(ConnectException.class);
  }

  @Test
  void failsInFlightCallWhenServerCloses() {
    CompletableFuture<Void> arrived = new CompletableFuture<>();
    tso.ids =
        _ -> {
          arrived.complete(null);
          return new CompletableFuture<>();
        };
    CompletableFuture<TsoService.IdRange> response = allocIds(CONTEXT);
    arrived.join();

    server.close();

    DbException lost = failure(response);
    assertThat(lost.code()).isEqualTo(ErrorCode.NODE_NOT_AVAILABLE);
    assertThat(lost)
        .as("the call may have been executed")
        .hasCauseExactlyInstanceOf(SocketException.class);
  }

  @Test
  void reportsClosedConnectionAsNodeNotAvailable() {
    connection.close();

    assertThat(failure(allocIds(CONTEXT)).code()).isEqualTo(ErrorCode.NODE_NOT_AVAILABLE);
  }

  @Test
  void callOutlivesCallersGrpcContext() {
    CompletableFuture<Void> arrived = new CompletableFuture<>();
    CompletableFuture<TsoService.IdRange> ids = new CompletableFuture<>();
    tso.ids =
        _ -> {
          arrived.complete(null);
          return ids;
        };
    CompletableFuture<CompletableFuture<TsoService.IdRange>> pending = new CompletableFuture<>();
    try (Context.CancellableContext request = Context.ROOT.withCancellation()) {
      request.run(() -> pending.complete(allocIds(CONTEXT)));
      arrived.orTimeout(30, TimeUnit.SECONDS).join();
    }

    ids.complete(new TsoService.IdRange(5, 3));

    assertThat(pending.join().orTimeout(30, TimeUnit.SECONDS).join())
        .isEqualTo(new TsoService.IdRange(5, 3));
  }

  @Test
  void timesOutAndDiscardsLateResponse() {
    CompletableFuture<TsoService.IdRange> late = new CompletableFuture<>();
    tso.ids = _ -> late;
    Deadline soon = Deadline.after(SystemClock.INSTANCE, Duration.ofMillis(20));

    DbException received = failure(allocIds(new CallContext(soon, "hurried")));

    assertThat(received.code()).isEqualTo(ErrorCode.DEADLINE_EXCEEDED);
    late.complete(new TsoService.IdRange(7, 7));
    tso.ids = request -> CompletableFuture.completedFuture(new TsoService.IdRange(1, 3));
    assertServes();
  }

  @Test
  void rejectsExpiredDeadline() {
    tso.ids = _ -> new CompletableFuture<>();
    Deadline passed = Deadline.after(SystemClock.INSTANCE, Duration.ofMillis(-1));

    DbException received = failure(allocIds(new CallContext(passed, "late")));

    assertThat(received.code()).isEqualTo(ErrorCode.DEADLINE_EXCEEDED);
  }

  @Test
  @SuppressWarnings("unchecked") // The wrong response type is deliberate.
  void failsCallWithUnserializableResponse() {
    CompletableFuture<?> wrong = CompletableFuture.completedFuture("not a range of ids");
    tso.ids = _ -> (CompletableFuture<TsoService.IdRange>) wrong;

    assertThat(failure(allocIds(CONTEXT)).code()).isEqualTo(ErrorCode.UNEXPECTED);
    tso.ids = request -> CompletableFuture.completedFuture(new TsoService.IdRange(1, 3));
    assertServes();
  }

  @Test
  @SuppressWarnings({"unchecked", "rawtypes"}) // The wrong request type is deliberate.
  void failsCallWithUnserializableRequest() {
    Endpoint raw = Endpoints.of(TsoService.class).getLast();

    CompletableFuture<?> response = connection.call(raw, CONTEXT, "not a request");

    assertThat(failure(response).code()).isEqualTo(ErrorCode.UNEXPECTED);
    assertServes();
  }

  @Test
  void reportsUnknownServiceAsUnimplemented() {
    CompletableFuture<?> response =
        connection
            .client(StreamingService.class)
            .open(CONTEXT, new StreamingService.OpenChannel(PChannel.of("p", 0), 1));

    assertThat(failure(response).code()).isEqualTo(ErrorCode.UNIMPLEMENTED);
  }

  @Test
  void rejectsOversizedRequestAndResponse() {
    RpcConnection narrow =
        calling.connect(
            serving.listen(1024, serving.services().serve(TsoService.class, tso)).port(), 1024);
    CallContext oversized = CallContext.background("x".repeat(4096));

    DbException request =
        failure(narrow.client(TsoService.class).allocId(oversized, new TsoService.AllocId(1)));
    tso.ids = _ -> CompletableFuture.failedFuture(DbException.invalid("y".repeat(4096)));
    DbException response =
        failure(narrow.client(TsoService.class).allocId(CONTEXT, new TsoService.AllocId(1)));

    assertThat(request.code()).isEqualTo(ErrorCode.PARAMETER_TOO_LARGE);
    assertThat(response.code()).isEqualTo(ErrorCode.PARAMETER_TOO_LARGE);
  }

  @Test
  void ddlCarriesItsUserAndBindings() {
    Caller sent = new Caller("ann", Operation.of("DropAlias"), "d");
    sent.bind(new Caller.Name("d", null), 1);
    sent.bind(new Caller.Name("d", "a"), 2);
    sent.bind(new Caller.Name("d", ""), Caller.ABSENT);
    CompletableFuture<Caller> received = new CompletableFuture<>();
    Object catalog =
        Proxy.newProxyInstance(
            CatalogService.class.getClassLoader(),
            new Class<?>[] {CatalogService.class},
            (_, _, arguments) -> {
              received.complete(((CallContext) arguments[0]).caller());
              return CompletableFuture.completedFuture(
                  new CatalogService.DdlResponse(HybridTs.ZERO));
            });
    int port = serving.listen(serving.services().serve(CatalogService.class, catalog)).port();
    calling
        .connect(port)
        .client(CatalogService.class)
        .ddl(CONTEXT.withCaller(sent), new DdlRequest.DropAlias("d", "a"))
        .join();
    assertThat(received.join().user()).isEqualTo("ann");
    assertThat(received.join().bindings()).isEqualTo(sent.bindings());
  }

  @ParameterizedTest
  @ValueSource(strings = {"ann", ""})
  void readCarriesOnlyItsUserAndPrincipal(String user) {
    Caller sent = new Caller(user, Operation.of("Query"), "d");
    sent.setClaim(new PrincipalClaim("Zoë\n", /* skipsPolicies= */ false));
    if (!user.isEmpty()) {
      sent.bind(new Caller.Name("d", "a"), 2);
    }
    CompletableFuture<Caller> received = new CompletableFuture<>();
    Object node =
        Proxy.newProxyInstance(
            QueryNodeService.class.getClassLoader(),
            new Class<?>[] {QueryNodeService.class},
            (_, _, arguments) -> {
              received.complete(((CallContext) arguments[0]).caller());
              return CompletableFuture.failedFuture(DbException.of(ErrorCode.SEGMENT_NOT_LOADED));
            });
    int port = serving.listen(serving.services().serve(QueryNodeService.class, node)).port();
    var request =
        new QueryNodeService.FetchRows(
            new QueryNodeService.RowRef[0], List.of(), OutputLimit.LARGEST);

    calling
        .connect(port)
        .client(QueryNodeService.class)
        .fetch(CONTEXT.withCaller(sent), request)
        .exceptionally(_ -> null)
        .join();

    assertThat(received.resultNow().user()).isEqualTo(user);
    assertThat(CONTEXT.withCaller(received.resultNow()).fairKey("c"))
        .isEqualTo(FairKey.of(user, "c", "Zoë\n"));
    assertThat(received.resultNow().bindings()).isEmpty();
  }

  @Test
  void chargesTheCpuTimeOfAReadToItsRequest() {
    CpuMeter cpu = new CpuMeter("r1", calling.threads);
    Caller caller = new Caller("", Operation.QUERY, "");
    caller.account().meterWith(cpu);
    CompletableFuture<Void> charged = new CompletableFuture<>();
    CompletableFuture<Object> result = new CompletableFuture<>();
    Object node =
        Proxy.newProxyInstance(
            QueryNodeService.class.getClassLoader(),
            new Class<?>[] {QueryNodeService.class},
            (_, _, arguments) -> {
              Objects.requireNonNull(((CallContext) arguments[0]).caller().account().cpu()).add(7);
              charged.complete(null);
              return result;
            });
    int port = serving.listen(serving.services().serve(QueryNodeService.class, node)).port();
    var request =
        new QueryNodeService.FetchRows(
            new QueryNodeService.RowRef[0], List.of(), OutputLimit.LARGEST);

    var response =
        calling
            .connect(port)
            .client(QueryNodeService.class)
            .fetch(CONTEXT.withCaller(caller), request);
    charged.join();
    var all = new RequestService.ListRequests(/* ofAllUsers= */ true);
    assertThat(serving.running.list(CONTEXT, all).join().parts())
        .containsExactly(new RequestService.Part("r1", 7));

    result.completeExceptionally(DbException.of(ErrorCode.SEGMENT_NOT_LOADED));
    failure(response);
    assertThat(cpu.nanos()).isEqualTo(7);
  }

  @Test
  void propagatesReadCancellation() {
    assertCancelledRemotely(
        QueryNodeService.class,
        (node, context) ->
            node.fetch(
                context,
                new QueryNodeService.FetchRows(
                    new QueryNodeService.RowRef[0], List.of(), OutputLimit.LARGEST)));
  }

  @Test
  void propagatesDataNodeCallCancellation() {
    assertCancelledRemotely(
        DataNodeService.class,
        (node, context) -> node.stopImport(context, new DataNodeService.StopImport(HybridTs.ZERO)));
  }

  @Test
  void propagatesAppendCancellation() {
    StreamingService.AppendRequest request =
        (StreamingService.AppendRequest)
            new RandomRecords(1).generate(StreamingService.AppendRequest.class);
    assertCancelledRemotely(
        StreamingService.class, (node, context) -> node.append(context, request));
  }

  /// Calls a service that never responds, cancels the call, and asserts that both sides observe the
  /// cancellation.
  private <S> void assertCancelledRemotely(
      Class<S> service, BiFunction<S, CallContext, CompletableFuture<?>> call) {
    CompletableFuture<CallContext> arrived = new CompletableFuture<>();
    Object node =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {service},
            (_, _, arguments) -> {
              arrived.complete((CallContext) arguments[0]);
              return new CompletableFuture<>();
            });
    int port = serving.listen(serving.services().serve(service, node)).port();
    Cancellation cancellation = new Cancellation();
    CompletableFuture<?> response =
        call.apply(calling.connect(port).client(service), CONTEXT.withCancellation(cancellation));
    CallContext served = arrived.orTimeout(30, TimeUnit.SECONDS).join();
    CompletableFuture<DbException> stopped = new CompletableFuture<>();
    served.cancellation().onCancel(stopped::complete);
    assertThat(served.memory().bytes()).isPositive().isEqualTo(serving.memory.reservedBytes());

    cancellation.cancel(DbException.of(ErrorCode.CANCELED));

    assertThat(failure(response).code()).isEqualTo(ErrorCode.CANCELED);
    assertThat(stopped.orTimeout(30, TimeUnit.SECONDS).join().code()).isEqualTo(ErrorCode.CANCELED);
  }

  @Test
  void callerHoldsOnlyWhatItReleasesForADiscardedResponse() {
    VChannel shard = new VChannel("by-dev-rootcoord-dml_0_7v0");
    ReadResponse.Wait wait = new ReadResponse.Wait(shard, HybridTs.ZERO, /* us= */ 0);
    ReadResponse rows =
        new ReadResponse.Rows(
            PrimaryKeys.of(new long[1000]),
            new ColumnBatch(1000, Map.of()),
            new ReadResponse.Cost(
                HybridTs.ZERO, /* serviceUs= */ 1, wait, /* queued= */ 0, WorkCounts.NONE));
    Object delegator =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {DelegatorService.class},
            (_, _, _) -> CompletableFuture.completedFuture(rows));
    int port = serving.listen(serving.services().serve(DelegatorService.class, delegator)).port();
    CallContext context = CONTEXT.withMemory(calling.memory.pool(MemoryUse.REQUESTS).open("read"));
    ReadRequest request =
        new ReadRequest.Count(
            new ReadRequest.Scope(
                shard, new CollectionId(7), List.of(), /* ignoreGrowing= */ false),
            new ReadRequest.Guarantee(HybridTs.ZERO, /* readTs= */ null),
            "");

    ReadResponse response =
        calling.connect(port).client(DelegatorService.class).read(context, request).join();

    assertThat(context.memory().bytes()).isPositive().isEqualTo(response.heapBytes());
  }

  /// Reserving the whole pool can succeed only after the call has released its memory.
  @Test
  void serverReleasesMemoryAfterCall() {
    assertServes();

    MemoryPool pool = serving.memory.pool(MemoryUse.REQUESTS);
    assertThat(pool.open("everything").growWhenFree(pool.limitBytes(), Cancellation.NONE))
        .succeedsWithin(Duration.ofSeconds(30));
  }

  @Test
  void sharedCallsIgnoreCancellation() {
    Cancellation cancellation = new Cancellation();
    cancellation.cancel(DbException.of(ErrorCode.CANCELED));

    assertThat(allocIds(CONTEXT.withCancellation(cancellation)).join())
        .isEqualTo(new TsoService.IdRange(1, 3));
  }
}
