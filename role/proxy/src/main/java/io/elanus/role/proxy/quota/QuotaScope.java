package io.elanus.role.proxy.quota;

import io.elanus.base.schema.PropertyKeys;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.RowSecurity;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The database and collection of a request, whose properties can restrict it.
///
/// @param databaseQuotas see [PropertyKeys#databaseQuotas]
/// @param collection null if the request charges none, or if it does not exist
record QuotaScope(Map<String, String> databaseQuotas, @Nullable CollectionMeta collection) {
  static final QuotaScope NONE = new QuotaScope(Map.of(), /* collection= */ null);

  /// Returns a property of the collection, or null.
  @Nullable String property(String key) {
    return collection == null || key.isEmpty() ? null : collection.options().properties().get(key);
  }

  boolean denies(RateClass rateClass) {
    return databaseQuotas.containsKey(rateClass.denyProperty())
        || (rateClass.kind() == RateClass.Kind.DDL
            && databaseQuotas.containsKey(PropertyKeys.FORCE_DENY_DDL));
  }

  /// Returns whether a property sets a disk quota for requests of this class.
  boolean limitsDisk(RateClass rateClass) {
    return rateClass.kind() == RateClass.Kind.WRITE
        && (databaseQuotas.containsKey(PropertyKeys.DATABASE_DISK_QUOTA)
            || property(PropertyKeys.COLLECTION_DISK_QUOTA) != null
            || property(PropertyKeys.PARTITION_DISK_QUOTA) != null);
  }

  /// Returns whether any property applies to requests of this class.
  boolean restricts(RateClass rateClass) {
    return denies(rateClass)
        || limitsDisk(rateClass)
        || property(rateClass.rateProperty()) != null
        || property(rateClass.principalProperty()) != null;
  }

  /// Returns the principal whose rate a request counts towards, or an empty string. Where the
  /// principal is the user, a false claim must not use up the rate of another.
  String principalOf(Caller caller) {
    if (collection == null || !RowSecurity.of(collection).principalIsUser()) {
      return caller.claim().principal();
    }
    return caller.claim().skipsPolicies() ? "" : caller.user();
  }
}
