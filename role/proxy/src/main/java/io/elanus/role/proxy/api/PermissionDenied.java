package io.elanus.role.proxy.api;

import io.elanus.base.error.DbException;
import io.elanus.wire.status.WireStatus;
import org.jspecify.annotations.Nullable;

/// Marks a [DbException] as an authorization failure by being its cause. Milvus has no error code
/// for this: gRPC reports the status PERMISSION_DENIED, and REST reports HTTP 403 with code 65535.
public final class PermissionDenied extends RuntimeException {
  private static final long serialVersionUID = 1;

  private PermissionDenied() {
    super(
        "permission denied",
        /* cause= */ null,
        /* enableSuppression= */ false,
        /* writableStackTrace= */ false);
  }

  /// Returns the error for a user who lacks a privilege in a database.
  public static DbException error(String user, String privilege, String database) {
    return DbException.unexpected(
            "Privilege%s: permission deny to %s in the `%s` database"
                .formatted(privilege, user, database),
            new PermissionDenied())
        .asInput();
  }

  /// Returns whether `failure`, which may be wrapped by a future, is a denial.
  public static boolean isCauseOf(@Nullable Throwable failure) {
    return failure != null && WireStatus.classify(failure).getCause() instanceof PermissionDenied;
  }
}
