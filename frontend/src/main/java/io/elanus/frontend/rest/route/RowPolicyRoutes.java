package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.frontend.request.TagJson;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/row_policies` and `/principals` routes.
///
/// Thread-safe.
final class RowPolicyRoutes {
  private final ProxyApi proxy;

  RowPolicyRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/row_policies/create", Operation.CREATE_ROW_POLICY)
            .summary("Creates a row policy")
            .required("collectionName", "policyName", "actions")
            .optional("policyType", "usingExpr", "checkExpr", "description")
            .ddl(proxy, call -> put(call, /* replaces= */ false)),
        RestRoute.post("/row_policies/update", Operation.UPDATE_ROW_POLICY)
            .summary("Replaces a row policy")
            .required("collectionName", "policyName", "policyType", "actions")
            .optional("usingExpr", "checkExpr", "description")
            .ddl(proxy, call -> put(call, /* replaces= */ true)),
        RestRoute.post("/row_policies/drop", Operation.DROP_ROW_POLICY)
            .summary("Drops a row policy")
            .required("collectionName", "policyName")
            .ddl(
                proxy,
                call ->
                    new DdlRequest.DropRowPolicy(
                        call.database(), call.collectionName(), call.requireString("policyName"))),
        RestRoute.post("/row_policies/list", Operation.LIST_ROW_POLICIES)
            .summary("Lists the row policies of a collection")
            .required("collectionName")
            .handler(this::listPolicies),
        RestRoute.post("/principals/set_tags", Operation.SET_RLS_PRINCIPAL_TAGS)
            .summary("Adds or overwrites tags of a principal")
            .required("collectionName", "principalName", "tags")
            .ddl(
                proxy,
                call ->
                    new DdlRequest.SetPrincipalTags(
                        call.database(),
                        call.collectionName(),
                        call.requireString("principalName"),
                        TagJson.split(call.requireNode("tags")))),
        RestRoute.post("/principals/delete_tags", Operation.DELETE_RLS_PRINCIPAL_TAGS)
            .summary("Deletes some or all tags of a principal")
            .required("collectionName", "principalName")
            .optional("tagKeys")
            .ddl(
                proxy,
                call ->
                    new DdlRequest.DeletePrincipalTags(
                        call.database(),
                        call.collectionName(),
                        call.requireString("principalName"),
                        call.getStrings("tagKeys"))),
        RestRoute.post("/principals/get_tags", Operation.GET_RLS_PRINCIPAL_TAGS)
            .summary("Returns the tags of a principal")
            .required("collectionName", "principalName")
            .handler(this::getTags),
        RestRoute.post("/principals/list", Operation.LIST_RLS_PRINCIPALS)
            .summary("Lists the principals that have tags")
            .required("collectionName")
            .handler(this::listPrincipals));
  }

  private static DdlRequest put(RestCall call, boolean replaces) {
    String collection = call.collectionName();
    List<String> actions = call.requireStrings("actions");
    String type =
        replaces ? call.requireString("policyType") : call.getString("policyType", "permissive");
    RowPolicy policy =
        new RowPolicy(
            call.requireString("policyName"),
            parse("policyType", type, RowPolicy.Type.values()),
            actions.stream()
                .map(name -> parse("actions", name, RowPolicy.Action.values()))
                .toList(),
            call.getString("usingExpr", ""),
            call.getString("checkExpr", ""),
            call.getString("description", ""),
            /* fields= */ List.of());
    return new DdlRequest.PutRowPolicy(call.database(), collection, policy, replaces);
  }

  private static <E extends Enum<E>> E parse(String member, String name, E[] values) {
    return Stream.of(values)
        .filter(value -> value.name().equalsIgnoreCase(name))
        .findFirst()
        .orElseThrow(() ->
            DbException.invalid(
                member, "one of " + Arrays.toString(values).toLowerCase(Locale.ROOT), name));
  }

  private CompletableFuture<ObjectNode> listPolicies(RestCall call) {
    return proxy
        .read(
            call.context(), CatalogService.listRowPolicies(call.database(), call.collectionName()))
        .thenApply(policies -> {
          ArrayNode data = NODES.arrayNode();
          for (RowPolicy policy : policies) {
            ObjectNode out =
                data.addObject()
                    .put("policyName", policy.name())
                    .put("policyType", policy.type().name().toLowerCase(Locale.ROOT))
                    .put("usingExpr", policy.using())
                    .put("checkExpr", policy.check())
                    .put("description", policy.description());
            policy
                .actions()
                .forEach(action -> out.withArrayProperty("actions").add(action.wireName()));
          }
          return RestJson.data(data);
        });
  }

  private CompletableFuture<ObjectNode> getTags(RestCall call) {
    return proxy
        .read(
            call.context(),
            CatalogService.describePrincipal(
                call.database(), call.collectionName(), call.requireString("principalName")))
        .thenApply(found -> RestJson.data(TagJson.join(found.tags())));
  }

  private CompletableFuture<ObjectNode> listPrincipals(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.listPrincipals(call.database(), call.collectionName()))
        .thenApply(found -> RestJson.names(found.names()));
  }
}
