package io.elanus.it.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.proto.common.ImmutableMessage;
import io.elanus.wire.proto.milvus.GetVersionRequest;
import io.elanus.wire.proto.milvus.GetVersionResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ReplicateMessage;
import io.elanus.wire.proto.milvus.ReplicateRequest;
import io.elanus.wire.proto.milvus.ReplicateResponse;
import io.elanus.wire.service.ReplicationRequest.ChangeTopology;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests adding and removing secondaries, and switchovers. `east` starts as the primary.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class TopologyIT {
  private final Site east = Site.inMemory("east");
  private final Site west = Site.inMemory("west");

  @AfterEach
  void close() {
    east.close();
    west.close();
  }

  private void assertRejectedWithoutChange(Cluster target, String... reasons) {
    assertThatThrownBy(() -> east.update(east.topologyWith(target)))
        .hasMessageContainingAll(reasons);
    assertThat(east.status().state()).isEqualTo(ReplicationState.NONE);
    assertThat(east.status().links()).isEmpty();
    assertThat(west.status().state()).isEqualTo(ReplicationState.NONE);
  }

  @Test
  void switchoverKeepsEveryWriteOnAllThreeClusters() {
    try (Site north = Site.inMemory("north")) {
      east.create("a", 2);
      east.add(west);
      east.add(north);
      east.insert("a", 1, 2, 3);

      east.switchOverTo(west);

      east.assertRejectsWrites("a");
      west.insert("a", 4);
      west.delete("a", 1);
      west.create("b", 2);
      for (Site secondary : List.of(east, north)) {
        west.assertAgreesWith(secondary);
        assertThat(secondary.keys("a")).containsExactly(2L, 3L, 4L);
        assertThat(secondary.status().state().source()).isEqualTo("west");
      }

      west.switchOverTo(east);

      east.insert("b", 5);
      for (Site secondary : List.of(west, north)) {
        east.assertAgreesWith(secondary);
        assertThat(secondary.keys("b")).containsExactly(5L);
      }
    }
  }

  @Test
  void removedSecondaryKeepsItsRowsAndBecomesWritable() {
    east.add(west);
    east.create("a", 2);
    east.insert("a", 1);

    assertThat(east.admin(admin -> admin.remove("west"))).isTrue();

    Site.await(() -> west.status().state().isPrimary() && east.status().links().isEmpty());
    east.insert("a", 2);
    west.insert("a", 3);
    assertThat(east.keys("a")).containsExactly(1L, 2L);
    assertThat(west.keys("a")).containsExactly(1L, 3L);
  }

  /// Milvus's clients send one topology to every cluster, in any order.
  @Test
  void topologyMayReachTheSecondaryFirst() {
    ReplicateConfig topology = east.topologyWith(west.cluster());
    east.create("a", 2);
    east.insert("a", 1);

    west.update(topology);
    east.update(topology);
    west.update(topology);

    east.assertAgreesWith(west);
    assertThat(west.keys("a")).containsExactly(1L);
  }

  @Test
  void addRejectsAnUnsuitableClusterAndChangesNothing() {
    assertRejectedWithoutChange(
        Site.cluster("north", west.uri(), Site.CHANNELS), "has the id west, not north");

    west.create("own", 2);
    west.insert("own", 1);
    assertRejectedWithoutChange(west.cluster(), "not empty", "default.own");
    assertThat(west.keys("own")).containsExactly(1L);

    try (Site wide =
        new Site("wide", /* directory= */ null, Map.of("rootCoord.dmlChannelNum", "3"))) {
      assertRejectedWithoutChange(wide.cluster(), "has 3 pchannels");
      assertThatThrownBy(() -> east.add(wide)).hasMessageContaining("same number of pchannels");
      assertThat(wide.status().state()).isEqualTo(ReplicationState.NONE);

      wide.stop();
      assertRejectedWithoutChange(wide.cluster(), "cannot reach " + wide.uri());
    }
  }

  @Test
  void addRejectsMilvusByName() throws IOException {
    Server milvus =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(
                new MilvusServiceGrpc.MilvusServiceImplBase() {
                  @Override
                  public void getVersion(
                      GetVersionRequest request, StreamObserver<GetVersionResponse> response) {
                    response.onNext(GetVersionResponse.newBuilder().setVersion("2.6.4").build());
                    response.onCompleted();
                  }
                })
            .build()
            .start();
    try {
      assertRejectedWithoutChange(
          Site.cluster("other", "http://127.0.0.1:" + milvus.getPort(), Site.CHANNELS),
          "Milvus 2.6.4",
          "replicates only to Elanus");
    } finally {
      milvus.shutdownNow();
    }
  }

  @Test
  void streamRejectsAMilvusSenderByName() throws Exception {
    CompletableFuture<String> outcome = new CompletableFuture<>();
    StreamObserver<ReplicateRequest> stream =
        MilvusServiceGrpc.newStub(west.channel())
            .createReplicateStream(
                new StreamObserver<>() {
                  @Override
                  public void onNext(ReplicateResponse response) {
                    outcome.complete("confirmed");
                  }

                  @Override
                  public void onError(Throwable failure) {
                    outcome.complete(failure.toString());
                  }

                  @Override
                  public void onCompleted() {
                    outcome.complete("completed");
                  }
                });

    stream.onNext(
        ReplicateRequest.newBuilder()
            .setReplicateMessage(
                ReplicateMessage.newBuilder()
                    .setSourceClusterId("other")
                    .setMessage(
                        ImmutableMessage.newBuilder()
                            .setPayload(ByteString.copyFromUtf8("insert"))
                            .putProperties("_t", "2")))
            .build());

    assertThat(outcome.get()).contains("INVALID_ARGUMENT", "the sender is Milvus");
  }

  @Test
  void changeOfAnOutdatedTopologyIsRejected() {
    try (Site north = Site.inMemory("north")) {
      ChangeTopology addNorth =
          new ChangeTopology(east.status().state().config(), east.topologyWith(north.cluster()));
      east.add(west);

      assertThatThrownBy(() -> east.call(addNorth)).hasMessageContaining("changed concurrently");

      assertThat(east.status().links()).extracting(LinkStatus::target).containsExactly("west");
      assertThat(north.status().state()).isEqualTo(ReplicationState.NONE);
    }
  }

  @Test
  void anotherPrimaryWithTheSameIdCannotTakeOverAnEmptySecondary() {
    east.add(west);
    try (Site namesake = Site.inMemory("east")) {
      assertThatThrownBy(() -> namesake.add(west))
          .hasMessageContaining("is a secondary of another cluster named east");
    }

    east.create("a", 2);
    east.insert("a", 1);
    assertThat(east.assertAgreesWith(west).rows()).isEqualTo(1);
  }
}
