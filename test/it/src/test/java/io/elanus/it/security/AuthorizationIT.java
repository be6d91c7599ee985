package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.elanus.server.embedded.Elanus;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests tenant isolation over gRPC and REST. User `ann` administers the collection `mine`, and
/// user `nobody` has no grants.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class AuthorizationIT {
  private static final String ROOT = "root:Milvus";
  private static final String ANN = "ann:secret";
  private static final String NOBODY = "nobody:secret";
  private static final int KEYS_PER_USER = 8;
  private static final Elanus DB =
      Elanus.inMemory(
          Map.of(
              "common.security.authorizationEnabled",
              "true",
              "proxy.maxRoleNum",
              "30",
              "streaming.walBroadcaster.tombstone.maxCount",
              "" + KEYS_PER_USER));
  private static final ManagedChannel CHANNEL =
      ManagedChannelBuilder.forTarget(URI.create(DB.uri()).getAuthority()).usePlaintext().build();
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  /// Besides `mine`, creates two collections that `ann` must not access: `hidden`, with the alias
  /// `hidden_alias`, and another `mine` in the database `other`.
  @BeforeAll
  static void createTenants() {
    ok(ROOT, "databases/create", "'dbName':'other'");
    for (String name : List.of("'mine'", "'hidden'", "'mine','dbName':'other'")) {
      ok(ROOT, "collections/create", "'dimension':2,'collectionName':" + name);
    }
    ok(ROOT, "aliases/create", "'collectionName':'hidden','aliasName':'hidden_alias'");
    ok(ROOT, "users/create", "'userName':'ann','password':'secret'");
    ok(ROOT, "users/create", "'userName':'nobody','password':'secret'");
    ok(ROOT, "roles/create", "'roleName':'tenant'");
    ok(ROOT, "users/grant_role", "'userName':'ann','roleName':'tenant'");
    ok(
        ROOT,
        "roles/grant_privilege_v2",
        "'roleName':'tenant','privilege':'CollectionAdmin','collectionName':'mine'");
  }

  @AfterAll
  static void close() {
    CHANNEL.shutdownNow();
    HTTP.close();
    DB.close();
  }

  private static HttpResponse<String> post(String user, String key, String path, String members) {
    URI uri = URI.create(DB.uri() + (path.startsWith("/") ? "" : "/v2/vectordb/") + path);
    return HTTP.sendAsync(
            HttpRequest.newBuilder(uri)
                .header("Authorization", "Bearer " + user)
                .header("Content-Type", "application/json")
                .header("Idempotency-Key", key)
                .POST(HttpRequest.BodyPublishers.ofString("{" + members.replace('\'', '"') + "}"))
                .build(),
            HttpResponse.BodyHandlers.ofString())
        .join();
  }

  private static String ok(String user, String path, String members) {
    return okWithKey(user, "", path, members);
  }

  private static String okWithKey(String user, String key, String path, String members) {
    String body = post(user, key, path, members).body();
    assertThat(body).as(path).startsWith("{\"code\":0");
    return body;
  }

  /// Asserts Milvus's response to a missing privilege, including its code and wording.
  private static void assertDenied(String user, String path, String members) {
    HttpResponse<String> response = post(user, "", path, members);
    assertThat(response.body()).as(path).contains("\"code\":65535", "permission deny");
    assertThat(response.statusCode()).isEqualTo(403);
  }

  private static long number(String json, String member) {
    Matcher matcher = Pattern.compile(member + "\":\"?(\\d+)").matcher(json);
    assertThat(matcher.find()).as(json).isTrue();
    return Long.parseLong(matcher.group(1));
  }

  private static long idOf(String name) {
    return number(ok(ROOT, "collections/describe", "'collectionName':" + name), "collectionID");
  }

  /// Calls an RPC, setting those `fields` that its request type declares, and returns the response
  /// or error as a string.
  @SuppressWarnings("unchecked") // Every method takes and returns protobuf messages.
  private static String rpc(String user, String name, Map<String, ?> fields) {
    var method =
        (MethodDescriptor<Message, Message>)
            Stream.of(
                    MilvusServiceGrpc.getServiceDescriptor(), SnapshotsGrpc.getServiceDescriptor())
                .flatMap(service -> service.getMethods().stream())
                .filter(each -> name.equals(each.getBareMethodName()))
                .findFirst()
                .orElseThrow()
                .toBuilder()
                .setFullMethodName(MilvusServiceGrpc.SERVICE_NAME + "/" + name)
                .build();
    Message.Builder request = method.parseRequest(InputStream.nullInputStream()).toBuilder();
    for (var field : request.getDescriptorForType().getFields()) {
      Object value = fields.get(field.getName().replace("_", "").toLowerCase(Locale.ROOT));
      if (value != null) {
        request.setField(
            field, field.isRepeated() && !(value instanceof List) ? List.of(value) : value);
      }
    }
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        Base64.getEncoder().encodeToString(user.getBytes(StandardCharsets.UTF_8)));
    try {
      return ClientCalls.blockingUnaryCall(
              MetadataUtils.newAttachHeadersInterceptor(headers)
                  .interceptCall(method, CallOptions.DEFAULT, CHANNEL),
              request.build())
          .toString();
    } catch (StatusRuntimeException e) {
      return String.valueOf(e.getMessage());
    }
  }

  @Test
  void collectionPrivilegesDoNotApplyToOtherCollections() {
    Map<String, ?> hidden =
        Map.of(
            "collectionname",
            "hidden_alias",
            "collectionnames",
            List.of("mine", "hidden"),
            "partitionname",
            "p",
            "partitionnames",
            "p",
            "alias",
            "hidden_alias",
            "placeholder",
            ByteString.copyFromUtf8("text"));
    String methods =
        """
        AlterAlias AlterIndex CreateAlias CreateIndex CreatePartition Delete DescribeAlias DropAlias
        DropIndex DropPartition Flush GetCollectionStatistics GetFlushState GetLoadState
        GetLoadingProgress GetPartitionStatistics GetPersistentSegmentInfo GetQuerySegmentInfo
        GetReplicas HasPartition HybridSearch Import Insert ListImportTasks LoadBalance
        LoadCollection LoadPartitions ManualCompaction Query ReleaseCollection ReleasePartitions
        RunAnalyzer ShowPartitions Upsert
        """;
    for (String method : List.of(methods.split("\\s+"))) {
      assertThat(rpc(ANN, method, hidden)).as(method).startsWith("PERMISSION_DENIED: Privilege");
    }
    assertDenied(ANN, "entities/search", "'collectionName':'hidden','data':[[1,1]],'explain':true");
    assertDenied(ANN, "entities/query", "'collectionName':'missing','filter':'id > 0'");
    assertDenied(
        ANN, "entities/query", "'collectionName':'mine','dbName':'other','filter':'id > 0'");
    assertDenied(ANN, "/v1/vector/delete", "'collectionName':'hidden','id':1");
    assertDenied(ANN, "/v1/vector/query", "'collectionName':'hidden','filter':'id > 0'");
    String probe = "{\"request_type\":\"query\",\"expr\":\"id > 0\",\"collection_name\":\"";
    assertThat(rpc(ANN, "Dummy", Map.of("requesttype", probe + "hidden\"}"))).contains("fail");
    assertThat(rpc(ANN, "Dummy", Map.of("requesttype", probe + "mine\"}"))).contains("success");
  }

  @Test
  void reportsUnauthorizedCollectionIdsAsNotFound() {
    ok(ANN, "entities/query", "'collectionName':'mine','filter':'id > 0'"); // Waits for the load.
    for (String method :
        List.of(
            "DescribeCollection",
            "BatchDescribeCollection",
            "ShowPartitions",
            "GetReplicas",
            "ManualCompaction")) {
      assertThat(rpc(ANN, method, Map.of("collectionid", idOf("'mine'"))))
          .as(method)
          .doesNotContain("code:", "PERMISSION_DENIED");
      for (String name : List.of("'hidden'", "'mine','dbName':'other'")) {
        assertThat(rpc(ANN, method, Map.of("collectionid", idOf(name))))
            .as(method)
            .contains("code: 100\n");
      }
    }
    ok(ANN, "segments/describe", "'collectionID':" + idOf("'mine'"));
    assertThat(post(NOBODY, "", "segments/describe", "'collectionID':" + idOf("'mine'")).body())
        .contains("\"code\":100,");
  }

  @Test
  void aliasChangesRequireBothCollections() {
    ok(ANN, "aliases/create", "'collectionName':'mine','aliasName':'own'");
    ok(ANN, "aliases/describe", "'aliasName':'own'");
    assertThat(ok(ANN, "aliases/list", "")).contains("[\"own\"]");
    assertThat(ok(NOBODY, "aliases/list", "")).contains("[]");
    assertDenied(ANN, "aliases/alter", "'collectionName':'hidden','aliasName':'own'");
    assertDenied(ANN, "aliases/alter", "'collectionName':'mine','aliasName':'hidden_alias'");
    assertDenied(ANN, "aliases/create", "'collectionName':'mine','aliasName':'hidden_alias'");
    ok(ANN, "aliases/drop", "'aliasName':'own'");
    ok(ANN, "aliases/drop", "'aliasName':'own'");
  }

  @Test
  void importJobsBelongToTheirCollections() {
    String create = "'files':[['a.json']],'collectionName':";
    long own = number(ok(ANN, "jobs/import/create", create + "'mine'"), "jobId");
    long hidden = number(ok(ROOT, "jobs/import/create", create + "'hidden'"), "jobId");
    long other =
        number(ok(ROOT, "jobs/import/create", create + "'mine','dbName':'other'"), "jobId");
    assertThat(ok(ROOT, "jobs/import/list", ""))
        .contains(own + "\"", hidden + "\"")
        .doesNotContain(other + "\"");
    assertThat(ok(ANN, "jobs/import/list", "")).contains(own + "\"").containsOnlyOnce("jobId");
    assertThat(rpc(NOBODY, "ListImportTasks", Map.of())).doesNotContain("tasks");
    ok(ANN, "jobs/import/describe", "'jobId':'" + own + "'");
    for (long job : List.of(hidden, other)) {
      assertThat(rpc(ANN, "GetImportState", Map.of("task", job))).startsWith("PERMISSION_DENIED");
      for (String action : List.of("describe", "commit", "abort")) {
        assertDenied(ANN, "jobs/import/" + action, "'collectionName':'mine','jobId':'" + job + "'");
      }
    }
  }

  @Test
  void compactionsAndSizesBelongToTheirCollections() {
    String mine = "'collectionName':'mine'";
    for (int id = 0; id < 2; id++) {
      ok(ANN, "entities/insert", mine + ",'data':[{'vector':[1,1],'id':" + id + "}]");
      ok(ANN, "collections/flush", mine);
    }
    String job = "'jobID':" + number(ok(ANN, "collections/compact", mine), "compactionID");
    ok(ANN, "collections/get_compaction_state", job);
    assertDenied(NOBODY, "collections/get_compaction_state", job);
    assertThat(ok(ANN, "quotacenter/describe", "")).contains("" + idOf("'mine'"));
    assertThat(ok(NOBODY, "quotacenter/describe", "")).doesNotContain("" + idOf("'mine'"));
  }

  @Test
  void usersSeeTheirOwnAccountRolesAndDatabases() {
    ok(ANN, "users/describe", "'userName':'ann'");
    ok(ANN, "roles/describe", "'roleName':'tenant'");
    ok(ANN, "databases/describe", "'dbName':'default'");
    assertThat(ok(ANN, "databases/list", "")).contains("[\"default\"]");
    assertThat(ok(ANN, "collections/list", "")).contains("[\"mine\"]");
    assertDenied(ANN, "users/describe", "'userName':'root'");
    assertDenied(ANN, "users/list", "'userName':'ann'");
    assertDenied(ANN, "users/update_password", "'userName':'nobody','description':'x'");
    assertDenied(NOBODY, "roles/describe", "'roleName':'tenant'");
    assertDenied(ANN, "databases/describe", "'dbName':'other'");
    assertDenied(ANN, "databases/alter", "'dbName':'default','properties':{}");
  }

  /// `nobody` exceeds the quota, which frees that user's `k0` for another request but leaves root's
  /// `k0` valid.
  @Test
  void evictsIdempotencyKeysPerUser() {
    okWithKey(ROOT, "k0", "roles/create", "'roleName':'once'");
    for (int i = 0; i <= KEYS_PER_USER; i++) {
      okWithKey(NOBODY, "k" + i, "users/update_password", "'userName':'nobody','description':'a'");
    }
    okWithKey(ROOT, "k0", "roles/create", "'roleName':'once'");
    okWithKey(NOBODY, "k0", "users/update_password", "'userName':'nobody','description':'b'");
  }

  @Test
  void rejectsIdempotencyKeyReusedWithDifferentPassword() {
    String user = "'userName':'rotor','password':";
    for (int i = 0; i < 2; i++) {
      okWithKey(ROOT, "create", "users/create", user + "'first!'");
      okWithKey(ROOT, "rotate", "users/update_password", user + "'first!','newPassword':'second'");
    }
    assertThat(post(ROOT, "create", "users/create", user + "'third!'").body())
        .contains("used for another request");
    assertThat(
            post(ROOT, "rotate", "users/update_password", user + "'second','newPassword':'third!'")
                .body())
        .contains("used for another request");
    assertThat(
            post(ROOT, "unused", "users/update_password", user + "'first!','newPassword':'third!'")
                .body())
        .contains("old password not correct");
    ok("rotor:second", "collections/list", "");
  }

  /// Creates a database with the collection `prices`, which has the row 7, and a user of the same
  /// name. Each grant is `PRIVILEGE COLLECTION`, optionally followed by another database.
  private static String scene(String db, String... grants) {
    ok(ROOT, "databases/create", "'dbName':'%s'".formatted(db));
    ok(ROOT, "collections/create", in(db, "prices") + ",'dimension':2");
    ok(ROOT, "entities/insert", in(db, "prices") + ",'data':[{'id':7,'vector':[1,1]}]");
    ok(ROOT, "users/create", "'userName':'%s','password':'secret'".formatted(db));
    ok(ROOT, "roles/create", "'roleName':'%s'".formatted(db));
    ok(ROOT, "users/grant_role", "'userName':'%1$s','roleName':'%1$s'".formatted(db));
    Stream.of(grants).forEach(grant -> grant(db, grant));
    return db + ":secret";
  }

  private static void grant(String db, String grant) {
    String[] words = (grant + " " + db).split(" ", -1);
    ok(
        ROOT,
        "roles/grant_privilege_v2",
        in(words[2], words[1]) + ",'roleName':'%s','privilege':'%s'".formatted(db, words[0]));
  }

  private static String in(String db, String collection) {
    return "'dbName':'%s','collectionName':'%s'".formatted(db, collection);
  }

  @Test
  void replacementPassesNoAliasOrSnapshotToOtherUsers() {
    String db = "replacing";
    String user = scene(db, "DatabaseAdmin *", "CollectionReadOnly prices", "CollectionAdmin mine");
    ok(ROOT, "collections/create", in(db, "mine") + ",'dimension':2");
    String replace = in(db, "mine") + ",'successorName':'prices'";
    String alias = in(db, "prices") + ",'aliasName':'live'";
    String snapshot = in(db, "prices") + ",'snapshotName':'before'";

    ok(ROOT, "aliases/create", alias);
    assertThat(post(user, "", "collections/replace", replace).body()).contains("has aliases");
    ok(ROOT, "aliases/drop", alias);
    ok(ROOT, "jobs/snapshot/create", snapshot);
    assertThat(post(user, "", "collections/replace", replace).body()).contains("snapshots");
    ok(ROOT, "jobs/snapshot/drop", snapshot);
    ok(user, "collections/replace", replace);
  }

  @Test
  void replacementRequiresThePrivilegeToDefineACollection() {
    String db = "defining";
    String user = scene(db, "DropCollection *", "Query prices", "Insert mine");
    ok(ROOT, "collections/create", in(db, "mine") + ",'dimension':2");
    String replace = in(db, "mine") + ",'successorName':'prices'";

    assertDenied(user, "collections/replace", replace);
    grant(db, "CreateCollection *");
    ok(user, "collections/replace", replace);
  }

  /// A creation succeeds if the same collection exists, so its other steps reach `prices` too.
  @Test
  void eachStepOfACreationRequiresItsOwnPrivilege() {
    String db = "creating";
    String user = scene(db, "DatabaseAdmin *");
    String prices = in(db, "prices");
    String mine = in(db, "mine");
    ok(ROOT, "collections/release", prices);

    assertDenied(user, "collections/create", prices + ",'dimension':2");
    assertDenied(user, "collections/create", mine + ",'dimension':2");
    assertThat(ok(ROOT, "indexes/list", mine)).contains("[]");
    grant(db, "CreateIndex *");
    assertThat(post(user, "", "collections/create", prices + ",'dimension':2").body())
        .contains("PrivilegeLoad: permission deny");
    grant(db, "Load mine");
    ok(user, "collections/create", mine + ",'dimension':2");

    assertThat(ok(ROOT, "collections/get_load_state", prices)).contains("LoadStateNotLoad");
    assertThat(ok(ROOT, "collections/get_load_state", mine)).doesNotContain("LoadStateNotLoad");
  }

  @Test
  void replacingAnIndexRequiresThePrivilegeToDropIt() {
    String db = "indexing";
    String user = scene(db, "CreateIndex prices");
    String replace =
        in(db, "prices")
            + ",'indexParams':[{'fieldName':'vector','indexName':'vector','metricType':'COSINE',"
            + "'indexType':'FLAT','params':{'elanus.replace':true}}]";

    assertDenied(user, "indexes/create", replace);
    grant(db, "DropIndex prices");
    ok(user, "indexes/create", replace);
  }

  @Test
  void renameOpensNoMoreThanACopyWould() {
    String db = "renaming";
    String user = scene(db, "RenameCollection * *", "CollectionAdmin mine");
    String rename = in(db, "prices") + ",'newCollectionName':'mine'";
    String alias = in(db, "prices") + ",'aliasName':'live'";

    assertDenied(user, "collections/rename", rename);
    grant(db, "Query prices");
    assertDenied(user, "collections/rename", rename);
    grant(db, "DatabaseAdmin *");
    ok(ROOT, "aliases/create", alias);
    assertThat(post(user, "", "collections/rename", rename).body()).contains("has aliases");
    // No grant covers this name, so the alias may follow.
    ok(user, "collections/rename", in(db, "prices") + ",'newCollectionName':'costs'");
    ok(ROOT, "aliases/drop", alias);
    ok(user, "collections/rename", in(db, "costs") + ",'newCollectionName':'mine'");
  }

  @Test
  void renameCannotShareTheCallersOwnPrivileges() {
    String db = "sharing";
    String user = scene(db, "RenameCollection * *", "Query prices");
    String grant = in(db, "news") + ",'roleName':'public','privilege':'Query'";
    ok(ROOT, "roles/grant_privilege_v2", grant);

    assertDenied(user, "collections/rename", in(db, "prices") + ",'newCollectionName':'news'");
    ok(ROOT, "roles/revoke_privilege_v2", grant);
  }

  @Test
  void renameIsAuthorizedWhileTheNameComesAndGoes() {
    String db = "toggling";
    String user = scene(db, "RenameCollection * *", "CollectionAdmin mine");
    String to = ",'newCollectionName':'%s'";
    CompletableFuture<Void> toggling =
        CompletableFuture.runAsync(() -> {
          for (int i = 0; i < 100; i++) {
            ok(user, "collections/rename", in(db, "prices") + to.formatted("aside"));
            ok(user, "collections/rename", in(db, "aside") + to.formatted("prices"));
          }
        });

    while (!toggling.isDone()) {
      String rename = in(db, "prices") + to.formatted("mine");
      assertThat(post(user, "", "collections/rename", rename).body()).doesNotContain("\"code\":0");
    }
    toggling.join();
  }

  @Test
  void moveToAnotherDatabaseGrantsNothingThere() {
    String db = "moving";
    ok(ROOT, "databases/create", "'dbName':'home'");
    String user = scene(db, "RenameCollection * *", "CollectionReadOnly * home");
    String move = in(db, "prices") + ",'newDbName':'home','newCollectionName':'prices'";

    assertDenied(user, "collections/rename", move);
    ok(ROOT, "privilege_groups/create", "'privilegeGroupName':'wide'");
    grant(db, "wide prices"); // An empty group has no level yet, so it fits any scope.
    ok(
        ROOT,
        "privilege_groups/add_privileges_to_group",
        "'privilegeGroupName':'wide','privileges':['DropCollection']");
    assertThat(post(ROOT, "", "collections/rename", move).body())
        .contains("privileges on its database");
  }

  @Test
  void restoreOpensNoRowsThatTheCallerCannotRead() {
    String db = "restoring";
    String user =
        scene(db, "RestoreSnapshot prices", "CreateCollection *", "Query mine", "Delete probe");
    ok(ROOT, "jobs/snapshot/create", in(db, "prices") + ",'snapshotName':'before'");
    Function<String, String> restore =
        target ->
            rpc(
                user,
                "RestoreSnapshot",
                Map.of(
                    "name", "before",
                    "dbname", db,
                    "collectionname", "prices",
                    "targetdbname", db,
                    "targetcollectionname", target));

    assertThat(restore.apply("mine")).contains("PERMISSION_DENIED");
    assertThat(restore.apply("probe")).contains("PERMISSION_DENIED");
    assertThat(restore.apply("copy")).contains("job_id");
    grant(db, "Query prices");
    assertThat(restore.apply("mine")).contains("job_id");
    assertThat(restore.apply("probe")).contains("PERMISSION_DENIED");
    grant(db, "Insert probe");
    assertThat(restore.apply("probe")).contains("job_id");
  }
}
