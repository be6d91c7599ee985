package io.elanus.frontend.grpc.service;

import static io.elanus.frontend.grpc.interceptor.CallContextInterceptor.database;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.frontend.request.TagJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.proto.policies.GetRLSPrincipalTagsRequest;
import io.elanus.wire.proto.policies.GetRLSPrincipalTagsResponse;
import io.elanus.wire.proto.policies.ListRLSPrincipalsRequest;
import io.elanus.wire.proto.policies.ListRLSPrincipalsResponse;
import io.elanus.wire.proto.policies.ListRowPoliciesRequest;
import io.elanus.wire.proto.policies.ListRowPoliciesResponse;
import io.elanus.wire.proto.policies.PutRowPolicyRequest;
import io.elanus.wire.proto.policies.RowPoliciesGrpc;
import io.elanus.wire.proto.policies.RowPolicyAction;
import io.elanus.wire.proto.policies.RowPolicyType;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs on row policies and the tags of principals.
///
/// Thread-safe.
final class RowPolicyCalls {
  private final ProxyApi proxy;

  RowPolicyCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        RowPoliciesGrpc.getCreateRowPolicyMethod(),
        request -> toPut(request, /* replaces= */ false));
    rpcs.ddl(
        RowPoliciesGrpc.getUpdateRowPolicyMethod(),
        request -> toPut(request, /* replaces= */ true));
    rpcs.ddl(
        RowPoliciesGrpc.getDropRowPolicyMethod(),
        request ->
            new DdlRequest.DropRowPolicy(
                database(request.getDbName()),
                request.getCollectionName(),
                request.getPolicyName()));
    rpcs.call(RowPoliciesGrpc.getListRowPoliciesMethod(), this::listPolicies);
    rpcs.ddl(
        RowPoliciesGrpc.getSetRLSPrincipalTagsMethod(),
        request ->
            new DdlRequest.SetPrincipalTags(
                database(request.getDbName()),
                request.getCollectionName(),
                request.getPrincipalName(),
                TagJson.split(request.getTags())));
    rpcs.ddl(
        RowPoliciesGrpc.getDeleteRLSPrincipalTagsMethod(),
        request ->
            new DdlRequest.DeletePrincipalTags(
                database(request.getDbName()),
                request.getCollectionName(),
                request.getPrincipalName(),
                List.copyOf(request.getTagKeysList())));
    rpcs.call(RowPoliciesGrpc.getGetRLSPrincipalTagsMethod(), this::getTags);
    rpcs.call(RowPoliciesGrpc.getListRLSPrincipalsMethod(), this::listPrincipals);
  }

  private static DdlRequest toPut(PutRowPolicyRequest request, boolean replaces) {
    if (!request.getRolesList().isEmpty()) {
      throw DbException.invalid(
          "a row policy applies to all roles; test the tags of the principal instead");
    }
    // An update without a type must not turn a restriction into a permission.
    RowPolicyType type =
        request.hasPolicyType() || replaces ? request.getPolicyType() : RowPolicyType.PERMISSIVE;
    if (type != RowPolicyType.PERMISSIVE && type != RowPolicyType.RESTRICTIVE) {
      throw DbException.invalid("policy_type must be permissive or restrictive");
    }
    RowPolicy policy =
        new RowPolicy(
            request.getPolicyName(),
            RowPolicy.Type.valueOf(type.name()),
            request.getActionsList().stream()
                .map(action ->
                    RowPolicy.Action.valueOf(UnsupportedFields.known("an action", action).name()))
                .toList(),
            request.getUsingExpr(),
            request.getCheckExpr(),
            request.getDescription(),
            /* fields= */ List.of());
    return new DdlRequest.PutRowPolicy(
        database(request.getDbName()), request.getCollectionName(), policy, replaces);
  }

  private CompletableFuture<ListRowPoliciesResponse> listPolicies(
      CallContext context, ListRowPoliciesRequest request) {
    String database = database(request.getDbName());
    return proxy
        .read(context, CatalogService.listRowPolicies(database, request.getCollectionName()))
        .thenApply(policies ->
            ListRowPoliciesResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database)
                .setCollectionName(request.getCollectionName())
                .addAllPolicies(policies.stream().map(RowPolicyCalls::toMessage).toList())
                .build());
  }

  private static ListRowPoliciesResponse.Policy toMessage(RowPolicy policy) {
    return ListRowPoliciesResponse.Policy.newBuilder()
        .setPolicyName(policy.name())
        .setPolicyType(RowPolicyType.valueOf(policy.type().name()))
        .addAllActions(
            policy.actions().stream()
                .map(action -> RowPolicyAction.valueOf(action.name()))
                .toList())
        .setUsingExpr(policy.using())
        .setCheckExpr(policy.check())
        .setDescription(policy.description())
        .build();
  }

  private CompletableFuture<GetRLSPrincipalTagsResponse> getTags(
      CallContext context, GetRLSPrincipalTagsRequest request) {
    String database = database(request.getDbName());
    return proxy
        .read(
            context,
            CatalogService.describePrincipal(
                database, request.getCollectionName(), request.getPrincipalName()))
        .thenApply(found ->
            GetRLSPrincipalTagsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database)
                .setCollectionName(request.getCollectionName())
                .setPrincipalName(found.principal())
                .setTags(TagJson.join(found.tags()).toString())
                .build());
  }

  private CompletableFuture<ListRLSPrincipalsResponse> listPrincipals(
      CallContext context, ListRLSPrincipalsRequest request) {
    String database = database(request.getDbName());
    return proxy
        .read(context, CatalogService.listPrincipals(database, request.getCollectionName()))
        .thenApply(found ->
            ListRLSPrincipalsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setDbName(database)
                .setCollectionName(request.getCollectionName())
                .addAllPrincipalNames(request.getCount() ? List.of() : found.names())
                .setPrincipalCnt(found.names().size())
                .build());
  }
}
