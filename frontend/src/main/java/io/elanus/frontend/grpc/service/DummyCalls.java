package io.elanus.frontend.grpc.service;

import io.elanus.wire.codec.BoundedJsonFactory;
import io.elanus.wire.proto.milvus.DummyRequest;
import io.elanus.wire.proto.milvus.DummyResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.grpc.stub.StreamObserver;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Handles the Dummy RPC, a diagnostic probe that runs a JSON-encoded query and reports only
/// whether it succeeded. Any user may call it, but the query fails without the Query privilege.
///
/// Thread-safe.
final class DummyCalls {
  private static final JsonMapper JSON = JsonMapper.builder(new BoundedJsonFactory()).build();

  private final DataCalls data;

  DummyCalls(DataCalls data) {

    this.data = data;
  }

  void register(RpcRegistry rpcs) {
    rpcs.unary(MilvusServiceGrpc.getDummyMethod(), this::run);
  }

  private void run(DummyRequest request, StreamObserver<DummyResponse> observer) {
    QueryRequest query = parseQuery(request.getRequestType());
    if (query == null) {
      GrpcResponses.send(observer, response(/* succeeded= */ false));
      return;
    }
    data.query(query, successObserver(observer));
  }

  private static StreamObserver<QueryResults> successObserver(
      StreamObserver<DummyResponse> observer) {
    return new StreamObserver<>() {
      @Override
      public void onNext(QueryResults results) {
        observer.onNext(response(results.getStatus().getCode() == 0));
      }

      @Override
      public void onError(Throwable failure) {
        GrpcResponses.send(observer, response(/* succeeded= */ false));
      }

      @Override
      public void onCompleted() {
        observer.onCompleted();
      }
    };
  }

  private static DummyResponse response(boolean succeeded) {
    String status = succeeded ? "success" : "fail";
    return DummyResponse.newBuilder().setResponse("{\"status\": \"" + status + "\"}").build();
  }

  /// Parses the RPC's `request_type` field, which holds the whole JSON request. Returns null unless
  /// it is a query.
  private static @Nullable QueryRequest parseQuery(String text) {
    try {
      JsonNode json = JSON.readTree(text);
      if (!json.path("request_type").asString("").equals("query")) {
        return null;
      }
      QueryRequest.Builder query =
          QueryRequest.newBuilder()
              .setDbName(json.path("dbname").asString(""))
              .setCollectionName(json.path("collection_name").asString(""))
              .setExpr(json.path("expr").asString(""));
      json.path("partition_names").forEach(name -> query.addPartitionNames(name.asString("")));
      json.path("output_fields").forEach(name -> query.addOutputFields(name.asString("")));
      return query.build();
    } catch (JacksonException e) {
      return null;
    }
  }
}
