package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.ElanusExtension;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Tests that unsupported request fields that would affect the result are rejected rather than
/// ignored.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class UnsupportedFieldsIT {
  // Milvus's error code.
  private static final int PARAMETER_INVALID = 1100;

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  @Test
  void rejectsNamespaces() {
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", URI.create(db.uri()).getPort())
            .usePlaintext()
            .build();
    try {
      MilvusServiceGrpc.MilvusServiceBlockingStub stub = MilvusServiceGrpc.newBlockingStub(channel);
      String name = "tenant";

      List<Status> statuses =
          List.of(
              stub.insert(InsertRequest.newBuilder().setNamespace(name).build()).getStatus(),
              stub.upsert(UpsertRequest.newBuilder().setNamespace(name).build()).getStatus(),
              stub.search(SearchRequest.newBuilder().setNamespace(name).build()).getStatus(),
              stub.hybridSearch(HybridSearchRequest.newBuilder().setNamespace(name).build())
                  .getStatus(),
              stub.query(QueryRequest.newBuilder().setNamespace(name).build()).getStatus());

      assertThat(statuses)
          .allSatisfy(status -> {
            assertThat(status.getCode()).isEqualTo(PARAMETER_INVALID);
            assertThat(status.getReason()).contains("namespaces are not supported yet");
          });
    } finally {
      channel.shutdownNow();
    }
  }
}
