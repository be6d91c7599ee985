package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;

/// Reserves the rows of a collection for one run of `elanus migrate`, which overwrites whatever
/// differs from its source. While the collection has [#PROPERTY], only that run may change them. A
/// run in turn may change only a collection whose lock it holds, so one that was overtaken cannot
/// damage the work of its successor or of applications.
///
/// The run inserts rows as its source has stored them. The rules for generated keys, function
/// outputs, conflicts, defaults, lengths and dynamic keys do not apply to it, so it need not change
/// the definition.
///
/// A run identifies itself by its request ids. This prevents mistakes, and is not access control.
public final class MigrationLock {
  /// The collection property whose value is the holder of the lock.
  public static final String PROPERTY = "elanus.migration.lock";

  private static final String REQUEST_PREFIX = "elanus-migrate/";

  private MigrationLock() {}

  /// Returns how the request ids of `holder` begin.
  public static String requestPrefix(String holder) {
    return REQUEST_PREFIX + holder + "/";
  }

  /// Returns whether the request is from the run that holds the lock.
  public static boolean isHolder(CollectionMeta collection, String requestId) {
    String holder = collection.options().properties().get(PROPERTY);
    return holder != null && requestId.startsWith(requestPrefix(holder));
  }

  /// Throws QUOTA_EXCEEDED, like other denied writes, unless the request may change the rows.
  public static void checkWrite(CollectionMeta collection, String requestId) {
    if (requestId.startsWith(REQUEST_PREFIX)) {
      checkNotOvertaken(collection, requestId);
    } else if (collection.options().properties().containsKey(PROPERTY)) {
      throw DbException.withMessageSuffix(
          ErrorCode.QUOTA_EXCEEDED,
          "collection %s is read-only while it is being migrated, and so is a restored copy of it; finish with 'elanus migrate --final', or make it writable as it is by dropping its property %s"
              .formatted(collection.name(), PROPERTY));
    }
  }

  /// Throws QUOTA_EXCEEDED if the request is from a run that does not hold the lock.
  public static void checkNotOvertaken(CollectionMeta collection, String requestId) {
    if (requestId.startsWith(REQUEST_PREFIX) && !isHolder(collection, requestId)) {
      throw overtaken();
    }
  }

  /// Throws QUOTA_EXCEEDED if the request is from a run, and no run holds the lock.
  public static void checkStillLocked(CollectionMeta collection, String requestId) {
    if (requestId.startsWith(REQUEST_PREFIX)
        && !collection.options().properties().containsKey(PROPERTY)) {
      throw overtaken();
    }
  }

  private static DbException overtaken() {
    return DbException.withExactMessage(
        ErrorCode.QUOTA_EXCEEDED,
        "another command has taken over its migration, or the migration was abandoned");
  }
}
