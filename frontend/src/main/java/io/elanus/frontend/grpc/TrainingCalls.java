package io.elanus.frontend.grpc;

import io.elanus.wire.proto.milvus.ConnectRequest;
import io.elanus.wire.proto.milvus.HasCollectionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import io.grpc.Channel;

/// Issues the RPCs that a Milvus SDK sends first, so that a training run records the classes of the
/// serving path in the JVM's class archive.
public final class TrainingCalls {
  private TrainingCalls() {}

  /// Issues the calls on `channel` and blocks until they complete.
  public static void run(Channel channel) {
    MilvusServiceBlockingStub milvus = MilvusServiceGrpc.newBlockingStub(channel);
    milvus.connect(ConnectRequest.getDefaultInstance());
    milvus.showCollections(ShowCollectionsRequest.getDefaultInstance());
    // The collection need not exist: only the classes that the calls load matter.
    milvus.hasCollection(HasCollectionRequest.newBuilder().setCollectionName("t").build());
  }
}
