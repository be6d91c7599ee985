package io.elanus.adapter.etcd;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import io.etcd.jetcd.api.AuthGrpc;
import io.etcd.jetcd.api.AuthenticateRequest;
import io.etcd.jetcd.api.AuthenticateResponse;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.LeaseGrpc;
import io.etcd.jetcd.api.LeaseKeepAliveRequest;
import io.etcd.jetcd.api.LeaseKeepAliveResponse;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.RangeResponse;
import io.etcd.jetcd.api.WatchGrpc;
import io.etcd.jetcd.api.WatchRequest;
import io.etcd.jetcd.api.WatchResponse;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Renews leases at a stand-in that checks the stream's token for each renewal, as etcd does since
/// 3.4.42, 3.5.28 and 3.6.9.
class EtcdTokenTest {
  private static final Context.Key<String> TOKEN = Context.key("token");
  private static final LeaseId LEASE = new LeaseId(1);

  private final AtomicInteger validToken = new AtomicInteger();
  private final List<Runnable> heldResponses = new CopyOnWriteArrayList<>();
  private final SystemThreads threads = new SystemThreads("token", (_, _) -> {});
  private final Server server;
  private final MetaStore store;
  private volatile Status rejection =
      Status.UNAUTHENTICATED.withDescription("etcdserver: invalid auth token");
  private volatile boolean rejectsAllRenewals;

  /// Responses are held until this many renewals wait, so that each needs its own stream.
  private volatile int concurrentRenewals = 1;

  EtcdTokenTest() throws IOException {
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(new Logins())
            .addService(new Reads())
            .addService(new Leases())
            .addService(new Watches())
            .intercept(new TokenReader())
            .build()
            .start();
    Map<String, String> settings =
        Map.of(
            "etcd.endpoints", "127.0.0.1:" + server.getPort(),
            "etcd.requestTimeout", "60s",
            "etcd.auth.enabled", "true",
            "etcd.auth.userName", "user",
            "etcd.auth.password", "password");
    store =
        EtcdMetaStore.open(
            ConfigBinder.bind(EtcdConfig.class, Settings.of(settings)), threads, new Rng(1));
  }

  @AfterEach
  void stop() {
    store.close();
    server.shutdownNow();
    threads.close();
  }

  private static final class TokenReader implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      String token = headers.get(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER));
      return Contexts.interceptCall(
          Context.current().withValue(TOKEN, String.valueOf(token)), call, headers, next);
    }
  }

  private boolean hasValidToken() {
    return validToken.toString().equals(TOKEN.get());
  }

  private final class Logins extends AuthGrpc.AuthImplBase {
    @Override
    public void authenticate(
        AuthenticateRequest request, StreamObserver<AuthenticateResponse> out) {
      out.onNext(AuthenticateResponse.newBuilder().setToken(validToken.toString()).build());
      out.onCompleted();
    }
  }

  private final class Reads extends KVGrpc.KVImplBase {
    @Override
    public void range(RangeRequest request, StreamObserver<RangeResponse> out) {
      if (hasValidToken()) {
        out.onNext(RangeResponse.getDefaultInstance());
        out.onCompleted();
      } else {
        out.onError(rejection.asException());
      }
    }
  }

  private final class Leases extends LeaseGrpc.LeaseImplBase {
    @Override
    public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
        StreamObserver<LeaseKeepAliveResponse> out) {
      return new StreamObserver<>() {
        @Override
        public void onNext(LeaseKeepAliveRequest request) {
          if (rejectsAllRenewals || !hasValidToken()) {
            out.onError(rejection.asException());
          } else {
            respond(() -> out.onNext(LeaseKeepAliveResponse.newBuilder().setTTL(3).build()));
          }
        }

        @Override
        public void onError(Throwable failure) {}

        @Override
        public void onCompleted() {
          out.onCompleted();
        }
      };
    }

    private synchronized void respond(Runnable response) {
      heldResponses.add(response);
      if (heldResponses.size() >= concurrentRenewals) {
        heldResponses.forEach(Runnable::run);
        heldResponses.clear();
      }
    }
  }

  /// etcd rejects a watch with a response instead of a status.
  private final class Watches extends WatchGrpc.WatchImplBase {
    @Override
    public StreamObserver<WatchRequest> watch(StreamObserver<WatchResponse> out) {
      return new StreamObserver<>() {
        @Override
        public void onNext(WatchRequest request) {
          if (request.hasCreateRequest()) {
            WatchResponse.Builder response = WatchResponse.newBuilder().setCreated(true);
            if (!hasValidToken()) {
              response
                  .setWatchId(-1)
                  .setCanceled(true)
                  .setCancelReason(
                      "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
            }
            out.onNext(response.build());
          }
        }

        @Override
        public void onError(Throwable failure) {}

        @Override
        public void onCompleted() {
          out.onCompleted();
        }
      };
    }
  }

  @Test
  void startsAWatchAfterTheTokenHasExpired() {
    store.get("key").join();
    validToken.incrementAndGet();
    WatchListener listener =
        new WatchListener() {
          @Override
          public void onEvents(List<WatchEvent> events) {}

          @Override
          public void onLost(Throwable reason) {}
        };

    assertThatCode(() -> store.watch("key", Runnable::run, listener).join().close())
        .doesNotThrowAnyException();
  }

  /// A JWT also becomes invalid when any user or role changes.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void renewsALeaseAfterTheTokenHasBecomeInvalid(boolean haveUsersChanged) {
    if (haveUsersChanged) {
      rejection =
          Status.INVALID_ARGUMENT.withDescription("etcdserver: revision of auth store is old");
    }
    concurrentRenewals = 3;
    Stream.generate(() -> store.keepAlive(LEASE))
        .limit(concurrentRenewals)
        .toList()
        .forEach(CompletableFuture::join);
    concurrentRenewals = 1;

    for (int expiry = 0; expiry < 3; expiry++) {
      validToken.incrementAndGet();
      assertThatCode(() -> store.keepAlive(LEASE).join()).doesNotThrowAnyException();
    }
  }

  @Test
  void reportsARejectionThatANewTokenDoesNotCure() {
    rejectsAllRenewals = true;

    assertThatThrownBy(() -> store.keepAlive(LEASE).join()).hasMessageContaining("auth token");
  }
}
