package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.BucketException;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tries the guarantees of [ObjectStore] that not every S3-compatible service gives. It finds a
/// service that lacks one, but not one that violates it only occasionally.
public final class SemanticsCheck {
  private static final Logger log = LoggerFactory.getLogger(SemanticsCheck.class);

  private SemanticsCheck() {}

  /// Writes and deletes an object of its own. A failed request only causes a warning, because it
  /// proves nothing. Blocks.
  ///
  /// @throws DbException OPERATION_UNSUPPORTED if a guarantee is violated
  public static void run(ObjectStore objects, NodeId node) {
    String key = ObjectKeys.PROBE + "-" + node.value();
    String missing = null;
    try {
      missing = findMissingGuarantee(objects, key);
      objects.delete(key);
    } catch (DbException e) {
      log.atWarn().log("cannot check the guarantees of the object store: {}", e.getMessage());
    }
    if (missing != null) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED, "Elanus needs a service that " + missing);
    }
  }

  private static @Nullable String findMissingGuarantee(ObjectStore objects, String key) {
    objects.put(key, new byte[] {1});
    if (!objects.exists(key)) {
      return "finds an object as soon as it is stored";
    }
    try {
      if (objects.list(key).stream().noneMatch(object -> object.key().equals(key))) {
        return "lists an object as soon as it is stored";
      }
    } catch (DbException e) {
      // Opening the store has listed a prefix that ends in a slash.
      return "lists objects by any prefix, which the directory buckets of S3 Express do not ("
          + rejectionOf(e)
          + ")";
    }
    byte[] replacement = {2};
    objects.put(key, replacement);
    if (!Arrays.equals(objects.get(key), replacement)) {
      return "returns the latest content of a key";
    }
    try {
      return objects.putIfAbsent(key, replacement)
          ? "honors If-None-Match on uploads; for Google Cloud Storage, set minio.cloudProvider to gcpnative"
          : null;
    } catch (DbException e) {
      // The same upload has just succeeded without the condition.
      return "supports conditional uploads (" + rejectionOf(e) + ")";
    }
  }

  /// Returns the message of `e` if the service has rejected the request, and otherwise throws `e`.
  private static String rejectionOf(DbException e) {
    if (e.getCause() instanceof BucketException cause && cause.reason() == Reason.REJECTED) {
      return String.valueOf(e.getMessage());
    }
    throw e;
  }
}
