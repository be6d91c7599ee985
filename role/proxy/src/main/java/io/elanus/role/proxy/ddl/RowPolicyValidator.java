package io.elanus.role.proxy.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.proxy.plan.PolicyCondition;
import io.elanus.role.proxy.plan.TagValues;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.service.DdlRequest;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Validates row policies against the schema, and the tags of principals. All methods throw
/// PARAMETER_INVALID.
final class RowPolicyValidator {
  private static final int MAX_NAME_LENGTH = 255;
  private static final int MAX_DESCRIPTION_LENGTH = 1024;

  private RowPolicyValidator() {}

  /// Returns the request, in which a policy now lists its fields.
  static DdlRequest prepare(DdlRequest.RowPolicies request, CollectionSchema schema) {
    switch (request) {
      case DdlRequest.PutRowPolicy put -> {
        return new DdlRequest.PutRowPolicy(
            put.database(), put.collection(), prepare(put.policy(), schema), put.replaces());
      }
      case DdlRequest.DropRowPolicy drop -> checkName("policy name", drop.name());
      case DdlRequest.SetPrincipalTags set -> {
        PrincipalClaim.checkName(set.principal());
        if (set.tags().isEmpty()) {
          throw DbException.invalid("tags must not be empty");
        }
        set.tags().forEach(RowPolicyValidator::checkTag);
      }
      case DdlRequest.DeletePrincipalTags delete -> PrincipalClaim.checkName(delete.principal());
    }
    return request;
  }

  private static RowPolicy prepare(RowPolicy policy, CollectionSchema schema) {
    checkName("policy name", policy.name());
    if (policy.description().length() > MAX_DESCRIPTION_LENGTH) {
      throw DbException.outOfRange(
          "length of the description", policy.description().length(), 0, MAX_DESCRIPTION_LENGTH);
    }
    if (policy.actions().isEmpty()
        || Set.copyOf(policy.actions()).size() < policy.actions().size()) {
      throw DbException.invalid("a row policy needs at least one action, and each only once");
    }
    checkPresence("using_expr", policy.using(), policy, RowPolicy.Action::usesStoredRows);
    checkPresence("check_expr", policy.check(), policy, RowPolicy.Action::writesRows);
    return policy.withFields(
        Stream.of(policy.using(), policy.check())
            .filter(text -> !text.isBlank())
            .flatMap(text -> Stream.ofNullable(PolicyCondition.parse(text, schema).field()))
            .map(FieldSchema::name)
            .distinct()
            .toList());
  }

  /// A condition that no action uses would only seem to protect rows.
  private static void checkPresence(
      String name, String condition, RowPolicy policy, Predicate<RowPolicy.Action> usesIt) {
    boolean isUsed = policy.actions().stream().anyMatch(usesIt);
    if (isUsed == condition.isBlank()) {
      throw DbException.invalid(
          "%s is %s by the actions %s"
              .formatted(
                  name,
                  isUsed ? "required" : "not used",
                  policy.actions().stream().map(RowPolicy.Action::wireName).toList()));
    }
  }

  private static void checkTag(String key, String json) {
    checkName("tag key", key);
    if (key.contains("'")) {
      throw DbException.invalid("a tag key must not contain a single quote");
    }
    var _ = TagValues.parse(json);
  }

  private static void checkName(String subject, String name) {
    if (name.isBlank() || name.length() > MAX_NAME_LENGTH) {
      throw DbException.invalid(
          "a " + subject + " must not be blank or longer than " + MAX_NAME_LENGTH + " characters");
    }
  }
}
