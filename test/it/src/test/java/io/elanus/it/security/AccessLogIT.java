package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.milvus.v2.client.ConnectConfig;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.service.collection.request.DropCollectionReq;
import io.milvus.v2.service.rbac.request.CreateRoleReq;
import io.milvus.v2.service.rbac.request.CreateUserReq;
import io.milvus.v2.service.rbac.request.GrantPrivilegeReq;
import io.milvus.v2.service.rbac.request.GrantRoleReq;
import io.milvus.v2.service.rbac.request.RevokePrivilegeReqV2;
import io.milvus.v2.service.rbac.request.UpdatePasswordReq;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests the access log for gRPC and REST requests.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class AccessLogIT {
  @TempDir private Path directory;

  @Test
  void logsEveryRequestWithoutPasswords() throws IOException {
    Map<String, String> settings =
        Map.of(
            "proxy.accessLog.enable", "true",
            "proxy.accessLog.localPath", directory.toString(),
            "proxy.accessLog.filename", "access.log");
    try (Elanus db = Elanus.inMemory(settings);
        RestClient rest = new RestClient(db.uri())) {
      MilvusClientV2 client =
          new MilvusClientV2(ConnectConfig.builder().uri(db.uri()).token("ann:secret-1").build());
      client.listCollections();
      client.dropCollection(DropCollectionReq.builder().collectionName("gone").build());
      client.createUser(CreateUserReq.builder().userName("eve").password("secret-3").build());
      client.updatePassword(
          UpdatePasswordReq.builder()
              .userName("eve")
              .password("secret-3")
              .newPassword("secret-4")
              .build());
      client.createRole(CreateRoleReq.builder().roleName("reader").build());
      client.grantRole(GrantRoleReq.builder().userName("eve").roleName("reader").build());
      client.grantPrivilege(
          GrantPrivilegeReq.builder()
              .roleName("reader")
              .objectType("Collection")
              .objectName("docs")
              .privilege("Query")
              .build());
      client.revokePrivilegeV2(
          RevokePrivilegeReqV2.builder()
              .roleName("reader")
              .dbName("default")
              .collectionName("docs")
              .privilege("Query")
              .build());
      client.close();
      rest.post("users/create", "{'userName': 'cy', 'password': secret_5}");
      rest.post(
          "users/update_password",
          "{'userName': 'eve', 'password': 'secret-4', 'newPassword': 'secret-6'}");
      rest.post("users/revoke_role", "{'userName': 'eve', 'roleName': 'reader'}");
      rest.post(
          "entities/upsert",
          "{'collectionName': 'none', 'data': [{}], 'rlsPrincipal': 'acme', 'skipRls': true}");
      rest.postOk("users/create", "{'userName': 'ben', 'password': 'secret-2'}");
      rest.post("entities/query", "{'collectionName': 'none', 'filter': 'id > 3'}");
    }

    String log = Files.readString(directory.resolve("access.log"));
    assertThat(log)
        .containsPattern("<ann: tcp-127.0.0.1:\\d+> ShowCollections \\[status: Successful]")
        .containsPattern("<Unknown: 127.0.0.1> /v2/vectordb/users/create \\[status: Successful]")
        .containsPattern(
            "entities/query \\[status: Failed] \\[code: 100].*\\[collection: none].*"
                + "\\[expr: id > 3]")
        .containsPattern("DropCollection .*\\[collection: gone].*\\[principal: ann]")
        .containsPattern("UpdateCredential .*\\[target: username=eve]")
        .containsPattern("CreateRole .*\\[target: role=reader]")
        .containsPattern("OperateUserRole .*username=eve role_name=reader type=AddUserToRole]")
        .containsPattern(
            "OperatePrivilege .*role=reader object=Collection object_name=docs .*privilege=Query .*type=Grant]")
        .containsPattern("OperatePrivilegeV2 .*collection: docs].*privilege=Query type=Revoke]")
        .containsPattern("update_password .*\\[target: userName=eve]")
        .containsPattern("revoke_role .*\\[target: userName=eve roleName=reader]")
        .containsPattern("upsert .*\\[collection: none].*\\[principal: acme] \\[skipRls: true]")
        .doesNotContain("secret");
  }
}
