package io.elanus.frontend.grpc.service;

import com.google.protobuf.ByteString;
import io.elanus.base.error.DbException;
import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.token.Token;
import io.elanus.frontend.grpc.convert.ResponseHeapEstimator;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.AnalyzerResult;
import io.elanus.wire.proto.milvus.AnalyzerToken;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;

/// Handles RunAnalyzer.
///
/// Thread-safe.
final class AnalyzerCalls {
  private final ProxyApi proxy;

  AnalyzerCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.unary(MilvusServiceGrpc.getRunAnalyzerMethod(), this::run);
  }

  private void run(RunAnalyzerRequest request, StreamObserver<RunAnalyzerResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            proxy.runAnalyzer(
                context,
                new AnalyzerRequest(
                    request.getAnalyzerParams(),
                    database,
                    request.getCollectionName(),
                    request.getFieldName(),
                    request.getAnalyzerNamesList(),
                    decodeInputs(request.getPlaceholderList()))),
        ResponseHeapEstimator::estimateTokens,
        results -> toResponse(request, results),
        status -> RunAnalyzerResponse.newBuilder().setStatus(status).build());
  }

  private static List<String> decodeInputs(List<ByteString> placeholders) {
    List<String> inputs = new ArrayList<>(placeholders.size());
    for (ByteString bytes : placeholders) {
      if (!bytes.isValidUtf8()) {
        throw DbException.invalid("string data must be utf8 format");
      }
      inputs.add(bytes.toStringUtf8());
    }
    return inputs;
  }

  private static RunAnalyzerResponse toResponse(
      RunAnalyzerRequest request, List<List<Token>> results) {
    RunAnalyzerResponse.Builder out =
        RunAnalyzerResponse.newBuilder().setStatus(WireStatus.success());
    for (List<Token> tokens : results) {
      AnalyzerResult.Builder result = AnalyzerResult.newBuilder();
      for (Token token : tokens) {
        AnalyzerToken.Builder message = AnalyzerToken.newBuilder().setToken(token.term());
        if (request.getWithDetail()) {
          message
              .setStartOffset(token.start())
              .setEndOffset(token.end())
              .setPosition(token.position())
              .setPositionLength(token.positionLength());
        }
        if (request.getWithHash()) {
          // The hash is the term's dimension in BM25 sparse vectors, an unsigned 32-bit number.
          message.setHash((int) TermId.of(token.term()));
        }
        result.addTokens(message);
      }
      out.addResults(result);
    }
    return out.build();
  }
}
