package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.ElanusExtension;
import io.elanus.wire.proto.milvus.FlushAllRequest;
import io.elanus.wire.proto.milvus.FlushAllResponse;
import io.elanus.wire.proto.milvus.GetFlushAllStateRequest;
import io.elanus.wire.proto.milvus.GetFlushAllStateResponse;
import io.elanus.wire.proto.milvus.GetPersistentSegmentInfoRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.service.collection.request.CreateCollectionReq;
import io.milvus.v2.service.vector.request.InsertReq;
import java.net.URI;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Tests the `FlushAll` and `GetFlushAllState` RPCs. As in Milvus, each channel's time tick is
/// returned in the message property `_tt`, in base 36.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class FlushAllIT {
  // Milvus's error code.
  private static final int PARAMETER_MISSING = 1101;

  private static final int DEFAULT_PCHANNELS = 16;

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  @Test
  void allCollectionsArePersistedWhenStateIsFlushed() {
    URI uri = URI.create(db.uri());
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress(uri.getHost(), uri.getPort()).usePlaintext().build();
    MilvusClientV2 client = SdkCalls.connect(db.uri());
    try {
      MilvusServiceGrpc.MilvusServiceBlockingStub stub = MilvusServiceGrpc.newBlockingStub(channel);
      for (String name : List.of("one", "two")) {
        client.createCollection(
            CreateCollectionReq.builder().collectionName(name).dimension(2).build());
        JsonObject row =
            JsonParser.parseString("{\"id\": 1, \"vector\": [1, 0]}").getAsJsonObject();
        client.insert(InsertReq.builder().collectionName(name).data(List.of(row)).build());
      }

      FlushAllResponse flushed = stub.flushAll(FlushAllRequest.getDefaultInstance());
      assertThat(flushed.getStatus().getCode()).isZero();
      assertThat(flushed.getFlushAllMsgsMap().keySet())
          .containsExactlyInAnyOrderElementsOf(flushed.getClusterInfo().getPchannelsList())
          .hasSize(DEFAULT_PCHANNELS);
      GetFlushAllStateRequest.Builder stateRequest = GetFlushAllStateRequest.newBuilder();
      flushed
          .getFlushAllMsgsMap()
          .forEach((pchannel, message) ->
              stateRequest.putFlushAllTss(
                  pchannel, Long.parseUnsignedLong(message.getPropertiesOrThrow("_tt"), 36)));
      GetFlushAllStateResponse state = stub.getFlushAllState(stateRequest.build());
      while (!state.getFlushed()) {
        assertThat(state.getStatus().getCode()).isZero();
        state = stub.getFlushAllState(stateRequest.build());
      }

      for (String name : List.of("one", "two")) {
        assertThat(
                stub.getPersistentSegmentInfo(
                        GetPersistentSegmentInfoRequest.newBuilder()
                            .setCollectionName(name)
                            .build())
                    .getInfosList())
            .hasSize(1);
      }
      assertThat(stub.getFlushAllState(GetFlushAllStateRequest.getDefaultInstance()).getStatus())
          .satisfies(status -> assertThat(status.getCode()).isEqualTo(PARAMETER_MISSING));
    } finally {
      client.close();
      channel.shutdownNow();
    }
  }
}
