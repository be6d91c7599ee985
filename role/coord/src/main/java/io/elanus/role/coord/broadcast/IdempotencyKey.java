package io.elanus.role.coord.broadcast;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;

/// A client's idempotency key, scoped to the object on which the request operates (rule B-20). It
/// is encoded as `<domain>:<scopeId>:<clientKey>`; the client key may contain colons.
///
/// The caller must hold an exclusive lock on the object that it changes (rule B-24). Limits that
/// count the original request are checked before deduplication and may reject a retry, which the
/// client should repeat later with the same key. If the original's job failed, retries keep
/// returning that job until the key expires.
///
/// Immutable.
public final class IdempotencyKey {
  /// The absence of a key: the request is not deduplicated.
  public static final IdempotencyKey NONE = new IdempotencyKey("");

  private static final int CLUSTER = 1;
  private static final int DATABASE = 2;
  private static final int COLLECTION = 3;

  private final String encoded;

  private IdempotencyKey(String encoded) {
    this.encoded = encoded;
  }

  private static IdempotencyKey scoped(int domain, long scopeId, String clientKey) {
    return clientKey.isEmpty()
        ? NONE
        : new IdempotencyKey(domain + ":" + scopeId + ":" + clientKey);
  }

  /// Returns a cluster-scoped key, or [#NONE] if `clientKey` is empty.
  public static IdempotencyKey inCluster(String clientKey) {
    return scoped(CLUSTER, /* scopeId= */ 0, clientKey);
  }

  /// Returns a database-scoped key, or [#NONE] if `clientKey` is empty.
  public static IdempotencyKey inDatabase(DatabaseId database, String clientKey) {
    return scoped(DATABASE, database.value(), clientKey);
  }

  /// Returns a collection-scoped key, or [#NONE] if `clientKey` is empty.
  public static IdempotencyKey inCollection(CollectionId collection, String clientKey) {
    return scoped(COLLECTION, collection.value(), clientKey);
  }

  public boolean isNone() {
    return encoded.isEmpty();
  }

  /// Returns the stored form, which is empty for [#NONE].
  public String encoded() {
    return encoded;
  }

  @Override
  public String toString() {
    return encoded;
  }
}
