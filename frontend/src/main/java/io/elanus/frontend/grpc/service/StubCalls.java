package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RegisterLinkResponse;
import io.elanus.wire.status.WireStatus;

/// Handles the RPCs that are stubs in Milvus too, with the same responses.
final class StubCalls {
  private StubCalls() {}

  @SuppressWarnings("deprecation") // Old clients still call the deprecated methods.
  static void register(RpcRegistry rpcs) {
    rpcs.call(MilvusServiceGrpc.getCalcDistanceMethod(), unavailable("CalcDistance deprecated"));
    rpcs.call(MilvusServiceGrpc.getListIndexedSegmentMethod(), unavailable("unimp"));
    rpcs.call(MilvusServiceGrpc.getDescribeSegmentIndexDataMethod(), unavailable("unimp"));
    rpcs.call(
        MilvusServiceGrpc.getReplicateMessageMethod(),
        unavailable("not supported in streaming mode"));
    rpcs.unary(
        MilvusServiceGrpc.getRegisterLinkMethod(),
        (_, observer) ->
            GrpcResponses.send(
                observer,
                RegisterLinkResponse.newBuilder()
                    .setStatus(WireStatus.success().toBuilder().setReason("STANDALONE"))
                    .build()));
  }

  private static <Q, R> RpcRegistry.Handler<Q, R> unavailable(String reason) {
    return (_, _) -> {
      throw DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, reason);
    };
  }
}
