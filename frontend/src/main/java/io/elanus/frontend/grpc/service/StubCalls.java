package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.feder.Feder;
import io.elanus.wire.proto.milvus.CalcDistanceResults;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RegisterLinkResponse;
import io.elanus.wire.proto.milvus.ReplicateMessageResponse;
import io.elanus.wire.status.WireStatus;

/// Handles the RPCs that are stubs in Milvus too, with the same responses.
final class StubCalls {
  private StubCalls() {}

  @SuppressWarnings("deprecation") // Old clients still call the deprecated methods.
  static void register(RpcRegistry rpcs) {
    rpcs.unary(
        MilvusServiceGrpc.getCalcDistanceMethod(),
        (_, observer) ->
            GrpcResponses.send(
                observer,
                CalcDistanceResults.newBuilder()
                    .setStatus(unavailable("CalcDistance deprecated"))
                    .build()));
    rpcs.unary(
        MilvusServiceGrpc.getListIndexedSegmentMethod(),
        (_, observer) ->
            GrpcResponses.send(
                observer,
                Feder.ListIndexedSegmentResponse.newBuilder()
                    .setStatus(unavailable("unimp"))
                    .build()));
    rpcs.unary(
        MilvusServiceGrpc.getDescribeSegmentIndexDataMethod(),
        (_, observer) ->
            GrpcResponses.send(
                observer,
                Feder.DescribeSegmentIndexDataResponse.newBuilder()
                    .setStatus(unavailable("unimp"))
                    .build()));
    rpcs.unary(
        MilvusServiceGrpc.getReplicateMessageMethod(),
        (_, observer) ->
            GrpcResponses.send(
                observer,
                ReplicateMessageResponse.newBuilder()
                    .setStatus(unavailable("not supported in streaming mode"))
                    .build()));
    rpcs.unary(
        MilvusServiceGrpc.getRegisterLinkMethod(),
        (_, observer) ->
            GrpcResponses.send(
                observer,
                RegisterLinkResponse.newBuilder()
                    .setStatus(WireStatus.success().toBuilder().setReason("STANDALONE"))
                    .build()));
  }

  private static Status unavailable(String reason) {
    return WireStatus.of(
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, reason),
        CallContextInterceptor.current().requestId());
  }
}
