package io.elanus.role.proxy.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.role.proxy.api.AccessApi;
import io.elanus.role.proxy.api.Need;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.task.FakeCluster;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.milvus.DummyRequest;
import io.elanus.wire.proto.milvus.DummyResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ShowPartitionsRequest;
import io.elanus.wire.proto.milvus.ShowPartitionsResponse;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;

/// Calls whose request doesn't name its collection where others do: look-ups by a collection's id,
/// whose database the client doesn't say, and queries within a probe.
class RightsByIdTest {
  private static final CollectionMeta COLLECTION = FakeCluster.collection(0, 1);

  private final List<Need> needs = new ArrayList<>();
  private Optional<String> refusal = Optional.empty();

  private final AccessApi access =
      answering(
          AccessApi.class,
          (_, args) -> {
            needs.add((Need) args[2]);
            return CompletableFuture.completedFuture(refusal);
          });
  private final List<String> made = new ArrayList<>();
  private final ProxyApi proxy =
      answering(
          ProxyApi.class,
          (call, _) -> {
            if (call.equals("access")) {
              return access;
            }
            made.add(call);
            return CompletableFuture.completedFuture(new CollectionView(COLLECTION, List.of()));
          });
  private final CatalogCalls calls = new CatalogCalls(proxy);

  private static <T> T answering(Class<T> type, BiFunction<String, Object[], Object> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, args) ->
                method.isDefault()
                    ? InvocationHandler.invokeDefault(self, method, args)
                    : answers.apply(method.getName(), args)));
  }

  private static final class Call
      extends ServerCall<DescribeCollectionRequest, DescribeCollectionResponse> {
    @Override
    public void request(int messages) {}

    @Override
    public void sendHeaders(Metadata headers) {}

    @Override
    public void sendMessage(DescribeCollectionResponse message) {}

    @Override
    public void close(Status status, Metadata trailers) {}

    @Override
    public boolean isCancelled() {
      return false;
    }

    @Override
    public MethodDescriptor<DescribeCollectionRequest, DescribeCollectionResponse>
        getMethodDescriptor() {
      return MilvusServiceGrpc.getDescribeCollectionMethod();
    }
  }

  /// Of a client that is connected to another database.
  private static void call(Runnable handler) {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("dbname", Metadata.ASCII_STRING_MARSHALLER), "mine");
    new CallContextInterceptor(
            new TestThreads().clock(), new Rng(1), Tracer.NONE, Duration.ofSeconds(1))
        .interceptCall(
            new Call(),
            headers,
            (_, _) -> {
              handler.run();
              return new ServerCall.Listener<>() {};
            });
  }

  private static final class Answer<T> implements StreamObserver<T> {
    private final List<T> values = new ArrayList<>();

    @Override
    public void onNext(T value) {
      values.add(value);
    }

    @Override
    public void onError(Throwable failure) {
      throw new AssertionError(failure);
    }

    @Override
    public void onCompleted() {}
  }

  private int described() {
    Answer<DescribeCollectionResponse> answer = new Answer<>();
    DescribeCollectionRequest request =
        DescribeCollectionRequest.newBuilder().setCollectionID(COLLECTION.id().value()).build();
    call(() -> calls.describeCollection(request, answer));
    return answer.values.getFirst().getStatus().getCode();
  }

  private int partitionsShown() {
    Answer<ShowPartitionsResponse> answer = new Answer<>();
    ShowPartitionsRequest request =
        ShowPartitionsRequest.newBuilder().setCollectionID(COLLECTION.id().value()).build();
    call(() -> calls.showPartitions(request, answer));
    return answer.values.getFirst().getStatus().getCode();
  }

  @Test
  void thePrivilegeIsNeededInTheCollectionsOwnDatabase() {
    assertThat(described()).isZero();
    assertThat(partitionsShown()).isZero();
    assertThat(needs)
        .containsExactly(
            new Need("Global", "DescribeCollection", "default", List.of("c")),
            new Need("Collection", "ShowPartitions", "default", List.of("c")));

    refusal = Optional.of("denied");
    assertThat(described()).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND.number());
    assertThat(partitionsShown()).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND.number());
  }

  @Test
  void aProbeQueriesForThoseWhoMayQuery() {
    DummyCalls probe = new DummyCalls(proxy, new DataCalls(proxy));
    DummyRequest request =
        DummyRequest.newBuilder()
            .setRequestType("{\"request_type\": \"query\", \"collection_name\": \"c\"}")
            .build();
    Answer<DummyResponse> answer = new Answer<>();

    refusal = Optional.of("denied");
    call(() -> probe.run(request, answer));

    assertThat(answer.values.getFirst().getResponse()).isEqualTo("{\"status\": \"fail\"}");
    assertThat(needs).containsExactly(new Need("Collection", "Query", "mine", List.of("c")));
    assertThat(made).isEmpty();

    refusal = Optional.empty();
    call(() -> probe.run(request, answer));
    assertThat(made).containsExactly("query");
  }
}
