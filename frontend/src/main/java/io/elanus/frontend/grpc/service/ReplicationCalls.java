package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.frontend.grpc.convert.ReplicateConfigConverter;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.frontend.grpc.interceptor.CallerInterceptor;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.proto.common.MessageID;
import io.elanus.wire.proto.milvus.GetReplicateConfigurationResponse;
import io.elanus.wire.proto.milvus.GetReplicateInfoRequest;
import io.elanus.wire.proto.milvus.GetReplicateInfoResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import io.elanus.wire.service.StreamingService.LogState;
import io.elanus.wire.status.WireStatus;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs that read and update the cross-cluster replication topology, read its
/// checkpoints, and exchange logs between clusters.
///
/// Thread-safe.
final class ReplicationCalls {
  private final ProxyApi proxy;
  private final Clock clock;

  ReplicationCalls(ProxyApi proxy, Clock clock) {
    this.proxy = proxy;
    this.clock = clock;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getUpdateReplicateConfigurationMethod(),
        request ->
            new DdlRequest.AlterReplication(
                ReplicateConfigConverter.fromProto(request.getReplicateConfiguration()),
                request.getForcePromote()));
    rpcs.call(MilvusServiceGrpc.getGetReplicateConfigurationMethod(), (context, _) -> get(context));
    rpcs.unary(MilvusServiceGrpc.getGetReplicateInfoMethod(), this::info);
    rpcs.add(
        MilvusServiceGrpc.getCreateReplicateStreamMethod(),
        ServerCalls.asyncBidiStreamingCall(
            responses -> new ReplicationStream(proxy, clock, responses)));
    rpcs.add(
        MilvusServiceGrpc.getDumpMessagesMethod(),
        ServerCalls.asyncServerStreamingCall(
            (request, responses) -> new MessageDump(proxy, clock, request, responses).start()));
  }

  private CompletableFuture<GetReplicateConfigurationResponse> get(CallContext context) {
    return proxy
        .read(context, CatalogService.describeReplication())
        .thenApply(config ->
            GetReplicateConfigurationResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setConfiguration(ReplicateConfigConverter.toProto(config))
                .build());
  }

  /// Returns the checkpoints of one PChannel. The response has no status field, so errors end the
  /// call.
  private void info(
      GetReplicateInfoRequest request, StreamObserver<GetReplicateInfoResponse> observer) {
    Futures.onComplete(
        proxy
            .replicate(CallContextInterceptor.current(), new Describe())
            .thenApply(response -> info(request, (ClusterState) response)),
        (response, failure) -> {
          if (failure == null) {
            GrpcResponses.send(observer, response);
          } else {
            observer.onError(toGrpcError(failure));
          }
        });
  }

  private static GetReplicateInfoResponse info(
      GetReplicateInfoRequest request, ClusterState cluster) {
    LogState log = cluster.channels().get(indexOf(request.getTargetPchannel(), cluster)).log();
    GetReplicateInfoResponse.Builder response = GetReplicateInfoResponse.newBuilder();
    String source = request.getSourceClusterId();
    if (log.checkpoint() != null
        && (source.isEmpty() || source.equals(log.checkpoint().clusterId()))) {
      response.setCheckpoint(toProto(log.checkpoint()));
    }
    if (log.salvage() != null && (source.isEmpty() || source.equals(log.salvage().clusterId()))) {
      response.setSalvageCheckpoint(toProto(log.salvage()));
    }
    return response.build();
  }

  /// Returns the index of a local PChannel, or throws if the name is empty or unknown.
  static int indexOf(String pchannel, ClusterState cluster) {
    if (pchannel.isEmpty()) {
      throw DbException.withFields(ErrorCode.PARAMETER_MISSING, "missing_param", "pchannel");
    }
    List<PChannel> known = cluster.pchannels();
    int index = known.indexOf(new PChannel(pchannel));
    if (index < 0) {
      throw DbException.invalid("pchannel", known.getFirst() + " to " + known.getLast(), pchannel);
    }
    return index;
  }

  private static io.elanus.wire.proto.common.ReplicateCheckpoint toProto(
      ReplicateCheckpoint checkpoint) {
    return io.elanus.wire.proto.common.ReplicateCheckpoint.newBuilder()
        .setClusterId(checkpoint.clusterId())
        .setPchannel(checkpoint.pchannel())
        .setMessageId(toProto(checkpoint.position()))
        .setTimeTick(checkpoint.tick().value())
        .build();
  }

  /// Formats a position as its decimal number. Milvus has no name for Elanus's WAL.
  static MessageID toProto(MessageId position) {
    return MessageID.newBuilder().setId(position.toString()).build();
  }

  /// Converts a failure for a call whose response has no status field.
  static StatusRuntimeException toGrpcError(Throwable failure) {
    if (PermissionDenied.isCauseOf(failure)) {
      return CallerInterceptor.toGrpcStatus(failure).asRuntimeException();
    }
    DbException error = WireStatus.classify(failure);
    io.grpc.Status status =
        error.type() == ErrorType.INPUT
            ? io.grpc.Status.INVALID_ARGUMENT
            : io.grpc.Status.FAILED_PRECONDITION;
    return status.withDescription(error.getMessage()).asRuntimeException();
  }
}
