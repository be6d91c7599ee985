package io.elanus.frontend.grpc.service;

import io.elanus.base.id.PChannel;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.proto.common.ConnectionParam;
import io.elanus.wire.proto.common.CrossClusterTopology;
import io.elanus.wire.proto.common.MilvusCluster;
import io.elanus.wire.proto.common.ReplicateConfiguration;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.GetReplicateConfigurationResponse;
import io.elanus.wire.proto.milvus.UpdateReplicateConfigurationRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;

/// Handles the RPCs that read and update the cross-cluster replication topology.
///
/// Thread-safe.
final class ReplicationCalls {
  private final ProxyApi proxy;

  ReplicationCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void update(UpdateReplicateConfigurationRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer,
        () ->
            proxy.ddl(
                context,
                new DdlRequest.AlterReplication(
                    fromProto(request.getReplicateConfiguration()), request.getForcePromote())));
  }

  void get(StreamObserver<GetReplicateConfigurationResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.describeReplication(context),
        config ->
            GetReplicateConfigurationResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setConfiguration(toProto(config))
                .build(),
        status -> GetReplicateConfigurationResponse.newBuilder().setStatus(status).build());
  }

  private static ReplicateConfig fromProto(ReplicateConfiguration message) {
    return new ReplicateConfig(
        message.getClustersList().stream()
            .map(cluster ->
                new Cluster(
                    cluster.getClusterId(),
                    new Connection(
                        cluster.getConnectionParam().getUri(),
                        cluster.getConnectionParam().getToken()),
                    cluster.getPchannelsList().stream().map(PChannel::new).toList()))
            .toList(),
        message.getCrossClusterTopologyList().stream()
            .map(link -> new Link(link.getSourceClusterId(), link.getTargetClusterId()))
            .toList());
  }

  private static ReplicateConfiguration toProto(ReplicateConfig config) {
    ReplicateConfiguration.Builder out = ReplicateConfiguration.newBuilder();
    for (Cluster cluster : config.clusters()) {
      out.addClusters(
          MilvusCluster.newBuilder()
              .setClusterId(cluster.id())
              .setConnectionParam(
                  ConnectionParam.newBuilder()
                      .setUri(cluster.connection().uri())
                      .setToken(cluster.connection().token()))
              .addAllPchannels(cluster.pchannels().stream().map(PChannel::name).toList()));
    }
    for (Link link : config.links()) {
      out.addCrossClusterTopology(
          CrossClusterTopology.newBuilder()
              .setSourceClusterId(link.source())
              .setTargetClusterId(link.target()));
    }
    return out.build();
  }
}
