package io.elanus.role.proxy.grpc;

import com.google.protobuf.ByteString;
import io.elanus.base.error.DbException;
import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.AnalyzerResult;
import io.elanus.wire.proto.milvus.AnalyzerToken;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;

/// RunAnalyzer (analyzer contract, section 7).
///
/// Thread-safe: stateless.
final class AnalyzerCalls {
  private final ProxyApi proxy;

  AnalyzerCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void run(RunAnalyzerRequest request, StreamObserver<RunAnalyzerResponse> observer) {
    CallContext context = CallContextInterceptor.call();
    String database = CallContextInterceptor.database(request.getDbName());
    Replies.answer(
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
                    texts(request.getPlaceholderList()))),
        ResponseWeight::ofTokens,
        results -> response(request, results),
        status -> RunAnalyzerResponse.newBuilder().setStatus(status).build());
  }

  private static List<String> texts(List<ByteString> placeholders) {
    List<String> texts = new ArrayList<>(placeholders.size());
    for (ByteString bytes : placeholders) {
      if (!bytes.isValidUtf8()) {
        throw DbException.invalid("string data must be utf8 format");
      }
      texts.add(bytes.toStringUtf8());
    }
    return texts;
  }

  private static RunAnalyzerResponse response(
      RunAnalyzerRequest request, List<List<Token>> results) {
    RunAnalyzerResponse.Builder out =
        RunAnalyzerResponse.newBuilder().setStatus(WireStatus.success());
    for (List<Token> tokens : results) {
      AnalyzerResult.Builder result = AnalyzerResult.newBuilder();
      for (Token token : tokens) {
        AnalyzerToken.Builder shown = AnalyzerToken.newBuilder().setToken(token.term());
        if (request.getWithDetail()) {
          shown
              .setStartOffset(token.start())
              .setEndOffset(token.end())
              .setPosition(token.position())
              .setPositionLength(token.positionLength());
        }
        if (request.getWithHash()) {
          shown.setHash((int) TermId.of(token.term()));
        }
        result.addTokens(shown);
      }
      out.addResults(result);
    }
    return out.build();
  }
}
