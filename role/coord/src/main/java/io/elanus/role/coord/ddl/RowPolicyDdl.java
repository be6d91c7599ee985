package io.elanus.role.coord.ddl;

import com.google.common.primitives.Doubles;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/// Changes the row policies of a collection and the tags of its principals. The proxy has checked
/// the conditions and the values.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
record RowPolicyDdl(Catalog catalog, ClusterVersionStore version) {
  private static final int MAX_POLICIES = 100;

  /// The policies are part of the collection's record, of which each broadcast has a copy.
  private static final int MAX_POLICY_BYTES = 64 << 10;

  private static final int MAX_TAG_BYTES = 64 << 10;

  DdlPlan alter(DdlRequest.RowPolicies request) {
    ClusterVersion.require(ClusterVersion.ROW_POLICIES, version.current(), "row-level security");
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    return switch (request) {
      case DdlRequest.PutRowPolicy put -> put(meta, put.policy(), put.replaces());
      case DdlRequest.DropRowPolicy drop -> change(meta, without(meta, drop.name()));
      case DdlRequest.SetPrincipalTags set -> {
        set.tags().forEach((key, json) -> checkRateTag(meta, key, json));
        yield changeTags(meta, set.principal(), tags -> tags.putAll(set.tags()));
      }
      case DdlRequest.DeletePrincipalTags delete -> {
        Set<String> keys = Set.copyOf(delete.keys());
        yield changeTags(
            meta,
            delete.principal(),
            tags -> tags.keySet().removeIf(key -> keys.isEmpty() || keys.contains(key)));
      }
    };
  }

  /// Rejects a tag that would only seem to limit the rate of its principal.
  private static void checkRateTag(CollectionMeta meta, String key, String json) {
    if (RowSecurity.RATE_KEYS.contains(key)) {
      if (Doubles.tryParse(json.strip()) == null) {
        throw DbException.invalid("the tag " + key + " must be a number");
      }
      if (!meta.options().properties().containsKey(key)) {
        throw DbException.invalid(
            "the tag "
                + key
                + " overrides the collection property of that name; set that first, to -1 for no limit");
      }
    }
  }

  private static DdlPlan put(CollectionMeta meta, RowPolicy policy, boolean replaces) {
    List<RowPolicy> policies = without(meta, policy.name());
    boolean exists = policies.size() < meta.policies().size();
    if (exists != replaces) {
      throw DbException.invalid(
          "row policy " + policy.name() + (exists ? " already exists" : " does not exist"));
    }
    checkFields(List.of(policy), meta.schema());
    policies.add(policy);
    policies.sort(Comparator.comparing(RowPolicy::name));
    checkAtMost("number of row policies", policies.size(), MAX_POLICIES);
    checkAtMost("bytes of all row policies", WireJson.write(policies).length, MAX_POLICY_BYTES);
    return change(meta, policies);
  }

  /// Returns the definition for a copy of `snapshot`. Like grants, the policies of its `current`
  /// collection are not rolled back, or an old snapshot would open the rows. Throws
  /// PARAMETER_INVALID if they read a field that the snapshot lacks.
  static CollectionMeta definitionOfCopy(SnapshotMeta snapshot, CollectionMeta current) {
    CollectionMeta copy = RowSecurity.inherit(current, snapshot.collection());
    checkFields(copy.policies(), copy.schema(), "the snapshot " + snapshot.name());
    return copy;
  }

  /// Throws PARAMETER_INVALID if `schema` lacks a field that one of the `policies` reads.
  static void checkFields(List<RowPolicy> policies, CollectionSchema schema) {
    checkFields(policies, schema, schema.name());
  }

  private static void checkFields(List<RowPolicy> policies, CollectionSchema schema, String owner) {
    for (RowPolicy policy : policies) {
      for (String field : policy.fields()) {
        if (schema.field(field) == null) {
          throw DbException.invalid(
              "row policy %s needs the field %s in %s; update or drop the policy first"
                  .formatted(policy.name(), field, owner));
        }
      }
    }
  }

  private static List<RowPolicy> without(CollectionMeta meta, String name) {
    List<RowPolicy> policies = new ArrayList<>(meta.policies());
    policies.removeIf(policy -> policy.name().equals(name));
    return policies;
  }

  private static DdlPlan change(CollectionMeta meta, List<RowPolicy> policies) {
    return policies.equals(meta.policies())
        ? DdlPlan.NO_OP
        : DdlPlan.change(
            new Message.AlterCollection(
                meta.withPolicies(policies), meta.name(), /* schemaChanged= */ false));
  }

  private DdlPlan changeTags(
      CollectionMeta meta, String principal, Consumer<Map<String, String>> change) {
    PrincipalTags before = catalog.principal(meta.id(), principal);
    Map<String, String> tags = new TreeMap<>(before.tags());
    change.accept(tags);
    checkAtMost("bytes of a principal's tags", WireJson.write(tags).length, MAX_TAG_BYTES);
    return tags.equals(before.tags())
        ? DdlPlan.NO_OP
        : DdlPlan.change(
            new Message.AlterPrincipalTags(
                meta.id(), List.of(new PrincipalTags(meta.id(), principal, tags))));
  }

  private static void checkAtMost(String subject, int value, int limit) {
    if (value > limit) {
      throw DbException.outOfRange(subject, value, 0, limit);
    }
  }
}
