package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.ElanusExtension;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SearchResults;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests request forms that Milvus accepts but pymilvus never sends, and options that must not be
/// silently ignored.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class RequestVariantsIT {
  // Milvus's error code.
  private static final int PARAMETER_INVALID = 1100;

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  private static final String DIM = " type_params {key: 'dim' value: '2'}";

  private final RestClient rest = new RestClient(db.uri());
  private final ManagedChannel channel =
      NettyChannelBuilder.forAddress("127.0.0.1", URI.create(db.uri()).getPort())
          .usePlaintext()
          .build();
  private final MilvusServiceGrpc.MilvusServiceBlockingStub grpc =
      MilvusServiceGrpc.newBlockingStub(channel);

  @AfterEach
  void disconnect() {
    rest.postOk("collections/drop", "{'collectionName':'forms'}");
    rest.close();
    channel.shutdownNow();
  }

  private static <T extends Message> T proto(Class<T> type, String text) {
    try {
      return TextFormat.parse(text, type);
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(e);
    }
  }

  private Status tryCreate(String more) {
    String schema =
        "enable_dynamic_field: true fields {name: 'id' data_type: Int64 is_primary_key: true} fields {name: 'v' data_type: FloatVector"
            + DIM
            + "} "
            + more;
    return grpc.createCollection(
        CreateCollectionRequest.newBuilder()
            .setCollectionName("forms")
            .setSchema(proto(CollectionSchema.class, schema).toByteString())
            .build());
  }

  /// Creates and loads a collection with a field `f` of the given definition.
  private void create(String field) {
    assertThat(tryCreate("fields {name: 'f' " + field + "}").getReason()).isEmpty();
    for (String vector : field.contains("Vector") ? List.of("v", "f") : List.of("v")) {
      rest.postOk(
          "indexes/create",
          "{'collectionName':'forms','indexParams':[{'fieldName':'%s','metricType':'IP'}]}"
              .formatted(vector));
    }
    rest.postOk("collections/load", "{'collectionName':'forms'}");
  }

  /// Inserts one row. No column declares its type, and the field ids are wrong.
  private Status insert(String column) {
    String request =
        """
        collection_name: 'forms' num_rows: 1
        fields_data {field_name: 'id' field_id: 101 scalars {long_data {data: 1}}}
        fields_data {field_name: 'v' field_id: 100 vectors {dim: 2 float_vector {data: [1, 2]}}}
        fields_data {is_dynamic: true scalars {json_data {data: 'null'}}}
        fields_data {field_name: 'f' %s}
        """
            .formatted(column);
    return grpc.insert(proto(InsertRequest.class, request)).getStatus();
  }

  private void assertStored(String expected) {
    JsonElement rows = rest.postOk("entities/get", "{'collectionName':'forms','id':1}");
    assertThat(rows).isEqualTo(JsonParser.parseString("[{'id':1,'v':[1,2],'f':" + expected + "}]"));
  }

  /// Each case is a field definition and a column, both in protobuf text format, and the value that
  /// REST must read back.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          JSON nullable: true | valid_data: true scalars {json_data {data: ''}} | null
          JSON | scalars {json_data {data: ''}} | 'null'
          Timestamptz default_value {timestamptz_data: 1700000000000001} | valid_data: false scalars {string_data {}} | '2023-11-14T22:13:20.000001Z'
          Timestamptz default_value {timestamptz_data: 0} | valid_data: false | '1970-01-01T00:00:00Z'
          Int8 | type: Int64 scalars {int_data {data: 7}} | 7
          Int64 default_value {long_data: 3} | valid_data: false scalars {long_data {data: 9}} | 3
          VarChar type_params {key: 'max_length' value: '9'} | type: String scalars {string_data {data: 'a'}} | 'a'
          Geometry nullable: true | valid_data: false scalars {geometry_data {}} | null
          FloatVector nullable: true type_params {key: 'dim' value: '2'} | valid_data: false vectors {} | null
          FloatVector nullable: true type_params {key: 'dim' value: '2'} | valid_data: false vectors {float_vector {}} | null
          SparseFloatVector | vectors {sparse_float_vector {contents: ''}} | {}
          Array element_type: Int8 type_params {key: 'max_capacity' value: '2'} | scalars {array_data {data {int_data {}}}} | {'Data':{'IntData':{'data':[]}}}
          """)
  void acceptsGrpcColumn(String type, String column, String expected) {
    create("data_type: " + type);

    assertThat(insert(column).getReason()).isEmpty();
    assertStored(expected);
  }

  @Test
  void rejectsAPayloadThatContradictsTheSchema() {
    create("data_type: Int64 nullable: true");

    for (String payload :
        List.of("string_data {data: '1'}", "double_data {data: 1}", "json_data {data: '1'}")) {
      assertThat(insert("type: Int64 scalars {" + payload + "}").getReason())
          .contains("array type mismatch");
    }
  }

  /// Each case is a field definition in protobuf text format, the inserted JSON value, and the
  /// value read back.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          Bool | 'True' | true
          Bool | 0 | false
          Int16 | 1e3 | 1000
          VarChar type_params {key: 'max_length' value: '9'} | 12.50 | '12.5'
          JSON | '{"a": 1}' | '{"a": 1}'
          JSON | 'plain' | '"plain"'
          SparseFloatVector | '{"indices": [3.0], "values": [1]}' | {'3':1}
          Array element_type: Int8 type_params {key: 'max_capacity' value: '2'} | '[4]' | {'Data':{'IntData':{'data':[4]}}}
          """)
  void acceptsRestValue(String type, String value, String expected) {
    create("data_type: " + type);

    rest.postOk(
        "entities/insert",
        "{'CollectionName':'forms','DATA':[{'id':1.0,'v':'[1,2]','f':%s}]}".formatted(value));
    assertStored(expected);
  }

  @Test
  void restHandlesGeneratedKeysAndUnlimitedQueries() {
    rest.postOk(
        "collections/create",
        "{'collectionName':'forms','dimension':2,'autoId':true,'consistencyLevel':'Strong','properties':{'allow_insert_auto_id':'1'}}");
    String rows = String.join(",", Collections.nCopies(100, "{'id':null,'vector':[1,2]}"));
    rest.postOk("entities/insert", "{'collectionName':'forms','data':[" + rows + "]}");
    rest.postOk(
        "entities/insert", "{'collectionName':'forms','data':[{'id':5,'vector':[1,2],'Limit':1}]}");

    JsonArray all =
        rest.postOk(
                "entities/query",
                "{'collectionName':'forms','filter':'id not in {x}','exprParams':{'x':[2.0]},'limit':0}")
            .getAsJsonArray();

    assertThat(all)
        .hasSize(101)
        .contains(JsonParser.parseString("{'id':5,'vector':[1,2],'Limit':1}"));
  }

  @Test
  void acceptsSearchSpellingsAndSubRequests() {
    create("data_type: JSON");
    insert("scalars {json_data {data: '[[1,2]]'}}");
    ByteString queries =
        proto(
                PlaceholderGroup.class,
                "placeholders {tag: '$0' type: FloatVector values: '00000000'}")
            .toByteString();
    String search =
        """
        placeholder_group: '%s' dsl: 'json_contains_any(f, {x})'
        expr_template_values {key: 'x' value {array_val {json_data {data: ['[1,2]', '"a"']}}}}
        search_params {key: 'topk' value: '0x10'} search_params {key: 'topk' value: '0'}
        search_params {key: 'params' value: 'null'}
        """
            .formatted(TextFormat.escapeBytes(queries));
    String hybrid = "sub_reqs {" + search + "} search_params {key: 'limit' value: '3'}";

    for (String request : List.of(search, hybrid)) {
      SearchResults found =
          grpc.search(proto(SearchRequest.class, "collection_name: 'forms' " + request));
      assertThat(found.getStatus().getReason()).isEmpty();
      assertThat(found.getResults().getIds().getIntId().getDataList()).containsExactly(1L);
    }
  }

  @Test
  void rejectsUnsupportedSecurityOptions() {
    assertThat(tryCreate("enable_namespace: true").getCode()).isEqualTo(PARAMETER_INVALID);
    assertThat(tryCreate("properties {key: 'cipher.enabled' value: 'true'}").getCode())
        .isEqualTo(PARAMETER_INVALID);
    create("data_type: Bool");
    Map<String, String> requests =
        Map.of(
            "databases/create", "'dbName':'sealed','properties':OPTION",
            "databases/alter", "'dbName':'default','properties':OPTION",
            "collections/create", "'dimension':2,'params':OPTION",
            "collections/alter_properties", "'properties':OPTION",
            "collections/fields/alter_properties", "'fieldName':'f','fieldParams':OPTION",
            "collections/fields/add",
                "'schema':{'fieldName':'g','dataType':'Bool','nullable':true,'elementTypeParams':OPTION}",
            "jobs/import/create", "'files':[['a.json']],'options':OPTION");

    for (String key :
        List.of(
            "cipher.enabled",
            "Cipher.Key",
            "ezk",
            "namespace.enabled",
            "replicate.id",
            "rls.enabled",
            "rls.force",
            "namespace.sharding.enabled",
            "namespace.mode",
            "collection.external_source",
            "preserve_field_ids",
            "end_ts",
            "allow_insert_auto_id",
            "collection.insertRate.max.mb",
            "database.diskQuota.mb",
            "database.force.deny.writing")) {
      requests.forEach((route, members) -> {
        String body =
            "{'collectionName':'forms',"
                + members.replace("OPTION", "{'" + key + "':'secret'}")
                + "}";
        assertThat(rest.post(route, body).toString())
            .as(route)
            .contains("1100", "option " + key)
            .doesNotContain("secret");
      });
    }
    rest.postOk(
        "collections/alter_properties",
        "{'collectionName':'forms','properties':{'cipher.enabled':false}}");
  }
}
