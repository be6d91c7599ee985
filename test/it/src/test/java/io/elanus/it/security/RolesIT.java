package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.Elanus;
import io.milvus.v2.client.ConnectConfig;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.client.RetryConfig;
import io.milvus.v2.service.rbac.request.AddPrivilegesToGroupReq;
import io.milvus.v2.service.rbac.request.CreatePrivilegeGroupReq;
import io.milvus.v2.service.rbac.request.CreateRoleReq;
import io.milvus.v2.service.rbac.request.CreateUserReq;
import io.milvus.v2.service.rbac.request.DescribeRoleReq;
import io.milvus.v2.service.rbac.request.DescribeUserReq;
import io.milvus.v2.service.rbac.request.GrantPrivilegeReqV2;
import io.milvus.v2.service.rbac.request.GrantRoleReq;
import io.milvus.v2.service.rbac.request.RevokeRoleReq;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests role-based access control through the Java SDK.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class RolesIT {
  private final Elanus db = Elanus.inMemory(Map.of("common.security.authorizationEnabled", "true"));
  private final MilvusClientV2 root = connect("root:Milvus");

  private MilvusClientV2 connect(String token) {
    MilvusClientV2 client =
        new MilvusClientV2(ConnectConfig.builder().uri(db.uri()).token(token).build());
    client.retryConfig(RetryConfig.builder().maxRetryTimes(1).build());
    return client;
  }

  @AfterEach
  void close() {
    root.close();
    db.close();
  }

  @Test
  void grantsAndRevocationsTakeEffectImmediately() {
    SdkCalls.createAndLoadCollection(root, "books", /* dim= */ 2);
    SdkCalls.createAndLoadCollection(root, "films", /* dim= */ 2);
    root.createUser(CreateUserReq.builder().userName("ann").password("secret").build());
    root.createRole(CreateRoleReq.builder().roleName("reader").build());
    root.grantRole(GrantRoleReq.builder().userName("ann").roleName("reader").build());
    MilvusClientV2 ann = connect("ann:secret");
    assertThatThrownBy(() -> SdkCalls.count(ann, "books", ""))
        .hasMessageContaining("permission deny");

    root.createPrivilegeGroup(CreatePrivilegeGroupReq.builder().groupName("reads").build());
    root.addPrivilegesToGroup(
        AddPrivilegesToGroupReq.builder()
            .groupName("reads")
            .privileges(List.of("Query", "Search"))
            .build());
    root.grantPrivilegeV2(
        GrantPrivilegeReqV2.builder()
            .roleName("reader")
            .privilege("reads")
            .dbName("default")
            .collectionName("books")
            .build());

    assertThat(SdkCalls.count(ann, "books", "")).isZero();
    assertThat(ann.listCollections().getCollectionNames()).containsExactly("books");
    assertThatThrownBy(() -> SdkCalls.count(ann, "films", ""))
        .hasMessageContaining("permission deny");
    assertThat(root.describeUser(DescribeUserReq.builder().userName("ann").build()).getRoles())
        .containsExactly("reader");
    assertThat(
            root.describeRole(DescribeRoleReq.builder().roleName("reader").build()).getGrantInfos())
        .hasSize(1);

    root.revokeRole(RevokeRoleReq.builder().userName("ann").roleName("reader").build());
    assertThatThrownBy(() -> SdkCalls.count(ann, "books", ""))
        .hasMessageContaining("permission deny");
    ann.close();
  }
}
