package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/// Looks into what a failed future carries.
///
/// Thread-safe: stateless.
public final class RouteHandlers {
  private RouteHandlers() {}

  static boolean hasCode(@Nullable Throwable failure, ErrorCode code) {
    return failure != null
        && Futures.unwrap(failure) instanceof DbException known
        && known.code() == code;
  }

  /// `handler`, which says that its collection is missing in the words that clients look for where
  /// the schema is needed.
  public static RouteHandler withCollectionNotFoundMessage(RouteHandler handler) {
    return call -> {
      String database = call.database(); // The call's rows aren't kept until the answer.
      String collection = call.getString("collectionName", "");
      return handler
          .handle(call)
          .exceptionally(failure -> {
            if (hasCode(failure, ErrorCode.COLLECTION_NOT_FOUND)) {
              throw DbException.verbatim(
                      ErrorCode.COLLECTION_NOT_FOUND,
                      "can't find collection[database=%s][collection=%s]"
                          .formatted(database, collection))
                  .causedBy(failure);
            }
            throw rethrown(failure);
          });
    };
  }

  /// `failure` in a form that a stage may throw.
  static CompletionException rethrown(Throwable failure) {
    return failure instanceof CompletionException wrapped
        ? wrapped
        : new CompletionException(failure);
  }
}
