package io.elanus.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.server.rpc.InternalAuth;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests memory reservation, backpressure and size limits of gRPC calls over a real connection.
@Timeout(300)
class GrpcAdmissionTest {
  private static final int MB = 1 << 20;

  /// Small enough that a 16 MB message can never fit the request pool, although it is below the
  /// port's limit of 20,000,000 bytes.
  private final MemoryBudget budget = new MemoryBudget(20 * MB, 20 * MB);

  private final MemoryPool requests = budget.pool(MemoryUse.REQUESTS);
  private final EventLoops loops = new EventLoops("test", 1, Thread::startVirtualThread);
  private final BlockingQueue<StreamObserver<QueryResults>> held = new LinkedBlockingQueue<>();
  private final PortServer server;
  private final ManagedChannel channel;
  private final MilvusServiceGrpc.MilvusServiceFutureStub stub;

  /// Echoes the length of a query's filter in the `session_ts` field. A query of the collection
  /// "hold" is instead queued for the test to complete.
  private final class Service extends MilvusServiceGrpc.MilvusServiceImplBase {
    @Override
    public void query(QueryRequest request, StreamObserver<QueryResults> response) {
      if (request.getCollectionName().equals("hold")) {
        held.add(response);
        return;
      }
      response.onNext(QueryResults.newBuilder().setSessionTs(request.getExpr().length()).build());
      response.onCompleted();
    }
  }

  GrpcAdmissionTest() throws IOException {
    server =
        new PortServer(
            ConfigBinder.bind(
                PortConfig.class,
                Settings.of(Map.of("proxy.port", "0", "proxy.grpc.serverMaxRecvSize", "20000000"))),
            null,
            loops,
            InternalAuth.NONE.protect(List.of(new Service().bindService())),
            _ -> new CompletableFuture<>(),
            new Admission(SystemClock.INSTANCE, new Rng(1), budget, _ -> Runnable::run),
            Duration.ofMinutes(1));
    channel = NettyChannelBuilder.forAddress("127.0.0.1", server.port()).usePlaintext().build();
    stub = MilvusServiceGrpc.newFutureStub(channel);
  }

  @AfterEach
  void releasesAllMemory() {
    try (loops;
        server) {
      channel.shutdownNow();
      await(() -> budget.reservedBytes() == 0);
    }
  }

  private static void await(BooleanSupplier condition) {
    Deadline deadline = Deadline.after(SystemClock.INSTANCE, Duration.ofSeconds(30));
    while (!condition.getAsBoolean()) {
      assertThat(deadline.hasPassed(SystemClock.INSTANCE)).isFalse();
      LockSupport.parkNanos(1_000_000);
    }
  }

  private static QueryRequest query(int bytes) {
    return QueryRequest.newBuilder().setExpr("x".repeat(bytes)).build();
  }

  @Test
  void appliesBackpressureWithoutBlockingConnection() throws Exception {
    List<Future<QueryResults>> uploads = new ArrayList<>();
    try (Reservation others = requests.open("others")) {
      others.grow(requests.limitBytes());
      for (int i = 0; i < 40; i++) {
        uploads.add(stub.query(query(MB)));
      }
      await(() -> requests.waiters() == 40);

      assertThat(stub.query(query(7)).get().getSessionTs()).isEqualTo(7);
      assertThat(budget.pool(MemoryUse.NETWORK).reservedBytes()).isLessThan(8 * MB);
    }

    for (Future<QueryResults> upload : uploads) {
      assertThat(upload.get().getSessionTs()).isEqualTo(MB);
    }
  }

  @Test
  void rejectsMessagesThatExceedBudget() throws Exception {
    HybridSearchRequest emptyMessages =
        HybridSearchRequest.newBuilder()
            .addAllRequests(Collections.nCopies(200_000, SearchRequest.getDefaultInstance()))
            .build();

    for (Status status :
        List.of(
            stub.query(query(16 * MB)).get().getStatus(),
            stub.withCompression("gzip").query(query(16 * MB)).get().getStatus(),
            stub.hybridSearch(emptyMessages).get().getStatus())) {
      assertThat(status.getCode()).isEqualTo(ErrorCode.MEMORY_LIMIT_EXCEEDED.number());
      assertThat(status.getRetriable()).isFalse();
      assertThat(status.getReason()).contains(MemoryBudget.SETTING);
    }
  }

  @Test
  void enforcesMaxMessageSizeAfterDecompression() throws Exception {
    assertThat(stub.withCompression("gzip").query(query(MB)).get().getSessionTs()).isEqualTo(MB);
    assertThatThrownBy(stub.query(query(20 * MB))::get).hasMessageContaining("RESOURCE_EXHAUSTED");
    assertThatThrownBy(stub.withCompression("gzip").query(query(20 * MB))::get)
        .hasMessageContaining("RESOURCE_EXHAUSTED");
  }

  @Test
  void retainsMemoryOfCancelledCallUntilServiceFinishes() throws Exception {
    Future<QueryResults> call = stub.query(query(MB).toBuilder().setCollectionName("hold").build());
    StreamObserver<QueryResults> response = held.take();

    call.cancel(true);
    stub.query(query(0)).get(); // Ensures that the cancellation has arrived.

    assertThat(requests.reservedBytes()).isGreaterThan(MB);
    response.onNext(QueryResults.getDefaultInstance());
    response.onCompleted();
  }

  @Test
  @Tag("full")
  void abortsStalledReaderUnderMemoryPressure() throws Exception {
    ClientCall<QueryRequest, QueryResults> call =
        channel.newCall(MilvusServiceGrpc.getQueryMethod(), CallOptions.DEFAULT);
    call.start(new ClientCall.Listener<>() {}, new Metadata());
    call.sendMessage(query(MB).toBuilder().setCollectionName("hold").build());
    call.halfClose();
    StreamObserver<QueryResults> response = held.take();
    response.onNext(QueryResults.newBuilder().setCollectionName("x".repeat(16 * MB)).build());
    response.onCompleted();

    try (Reservation others = requests.open("others")) {
      others.growWhenFree(requests.limitBytes(), Cancellation.NONE).get();
    }
    assertThat(stub.query(query(7)).get().getSessionTs()).isEqualTo(7);
  }

  /// A call reserves about 4 KB by itself, so only the 7,000-byte header takes it above 10,000
  /// bytes.
  @Test
  void reservesMemoryForHeaders() throws Exception {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("padding", Metadata.ASCII_STRING_MARSHALLER), "x".repeat(7000));
    ClientCall<QueryRequest, QueryResults> call =
        channel.newCall(MilvusServiceGrpc.getQueryMethod(), CallOptions.DEFAULT);
    call.start(new ClientCall.Listener<>() {}, headers);
    call.sendMessage(query(0).toBuilder().setCollectionName("hold").build());
    call.halfClose();
    StreamObserver<QueryResults> response = held.take();

    assertThat(requests.reservedBytes()).isGreaterThan(10_000);
    response.onCompleted();
  }

  @Test
  void servesARequestWithoutHalfCloseAndResetsASecondMessage() throws Exception {
    // Unlike a unary call, a streaming one flushes each message.
    ClientCall<QueryRequest, QueryResults> call =
        channel.newCall(
            MilvusServiceGrpc.getQueryMethod().toBuilder()
                .setType(MethodType.CLIENT_STREAMING)
                .build(),
            CallOptions.DEFAULT);
    CompletableFuture<io.grpc.Status> closed = new CompletableFuture<>();
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onClose(io.grpc.Status status, Metadata trailers) {
            closed.complete(status);
          }
        },
        new Metadata());
    call.sendMessage(query(MB).toBuilder().setCollectionName("hold").build());
    StreamObserver<QueryResults> response = held.take();

    call.sendMessage(query(0));

    assertThat(closed.get().getCode()).isEqualTo(io.grpc.Status.Code.INTERNAL);
    assertThat(requests.reservedBytes()).isGreaterThan(MB);
    response.onNext(QueryResults.getDefaultInstance());
    response.onCompleted();
  }
}
