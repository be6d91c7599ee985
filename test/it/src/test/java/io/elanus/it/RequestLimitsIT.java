package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.ElanusExtension;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.AlterCollectionRequest;
import io.elanus.wire.proto.milvus.DropCollectionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import io.grpc.stub.ClientCalls;
import java.io.InputStream;
import java.net.URI;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Tests that names and options are bounded in every request, and that data is not.
@Timeout(300)
class RequestLimitsIT {
  private static final int PARAMETER_INVALID = 1100;
  private static final String NAME = "n".repeat(70_000);
  private static final String NAME_LIMIT = "exceeds the limit for any name";
  private static final String TOTAL_LIMIT = "total length of the names and options";

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  private final RestClient rest = new RestClient(db.uri());
  private final ManagedChannel channel =
      ManagedChannelBuilder.forAddress("127.0.0.1", URI.create(db.uri()).getPort())
          .usePlaintext()
          .build();
  private final MilvusServiceGrpc.MilvusServiceBlockingStub grpc =
      MilvusServiceGrpc.newBlockingStub(channel);

  @AfterEach
  void disconnect() {
    rest.close();
    channel.shutdownNow();
  }

  @Test
  void rejectsOversizedNameInEveryRpc() {
    int checked = 0;
    for (var method : MilvusServiceGrpc.getServiceDescriptor().getMethods()) {
      MethodDescriptor schema =
          ((ProtoMethodDescriptorSupplier) method.getSchemaDescriptor()).getMethodDescriptor();
      for (FieldDescriptor field : schema.getInputType().getFields()) {
        if (field.getType() == FieldDescriptor.Type.STRING
            && field.getName().matches(".*([nN]ames?|alias|fields|groups?)")
            && method.getType().serverSendsOneMessage()) {
          Message request =
              DynamicMessage.newBuilder(schema.getInputType())
                  .setField(field, field.isRepeated() ? List.of(NAME) : NAME)
                  .build();
          assertThat(call(method, request.toByteString().newInput()))
              .as(field.getFullName())
              .contains(NAME_LIMIT)
              .hasSizeLessThan(1000);
          checked++;
        }
      }
    }
    assertThat(checked).isGreaterThan(150);
  }

  private <Q> String call(io.grpc.MethodDescriptor<Q, ?> method, InputStream request) {
    return ClientCalls.blockingUnaryCall(
            channel, method, CallOptions.DEFAULT, method.parseRequest(request))
        .toString();
  }

  @Test
  void moderatelyLongNameGetsTheErrorOfMilvus() {
    Status status =
        grpc.dropCollection(
            DropCollectionRequest.newBuilder().setCollectionName("n".repeat(60_000)).build());

    assertThat(status.getCode()).isEqualTo(PARAMETER_INVALID);
    assertThat(status.getReason())
        .contains("must be less than 255 characters")
        .hasSizeLessThan(6001);
  }

  @Test
  void limitsNamesAndOptionsTogetherButNotFilters() {
    String large = " ".repeat(5 << 20);
    KeyValuePair property = KeyValuePair.newBuilder().setKey("k").setValue(large).build();
    QueryRequest query = QueryRequest.newBuilder().setCollectionName("absent").build();
    List<String> fields = Collections.nCopies(100, "f".repeat(50_000));

    assertThat(
            grpc.alterCollection(
                    AlterCollectionRequest.newBuilder().addProperties(property).build())
                .getReason())
        .contains(TOTAL_LIMIT);
    assertThat(
            grpc.query(query.toBuilder().addAllOutputFields(fields).build())
                .getStatus()
                .getReason())
        .contains(TOTAL_LIMIT);
    assertThat(grpc.query(query.toBuilder().setExpr(large).build()).getStatus().getReason())
        .contains("collection");
    assertThat(restError("collections/describe", "{'collectionName':{'filter':'%s'}}", large))
        .contains(TOTAL_LIMIT);
    assertThat(restError("entities/query", "{'collectionName':'absent','filter':'%s'}", large))
        .contains("collection");
  }

  @Test
  void rejectsOversizedNameOverRest() {
    assertThat(
            List.of(
                restError("collections/describe", "{'COLLECTIONNAME':'%s'}", NAME),
                restError("collections/list", "{'dbName':'%s'}", NAME),
                restError("entities/query", "{'collectionName':'c','partitionNames':['%s']}", NAME),
                restError("collections/create", "{'schema':{'fields':[{'fieldName':'%s'}]}}", NAME),
                restError("entities/hybrid_search", "{'search':[{'annsField':'%s'}]}", NAME)))
        .allSatisfy(message -> assertThat(message).contains(NAME_LIMIT));
  }

  private String restError(String route, String template, String text) {
    JsonObject response = rest.post(route, template.replace("%s", text));
    return response.get("message").getAsString();
  }
}
