package io.elanus.frontend.grpc.convert;

import io.elanus.base.id.PChannel;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.proto.common.ConnectionParam;
import io.elanus.wire.proto.common.CrossClusterTopology;
import io.elanus.wire.proto.common.MilvusCluster;
import io.elanus.wire.proto.common.ReplicateConfiguration;

/// Converts the replication topology to and from its protobuf form.
public final class ReplicateConfigConverter {
  private ReplicateConfigConverter() {}

  public static ReplicateConfig fromProto(ReplicateConfiguration message) {
    // No memory is reserved for the converted clusters.
    ReplicateConfig.checkSize(message.getClustersCount());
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

  public static ReplicateConfiguration toProto(ReplicateConfig config) {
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
