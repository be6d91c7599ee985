package io.elanus.frontend.grpc.service;

import com.google.protobuf.UnsafeByteOperations;
import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.replication.ManageRequest;
import io.elanus.wire.proto.replication.ManageResponse;
import io.elanus.wire.proto.replication.ReplicationGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationCodec;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.ChangeTopology;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;

/// Serves the replication calls that Milvus's protocol lacks, as declared in `replication.proto`.
///
/// Thread-safe.
public final class ReplicationHandler extends ReplicationGrpc.ReplicationImplBase {
  private final ProxyApi proxy;

  public ReplicationHandler(ProxyApi proxy) {
    this.proxy = proxy;
  }

  @Override
  public void manageReplication(ManageRequest request, StreamObserver<ManageResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> {
          checkVersion(Integer.toString(request.getVersion()));
          return serve(context, ReplicationCodec.decodeRequest(request.getBody().toByteArray()));
        },
        response ->
            ManageResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setBody(UnsafeByteOperations.unsafeWrap(ReplicationCodec.encode(response)))
                .build(),
        status -> ManageResponse.newBuilder().setStatus(status).build());
  }

  private CompletableFuture<ReplicationResponse> serve(
      CallContext context, ReplicationRequest request) {
    if (request instanceof ChangeTopology(var expected, var topology)) {
      return proxy
          .ddl(
              context,
              new DdlRequest.AlterReplication(topology, /* forcePromote= */ false, expected))
          .thenApply(_ -> Accepted.INSTANCE);
    }
    return proxy.replicate(context, request);
  }

  static void checkVersion(String version) {
    if (!version.equals(Integer.toString(ReplicationCodec.VERSION))) {
      throw DbException.invalid("replication protocol version", ReplicationCodec.VERSION, version);
    }
  }
}
