package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.server.embedded.Elanus;
import io.elanus.wire.access.Operation;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.newer.RestoreSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreSnapshotResponse;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Walks through the operation table with a user who has every privilege but those on row policies.
/// `test_row_policies.py` compares the rows that requests touch with a model.
@Timeout(value = 120, unit = TimeUnit.SECONDS)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RowPolicyIT {
  private static final String ROOT = "root:root-secret";
  private static final String APP = "app:app-secret";
  private static final String OWN = "tenant == $current_principal";
  private static final String SUCCESS = "\"code\":0";
  private static final String ROW = "'data':[{'id':1,'vector':[1,0],'tenant':'app'}]";

  /// The operations that apply the policies, with the route and the body of a request.
  private static final Map<Operation, String> APPLY =
      Map.of(
          Operation.INSERT, "entities/insert " + ROW,
          Operation.UPSERT, "entities/upsert " + ROW,
          Operation.DELETE, "entities/delete 'filter':'id in [2]'",
          Operation.QUERY, "entities/query 'filter':'id > 0'",
          Operation.SEARCH, "entities/search 'data':[[1,0]]",
          Operation.HYBRID_SEARCH,
              "entities/hybrid_search 'search':[{'data':[[1,0]],'annsField':'vector','limit':5}],'rerank':{'strategy':'rrf'}");

  /// The operations that need the privilege to skip them.
  private static final Map<Operation, String> BYPASS =
      Map.of(
          Operation.IMPORT, "jobs/import/create 'files':[['a.json']],'options':{'skip_rls':'true'}",
          Operation.CREATE_SNAPSHOT, "jobs/snapshot/create 'snapshotName':'t'",
          Operation.EXPORT_SNAPSHOT, "jobs/snapshot/export 'snapshotName':'s','targetS3Path':'out'",
          Operation.TRUNCATE_COLLECTION, "collections/truncate 'dbName':'default'",
          Operation.DROP_COLLECTION, "collections/drop 'dbName':'default'",
          Operation.DROP_PARTITION, "partitions/drop 'partitionName':'p'",
          Operation.ALTER_COLLECTION_SCHEMA, "collections/fields/drop 'fieldName':'note'",
          Operation.ALTER_COLLECTION,
              "collections/alter_properties 'properties':{'collection.ttl.seconds':'1'}");

  /// Operations on rows for which only administrators, who may skip the policies, have a privilege.
  private static final String ADMINISTRATIVE =
      "CreateReplicateStream DumpMessages ManageReplication VerifyStorage RepairStorage UndropCollection PurgeCollection Unknown";

  /// `Dummy` runs a Query, an import job ends under the conditions of its start, and a secondary is
  /// added by administrators. The restores are tested below, and keep the policies.
  private static final String INDIRECT =
      "Dummy EndImport UpdateReplicateConfiguration RestoreSnapshot RestoreExternalSnapshot";

  /// A new operation belongs here only if it neither returns nor changes the values of rows.
  private static final String WITHOUT_ROWS =
      """
      CreateRowPolicy UpdateRowPolicy DropRowPolicy ListRowPolicies SetRLSPrincipalTags SkipRLS
      GetRLSPrincipalTags ListRLSPrincipals DeleteRLSPrincipalTags ListRequests CancelRequest
      RunAnalyzer AlterDatabase CreateDatabase DescribeDatabase DropDatabase ListDatabases
      AddCollectionField AddCollectionFunction AddCollectionStructField AlterAlias
      AlterCollectionField AlterCollectionFunction BatchDescribeCollection CreateAlias
      CreateCollection CreatePartition DescribeAlias DescribeCollection DropAlias
      DropCollectionFunction GetCollectionStatistics GetLoadState GetLoadingProgress
      GetPartitionStatistics HasCollection HasPartition ListAliases LoadCollection LoadPartitions
      ReleaseCollection ReleasePartitions RenameCollection ShowCollections ShowPartitions
      AlterIndex CreateIndex DescribeIndex DescribeSegmentIndexData DropIndex
      GetIndexBuildProgress GetIndexState GetIndexStatistics ListIndexedSegment Flush FlushAll
      GetCompactionState GetCompactionStateWithPlans GetFlushAllState GetFlushState
      GetPersistentSegmentInfo GetQuerySegmentInfo ManualCompaction DescribeSnapshot DropSnapshot
      GetImportState GetRestoreSnapshotState ListImportTasks ListImports ListRestoreSnapshotJobs
      ListSnapshots PinSnapshotData UnpinSnapshotData AddUserTags AlterRole BackupRBAC
      CreateCredential CreatePrivilegeGroup CreateRole DeleteCredential DeleteUserTags
      DropPrivilegeGroup DropRole GetUserTags ListCredUsers ListPrivilegeGroups ListUsersWithTag
      OperatePrivilege OperatePrivilegeGroup OperatePrivilegeV2 OperateUserRole RestoreRBAC
      SelectGrant SelectRole SelectUser UpdateCredential AddFileResource AllocTimestamp
      CalcDistance CheckHealth Connect CreateResourceGroup DescribeResourceGroup DropResourceGroup
      GetComponentStates GetMetrics GetQuotaMetrics GetReplicas GetReplicateConfiguration
      GetReplicateInfo GetVersion ListFileResources ListResourceGroups LoadBalance
      ListDroppedCollections UpgradeCluster DescribeModel InstallModel RegisterLink
      RemoveFileResource ReplicateMessage TransferNode TransferReplica UpdateResourceGroups
      """;

  private final HttpClient http = HttpClient.newHttpClient();
  private Elanus db;
  private Path directory;
  private Path files;

  @BeforeAll
  void start(@TempDir Path data, @TempDir Path imports) throws Exception {
    directory = data;
    files = imports;
    db = open();
    ok(ROOT, "users/create", "'userName':'app','password':'app-secret'");
    ok(ROOT, "roles/create", "'roleName':'app'");
    ok(ROOT, "users/grant_role", "'userName':'app','roleName':'app'");
    ok(ROOT, "privilege_groups/create", "'privilegeGroupName':'rest'");
    ok(
        ROOT,
        "privilege_groups/add_privileges_to_group",
        "'privilegeGroupName':'rest','privileges':['RestoreSnapshot']");
    for (String group : List.of("CollectionReadWrite", "DatabaseAdmin", "ClusterAdmin", "rest")) {
      ok(
          ROOT,
          "roles/grant_privilege_v2",
          "'roleName':'app','dbName':'*','collectionName':'*','privilege':'" + group + "'");
    }
    create("c", "true");
    ok(ROOT, "partitions/create", "'collectionName':'c','partitionName':'p'");
    ok(ROOT, "jobs/snapshot/create", "'collectionName':'c','snapshotName':'s'");
  }

  private Elanus open() throws IOException {
    return Elanus.start(
        directory,
        Map.of(
            "common.security.authorizationEnabled",
            "true",
            "common.security.defaultRootPassword",
            "root-secret",
            "elanus.import.folder",
            files.toString()));
  }

  @AfterAll
  void stop() {
    http.close();
    db.close();
  }

  private void create(String name, String isEnabled) throws Exception {
    String collection = "'collectionName':'" + name + "',";
    ok(
        ROOT,
        "collections/create",
        collection
            + """
            'consistencyLevel':'Strong','indexParams':[{'fieldName':'vector','metricType':'L2'}],'schema':{'fields':[
              {'fieldName':'id','dataType':'Int64','isPrimary':true},
              {'fieldName':'vector','dataType':'FloatVector','elementTypeParams':{'dim':2}},
              {'fieldName':'note','dataType':'Bool','nullable':true},
              {'fieldName':'tenant','dataType':'VarChar','elementTypeParams':{'max_length':9}}]}
            """);
    ok(
        ROOT,
        "entities/insert",
        collection
            + "'data':[{'id':8,'vector':[1,0],'tenant':'ann'},{'id':9,'vector':[1,0],'tenant':'bob'}]");
    ok(
        ROOT,
        "collections/alter_properties",
        collection + "'properties':{'rls.enabled':'" + isEnabled + "'}");
  }

  private void protect(String name) throws Exception {
    String collection = "'collectionName':'" + name + "',";
    ok(ROOT, "collections/alter_properties", collection + "'properties':{'rls.enabled':'true'}");
    ok(
        ROOT,
        "row_policies/create",
        collection
            + "'policyName':'p','actions':['query'],'usingExpr':\"tenant == $current_principal_tags['t']\"");
    ok(ROOT, "principals/set_tags", collection + "'principalName':'app','tags':{'t':'ann'}");
  }

  /// Creates a permissive policy. `actions` is a list without its brackets.
  private void allow(String name, String policy, String actions, String using, String check)
      throws Exception {
    ok(
        ROOT,
        "row_policies/create",
        "'collectionName':'%s','policyName':'%s','actions':[%s],'usingExpr':'%s','checkExpr':'%s'"
            .formatted(name, policy, actions, using, check));
  }

  /// Returns the response to a request of the principal `ann`.
  private String asAnn(String route, String name, String members) throws Exception {
    return post(APP, route, "'collectionName':'" + name + "','rlsPrincipal':'ann'," + members)
        .toString();
  }

  private static String row(int id, String tenant) {
    return "'data':[{'id':%d,'vector':[1,0],'tenant':'%s'}]".formatted(id, tenant);
  }

  private String tenantOf(String name, int id) throws Exception {
    return ok(
        ROOT,
        "entities/query",
        "'collectionName':'%s','skipRls':true,'consistencyLevel':'Strong','filter':'id == %d'"
            .formatted(name, id));
  }

  private static String jobOf(String response) {
    JsonObject data = JsonParser.parseString(response).getAsJsonObject();
    return "'jobId':'" + data.get("jobId").getAsString() + "'";
  }

  private void awaitJob(String route, String job, String state) throws Exception {
    for (String status = ""; !status.contains(state); status = ok(ROOT, route, job)) {
      assertThat(status).doesNotContain("Failed");
      new CompletableFuture<Void>().completeOnTimeout(null, 20, TimeUnit.MILLISECONDS).join();
    }
  }

  private JsonObject post(String token, String route, String members) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
            .header("Authorization", "Bearer " + token)
            .POST(
                HttpRequest.BodyPublishers.ofString(
                    JsonParser.parseString("{" + members + "}").toString()))
            .build();
    return JsonParser.parseString(http.send(request, HttpResponse.BodyHandlers.ofString()).body())
        .getAsJsonObject();
  }

  private String ok(String token, String route, String members) throws Exception {
    JsonObject response = post(token, route, members);
    assertThat(response.get("code").getAsInt()).as("%s: %s", route, response).isZero();
    return response.get("data").toString();
  }

  private String failure(String request, String more) throws Exception {
    String[] parts = request.split(" ", 2);
    return post(APP, parts[0], "'collectionName':'c'," + parts[1] + more).toString();
  }

  private void assertSeesOnlyAnn(String collection, String more) throws Exception {
    ok(ROOT, "collections/load", "'collectionName':'" + collection + "'");
    assertThat(
            ok(
                APP,
                "entities/query",
                "'collectionName':'" + collection + "','consistencyLevel':'Strong'" + more))
        .contains("ann")
        .doesNotContain("bob");
  }

  @Test
  void everyOperationIsClassified() {
    List<String> classified =
        new ArrayList<>(
            List.of(String.join(" ", ADMINISTRATIVE, INDIRECT, WITHOUT_ROWS).split("\\s+")));
    Stream.concat(APPLY.keySet().stream(), BYPASS.keySet().stream())
        .forEach(operation -> classified.add(operation.wireName()));

    assertThat(Stream.of(Operation.values()).map(Operation::wireName))
        .containsExactlyInAnyOrderElementsOf(classified);
    assertThat(ADMINISTRATIVE.split(" "))
        .allSatisfy(name -> {
          assertThat(Operation.of(name).privileges()).isEmpty();
          assertThat(Operation.of(name).policy()).isEqualTo(Operation.Policy.PRIVILEGED);
        });
  }

  @Test
  void operationsOnRowsNeedAPolicyOrThePrivilegeToSkipIt() throws Exception {
    for (String request : APPLY.values()) {
      assertThat(failure(request, "")).contains("needs rls_principal");
      assertThat(failure(request, ",'rlsPrincipal':'app'")).contains("no policy applies");
      assertThat(failure(request, ",'skipRls':true")).contains("PrivilegeSkipRLS");
    }
    for (String request : BYPASS.values()) {
      assertThat(failure(request, "")).as(request).contains("PrivilegeSkipRLS");
    }
    assertThat(
            post(
                    ROOT,
                    "jobs/import/create",
                    "'collectionName':'c','files':[['a.json']],'options':{'rls_principal':'ann'}")
                .toString())
        .contains("cannot apply the policies");
  }

  @Test
  void anUpdateByFilterChangesOnlyThePrincipalsRows() throws Exception {
    String request = "entities/update 'filter':'id > 0','data':{'note':true}";
    assertThat(failure(request, "")).contains("needs rls_principal");
    assertThat(failure(request, ",'skipRls':true")).contains("PrivilegeSkipRLS");
    create("updated", "false");
    protect("updated");
    String collection = "'collectionName':'updated',";
    ok(ROOT, "collections/load", "'collectionName':'updated'");
    String update = collection + "'rlsPrincipal':'app','filter':'%s','data':%s";
    assertThat(post(APP, "entities/update", update.formatted("id > 0", "{'note':true}")).toString())
        .contains("no policy applies");
    ok(
        ROOT,
        "row_policies/create",
        collection
            + "'policyName':'u','actions':['upsert'],'usingExpr':%s,'checkExpr':%<s"
                .formatted("\"tenant == $current_principal_tags['t']\""));

    assertThat(ok(APP, "entities/update", update.formatted("id > 0", "{'note':true}")))
        .isEqualTo("{\"updateCount\":1}");
    assertThat(ok(APP, "entities/update", update.formatted("id == 9", "{'tenant':'ann'}")))
        .isEqualTo("{\"updateCount\":0}");
    assertThat(
            post(APP, "entities/update", update.formatted("id == 8", "{'tenant':'bob'}"))
                .toString())
        .contains("check_expr");
    assertThat(
            post(APP, "entities/update", update.formatted("1 == 1", "{'note':false}")).toString())
        .contains("always true");
    String read = collection + "'skipRls':true,'consistencyLevel':'Strong','filter':'%s'";
    assertThat(ok(ROOT, "entities/query", read.formatted("note == true")))
        .contains("ann")
        .doesNotContain("bob");
    assertThat(ok(ROOT, "entities/query", read.formatted("note is null")))
        .contains("bob")
        .doesNotContain("ann");
  }

  @Test
  void changingOrReadingPoliciesNeedsItsOwnPrivilege() throws Exception {
    for (String request :
        List.of(
            "collections/alter_properties 'properties':{'rls.enabled':'false'}",
            "collections/drop_properties 'propertyKeys':['rls.enabled']",
            "row_policies/create 'policyName':'all','actions':['query'],'usingExpr':'true'",
            "principals/set_tags 'principalName':'app','tags':{'t':'bob'}")) {
      assertThat(failure(request, "")).contains("PrivilegeManageRLS");
    }
    assertThat(failure("principals/get_tags 'principalName':'app'", ""))
        .contains("PrivilegeViewRLS");
  }

  @Test
  void bindsThePrincipalToTheUserAndSurvivesARestart() throws Exception {
    create("bound", "false");
    protect("bound");
    ok(
        ROOT,
        "collections/alter_properties",
        "'collectionName':'bound','properties':{'elanus.rls.principalIsUser':'true'}");
    db.close();
    db = open();

    assertSeesOnlyAnn("bound", "");
    assertThat(
            post(APP, "entities/query", "'collectionName':'bound','rlsPrincipal':'other'")
                .toString())
        .contains("must be the user");
    assertThat(ok(ROOT, "principals/list", "'collectionName':'bound'")).isEqualTo("[\"app\"]");
  }

  @Test
  void aSuccessorTakesOverThePoliciesAndTags() throws Exception {
    create("old", "false");
    protect("old");
    create("next", "false");
    String replace = "'collectionName':'old','successorName':'next'";

    assertThat(post(APP, "collections/replace", replace).toString()).contains("PrivilegeSkipRLS");
    ok(ROOT, "collections/replace", replace);

    assertSeesOnlyAnn("old", ",'rlsPrincipal':'app'");
  }

  @Test
  void theCopyOfAnEarlierSnapshotHasTheCurrentPoliciesAndTags() throws Exception {
    create("source", "false");
    ok(ROOT, "jobs/snapshot/create", "'collectionName':'source','snapshotName':'s'");
    protect("source");

    assertThatThrownBy(() -> restore("source", APP)).hasMessageContaining("PrivilegeSkipRLS");
    String job = "'jobId':'" + restore("source", ROOT).getJobId() + "'";
    awaitJob("jobs/snapshot/describe", job, "Completed");

    assertSeesOnlyAnn("source_copy", ",'rlsPrincipal':'app'");
  }

  @Test
  void theExportOfAnEarlierSnapshotHasTheCurrentPolicies() throws Exception {
    create("exported", "false");
    String snapshot = "'collectionName':'exported','snapshotName':'s'";
    ok(ROOT, "jobs/snapshot/create", snapshot);
    protect("exported");

    ok(ROOT, "jobs/snapshot/export", snapshot + ",'targetS3Path':'earlier'");
    String restore = "'targetCollectionName':'external','snapshotMetadataURI':'earlier'";
    String job = jobOf(ok(ROOT, "jobs/snapshot/restore_external", restore));
    awaitJob("jobs/snapshot/describe", job, "Completed");

    ok(
        ROOT,
        "principals/set_tags",
        "'collectionName':'external','principalName':'app','tags':{'t':'ann'}");
    assertSeesOnlyAnn("external", ",'rlsPrincipal':'app'");
  }

  @Test
  void aSnapshotWithoutTheFieldOfAPolicyIsNotCopied() throws Exception {
    create("grown", "true");
    String snapshot = "'collectionName':'grown','snapshotName':'s'";
    ok(ROOT, "jobs/snapshot/create", snapshot);
    ok(
        ROOT,
        "collections/fields/add",
        "'collectionName':'grown','schema':{'fieldName':'level','dataType':'Int64','nullable':true}");
    allow("grown", "p", "'query'", "level == 1", "");

    String refusal = "needs the field level in the snapshot s";
    assertThat(restore("grown", ROOT).getStatus().getReason()).contains(refusal);
    assertThat(post(ROOT, "jobs/snapshot/export", snapshot + ",'targetS3Path':'grown'").toString())
        .contains(refusal);
  }

  @Test
  void anImportThatCouldReplaceRowsNeedsTheUpsertPrivilege() throws Exception {
    create("loading", "true");
    ok(ROOT, "users/create", "'userName':'loader','password':'loader-secret'");
    ok(ROOT, "roles/create", "'roleName':'loader'");
    ok(ROOT, "users/grant_role", "'userName':'loader','roleName':'loader'");
    String grant = "'roleName':'loader','dbName':'default','collectionName':'loading','privilege':";
    for (String privilege : List.of("'Import'", "'SkipRLS'")) {
      ok(ROOT, "roles/grant_privilege_v2", grant + privilege);
    }
    String job = "'collectionName':'loading','files':[['a.json']],'options':{'skip_rls':'true'}";

    assertThat(post("loader:loader-secret", "jobs/import/create", job).toString())
        .contains("requires the Upsert privilege");

    ok(ROOT, "roles/grant_privilege_v2", grant + "'Upsert'");
    ok("loader:loader-secret", "jobs/import/create", job);
  }

  @Test
  void writesContinueDuringAnImportAndCannotRemoveItsRows() throws Exception {
    create("importing", "true");
    allow("importing", "p", "'insert','upsert','delete'", OWN, OWN);
    Files.writeString(
        files.resolve("bob.jsonl"), "{\"id\":1,\"vector\":[1,0],\"tenant\":\"bob\"}\n");
    String options = "'options':{'skip_rls':'true','auto_commit':'false'}";
    String job =
        jobOf(
            ok(
                ROOT,
                "jobs/import/create",
                "'collectionName':'importing','files':[['bob.jsonl']]," + options));

    for (String route : List.of("entities/upsert", "entities/insert")) {
      assertThat(asAnn(route, "importing", row(1, "ann"))).contains(SUCCESS);
    }
    assertThat(asAnn("entities/delete", "importing", "'filter':'id == 1'")).contains(SUCCESS);

    awaitJob("jobs/import/describe", job, "Uncommitted");
    ok(ROOT, "jobs/import/commit", job);
    assertThat(asAnn("entities/upsert", "importing", row(1, "ann"))).contains("belongs to a row");
    assertThat(asAnn("entities/upsert", "importing", row(2, "ann"))).contains(SUCCESS);
    awaitJob("jobs/import/describe", job, "Completed");
    assertThat(tenantOf("importing", 1)).contains("bob");
  }

  @ParameterizedTest
  @CsvSource({"replace, " + OWN, "replace, true", "allow, true"})
  void anInsertOverAKeyMustPassTheCheckOfAnUpsert(String onConflict, String using)
      throws Exception {
    String name = "over_" + onConflict + using.length();
    create(name, "true");
    ok(
        ROOT,
        "collections/alter_properties",
        "'collectionName':'%s','properties':{'elanus.insert.onConflict':'%s'}"
            .formatted(name, onConflict));
    allow(name, "add", "'insert'", "", "true");
    allow(name, "change", "'upsert'", using, OWN);

    assertThat(asAnn("entities/insert", name, row(8, "bob")))
        .contains("key 8 exists", "check_expr");
    assertThat(tenantOf(name, 8)).contains("ann").doesNotContain("bob");
    assertThat(asAnn("entities/insert", name, row(8, "ann"))).contains(SUCCESS);
    assertThat(asAnn("entities/insert", name, row(1, "bob"))).contains(SUCCESS);
  }

  @Test
  void anUpdateByFilterSelectsOnlyRowsThatMayBeQueried() throws Exception {
    create("blind", "true");
    allow("blind", "change", "'upsert'", "true", "true");
    String update = "'filter':'id > 0','data':{'note':true}";
    assertThat(asAnn("entities/update", "blind", update)).contains("no policy applies to query");

    allow("blind", "read", "'query'", OWN, "");

    assertThat(asAnn("entities/update", "blind", update)).contains("\"updateCount\":1");
    assertThat(tenantOf("blind", 8)).contains("true");
    assertThat(tenantOf("blind", 9)).contains("bob").doesNotContain("true");
  }

  @Test
  void eitherThePoliciesOrTheFilterSatisfyPartitionKeyIsolation() throws Exception {
    ok(
        ROOT,
        "collections/create",
        """
        'collectionName':'isolated','consistencyLevel':'Strong','params':{'partitionsNum':2,'partitionKeyIsolation':true},
        'indexParams':[{'fieldName':'vector','metricType':'L2'}],'schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'vector','dataType':'FloatVector','elementTypeParams':{'dim':2}},
          {'fieldName':'tenant','dataType':'VarChar','isPartitionKey':true,'elementTypeParams':{'max_length':9}}]}
        """);
    String collection = "'collectionName':'isolated',";
    ok(ROOT, "entities/insert", collection + row(8, "ann"));
    ok(ROOT, "entities/insert", collection + row(9, "bob"));
    ok(ROOT, "collections/alter_properties", collection + "'properties':{'rls.enabled':'true'}");
    String search = "'data':[[1,0]],'outputFields':['tenant'],'filter':\"%s\"";

    allow("isolated", "own", "'search'", OWN, "");
    assertThat(asAnn("entities/search", "isolated", search.formatted("tenant in ['ann', 'bob']")))
        .contains(SUCCESS, "ann")
        .doesNotContain("bob");

    allow("isolated", "shared", "'search'", "id == 9", "");
    assertThat(asAnn("entities/search", "isolated", search.formatted("tenant == 'bob'")))
        .contains(SUCCESS, "bob")
        .doesNotContain("ann");
    assertThat(asAnn("entities/search", "isolated", search.formatted("id > 0")))
        .contains("partition key not found");
  }

  /// Restores the snapshot `s` of `name` as `name_copy`.
  private RestoreSnapshotResponse restore(String name, String token) {
    ManagedChannel channel =
        ManagedChannelBuilder.forTarget(URI.create(db.uri()).getAuthority()).usePlaintext().build();
    try {
      return restore(channel, name, token);
    } finally {
      channel.shutdownNow();
    }
  }

  private static RestoreSnapshotResponse restore(
      ManagedChannel channel, String name, String token) {
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        Base64.getEncoder().encodeToString(token.getBytes(StandardCharsets.UTF_8)));
    return ClientCalls.blockingUnaryCall(
        ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers)),
        SnapshotsGrpc.getRestoreSnapshotMethod().toBuilder()
            .setFullMethodName(MilvusServiceGrpc.SERVICE_NAME + "/RestoreSnapshot")
            .build(),
        CallOptions.DEFAULT,
        RestoreSnapshotRequest.newBuilder()
            .setCollectionName(name)
            .setName("s")
            .setTargetCollectionName(name + "_copy")
            .build());
  }
}
