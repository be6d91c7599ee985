package io.elanus.cli.migration;

import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.frontend.request.TagJson;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.policies.DeleteRLSPrincipalTagsRequest;
import io.elanus.wire.proto.policies.DropRowPolicyRequest;
import io.elanus.wire.proto.policies.GetRLSPrincipalTagsRequest;
import io.elanus.wire.proto.policies.ListRLSPrincipalsRequest;
import io.elanus.wire.proto.policies.ListRowPoliciesRequest;
import io.elanus.wire.proto.policies.ListRowPoliciesResponse.Policy;
import io.elanus.wire.proto.policies.PutRowPolicyRequest;
import io.elanus.wire.proto.policies.RowPoliciesGrpc;
import io.elanus.wire.proto.policies.SetRLSPrincipalTagsRequest;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// The row policies and the tags of principals of a collection on Milvus 3 or Elanus. Methods block
/// and throw [CommandException].
record RemotePolicies(RemoteCollection collection) {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /// Makes the policies and tags of `target` equal to these. The target may allow too much between
  /// two steps, so it loses its policies first, and gets the permissive ones last.
  ///
  /// @param isEnforced whether the source has `rls.enabled`. Otherwise it may predate row policies,
  ///   or the user may lack the privilege to read them, and then there is nothing to copy.
  void copyTo(RemotePolicies target, boolean isEnforced) {
    List<Policy> policies;
    try {
      policies = policies();
    } catch (CommandException e) {
      if (isEnforced || !e.isResponse()) {
        throw e;
      }
      return;
    }
    Map<String, Map<String, String>> tags = tags();
    if (!isEnforced && policies.isEmpty() && tags.isEmpty()) {
      return;
    }
    Map<String, Map<String, String>> present = target.tags();
    if (tags.equals(present) && Set.copyOf(policies).equals(Set.copyOf(target.policies()))) {
      return;
    }
    target.dropPolicies();
    present.forEach((principal, old) -> {
      if (!old.equals(tags.get(principal))) {
        target.deleteTags(principal);
      }
    });
    tags.forEach((principal, wanted) -> {
      if (!wanted.equals(present.get(principal))) {
        target.setTags(principal, wanted);
      }
    });
    policies.stream()
        .sorted(Comparator.comparing(Policy::getPolicyType).reversed())
        .forEach(target::create);
  }

  /// Drops the permissive policies before the restrictive ones.
  void dropPolicies() {
    for (Policy policy :
        policies().stream().sorted(Comparator.comparing(Policy::getPolicyType)).toList()) {
      call(
          RowPoliciesGrpc.getDropRowPolicyMethod(),
          DropRowPolicyRequest.newBuilder().setPolicyName(policy.getPolicyName()).build());
    }
  }

  private List<Policy> policies() {
    return call(
            RowPoliciesGrpc.getListRowPoliciesMethod(), ListRowPoliciesRequest.getDefaultInstance())
        .getPoliciesList()
        .stream()
        .map(policy ->
            policy.toBuilder().setUnknownFields(UnknownFieldSet.getDefaultInstance()).build())
        .toList();
  }

  private void create(Policy policy) {
    call(
        RowPoliciesGrpc.getCreateRowPolicyMethod(),
        PutRowPolicyRequest.newBuilder()
            .setPolicyName(policy.getPolicyName())
            .setPolicyType(policy.getPolicyType())
            .addAllActionsValue(policy.getActionsValueList())
            .setUsingExpr(policy.getUsingExpr())
            .setCheckExpr(policy.getCheckExpr())
            .setDescription(policy.getDescription())
            .build());
  }

  private Map<String, Map<String, String>> tags() {
    Map<String, Map<String, String>> tags = new TreeMap<>();
    for (String name :
        call(
                RowPoliciesGrpc.getListRLSPrincipalsMethod(),
                ListRLSPrincipalsRequest.getDefaultInstance())
            .getPrincipalNamesList()) {
      var request = GetRLSPrincipalTagsRequest.newBuilder().setPrincipalName(name).build();
      tags.put(
          name,
          TagJson.split(call(RowPoliciesGrpc.getGetRLSPrincipalTagsMethod(), request).getTags()));
    }
    tags.values().removeIf(Map::isEmpty); // They were deleted since the listing.
    return tags;
  }

  private void setTags(String principal, Map<String, String> tags) {
    call(
        RowPoliciesGrpc.getSetRLSPrincipalTagsMethod(),
        SetRLSPrincipalTagsRequest.newBuilder()
            .setPrincipalName(principal)
            .setTags(TagJson.join(tags).toString())
            .build());
  }

  private void deleteTags(String principal) {
    call(
        RowPoliciesGrpc.getDeleteRLSPrincipalTagsMethod(),
        DeleteRLSPrincipalTagsRequest.newBuilder().setPrincipalName(principal).build());
  }

  /// Names the collection in `request`, and calls the method where servers have it.
  @SuppressWarnings("unchecked") // The copy has the class of the request.
  private <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
    var type = request.getDescriptorForType();
    Message named =
        request.toBuilder()
            .setField(type.findFieldByName("db_name"), collection.database())
            .setField(type.findFieldByName("collection_name"), collection.name())
            .build();
    String name = MilvusServiceGrpc.SERVICE_NAME + "/" + method.getBareMethodName();
    return collection
        .client()
        .call(method.toBuilder().setFullMethodName(name).build(), (Q) named, TIMEOUT);
  }
}
