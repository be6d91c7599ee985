package io.elanus.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import com.google.protobuf.UnknownFieldSet;
import com.sun.net.httpserver.HttpServer;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.ConnectRequest;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DropIndexRequest;
import io.elanus.wire.proto.milvus.GetCompactionPlansRequest;
import io.elanus.wire.proto.milvus.GetPersistentSegmentInfoRequest;
import io.elanus.wire.proto.milvus.HasCollectionRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.ManualCompactionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.OperateUserRoleRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.LongArray;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that an option that affects results or protection is either applied or rejected.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@SuppressWarnings("NullAway.Init") // The static fields are set in start().
class RequestOptionsIT {
  private static final String ROWS =
      "'data':[{'id':1,'vector':[1,0],'n':1},{'id':2,'vector':[3,0],'n':1}]";

  /// Three TEI servers. The first two have the same model.
  private static final List<HttpServer> models = new ArrayList<>();

  private static Elanus db;
  private static RestClient rest;
  private static ManagedChannel channel;
  private static MilvusServiceGrpc.MilvusServiceBlockingStub grpc;

  @BeforeAll
  static void start() throws IOException {
    for (String vector : List.of("[1,0]", "[1,0.001]", "[0,1]")) {
      HttpServer server =
          HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
      server.createContext(
          "/embed",
          exchange -> {
            JsonObject request =
                JsonParser.parseString(new String(exchange.getRequestBody().readAllBytes(), UTF_8))
                    .getAsJsonObject();
            byte[] body =
                Collections.nCopies(request.getAsJsonArray("inputs").size(), vector)
                    .toString()
                    .getBytes(UTF_8);
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
          });
      server.start();
      models.add(server);
    }
    db = Elanus.inMemory(Map.of("elanus.model.allowedEndpoints", "http://127.0.0.1:*"));
    rest = new RestClient(db.uri());
    channel =
        NettyChannelBuilder.forAddress("127.0.0.1", URI.create(db.uri()).getPort())
            .usePlaintext()
            .build();
    grpc = MilvusServiceGrpc.newBlockingStub(channel);
  }

  private static String endpoint(int model) {
    return "http://127.0.0.1:" + models.get(model).getAddress().getPort();
  }

  @AfterEach
  void dropCollection() {
    ok("collections/drop", "");
  }

  @AfterAll
  static void stop() {
    rest.close();
    channel.shutdownNow();
    db.close();
    models.forEach(server -> server.stop(0));
  }

  private static String body(String members) {
    return "{'collectionName':'c'" + (members.isEmpty() ? "" : ",") + members + "}";
  }

  private static String ok(String route, String members) {
    return String.valueOf(rest.postOk(route, body(members)));
  }

  private static void assertRejected(String route, String members, String reason) {
    assertThat(rest.post(route, body(members)).toString()).contains("\"code\":1100", reason);
  }

  private static void assertRejected(Status status, String reason) {
    assertThat(status.getReason()).contains(reason);
    assertThat(status.getCode()).isEqualTo(1100);
  }

  private static <T extends Message> T proto(Class<T> type, String text) {
    try {
      return TextFormat.parse(text, type);
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(e);
    }
  }

  /// Returns a request on the collection with these fields.
  private static <T extends Message> T request(Class<T> type, String text) {
    return proto(type, "collection_name: 'c' " + text);
  }

  /// Adds a field that the 2.6 protocol does not have.
  @SuppressWarnings("unchecked")
  private static <T extends Message> T newer(T message, int number, String value) {
    var field =
        UnknownFieldSet.Field.newBuilder().addLengthDelimited(ByteString.copyFromUtf8(value));
    return (T)
        message.toBuilder()
            .setUnknownFields(UnknownFieldSet.newBuilder().addField(number, field.build()).build())
            .build();
  }

  private static String param(String list, String key, String value) {
    return " %s {key: '%s' value: '%s'}".formatted(list, key, value);
  }

  /// Returns the fields of a search for `[0, 0]`.
  private static String search() {
    PlaceholderGroup queries =
        proto(
            PlaceholderGroup.class,
            "placeholders {type: FloatVector values: '" + "\\0".repeat(8) + "'}");
    return "placeholder_group: '"
        + TextFormat.escapeBytes(queries.toByteString())
        + "'"
        + param("search_params", "topk", "5");
  }

  private static void createWithRows() {
    ok("collections/create", "'dimension':2,'metricType':'L2','consistencyLevel':'Strong'");
    ok("entities/insert", ROWS);
  }

  private static Status create(String fields) {
    String key = "fields {name: 'id' data_type: Int64 is_primary_key: true}";
    String vector =
        " fields {name: 'v' data_type: FloatVector" + param("type_params", "dim", "2") + "}";
    return create(proto(CollectionSchema.class, key + vector + fields));
  }

  private static Status create(CollectionSchema schema) {
    return grpc.createCollection(
        CreateCollectionRequest.newBuilder()
            .setCollectionName("c")
            .setSchema(schema.toByteString())
            .build());
  }

  @Test
  void rejectsTimeTravelWithoutAHistory() {
    for (Status status :
        List.of(
            grpc.hasCollection(request(HasCollectionRequest.class, "time_stamp: 7")).getStatus(),
            grpc.describeCollection(request(DescribeCollectionRequest.class, "time_stamp: 7"))
                .getStatus(),
            grpc.manualCompaction(request(ManualCompactionRequest.class, "timetravel: 7"))
                .getStatus())) {
      assertRejected(status, "time travel is not supported");
    }
    createWithRows();
    String travel = "travel_timestamp: 7 ";
    assertRejected(
        grpc.search(request(SearchRequest.class, travel + search())).getStatus(),
        "elanus.history.seconds");
    assertRejected(
        grpc.query(request(QueryRequest.class, travel + "expr: 'id > 0'")).getStatus(),
        "elanus.history.seconds");
    assertRejected("entities/query", "'travelTimestamp':7", "time travel");
    assertRejected(
        "entities/search", "'data':[[0,0]],'searchParams':{'travel_timestamp':7}", "time travel");
    ok(
        "entities/search",
        "'data':[[0,0]],'travelTimestamp':0,'searchParams':{'travel_timestamp':0}");
  }

  @Test
  void appliesOrRejectsARecallTarget() {
    createWithRows();
    String key = "elanus.search.recall";
    String search = "'data':[[0,0]],";
    ok("entities/search", search + "'searchParams':{'elanus.search.recall':0.99}");
    ok(
        "entities/search",
        search + "'groupingField':'id','searchParams':{'params':{'elanus.search.recall':1}}");
    assertRejected(
        "entities/search", search + "'searchParams':{'elanus.search.recall':95}", "0.5 to 1");
    assertRejected(
        "entities/search", "'ids':[1],'searchParams':{'elanus.search.recall':95}", "0.5 to 1");
    assertRejected("entities/search", search + "'elanus.search.recall':0.9", key);
    assertRejected("entities/search", search + "'params':{'elanus.search.recall':0.9}", key);
    ok("collections/alter_properties", "'properties':{'elanus.search.recall':0.9}");
    assertRejected(
        "collections/alter_properties", "'properties':{'elanus.search.recall':0.4}", "0.5 to 1");
    assertRejected("collections/alter_properties", "'properties':{'elanus.search.effort':2}", key);
    ok("collections/drop_properties", "'propertyKeys':['elanus.search.recall']");
  }

  @Test
  void inheritsTheRecallTargetAtOnce() {
    createWithRows();
    String keys = "'propertyKeys':['elanus.search.recall']";
    assertRecallTarget("'ef':1", "0.97");

    ok("databases/alter", "'dbName':'default','properties':{'elanus.search.recall':0}");
    assertRecallTarget("", "0.0");
    ok("collections/alter_properties", "'properties':{'elanus.search.recall':0.9}");
    assertRecallTarget("", "0.9");
    assertRecallTarget("'ef':1,'elanus.search.recall':0.99", "0.99");
    assertRecallTarget("'elanus.search.recall':0", "0.0");

    ok("collections/drop_properties", keys);
    assertRecallTarget("", "0.0");
    ok("databases/drop_properties", "'dbName':'default'," + keys);
    assertRecallTarget("", "0.97");
    assertRejected(
        "databases/alter",
        "'dbName':'default','properties':{'elanus.search.recall':0.4}",
        "0.5 to 1");
  }

  private void assertRecallTarget(String params, String target) {
    String search = "'data':[[0,0]],'explain':true,'searchParams':{" + params + "}";
    assertThat(rest.post("entities/search", body(search)).toString())
        .contains("\"recall.target\":\"" + target + "\"");
  }

  @Test
  void rejectsRowSelectorsThatARouteDoesNotHave() {
    createWithRows();
    for (String member : List.of("'partitionNames':['p']", "'id':[1]", "'limit':1")) {
      assertRejected("entities/delete", "'filter':'id >= 0'," + member, "does not support");
    }
    assertRejected("entities/insert", "'data':[],'partitionNames':['p']", "partitionNames");
    assertRejected("entities/upsert", ROWS + ",'filter':'n == 2'", "does not support filter");
    assertRejected("entities/insert", ROWS + ",'partialUpdate':true", "support partialUpdate");
    assertRejected("entities/query", "'partition_names':['p']", "support partition_names");
    assertRejected("entities/query", "'expr':'id > 0','filter':'id > 1'", "mutually exclusive");
    assertRejected("entities/query", "'id':[1],'filter':'id > 1'", "mutually exclusive");
    assertRejected("entities/search", "'data':[[0,0]],'groupByFields':['n']", "groupByFields");
    assertRejected("entities/hybrid_search", "'search':[{'ids':[1]}]", "does not support ids");
    assertRejected(
        "entities/hybrid_search",
        "'search':[],'searchParams':{'params':{'radius':1}}",
        "radius must be set in a sub-search");
    assertRejected("collections/truncate", "'partitionName':'p'", "support partitionName");
    assertRejected("collections/get_stats", "'partitionNames':['p']", "support partitionNames");
    assertRejected("collections/create", "'dimension':2,'indexParams':[{}]", "requires a schema");
    assertRejected("entities/hybrid_search", "'search':[],'filter':'id > 0'", "support filter");
    ok("entities/delete", "'filter':'id < 0','partitionNames':[],'limit':null");
    ok("entities/upsert", ROWS + ",'filter':'','limit':0,'ignoreGrowing':false");
  }

  @Test
  void appliesRowSelectorsOfRestReads() {
    createWithRows();
    ok("partitions/create", "'partitionName':'p'");
    String hybrid = "'rerank':{'strategy':'rrf'},'search':[{'data':[[0,0]]%s}]%s";

    for (String first : List.of("'expr':'id == 1'", "'id':[1]")) {
      assertThat(ok("entities/query", first + ",'outputFields':['id']")).isEqualTo("[{\"id\":1}]");
    }
    for (String first : List.of(",'expr':'id == 1'", ",'searchParams':{'params':{'radius':4}}")) {
      for (String hits :
          List.of(
              ok("entities/search", "'data':[[0,0]]" + first),
              ok("entities/hybrid_search", hybrid.formatted(first, "")))) {
        assertThat(hits).contains("\"id\":1").doesNotContain("\"id\":2");
      }
    }
    for (String none : List.of(",'ignoreGrowing':true", ",'partitionNames':['p']")) {
      assertThat(
              List.of(
                  ok("entities/get", "'id':[1]" + none),
                  ok("entities/query", "'filter':'id > 0'" + none),
                  ok("entities/search", "'data':[[0,0]]" + none),
                  ok("entities/hybrid_search", hybrid.formatted(none, "")),
                  ok("entities/hybrid_search", hybrid.formatted("", none))))
          .containsOnly("[]");
    }
  }

  @Test
  void treatsNullOptionsAsUnset() {
    createWithRows();
    ok("collections/alter_properties", "'properties':{'enable_match':'null'}");
    ok("entities/search", "'data':[[0,0]],'searchParams':{'params':{'timezone':null}}");
  }

  @Test
  void readsThePrincipalOfEveryRequestOnRows() {
    InsertRequest insert = request(InsertRequest.class, "");
    UpsertRequest upsert = request(UpsertRequest.class, "");
    DeleteRequest delete = request(DeleteRequest.class, "expr: 'id > 0'");
    HybridSearchRequest hybrid = request(HybridSearchRequest.class, "");
    for (Status status :
        List.of(
            grpc.insert(newer(insert, 10, " ")).getStatus(),
            grpc.upsert(newer(upsert, 12, " ")).getStatus(),
            grpc.delete(newer(delete, 10, " ")).getStatus(),
            grpc.search(newer(request(SearchRequest.class, ""), 25, " ")).getStatus(),
            grpc.hybridSearch(newer(hybrid, 16, " ")).getStatus(),
            grpc.query(newer(request(QueryRequest.class, ""), 15, " ")).getStatus())) {
      assertRejected(status, "principal must not be blank");
    }
    SearchRequest sub = newer(request(SearchRequest.class, ""), 25, "bob");
    assertRejected(
        grpc.hybridSearch(newer(hybrid.toBuilder().addRequests(sub).build(), 16, "ann"))
            .getStatus(),
        "must be set on the hybrid search");
    createWithRows();
    ok("entities/query", "'filter':'id > 0','rlsPrincipal':'ann','skipRls':true");
  }

  @Test
  void rejectsFieldsOfLaterVersions() {
    UpsertRequest upsert = request(UpsertRequest.class, "");
    DeleteRequest delete = request(DeleteRequest.class, "expr: 'id > 0'");
    HybridSearchRequest hybrid = request(HybridSearchRequest.class, "");
    assertRejected(grpc.delete(newer(delete, 9, "tenant")).getStatus(), "namespaces");
    assertRejected(grpc.upsert(newer(upsert, 14, "x")).getStatus(), "write_condition");
    assertRejected(
        grpc.hybridSearch(newer(hybrid, 15, "x")).getStatus(), "function chain can't be read");
    assertRejected(
        create(newer(CollectionSchema.getDefaultInstance(), 11, "s3://b")), "external collections");
    assertRejected(
        grpc.getCompactionStateWithPlans(
                newer(GetCompactionPlansRequest.getDefaultInstance(), 3, "c"))
            .getStatus(),
        "by collection");
    assertRejected(
        grpc.operateUserRole(OperateUserRoleRequest.newBuilder().setTypeValue(9).build()),
        "type is not");
    assertRejected("entities/delete", "'filter':'id > 0','namespace':'tenant'", "namespaces");
    assertRejected(
        "entities/hybrid_search", "'search':[{'functionChains':[{}]}]", "function chains");
    assertRejected(
        "collections/create", "'schema':{'externalSource':'s3://b'}", "external collections");
  }

  @Test
  void deduplicatesAWriteByItsIdempotencyKey() {
    createWithRows();
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("idempotency-key", Metadata.ASCII_STRING_MARSHALLER), "k");
    var keyed = grpc.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));

    DeleteRequest delete = request(DeleteRequest.class, "expr: 'id > 0'");
    var first = keyed.delete(delete);
    ok("entities/insert", ROWS);

    assertThat(first.getDeleteCnt()).isEqualTo(2);
    assertThat(keyed.delete(delete)).isEqualTo(first);
    assertRejected(
        keyed.delete(request(DeleteRequest.class, "expr: 'id > 1'")).getStatus(),
        "different request");
    assertThat(ok("entities/query", "'outputFields':['count(*)'],'consistencyLevel':'Strong'"))
        .contains(":2}");
  }

  @Test
  void turnsAwayMilvusBackup() {
    assertRejected(
        grpc.connect(proto(ConnectRequest.class, "client_info {sdk_type: 'BackupToolCustomSDK'}"))
            .getStatus(),
        "elanus backup");
    assertThat(
            grpc.connect(proto(ConnectRequest.class, "client_info {sdk_type: 'nodejs'}"))
                .getStatus()
                .getCode())
        .isZero();
  }

  private static Status listSegmentsAs(String sdkType) {
    long identifier =
        grpc.connect(proto(ConnectRequest.class, "client_info {sdk_type: '" + sdkType + "'}"))
            .getIdentifier();
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("identifier", Metadata.ASCII_STRING_MARSHALLER), Long.toString(identifier));
    return grpc.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
        .getPersistentSegmentInfo(
            proto(GetPersistentSegmentInfoRequest.class, "collectionName: 'c'"))
        .getStatus();
  }

  @Test
  void turnsAwayMilvusBackupThatConnectsAsTheGoSdk() {
    createWithRows();

    assertRejected(listSegmentsAs("Golang"), "elanus backup");
    assertThat(listSegmentsAs("GoMilvusClient").getCode()).isZero();
  }

  @Test
  void rejectsPropertiesThatWouldNotApply() {
    createWithRows();
    for (String key :
        List.of(
            "collection.insertRate.max.mb",
            "collection.diskProtection.diskQuota.mb",
            "collection.ttl.seconds")) {
      String members = "'dbName':'default','properties':{'" + key + "':1}";
      assertRejected("databases/alter", members, "property of a collection");
    }
    for (String key : List.of("database.diskQuota.mb", "database.max.collections")) {
      String members = "'properties':{'" + key + "':1}";
      assertRejected("collections/alter_properties", members, "property of a database");
    }
    String idempotency = "'properties':{'collection.insert.idempotency.enabled':%s}";
    assertRejected("collections/alter_properties", idempotency.formatted(true), "idempotency-key");
    ok("collections/alter_properties", idempotency.formatted(false));
    assertRejected(
        "indexes/create",
        "'indexParams':[{'fieldName':'id','params':{'json_cast_function':'STRING_TO_DOUBLE'}}]",
        "json_cast_function STRING_TO_DOUBLE is not supported");
  }

  @Test
  void deniesRequestsAtOnceWithoutQuotaSettings() {
    createWithRows();
    rest.postOk(
        "databases/alter",
        "{'dbName':'default','properties':{'database.force.deny.writing':true,'database.force.deny.partitionDDL':true}}");
    assertThat(rest.post("entities/insert", body(ROWS)).toString()).contains("force deny");
    assertThat(rest.post("partitions/create", body("'partitionName':'p'")).toString())
        .contains("force deny");

    rest.postOk(
        "databases/drop_properties",
        "{'dbName':'default','propertyKeys':['database.force.deny.writing','database.force.deny.partitionDDL']}");
    ok("entities/insert", ROWS);
    assertRejected(
        "collections/alter_properties",
        "'properties':{'database.force.deny.writing':true}",
        "property of a database");
    assertRejected(
        "databases/alter",
        "'dbName':'default','properties':{'database.force.deny.writes':true}",
        "expected one of");
  }

  @Test
  void appliesReadOptionsWhereverTheyAreGiven() {
    createWithRows();
    ok("partitions/create", "'partitionName':'p'");

    assertThat(ok("entities/get", "'id':[1],'partitionName':'p'")).isEqualTo("[]");
    assertThat(
            rest.postOk(
                    "entities/query", body("'groupByFields':['id'],'outputFields':['count(*)']"))
                .getAsJsonArray())
        .hasSize(2);
    SearchRequest range =
        request(SearchRequest.class, search() + param("search_params", "radius", "4"));
    assertThat(grpc.search(range).getResults().getIds().getIntId().getDataList())
        .containsExactly(1L);
    String hybrid = "requests {" + search() + "}" + param("rank_params", "limit", "5");
    assertRejected(
        grpc.hybridSearch(
                request(
                    HybridSearchRequest.class,
                    hybrid + param("rank_params", "ignore_growing", "x")))
            .getStatus(),
        "parse ignore growing");
    assertRejected("entities/search", "'data':[[0,0]],'params':{'radius':4}", "searchParams");
    assertRejected(
        "entities/search",
        "'data':[[0,0]],'groupingField':'id','searchParams':{'params':{'enable_recall_calculation':true}}",
        "recall is not calculated");
  }

  @Test
  void selectsIndexByFieldAndSegmentsByState() {
    createWithRows();
    ok("collections/flush", "");
    ok("collections/release", "");

    assertThat(grpc.dropIndex(request(DropIndexRequest.class, "field_name: 'id'")).getCode())
        .isZero();
    assertThat(ok("indexes/list", "")).contains("vector");
    assertThat(grpc.dropIndex(request(DropIndexRequest.class, "field_name: 'vector'")).getCode())
        .isZero();
    assertThat(ok("indexes/list", "")).isEqualTo("[]");
    assertThat(rest.post("partitions/load", body("'partitionNames':['absent']")).toString())
        .contains("index not found");

    // The states are a packed list of Growing (2), Flushed (4), Flushing (5) and Dropped (6).
    var segments = proto(GetPersistentSegmentInfoRequest.class, "collectionName: 'c'");
    assertThat(grpc.getPersistentSegmentInfo(newer(segments, 4, "\4\5")).getInfosList()).hasSize(1);
    assertThat(grpc.getPersistentSegmentInfo(newer(segments, 4, "\5")).getInfosList()).isEmpty();
    for (String states : List.of("\2", "\4\6")) {
      assertRejected(
          grpc.getPersistentSegmentInfo(newer(segments, 4, states)).getStatus(),
          "cannot be listed");
    }
  }

  @Test
  void rejectsMalformedValues() {
    assertRejected(
        create("fields {name: 'f' data_type: Int64 default_value {int_data: 1}}"),
        "type (Int64) of field (f) is not equal to the type(DataType_Int) of default_value");
    assertRejected(
        create("fields {name: 'f' data_type: Float default_value {double_data: 1}}"),
        "type(DataType_Double)");
    assertRejected(
        create("fields {name: 'f' data_type: Double default_value {float_data: 1}}"),
        "type(DataType_Float)");
    createWithRows();
    assertRejected(
        grpc.query(request(QueryRequest.class, param("query_params", "ignore_growing", "string")))
            .getStatus(),
        "parse ignore growing field failed");
    for (String flag : List.of("ignore_growing", "iterator", "search_iter_v2")) {
      assertRejected(
          grpc.search(
                  request(SearchRequest.class, search() + param("search_params", flag, "string")))
              .getStatus(),
          "failed");
    }
    assertRejected(
        "entities/search",
        "'data':[[0,0]],'groupingField':'n','searchParams':{'json_type':'string'}",
        "json_type");
    assertRejected(
        "collections/alter_properties",
        "'properties':{'consistency_level':'Strongest'}",
        "consistency_level");
    assertRejected(
        "common/run_analyzer",
        "'collectionName':'','text':['a'],'analyzerParams':'{x'",
        "json error");
  }

  @Test
  void usesMilvusWordingForInvalidQueries() {
    assertThat(create("fields {name: 's' data_type: SparseFloatVector}").getCode()).isZero();

    assertRejected(
        "entities/search",
        "'ids':[1]",
        "multiple vector fields exist, please specify anns_field in search_params");
    PlaceholderGroup repeated =
        proto(
            PlaceholderGroup.class,
            "placeholders {type: SparseFloatVector values: '" + "\\0".repeat(16) + "'}");
    SearchRequest search =
        request(SearchRequest.class, search() + param("search_params", "anns_field", "s"));
    assertRejected(
        grpc.search(search.toBuilder().setPlaceholderGroup(repeated.toByteString()).build())
            .getStatus(),
        "Invalid sparse row: id should be strict ascending");
  }

  @Test
  void describesHighestFieldId() {
    ok(
        "collections/create",
        "'dimension':2,'properties':{'max_field_id':'500','consistency_level':'Strong'}");
    assertThat(ok("collections/describe", ""))
        .contains("\"max_field_id\",\"value\":\"102\"", "\"consistencyLevel\":\"Strong\"");

    ok("collections/fields/add", "'schema':{'fieldName':'f','dataType':'Bool','nullable':true}");
    ok("collections/fields/drop", "'fieldName':'f'");
    assertThat(
            grpc.describeCollection(request(DescribeCollectionRequest.class, ""))
                .getPropertiesList())
        .anyMatch(pair -> pair.getKey().equals("max_field_id") && pair.getValue().equals("103"));
    assertRejected(
        "collections/alter_properties",
        "'properties':{'max_field_id':'1'}",
        "cannot alter reserved");
    assertRejected(
        "collections/drop_properties", "'propertyKeys':['max_field_id']", "cannot delete reserved");

    // A client sends the description back, which may be out of date.
    ok("collections/alter_properties", "'properties':{'max_field_id':'103'}");
    ok(
        "collections/alter_properties",
        "'properties':{'max_field_id':'102','timezone':'Asia/Tokyo'}");
    assertThat(ok("collections/describe", ""))
        .contains("\"max_field_id\",\"value\":\"103\"", "Asia/Tokyo");
    ok("collections/drop_properties", "'propertyKeys':['max_field_id','timezone']");
  }

  private static String function(int model, String moreParams) {
    return "'functionName':'f','function':{'name':'f','type':'TextEmbedding','inputFieldNames':['text'],'outputFieldNames':['v'],'params':{'provider':'tei','endpoint':'%s'%s}}"
        .formatted(endpoint(model), moreParams);
  }

  @Test
  void keepsEmbeddingModelOfCollectionWithRows() {
    assertThat(
            create(
                    "fields {name: 'text' data_type: VarChar"
                        + param("type_params", "max_length", "9")
                        + "}")
                .getCode())
        .isZero();
    ok("collections/add_function", function(2, ""));
    ok("collections/alter_function", function(0, ""));
    ok("entities/insert", "'data':[{'id':1,'text':'a'}]");

    String reason = "would produce other vectors";
    assertRejected("collections/alter_function", function(0, ",'model_name':'other'"), reason);
    assertRejected(
        "collections/alter_function", function(0, ",'ingestion_prompt':'passage: '"), reason);
    assertRejected("collections/alter_function", function(2, ""), reason);
    ok("collections/alter_function", function(1, ",'max_client_batch_size':4,'truncate':true"));

    ok("collections/drop_function", "'functionName':'f'");
    assertThat(ok("collections/describe", "")).doesNotContain("tei");
    assertRejected("collections/add_function", function(2, ""), reason);
    ok("collections/add_function", function(0, ""));

    ok("collections/truncate", "");
    ok("collections/alter_function", function(2, ""));
  }

  /// Returns the results of a query for the elements `n > 0` as `key:offset`.
  private static List<String> queryElements(String rowFilter, String... params)
      throws InvalidProtocolBufferException {
    StringBuilder text = new StringBuilder("expr: '" + rowFilter + "element_filter(s, $[n] > 0)'");
    for (int i = 0; i < params.length; i += 2) {
      text.append(param("query_params", params[i], params[i + 1]));
    }
    QueryResults results = grpc.query(request(QueryRequest.class, text.toString()));
    assertThat(results.getStatus().getReason()).isEmpty();
    List<Long> keys = results.getFieldsData(0).getScalars().getLongData().getDataList();
    List<ByteString> rows = results.getUnknownFields().getField(7).getLengthDelimitedList();
    assertThat(rows).hasSameSizeAs(keys);
    List<String> elements = new ArrayList<>();
    for (int row = 0; row < rows.size(); row++) {
      ByteString offsets =
          UnknownFieldSet.parseFrom(rows.get(row)).getField(1).getLengthDelimitedList().getFirst();
      for (long offset : LongArray.parseFrom(offsets).getDataList()) {
        elements.add(keys.get(row) + ":" + offset);
      }
    }
    return elements;
  }

  @Test
  void pagesThroughElementsOfElementFilter() throws InvalidProtocolBufferException {
    String member =
        "fields {name: 'n' data_type: Array element_type: Int64"
            + param("type_params", "max_capacity", "4")
            + "}";
    assertThat(create("struct_array_fields {name: 's' " + member + "}").getReason()).isEmpty();
    ok("indexes/create", "'indexParams':[{'fieldName':'v','metricType':'L2'}]");
    ok("collections/load", "");
    ok(
        "entities/insert",
        "'data':[{'id':1,'v':[0,0],'s':[{'n':1},{'n':0},{'n':1}]},{'id':2,'v':[0,0],'s':[{'n':0}]},{'id':3,'v':[0,0],'s':[{'n':0},{'n':1},{'n':1}]}]");

    assertThat(queryElements("")).containsExactly("1:0", "1:2", "3:1", "3:2");
    assertThat(queryElements("id > 5 and ")).isEmpty();
    assertThat(queryElements("", "offset", "1", "limit", "2")).containsExactly("1:2", "3:1");
    assertThat(queryElements("", "limit", "3", "order_by_fields", "id:desc"))
        .containsExactly("3:1", "3:2", "1:0");
    assertThat(
            queryElements(
                "id >= 1 and ",
                "iterator",
                "true",
                "limit",
                "1",
                "query_iter_last_pk",
                "1",
                "query_iter_last_element_offset",
                "2"))
        .containsExactly("3:1");
  }
}
