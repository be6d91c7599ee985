package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.Elanus;
import io.elanus.wire.proto.common.ConnectionParam;
import io.elanus.wire.proto.common.CrossClusterTopology;
import io.elanus.wire.proto.common.MilvusCluster;
import io.elanus.wire.proto.common.ReplicateConfiguration;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.GetReplicateConfigurationRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.UpdateReplicateConfigurationRequest;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests configuring a server as a replication secondary and force-promoting it.
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class ReplicationIT {
  /// Makes the server under test, whose default cluster id is `by-dev`, a secondary of `other`.
  private static final CrossClusterTopology LINK =
      CrossClusterTopology.newBuilder()
          .setSourceClusterId("other")
          .setTargetClusterId("by-dev")
          .build();

  /// Describes a cluster with the default 16 PChannels.
  private static MilvusCluster cluster(String id) {
    MilvusCluster.Builder cluster =
        MilvusCluster.newBuilder()
            .setClusterId(id)
            .setConnectionParam(
                ConnectionParam.newBuilder().setUri("http://" + id + ":19530").setToken("secret"));
    for (int i = 0; i < 16; i++) {
      cluster.addPchannels(id + "-rootcoord-dml_" + i);
    }
    return cluster.build();
  }

  private static Status update(
      MilvusServiceBlockingStub client, ReplicateConfiguration.Builder config, boolean force) {
    return client.updateReplicateConfiguration(
        UpdateReplicateConfigurationRequest.newBuilder()
            .setReplicateConfiguration(config)
            .setForcePromote(force)
            .build());
  }

  private static String post(HttpClient http, Elanus db, String route, String body)
      throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
            .build();
    return http.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  @Test
  void secondaryRejectsWritesUntilPromoted() throws Exception {
    try (Elanus db = Elanus.inMemory();
        HttpClient http = HttpClient.newHttpClient()) {
      String row = "{'collectionName':'a','data':[{'id':1,'vector':[1,2]}]}";
      assertThat(post(http, db, "collections/create", "{'collectionName':'a','dimension':2}"))
          .contains("\"code\":0");
      ManagedChannel channel =
          ManagedChannelBuilder.forTarget(db.uri().substring("http://".length()))
              .usePlaintext()
              .build();
      try {
        MilvusServiceBlockingStub client = MilvusServiceGrpc.newBlockingStub(channel);
        ReplicateConfiguration.Builder asSecondary =
            ReplicateConfiguration.newBuilder()
                .addClusters(cluster("other"))
                .addClusters(cluster("by-dev"))
                .addCrossClusterTopology(LINK);

        assertThat(update(client, asSecondary, /* force= */ false).getReason()).isEmpty();
        assertThat(post(http, db, "entities/insert", row)).contains("cluster is not primary");
        assertThat(post(http, db, "collections/drop", "{'collectionName':'a'}"))
            .contains("cluster is not primary");
        ReplicateConfiguration stored =
            client
                .getReplicateConfiguration(GetReplicateConfigurationRequest.getDefaultInstance())
                .getConfiguration();
        assertThat(stored.getCrossClusterTopologyList()).containsExactly(LINK);
        assertThat(stored.toString()).contains("http://other:19530").doesNotContain("secret");

        ReplicateConfiguration.Builder asPrimary =
            ReplicateConfiguration.newBuilder().addClusters(cluster("by-dev"));
        assertThat(update(client, asPrimary, /* force= */ true).getReason()).isEmpty();
        assertThat(post(http, db, "entities/insert", row)).contains("\"code\":0");
      } finally {
        channel.shutdownNow();
      }
    }
  }
}
